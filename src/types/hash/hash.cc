#include "types/hash/hash.h"

#include "base/random.h"
#include "keyspace/expiry/field_ttl_counts.h"
#include "keyspace/values/collection.h"
#include "types/hash/hash_packer.h"
#include "types/member_expiry/live_sampler.h"
#include "types/member_expiry/settled.h"

namespace cobnut {

MemberTable* new_table_of(const PackedHash& hash, CollectionHeap& heap) {
  auto* const table = new MemberTable(heap, MemberTable::Values::kOne);
  HashView(hash, INT64_MIN).for_each([&](const HashField& each) {
    char name_digits[kIntTextMax], value_digits[kIntTextMax];
    const Bytes name = each.field.text(name_digits);
    table->insert(table->find(name), name, each.value.text(value_digits), each.deadline_ms);
  });
  return table;
}

HashSize HashSize::of(const PackedHash& hash) {
  HashSize size;
  HashView(hash, INT64_MIN).for_each([&](const HashField& each) {
    char name_digits[kIntTextMax], value_digits[kIntTextMax];
    size.add(each.field.text(name_digits), each.value.text(value_digits));
  });
  return size;
}

// -- HashView

size_t HashView::living() const {
  if (table_ != nullptr) return table_->living(now_ms_);
  if (packed_.next_expiry_ms() >= now_ms_) return size();
  size_t count = 0;
  for_each([&](const HashField&) { count++; });
  return count;
}

std::optional<HashText> HashView::value(Bytes field) const {
  if (table_ != nullptr) {
    const MemberLocation location = table_->find(field);
    if (!location || (*location).deadline_ms < now_ms_) return std::nullopt;
    return field_of(*location).value;
  }
  const PackedField found = packed_.find(field);
  if (!found || found.deadline_ms() < now_ms_) return std::nullopt;
  return packed_text::read(found.value);
}

std::optional<int64_t> HashView::deadline_ms(Bytes field) const {
  if (table_ == nullptr) {
    const PackedField found = packed_.find(field);
    if (!found || found.deadline_ms() < now_ms_) return std::nullopt;
    return found.deadline_ms();
  }
  const MemberLocation location = table_->find(field);
  if (!location || (*location).deadline_ms < now_ms_) return std::nullopt;
  return (*location).deadline_ms;
}

std::optional<HashField> HashView::random() const {
  return LiveSampler<HashView, HashField>(*this).next();
}

std::optional<HashField> HashView::try_random() const {
  if (table_ == nullptr) {
    FieldCursor fields = packed_.fields();
    for (size_t skipped = fast_random() % size(); skipped > 0; skipped--) fields.next();
    const PackedField field = fields.next();
    if (field.deadline_ms() < now_ms_) return std::nullopt;
    return field_of(field, packed_.layout());
  }
  const MemberLocation location = table_->try_random_living(now_ms_);
  if (!location) return std::nullopt;
  return field_of(*location);
}

// -- HashEdit

HashEdit::~HashEdit() {
  if (new_table_) keyspace_.heap().discard(table_);
}

std::optional<HashText> HashEdit::value(Bytes field) const {
  return there() ? view().value(field) : std::nullopt;
}

std::optional<int64_t> HashEdit::deadline_ms(Bytes field) const {
  return there() ? view().deadline_ms(field) : std::nullopt;
}

// Converts the hash to a table. Returns false if memory runs out.
bool HashEdit::promote() {
  if (table_ != nullptr) return true;
  if (!found_) {
    table_ = new MemberTable(keyspace_.heap(), MemberTable::Values::kOne);
    new_table_ = true;
    return true;
  }
  MemberTable* const table = new_table_of(PackedHash(blob_.data()), keyspace_.heap());
  if (keyspace_.reform(db_, key_, found_, hash_value(table)) != WriteResult::kOk) {
    keyspace_.heap().discard(table);
    return false;
  }
  table_ = table;
  return true;
}

std::optional<HashEdit::Set> HashEdit::create(std::span<const Bytes> pairs, Event event,
                                              size_t* added) {
  DEBUG_ASSERT(!there() && pairs.size() % 2 == 0);
  HashSize size;
  size_t longest = 0;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    size.add(pairs[i], pairs[i + 1]);
    longest = std::max({longest, pairs[i].size(), pairs[i + 1].size()});
  }
  const bool is_hashtable = longest > limits_.text_bytes;
  if (!limits_.may_pack(is_hashtable, size)) {
    table_ = new MemberTable(keyspace_.heap(), pairs);
    new_table_ = true;
    for (size_t i = 0; i < pairs.size(); i += 2) set_in_table(pairs[i], pairs[i + 1], kNoDeadline);
    *added = table_->elements();
    return store_table(event) ? Set::kAdded : Set::kNoMemory;
  }
  HashPacker packer(keyspace_.layouts(), size.fields);
  for (size_t i = 0; i < pairs.size(); i += 2)
    packer.add({.bytes = pairs[i]}, HashText::parse(pairs[i + 1]));
  if (!packer.choose_layout(key_.position)) return std::nullopt;
  *added = size.fields;
  const WriteResult written =
      keyspace_.put(db_, key_, found_, hash_value(packer.pack(is_hashtable)), kNoExpiry, event);
  return written == WriteResult::kOk ? Set::kAdded : Set::kNoMemory;
}

HashEdit::Set HashEdit::set(Bytes field, Bytes value, int64_t deadline_ms) {
  if (table_ == nullptr) {
    const std::optional<Set> done = found_ ? set_packed(field, value, deadline_ms)
                                           : set_first_packed(field, value, deadline_ms);
    if (done) return *done;
    if (!promote()) return Set::kNoMemory;
  }
  return set_in_table(field, value, deadline_ms);
}

HashEdit::Set HashEdit::set_in_table(Bytes field, Bytes value, int64_t deadline_ms) {
  const MemberLocation location = find(field);
  if (!location) {
    if (deadline_ms == kKeepDeadline) deadline_ms = kNoDeadline;
    table_->insert(location, field, value, deadline_ms);
    armed_ |= deadline_ms != kNoDeadline;
    return Set::kAdded;
  }
  const bool expired = is_expired(location);
  if (expired) keyspace_.field_ttl_counts().expired.add();
  if (deadline_ms == kKeepDeadline) deadline_ms = expired ? kNoDeadline : (*location).deadline_ms;
  armed_ |= deadline_ms != kNoDeadline;
  table_->set(location, value, deadline_ms);
  return expired ? Set::kAdded : Set::kUpdated;
}

bool HashEdit::set_deadline(Bytes field, int64_t deadline_ms) {
  if (table_ == nullptr) {
    if (deadline_ms == kNoDeadline || may_have_deadline())
      return set_packed_deadline(field, deadline_ms);
    if (!promote()) return false;
  }
  const MemberLocation location = find(field);
  ASSERT(location && !is_expired(location));
  table_->set_deadline(location, deadline_ms);
  armed_ |= deadline_ms != kNoDeadline;
  return true;
}

bool HashEdit::erase(Bytes field) {
  if (table_ == nullptr) return found_ && erase_packed(field);
  const MemberLocation location = find(field);
  if (!location || is_expired(location)) return false;
  table_->erase(location);
  return true;
}

bool HashEdit::expire(Bytes field) {
  if (!erase(field)) return false;
  keyspace_.field_ttl_counts().expired.add();
  return true;
}

bool HashEdit::committed(std::initializer_list<Event> events) {
  if (table_ == nullptr && (has_lost_deadline_ || seeks_layout_)) finish_packed();
  bool first = true;
  for (const Event event : events) {
    if (!first) {
      keyspace_.announce(db_, key_, event);
    } else if (!new_table_) {
      keyspace_.committed(db_, key_, event);
    } else if (!store_table(event)) {
      return false;
    }
    first = false;
  }
  const PackedHash packed(blob_.data());
  const bool has_lost_ttls =
      found_->has_expiring_fields() &&
      (table_ != nullptr ? table_->elements_with_deadline() == 0 : !packed.header().has_deadlines);
  return settled(keyspace_, db_, key_, found_, view().size() == 0, armed_ || has_lost_ttls);
}

bool HashEdit::store_table(Event event) {
  const Value value = hash_value(table_);
  if (keyspace_.put(db_, key_, found_, value, kNoExpiry, event) != WriteResult::kOk) return false;
  new_table_ = false;
  found_ = keyspace_.peek(db_, key_);
  return true;
}

}  // namespace cobnut
