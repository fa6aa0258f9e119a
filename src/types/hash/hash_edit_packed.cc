// The part of HashEdit that changes a packed hash in its entry.
#include <bit>

#include "keyspace/expiry/field_ttl_counts.h"
#include "types/hash/hash.h"
#include "types/hash/hash_packer.h"
#include "types/hash/layout_learner.h"

namespace cobnut {
namespace {

static_assert(kStoredDeadlineMax < packed_hash::kRemovedDeadline);

template <typename Change>
void change_hash_header(std::span<char> blob, const Change& change) {
  PackedHashHeader header = PackedHashHeader::at(blob.data());
  change(header);
  header.write(blob.data());
}

bool has_deadline_field(const PackedHash& hash) {
  for (FieldCursor fields = hash.fields(); fields.left > 0;)
    if (fields.next().deadline_ms() != kNoDeadline) return true;
  return false;
}

size_t count_own_names(const PackedHash& hash) {
  if (hash.layout() == nullptr) return hash.header().fields;
  size_t count = 0;
  for (FieldCursor fields = hash.fields(); fields.left > 0;)
    count += fields.next().column == kOwnName;
  return count;
}

// Returns at least HashSize::of(), without reading the fields.
[[gnu::always_inline]] inline HashSize hash_size_bound(std::span<const char> blob) {
  constexpr size_t kIntegerGrowthMax = 11;  // the longest integer has 20 characters in 9 bytes
  const PackedHash hash(blob.data());
  const size_t fields = hash.header().fields;
  const size_t stored = blob.size() + fields * kIntegerGrowthMax;
  const size_t shared = hash.layout() == nullptr ? 0 : hash.layout()->text_bytes();
  const bool has_own_names = hash.layout() == nullptr || hash.header().may_have_own_names;
  return {fields, shared + (has_own_names ? stored : 0), stored};
}

}  // namespace

// Returns true if the hash may stay packed when `value` is set. `old` is what find(field) returned.
[[gnu::always_inline]] inline bool HashEdit::stays_packed(bool is_hashtable, const PackedField& old,
                                                          Bytes field, Bytes value) const {
  const auto fits = [&](HashSize size, size_t replaced_bytes) {
    if (old) {
      size.value_bytes += value.size() - replaced_bytes;
    } else {
      size.add(field, value);
    }
    return limits_.may_pack(is_hashtable, size);
  };
  if (fits(hash_size_bound(blob_), 0)) [[likely]]
    return true;
  char digits[kIntTextMax];
  const size_t replaced_bytes = old ? packed_text::read(old.value).text(digits).size() : 0;
  return fits(HashSize::of(PackedHash(blob_.data())), replaced_bytes);
}

bool HashEdit::may_have_deadline() const {
  return limits_.may_pack(true, hash_size_bound(blob_)) ||
         limits_.may_pack(true, HashSize::of(PackedHash(blob_.data())));
}

// Replaces [begin, end) by room for `bytes`, and notes in the header the deadline that the caller
// will write there. Returns the room, or nullptr if memory runs out. Nothing has changed then.
[[gnu::always_inline]] inline char* HashEdit::splice(const char* begin, const char* end,
                                                     size_t bytes, int64_t deadline_ms) {
  const int64_t earliest_ms =
      deadline_ms == kNoDeadline ? 0 : PackedHash(blob_.data()).next_expiry_ms();
  const size_t shift =
      earliest_ms == kNoDeadline ? packed_hash::kTimeBytes : 0;  // the first deadline
  const auto at = static_cast<size_t>(begin - blob_.data());
  const auto tail_at = static_cast<size_t>(end - blob_.data());
  if (const size_t new_tail_at = shift + at + bytes; new_tail_at != tail_at) {
    const size_t tail_bytes = blob_.size() - tail_at;
    if (new_tail_at > tail_at && !resize(new_tail_at + tail_bytes)) return nullptr;
    memmove(blob_.data() + new_tail_at, blob_.data() + tail_at, tail_bytes);
    if (new_tail_at < tail_at) resize(new_tail_at + tail_bytes);
  }
  if (deadline_ms < earliest_ms) {
    char* const time = blob_.data() + sizeof(PackedHashHeader);
    memmove(time + shift, time, at - sizeof(PackedHashHeader));
    packed_hash::write_time(time, deadline_ms);
    change_hash_header(
        blob_, [](PackedHashHeader& header) { header.has_deadlines = header.is_hashtable = true; });
    armed_ = true;
  }
  return blob_.data() + shift + at;
}

[[gnu::noinline]] std::optional<HashEdit::Set> HashEdit::set_first_packed(Bytes field, Bytes value,
                                                                          int64_t deadline_ms) {
  if (deadline_ms == kKeepDeadline) deadline_ms = kNoDeadline;
  const bool is_hashtable = limits_.makes_hashtable(field, value, deadline_ms);
  if (!limits_.may_pack(is_hashtable, {1, field.size(), value.size()})) return std::nullopt;
  HashPacker packer(keyspace_.layouts(), 1);
  packer.add({.bytes = field}, HashText::parse(value), deadline_ms);
  ASSERT(packer.choose_layout(key_.position));
  const Value packed = hash_value(packer.pack(is_hashtable));
  if (keyspace_.reform(db_, key_, found_, packed) != WriteResult::kOk) return Set::kNoMemory;
  blob_ = found_.blob();
  return Set::kAdded;
}

std::optional<HashEdit::Set> HashEdit::set_packed(Bytes field, Bytes value, int64_t deadline_ms) {
  const PackedHash hash(blob_.data());
  const PackedField old = hash.find(field);
  const int64_t old_deadline_ms = old.deadline_ms();
  const bool has_expired = old_deadline_ms < keyspace_.now_ms();
  if (deadline_ms == kKeepDeadline) deadline_ms = has_expired ? kNoDeadline : old_deadline_ms;
  const bool is_hashtable =
      hash.header().is_hashtable || limits_.makes_hashtable(field, value, deadline_ms);
  if (!stays_packed(is_hashtable, old, field, value)) return std::nullopt;

  const HashText text = HashText::parse(value);
  if (old) {
    const size_t bytes = packed_hash::deadline_bytes(deadline_ms) + packed_text::size_of(text);
    char* const to = splice(old.deadline, old.end, bytes, deadline_ms);
    if (to == nullptr) return Set::kNoMemory;
    packed_text::write(packed_hash::write_deadline(to, deadline_ms), text);
  } else if (!append_packed(old, field, text, deadline_ms)) {
    return Set::kNoMemory;
  }
  if (is_hashtable) {  // only such a hash can have deadlines
    change_hash_header(blob_, [](PackedHashHeader& header) { header.is_hashtable = true; });
    has_lost_deadline_ |= old_deadline_ms != kNoDeadline && deadline_ms == kNoDeadline;
    if (has_expired) keyspace_.field_ttl_counts().expired.add();
  }
  return old && !has_expired ? Set::kUpdated : Set::kAdded;
}

[[gnu::noinline]] bool HashEdit::append_packed(const PackedField& absent, Bytes field,
                                               const HashText& value, int64_t deadline_ms) {
  const bool has_own_name = absent.column == kOwnName;
  const HashText name = has_own_name ? HashText::parse(field) : HashText();
  const size_t bytes = packed_hash::marker_bytes(absent.expected, absent.column) +
                       (has_own_name ? packed_text::size_of(name) : 0) +
                       packed_hash::deadline_bytes(deadline_ms) + packed_text::size_of(value);
  char* to = splice(absent.marker, blob_.data() + blob_.size(), bytes, deadline_ms);
  if (to == nullptr) return false;
  to = packed_hash::write_marker(to, absent.expected, absent.column);
  if (has_own_name) to = packed_text::write(to, name);
  packed_text::write(packed_hash::write_deadline(to, deadline_ms), value);
  change_hash_header(blob_, [&](PackedHashHeader& header) {
    header.fields++;
    keyspace_.layouts().count_fields(header.layout, 1);
    header.may_have_own_names |= has_own_name;
  });
  if (has_own_name) note_own_name(field);
  return true;
}

// Choosing a layout reads the whole hash. So it is done only when the own names have doubled.
void HashEdit::note_own_name(Bytes field) {
  keyspace_.layouts().note_own_names();
  if (seeks_layout_) return;
  const auto any = [](LayoutNumber) { return true; };
  if (is_layout_sample(key_.position) || layout_table.any_with_name(field_name_hash(field), any))
    seeks_layout_ = std::has_single_bit(count_own_names(PackedHash(blob_.data())));
}

bool HashEdit::set_packed_deadline(Bytes field, int64_t deadline_ms) {
  const PackedField old = PackedHash(blob_.data()).find(field);
  ASSERT(old && old.deadline_ms() >= keyspace_.now_ms());
  if (deadline_ms == old.deadline_ms()) return true;
  char* const to = splice(old.deadline, old.value, 1 + packed_hash::kTimeBytes, deadline_ms);
  if (to == nullptr) return false;
  packed_hash::write_deadline(to, std::min(deadline_ms, packed_hash::kRemovedDeadline));
  has_lost_deadline_ |= deadline_ms == kNoDeadline;
  return true;
}

bool HashEdit::erase_packed(Bytes field) {
  const PackedField old = PackedHash(blob_.data()).find(field);
  if (!old || old.deadline_ms() < keyspace_.now_ms()) return false;
  has_lost_deadline_ |= old.deadline_ms() != kNoDeadline;
  packed_hash::erase(blob_, old);
  keyspace_.layouts().count_fields(PackedHashHeader::at(blob_.data()).layout, -1);
  resize(blob_.size());
  return true;
}

// Without memory, the hash keeps its layout.
[[gnu::noinline]] void HashEdit::finish_packed() {
  if (has_lost_deadline_ && !has_deadline_field(PackedHash(blob_.data()))) {
    packed_hash::update_earliest_deadline(blob_);
    resize(blob_.size());
  }
  if (!seeks_layout_) return;
  const PackedHash hash(blob_.data());
  HashPacker packer(keyspace_.layouts(), hash);
  ASSERT(packer.choose_layout(key_.position));
  if (packer.layout() == hash.header().layout) return;
  keyspace_.reform(db_, key_, found_, hash_value(packer.pack(hash.header().is_hashtable)));
  blob_ = found_.blob();
}

bool HashEdit::resize(size_t bytes) {
  char* const blob =
      keyspace_.resize_blob(db_, key_, found_, Type::kHash, Encoding::kPackedHash, bytes);
  if (blob != nullptr) blob_ = {blob, bytes};
  return blob != nullptr;
}

}  // namespace cobnut
