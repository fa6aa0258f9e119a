#include "keyspace/values/entry_store.h"

#include <algorithm>
#include <cstddef>

#include "base/assert.h"
#include "base/random.h"
#include "keyspace/values/lazy_free_debt.h"
#include "memory/fit_heap.h"
#include "memory/loan.h"

namespace cobnut {

// Where everything is in an entry of certain lengths.
struct EntryShape {
  uint16_t flags = 0;
  size_t key_stored = 0;    // bytes of the key or of its ExternalBlock
  size_t value_stored = 0;  // bytes of the value or of its ExternalBlock
  size_t key_at = 0;

  size_t value_at() const { return key_at + key_stored; }
  size_t bytes() const { return value_at() + value_stored; }

  static uint16_t expiry_flag(int64_t expiry_ms, bool is_map_ttl) {
    if (expiry_ms == kNoExpiry) return 0;
    if (expiry_ms < 0 || expiry_ms >= (int64_t{1} << 48)) return kExpiry8;
    return is_map_ttl ? kMapExpiry : kExpiry6;
  }

  [[gnu::always_inline]] static uint16_t expiry_flag(const EntryContent& content) {
    return content.expiry_ms == kNoExpiry ? 0 : expiry_flag(content.expiry_ms, content.has_map_ttl);
  }

  static uint16_t value_flags(size_t value_bytes) {
    if (value_bytes <= UINT8_MAX) return 0;
    return value_bytes <= kInlineValueMax ? kValueLength2 : kLargeValue;
  }

  static EntryShape of(size_t key_bytes, size_t value_bytes, uint16_t kept_flags) {
    EntryShape shape;
    shape.flags = kept_flags;
    shape.key_stored = key_bytes;
    shape.value_stored = value_bytes;
    if (key_bytes > kInlineKeyMax) {
      shape.flags |= kLargeKey;
      shape.key_stored = sizeof(ExternalBlock);
    } else if (key_bytes > UINT8_MAX) {
      shape.flags |= kWideKey;
    }
    shape.flags |= value_flags(value_bytes);
    if (shape.flags & kLargeValue) shape.value_stored = sizeof(ExternalBlock);
    shape.key_at = internal::kKeyOffsets.of[shape.flags & kEntryShapeFlags];
    return shape;
  }

  static EntryShape of(const Entry& entry) {
    EntryShape shape;
    shape.flags = entry.flags();
    shape.key_at = entry.key_offset();
    shape.key_stored = entry.key_stored_bytes();
    shape.value_stored = entry.flags() & kLargeValue ? sizeof(ExternalBlock) : entry.value_length();
    return shape;
  }
};

namespace {

constexpr size_t kValueBytesMax = UINT32_MAX;    // its length has 4 bytes
constexpr size_t kGrowthBytesMax = 1024 * 1024;  // as Redis's SDS_MAX_PREALLOC
constexpr uint16_t kExpiryFlags = kExpiry6 | kExpiry8;
constexpr uint16_t kInheritedFlags = kNoEvict | kMapBits;

// A string doubles, as in Redis. A blob gets little room, since its changes take linear time
// anyway.
size_t grown_capacity(Type type, size_t bytes) {
  const size_t room = type == Type::kString ? bytes : bytes / 16;
  return std::min(bytes + std::min(room, kGrowthBytesMax), kValueBytesMax);
}

// Whether a new value may take the block of the old one. A new mapping costs its page faults, so a
// very long value accepts more waste.
bool suits_block(size_t value_bytes, size_t block_bytes) {
  const size_t waste_max = block_bytes / (block_bytes > FitHeap::kBlockBytesMax ? 2 : 32);
  return value_bytes <= block_bytes && block_bytes - value_bytes <= waste_max;
}

void set_flags(char* block, uint16_t flags) { memcpy(block + 1, &flags, sizeof(flags)); }

void set_value_length(char* block, uint16_t flags, size_t bytes) {
  block[7] = static_cast<char>(bytes);
  if ((flags & (kValueLength2 | kLargeValue)) == 0) return;
  const size_t rest = bytes >> 8;
  memcpy(block + sizeof(Entry) + (flags & kWideKey ? 2 : 0), &rest, flags & kValueLength2 ? 1 : 3);
}

void set_key_length(char* block, uint16_t flags, size_t bytes) {
  block[6] = static_cast<char>(bytes);
  const uint16_t rest = static_cast<uint16_t>(bytes >> 8);
  if (flags & kWideKey) memcpy(block + sizeof(Entry), &rest, sizeof(rest));
}

uint8_t type_and_encoding(Type type, Encoding encoding) {
  return static_cast<uint8_t>(static_cast<int>(type) << 4 | static_cast<int>(encoding));
}

void set_expiry(char* block, uint16_t flags, size_t key_at, int64_t expiry_ms) {
  if ((flags & kExpiryFlags) == 0) return;
  const size_t bytes = flags & kExpiry6 ? 6 : 8;
  memcpy(block + key_at - bytes, &expiry_ms, bytes);
}

// Copies `value`, and pads it with zeros to `bytes`. The memory from `zero_behind` on is already
// zero. Source and destination may overlap.
[[gnu::always_inline]] inline void copy_value(char* to, Bytes value, size_t bytes,
                                              size_t zero_behind = SIZE_MAX) {
  if (!value.empty()) memmove(to, value.data(), value.size());
  const size_t end = std::min(bytes, zero_behind);
  if (end > value.size()) memset(to + value.size(), 0, end - value.size());
}

}  // namespace

EntryStore::~EntryStore() { ASSERT_EQ(large_bytes_, size_t{0}); }

char* EntryStore::allocate_large(size_t bytes) {
  heap_.before_growth(bytes);
  char* block = large_.allocate(bytes);
  if (block != nullptr) large_bytes_ += large_.held_bytes(block, bytes);
  return block;
}

void EntryStore::release_large(char* block, size_t bytes) {
  if (block == nullptr) return;  // forget_value() has cleared the pointer
  large_bytes_ -= large_.held_bytes(block, bytes);
  if (!leave_to_borrowers(block, bytes, large_)) heap_.discard(block, bytes);
}

void EntryStore::touch_at(Entry* entry, uint32_t clock_s) const {
  if (!counts_uses(*entry)) {
    if ((clock_s & kAccessMask) != entry->access()) entry->set_time_of_use(clock_s);
    return;
  }
  const uint32_t word =
      frequency_rule_.after_use(frequency_word(*entry, clock_s), clock_s / 60, fast_random());
  if (word != entry->access()) entry->set_count_of_uses(word);
}

uint32_t EntryStore::frequency_word(const Entry& entry, uint32_t clock_s) {
  if (entry.flags() & kCountsUses) [[likely]]
    return entry.access();
  return FrequencyRule::word_after_idling(clock_s / 60,
                                          entry.idle_seconds(int64_t{clock_s} * 1000) / 60);
}

void EntryStore::begin_use(Entry* entry) const {
  counts_uses(*entry) ? set_frequency(entry, FrequencyRule::kOfNewKey) : set_idle_seconds(entry, 0);
}

void EntryStore::count_uses(MapSet by_frequency, bool each, const FrequencyRule& rule) {
  by_frequency_ = by_frequency;
  access_flag_ = (by_frequency & map_bit(kNoMap)) != 0 ? kCountsUses : 0;
  each_use_is_new_ = by_frequency != 0 || each;
  set_touching(touching_);
  frequency_rule_ = rule;
  set_clock_ms(int64_t{clock_s_} * 1000);
}

uint32_t EntryStore::frequency(const Entry& entry) const {
  return frequency_rule_.count(frequency_word(entry, clock_s_), clock_s_ / 60);
}

void EntryStore::set_frequency(Entry* entry, uint32_t frequency) const {
  entry->set_count_of_uses(FrequencyRule::word(clock_s_ / 60, frequency));
}

void EntryStore::set_access(Entry* entry) const {
  if (changes_are_uses_) note_time(entry);
}

void EntryStore::set_idle_seconds(Entry* entry, uint32_t seconds) const {
  entry->set_time_of_use(clock_s_ - seconds);
}

// Writes a new entry. The caller has filled the block of a value that is outside of it.
void EntryStore::write(char* block, const EntryShape& shape, const EntryContent& content,
                       ExternalBlock key_outside, ExternalBlock value_outside) const {
  block[0] = static_cast<char>(type_and_encoding(content.type, content.encoding));
  set_flags(block, shape.flags | access_flag_);
  memcpy(block + offsetof(Entry, access_), &access_now_, sizeof(Entry::access_));
  set_key_length(block, shape.flags, content.key.size());
  set_value_length(block, shape.flags, content.value_bytes);
  reinterpret_cast<Entry*>(block)->set_location({});
  set_expiry(block, shape.flags, shape.key_at, content.expiry_ms);
  if (shape.flags & kLargeKey) {
    memcpy(block + shape.key_at, &key_outside, sizeof(key_outside));
  } else if (!content.key.empty()) {
    memcpy(block + shape.key_at, content.key.data(), content.key.size());
  }
  if (shape.flags & kLargeValue) {
    memcpy(block + shape.value_at(), &value_outside, sizeof(value_outside));
  } else {
    copy_value(block + shape.value_at(), content.value, content.value_bytes);
  }
}

Handle EntryStore::create(const EntryContent& content) {
  DEBUG_ASSERT(content.value.size() <= content.value_bytes);
  if (content.value_bytes > kValueBytesMax || content.key.size() > kValueBytesMax) return kNoHandle;
  uint16_t flags = EntryShape::expiry_flag(content) | location_flag_;
  if (content.collection != nullptr) [[unlikely]] {
    flags |= kCollection;
    if (content.collection->next_expiry_ms() != INT64_MAX) flags |= kMembersExpire;
    EntryContent pointer = content;
    pointer.collection = nullptr;
    pointer.value = {reinterpret_cast<const char*>(&content.collection), sizeof(Collection*)};
    pointer.value_bytes = sizeof(Collection*);
    return create(pointer, flags);
  }
  return create(content, flags);
}

Handle EntryStore::create(const EntryContent& content, uint16_t flags) {
  const EntryShape shape = EntryShape::of(content.key.size(), content.value_bytes, flags);
  const Handle handle = pool_.allocate(shape.bytes());
  if (handle == kNoHandle) return kNoHandle;
  ExternalBlock key{}, value{};
  if (shape.flags & kLargeKey) {
    key = {allocate_large(content.key.size()), static_cast<uint32_t>(content.key.size())};
    if (key.block == nullptr) {
      pool_.release(handle);
      return kNoHandle;
    }
    memcpy(key.block, content.key.data(), content.key.size());
  }
  if (content.block_bytes > 0) {
    ASSERT(shape.flags & kLargeValue);
    value = {const_cast<char*>(content.value.data()), static_cast<uint32_t>(content.block_bytes)};
    heap_.before_growth(value.bytes);
    large_bytes_ += large_.held_bytes(value.block, value.bytes);
  } else if (shape.flags & kLargeValue) {
    const size_t capacity =
        content.will_grow ? grown_capacity(content.type, content.value_bytes) : content.value_bytes;
    value = {allocate_large(capacity), static_cast<uint32_t>(capacity)};
    if (value.block == nullptr) {
      release_large(key.block, key.bytes);
      pool_.release(handle);
      return kNoHandle;
    }
    copy_value(value.block, content.value, content.value_bytes, large_.zero_behind(0, capacity));
  }
  write(pool_.at(handle), shape, content, key, value);
  if (content.encoding <= Encoding::kPackedHash) [[unlikely]]
    count_form(*at(handle));
  return handle;
}

void EntryStore::inherit(Entry* entry, const Entry& before, bool with_use) const {
  entry->set_location(before.location());
  entry->set_flags(entry->flags() | (before.flags() & kInheritedFlags));
  if (!with_use) return;
  if (before.flags() & kCountsUses) {
    entry->set_count_of_uses(before.access());
  } else {
    entry->set_time_of_use(before.access());
  }
}

[[gnu::noinline]] Handle EntryStore::create_successor(Handle old, const EntryContent& content) {
  const Handle handle = create(content);
  const uint16_t kept = at(old)->flags() & kInheritedFlags;
  if (handle == kNoHandle || (changes_are_uses_ && (kept | location_flag_) == 0)) [[likely]]
    return handle;
  inherit(at(handle), *at(old), !changes_are_uses_);
  return handle;
}

Handle EntryStore::create_reencoded(Handle old, const EntryContent& content) {
  const Handle handle = create(content);
  if (handle == kNoHandle) return handle;
  inherit(at(handle), *at(old), true);
  set_members_expire(handle, at(old)->has_expiring_fields());
  return handle;
}

[[gnu::noinline]] void EntryStore::destroy(Handle handle) {
  const Entry* entry = at(handle);
  if (entry->encoding() <= Encoding::kPackedHash) [[unlikely]]
    uncount_form(*entry);
  if (entry->flags() & (kLargeKey | kLargeValue | kCollection)) [[unlikely]] {
    if (Collection* collection = entry->collection()) heap_.discard(collection);
    if (entry->flags() & kLargeKey) {
      const ExternalBlock outside = entry->outside_at(entry->key_offset());
      release_large(outside.block, outside.bytes);
    }
    if (entry->flags() & kLargeValue) {
      const ExternalBlock outside = entry->outside_at(entry->value_offset());
      release_large(outside.block, outside.bytes);
    }
  }
  pool_.release(handle);
}

bool EntryStore::overwrite(Handle handle, const EntryContent& content) {
  Entry* entry = at(handle);
  const uint16_t flags = entry->flags();
  constexpr uint16_t kOfContent = kExpiryFlags | kValueLength2 | kLargeValue | kCollection;
  // Overwrite only if nothing but the value's bytes and length changes, because the new value may
  // be a view into this very block.
  if (content.collection != nullptr || content.block_bytes > 0 ||
      (flags & kOfContent) !=
          (EntryShape::value_flags(content.value_bytes) | EntryShape::expiry_flag(content))) {
    return false;
  }
  const size_t value_at = entry->value_offset();
  char* to = entry->raw() + value_at;
  if (flags & kLargeValue) [[unlikely]] {
    const ExternalBlock outside = entry->outside_at(value_at);
    const bool fits = suits_block(content.value_bytes, outside.bytes);
    if (!fits || is_lent(outside.block, outside.bytes)) return false;
    to = outside.block;
  } else if (!Pool::same_class(value_at + content.value_bytes, value_at + entry->value_length())) {
    return false;
  }
  if (entry->encoding() <= Encoding::kPackedHash || content.encoding <= Encoding::kPackedHash)
      [[unlikely]]
    return false;
  copy_value(to, content.value, content.value_bytes);
  entry->type_encoding_ = type_and_encoding(content.type, content.encoding);
  set_value_length(entry->raw(), flags, content.value_bytes);
  set_expiry(entry->raw(), flags, value_at - entry->key_stored_bytes(), content.expiry_ms);
  set_access(entry);
  return true;
}

Handle EntryStore::with_expiry(Handle handle, int64_t expiry_ms, bool is_map_ttl) {
  const Entry* const entry = at(handle);
  const auto flags = static_cast<uint16_t>((entry->flags() & ~kExpiryFlags) |
                                           EntryShape::expiry_flag(expiry_ms, is_map_ttl));
  if (flags != entry->flags()) return reshape(handle, flags, expiry_ms);
  set_expiry(pool_.at(handle), flags, entry->key_offset(), expiry_ms);
  return handle;
}

Handle EntryStore::with_room_for_location(Handle handle) {
  return reshape(handle, at(handle)->flags() | kHasLocation, at(handle)->expiry_ms());
}

// Changes what stands between the lengths and the key: the log location and the expiry.
Handle EntryStore::reshape(Handle handle, uint16_t flags, int64_t expiry_ms) {
  const EntryShape old_shape = EntryShape::of(*at(handle));
  const LogLocation location = at(handle)->location();
  EntryShape shape = old_shape;
  shape.flags = flags;
  shape.key_at = internal::kKeyOffsets.of[flags & kEntryShapeFlags];
  const bool same_block = Pool::same_class(shape.bytes(), old_shape.bytes());
  const Handle to = same_block ? handle : pool_.allocate(shape.bytes());
  if (to == kNoHandle) return kNoHandle;
  char old[kPoolBlockMax];
  memcpy(old, pool_.at(handle), old_shape.bytes());
  char* out = pool_.at(to);
  memcpy(out, old, internal::kKeyOffsets.of[flags & kEntryLengthFlags]);
  set_flags(out, flags);
  at(to)->set_location(location);
  set_expiry(out, flags, shape.key_at, expiry_ms);
  memcpy(out + shape.key_at, old + old_shape.key_at, shape.key_stored + shape.value_stored);
  if (!same_block) pool_.release(handle);  // what lies outside has moved along
  return to;
}

// Gives `entry` a copy of its value, if the block is lent. False: no memory.
bool EntryStore::stop_sharing(Entry* entry) {
  const ExternalBlock lent = entry->outside_at(entry->value_offset());
  if (!is_lent(lent.block, lent.bytes)) return true;
  const ExternalBlock own{allocate_large(lent.bytes), lent.bytes};
  if (own.block == nullptr) return false;
  memcpy(own.block, lent.block, entry->value_length());
  memcpy(entry->raw() + entry->value_offset(), &own, sizeof(own));
  release_large(lent.block, lent.bytes);
  return true;
}

// Makes the block outside of `entry` hold `bytes`, with room for more where memory allows it; what
// is after the value is zero.
bool EntryStore::grow_outside(Entry* entry, size_t bytes) {
  const size_t at = entry->value_offset();
  const size_t length = entry->value_length();
  ExternalBlock outside = entry->outside_at(at);
  if (bytes <= outside.bytes) {
    copy_value(outside.block + length, {}, bytes - std::min(bytes, length));
    return true;
  }
  for (size_t capacity : {grown_capacity(entry->type(), bytes), bytes}) {
    const size_t old_held = large_.held_bytes(outside.block, outside.bytes);
    heap_.before_growth(capacity - outside.bytes);
    char* block = large_.reallocate(outside.block, outside.bytes, capacity);
    if (block == nullptr) continue;
    large_bytes_ += large_.held_bytes(block, capacity) - old_held;
    copy_value(block + length, {}, bytes - length,
               large_.zero_behind(outside.bytes, capacity) - length);
    outside = {block, static_cast<uint32_t>(capacity)};
    memcpy(entry->raw() + at, &outside, sizeof(outside));
    return true;
  }
  return false;
}

// Resizes a value that stays inside its entry, and whose length field keeps its width. Everything
// before the value is copied unchanged. Returns nullptr if memory runs out.
Entry* EntryStore::resize_inline(Handle* handle, size_t bytes) {
  Entry* entry = at(*handle);
  const size_t value_at = entry->value_offset();
  const size_t old_bytes = entry->value_length();
  const size_t kept = value_at + std::min(old_bytes, bytes);
  if (!Pool::same_class(value_at + bytes, value_at + old_bytes)) {
    const Handle moved = pool_.allocate(value_at + bytes);
    if (moved == kNoHandle) return nullptr;
    memcpy(pool_.at(moved), entry->raw(), kept);
    pool_.release(*handle);  // a large key's block has moved along
    *handle = moved;
    entry = at(moved);
  }
  memset(entry->raw() + kept, 0, value_at + bytes - kept);
  set_value_length(entry->raw(), entry->flags(), bytes);
  set_access(entry);
  return entry;
}

char* EntryStore::resize_value(Handle* handle, Encoding encoding, size_t bytes) {
  if (bytes > kValueBytesMax) return nullptr;
  Entry* entry = at(*handle);
  DEBUG_ASSERT(!entry->is_cold_or_compressed() && entry->encoding() != Encoding::kInt &&
               !(entry->flags() & kCollection));
  constexpr uint16_t kOfLength = kValueLength2 | kLargeValue;
  if (bytes <= kInlineValueMax && (entry->flags() & kOfLength) == EntryShape::value_flags(bytes))
      [[likely]] {
    entry = resize_inline(handle, bytes);
    if (entry == nullptr) return nullptr;
    entry->type_encoding_ = type_and_encoding(entry->type(), encoding);
    return entry->raw() + entry->value_offset();
  }
  if (bytes > kInlineValueMax && (entry->flags() & kLargeValue)) {
    if (!stop_sharing(entry) || !grow_outside(entry, bytes)) return nullptr;
    set_value_length(entry->raw(), entry->flags(), bytes);
  } else {
    const EntryContent content{.type = entry->type(),
                               .encoding = encoding,
                               .key = entry->key(),
                               .value = entry->bytes().substr(0, bytes),
                               .value_bytes = bytes,
                               .expiry_ms = entry->expiry_ms(),
                               .has_map_ttl = entry->has_map_ttl(),
                               .will_grow = true};
    if (!overwrite(*handle, content)) {
      const Handle grown = create_successor(*handle, content);
      if (grown == kNoHandle) return nullptr;
      set_members_expire(grown, entry->has_expiring_fields());  // the table has counted this flag
      destroy(*handle);
      *handle = grown;
    }
    entry = at(*handle);
  }
  entry->type_encoding_ = type_and_encoding(entry->type(), encoding);
  return const_cast<char*>(entry->bytes().data());
}

void EntryStore::set_integer(Handle handle, int64_t value) {
  Entry* entry = at(handle);
  ASSERT(entry->encoding() == Encoding::kInt);
  memcpy(entry->raw() + entry->value_offset(), &value, sizeof(value));
  set_access(entry);
}

void EntryStore::set_members_expire(Handle handle, bool do_expire) {
  const uint16_t others = at(handle)->flags() & static_cast<uint16_t>(~kMembersExpire);
  set_flags(pool_.at(handle), do_expire ? others | kMembersExpire : others);
}

void EntryStore::set_sticky(Handle handle, bool is_sticky) {
  const uint16_t others = at(handle)->flags() & static_cast<uint16_t>(~kNoEvict);
  set_flags(pool_.at(handle), is_sticky ? others | kNoEvict : others);
}

void EntryStore::set_map(Entry* entry, MapNumber map) const {
  entry->set_flags(static_cast<uint16_t>((entry->flags() & ~kMapBits) | map << kMapBitsAt));
}

// An expiry of 8 bytes is later than any TTL of a map.
void EntryStore::set_map_ttl(Entry* entry, bool is_map_ttl) const {
  if (!(entry->flags() & kExpiry6)) return;
  const uint16_t expiry = is_map_ttl ? kMapExpiry : kExpiry6;
  entry->set_flags(static_cast<uint16_t>((entry->flags() & ~kExpiryFlags) | expiry));
}

void EntryStore::forget_value(Handle handle) {
  Entry* entry = at(handle);
  ASSERT(!entry->is_compressed());
  if (entry->is_packed_hash()) {  // destroy() could not read its header any more
    uncount_form(*entry);
    entry->type_encoding_ = type_and_encoding(Type::kHash, Encoding::kListpack);
  }
  const size_t value_at = entry->value_offset();
  if (entry->flags() & kLargeValue) {
    const ExternalBlock outside = entry->outside_at(value_at);
    large_bytes_ -= large_.held_bytes(outside.block, outside.bytes);
    lazy_free_debt.note_freed(outside.bytes);  // the other entry has counted it as growth
  } else {
    ASSERT(entry->flags() & kCollection);
  }
  static_assert(offsetof(ExternalBlock, block) == 0);  // either begins with a pointer
  memset(pool_.at(handle) + value_at, 0, sizeof(void*));
}

bool EntryStore::move_long_value(Handle handle) {
  const size_t value_at = at(handle)->value_offset();
  ExternalBlock outside = at(handle)->outside_at(value_at);
  if (!large_.should_move(outside.block, outside.bytes) || is_lent(outside.block, outside.bytes))
    return false;
  char* const moved = large_.allocate(outside.bytes);
  if (moved == nullptr) return false;
  memcpy(moved, outside.block, outside.bytes);
  large_.release(outside.block, outside.bytes);  // as many bytes are in use as before
  outside.block = moved;
  memcpy(pool_.at(handle) + value_at, &outside, sizeof(outside));
  return true;
}

// The value gets the largest capacity, so that no reply tries to borrow its block (may_lend()).
std::unique_ptr<Entry[]> EntryStore::detach(const Entry& stub, Bytes value) {
  const Entry header = stub.header();
  const Bytes key = stub.key();
  const Bytes packed(stub.raw() + stub.value_offset(), stub.value_length());
  const size_t length = value.empty() ? packed.size() : value.size();
  const EntryShape shape =
      EntryShape::of(key.size(), value.empty() ? length : kValueBytesMax, header.flags());
  auto copy = std::make_unique<Entry[]>(shape.bytes() / sizeof(Entry) + 1);
  copy[0] = header;
  char* const block = copy[0].raw();
  set_flags(block, shape.flags);
  set_key_length(block, shape.flags, key.size());
  set_value_length(block, shape.flags, length);
  copy[0].set_location(stub.location());
  set_expiry(block, shape.flags, shape.key_at, stub.expiry_ms());
  char* const value_at = std::copy(key.begin(), key.end(), block + shape.key_at);
  if (value.empty()) {
    std::ranges::copy(packed, value_at);
  } else {
    const ExternalBlock outside{const_cast<char*>(value.data()), UINT32_MAX};
    memcpy(value_at, &outside, sizeof outside);
    copy[0].type_encoding_ = type_and_encoding(stub.type(), stub.hot_encoding());
  }
  return copy;
}

size_t EntryStore::bytes_for(const EntryContent& content) const {
  const EntryShape shape = EntryShape::of(content.key.size(), content.value_bytes,
                                          EntryShape::expiry_flag(content) | location_flag_);
  const size_t capacity =
      content.will_grow ? grown_capacity(content.type, content.value_bytes) : content.value_bytes;
  if (!(shape.flags & kLargeValue)) return Pool::block_bytes_max(shape.bytes());
  // A block that is mapped by itself is rounded less than to its class.
  return Pool::block_bytes_max(shape.bytes()) +
         std::min(block_class(capacity), large_.held_bytes(nullptr, capacity));
}

size_t EntryStore::bytes_of(Handle handle) const {
  const Collection* const collection = at(handle)->collection();
  return own_bytes_of(handle) + (collection == nullptr ? 0 : collection->bytes());
}

size_t EntryStore::own_bytes_of(Handle handle) const {
  const Entry* entry = at(handle);
  size_t bytes = pool_.block_bytes_of(handle);
  const auto add_outside = [&](size_t offset) {
    const ExternalBlock outside = entry->outside_at(offset);
    if (outside.block != nullptr) bytes += large_.held_bytes(outside.block, outside.bytes);
  };
  if (entry->flags() & kLargeKey) add_outside(entry->key_offset());
  if (entry->flags() & kLargeValue) add_outside(entry->value_offset());
  return bytes;
}

}  // namespace cobnut
