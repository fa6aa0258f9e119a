// One key with its value: a single block of the shard's pool.
//
//   offset  0  type and encoding  1 B  type in the high 4 bits, encoding in the low 4
//           1  flags              2 B  see EntryFlag
//           3  access             3 B  when the key was last used, in seconds modulo 2^24 (194
//                                      days), or how often (kCountsUses); written only on change
//           6  key length         1 B  2 B more at 8 when kWideKey (keys of 256 B to 1 KiB)
//           7  value length       1 B  1 or 3 B more after that: kValueLength2, kLargeValue
//           8  [rest of the lengths] [location 4 B] [expiry 6 | 8 B] key value
//
// The header has 8 bytes if key and value are shorter than 256 bytes: a key of 16 bytes and a value
// of 64 take 88 bytes, in a block of 96. Longer values than kInlineValueMax and longer keys than
// kInlineKeyMax have a block of their own (memory/large.h), and the entry has an ExternalBlock of
// 12 bytes instead. An expiry takes 6 bytes, or 8 from 2^48 ms on, since Redis stores any int64. An
// integer takes 8 bytes. A small collection is a run of bytes like a string, called its blob; for a
// large one the value is an 8-byte pointer to a Collection. Only entries that were made or copied
// while the log was on have a location (log_location.h). A string may be compressed, and all
// lengths are then those of that form (compression/dictionary.h). A cold entry has a stub of 13
// bytes in place of its value (tier/stub.h). Owner: the thread that holds the shard.
//
// Readers that share the shard note their use in the header, while others read it (read_context.h).
// That changes only the access and kCountsUses. Code that needs these two as a pair takes header().
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/numbers.h"
#include "base/poison.h"
#include "keyspace/values/log_location.h"
#include "keyspace/values/value_types.h"
#include "memory/pool.h"
#include "tier/stub.h"

namespace cobnut {

class Collection;

constexpr size_t kInlineValueMax = 2048;  // bytes
constexpr size_t kInlineKeyMax = 1024;    // bytes
constexpr size_t kEmbstrMax = 44;         // bytes, Redis's OBJ_ENCODING_EMBSTR_SIZE_LIMIT
constexpr int64_t kNoExpiry = -1;

// The number of a map (map_table.h), and a set of such numbers with one bit for each.
using MapNumber = uint8_t;
using MapSet = uint32_t;
constexpr MapNumber kNoMap = 0, kMapNumbers = 32;
constexpr MapSet map_bit(MapNumber map) { return MapSet{1} << map; }

// The six bits that move the key come first, so that they index a table of offsets.
enum EntryFlag : uint16_t {
  kExpiry6 = 1 << 0,
  kExpiry8 = 1 << 1,
  kMapExpiry = kExpiry6 | kExpiry8,  // both bits: 6 bytes, and the TTL is that of a map
  kWideKey = 1 << 2,
  kValueLength2 = 1 << 3,
  kLargeValue = 1 << 4,  // an ExternalBlock stands for the value, whose length has 4 bytes
  kHasLocation = 1 << 5,
  kLargeKey = 1 << 6,  // an ExternalBlock stands for the key
  kNoEvict = 1 << 7,
  kCollection = 1 << 8,     // the value is a pointer to a Collection
  kMembersExpire = 1 << 9,  // some member of the collection may have a deadline
  kCountsUses = 1 << 10,    // access holds a frequency, and no time
  kMapBits = 31 << 11,      // the number of its map
};
constexpr uint16_t kEntryShapeFlags = 63;
constexpr uint16_t kEntryLengthFlags = kWideKey | kValueLength2 | kLargeValue;
constexpr int kMapBitsAt = 11;
constexpr uint32_t kAccessMask = (1u << 24) - 1;

// What stands in the entry for bytes that live outside of it.
struct [[gnu::packed]] ExternalBlock {
  char* block;
  uint32_t bytes;  // of the block: a key's length, a value's capacity
};
static_assert(sizeof(ExternalBlock) == 12);

// Room for the text of a string that its entry holds in another form: as an integer, or compressed.
// The caller of Entry::text() supplies it, and may use it for one string after the other. It takes
// heap memory only for a compressed string, and at most 1 MiB. Owner: one thread.
class TextBuffer {
 public:
  // Uninitialized bytes. What an earlier call has returned is void. Under AddressSanitizer each
  // call frees it, so that a stale view is reported instead of showing the next string.
  char* room_for(size_t bytes) {
    if (!kHasAddressSanitizer && bytes <= sizeof digits_) return digits_;
    if (kHasAddressSanitizer || bytes > capacity_) {
      heap_ = std::make_unique_for_overwrite<char[]>(bytes);
      capacity_ = bytes;
    }
    return heap_.get();
  }

 private:
  char digits_[kIntTextMax];
  std::unique_ptr<char[]> heap_;
  size_t capacity_ = 0;
};

// What commands may ask of an entry. Only EntryStore lays it out, on behalf of Keyspace.
class alignas(8) Entry {
 public:
  Type type() const { return static_cast<Type>(type_encoding() >> 4); }
  Encoding encoding() const { return static_cast<Encoding>(type_encoding() & 15); }
  Bytes key() const {
    if (flags() & (kLargeKey | kWideKey)) [[unlikely]]
      return long_key();
    return {raw() + key_offset(), key_length_byte()};
  }
  bool has_key(Bytes bytes) const { return same_bytes(key(), bytes); }
  bool has_expiry() const { return (flags() & (kExpiry6 | kExpiry8)) != 0; }
  int64_t expiry_ms() const;  // Unix ms, or kNoExpiry
  // Whether a map has given the expiry, and no client. That stays so if the key leaves the map.
  bool has_map_ttl() const { return (flags() & kMapExpiry) == kMapExpiry; }
  int64_t client_expiry_ms() const { return has_map_ttl() ? kNoExpiry : expiry_ms(); }
  // A key's deadline or its members'.
  bool has_deadline() const { return (flags() & (kExpiry6 | kExpiry8 | kMembersExpire)) != 0; }
  // A key in a map may also idle too long. These two test for both at once, so that other keys pay
  // nothing for maps.
  bool may_expire() const { return (flags() & (kExpiry6 | kExpiry8 | kMapBits)) != 0; }
  bool may_hold_expired() const {
    return (flags() & (kExpiry6 | kExpiry8 | kMembersExpire | kMapBits)) != 0;
  }
  int64_t next_deadline_ms() const;  // the earlier of both, or INT64_MAX
  int64_t integer() const;           // REQUIRES: Encoding::kInt
  // Type::kString is 0, so these tests need not take the byte apart.
  bool is_compressed() const { return type_encoding() == static_cast<int>(Encoding::kCompressed); }
  // Whether a string is no integer, not compressed and not cold, so that stored() is its text.
  bool stores_text() const { return type_encoding() > static_cast<int>(Encoding::kInt); }
  // A stub has its sizes, but no bytes and no text (T5). cold/materialized_entry.h gives those.
  bool is_cold() const { return encoding() == Encoding::kCold; }
  bool is_cold_or_compressed() const { return (type_encoding() & 14) == 0; }
  tier::Stub stub() const;        // REQUIRES: is_cold()
  Encoding hot_encoding() const;  // encoding(), or what it was before the value went down
  Bytes stored() const;           // the value as it lies in memory
  // The bytes of a plain string, the blob of a small collection. REQUIRES: neither Encoding::kInt
  // nor compressed nor cold nor a Collection.
  Bytes bytes() const {
    ASSERT(!is_cold_or_compressed());
    return stored();
  }
  size_t plain_size() const;  // of stored(), if the value were neither compressed nor cold
  // The size of the block outside of the entry that has stored(). 0: the entry has it.
  size_t block_bytes() const;
  bool has_block() const { return (flags() & kLargeValue) != 0; }
  // A collection in its scalable form; nullptr: it is a blob (or a string).
  Collection* collection() const;
  // The text of a string of any encoding. It lies in the entry's memory or in `buffer`.
  Bytes text(TextBuffer& buffer) const;
  size_t text_size() const;  // without decompressing it
  // `clock_ms` is monotonic. If the last use was under an LFU policy, only its minute is known.
  uint32_t idle_seconds(int64_t clock_ms) const;
  bool is_sticky() const { return (flags() & kNoEvict) != 0; }  // eviction spares it
  MapNumber map() const { return static_cast<MapNumber>(flags() >> kMapBitsAt); }

  // Its last whole record in the log. An entry without room for that never has a location.
  bool has_room_for_location() const { return (flags() & kHasLocation) != 0; }
  LogLocation location() const;
  void set_location(LogLocation location);

  // A copy of the first 8 bytes, by one atomic load. It has no key, no value and no expiry time.
  Entry header() const {
    return std::bit_cast<Entry>(
        __atomic_load_n(reinterpret_cast<const uint64_t*>(this), __ATOMIC_ACQUIRE));
  }
  // It writes nothing if both are equal. `compares`: by a compare-and-swap, which fails if the
  // header is no longer `before`.
  bool change_header(Entry before, Entry after, bool compares) {
    auto expected = std::bit_cast<uint64_t>(before);
    const auto wanted = std::bit_cast<uint64_t>(after);
    auto* const word = reinterpret_cast<uint64_t*>(this);
    if (wanted == expected) return true;
    if (!compares) return __atomic_store_n(word, wanted, __ATOMIC_RELEASE), true;
    return __atomic_compare_exchange_n(word, &expected, wanted, false, __ATOMIC_RELEASE,
                                       __ATOMIC_RELAXED);
  }

 private:
  friend class EntryStore;
  friend struct EntryShape;

  // A part of the header. A plain load is enough, since a reader's change_header() writes the same
  // bits again, except for the use. ThreadSanitizer cannot know that, so it gets an atomic load.
  // Other builds do not, since the compiler would repeat that load for each test of a flag.
  template <typename Field>
  [[gnu::always_inline]] Field field_at(size_t offset) const {
    Field field;
    if constexpr (kHasThreadSanitizer) {
      const Entry copy = header();
      memcpy(&field, copy.raw() + offset, sizeof(field));
    } else {
      memcpy(&field, raw() + offset, sizeof(field));
    }
    return field;
  }
  uint8_t type_encoding() const { return field_at<uint8_t>(offsetof(Entry, type_encoding_)); }
  uint16_t flags() const { return field_at<uint16_t>(offsetof(Entry, flags_)); }
  // When the key was last used, or how often. Reads four bytes at once, since assembling three
  // would stall on store forwarding.
  uint32_t access() const { return field_at<uint32_t>(offsetof(Entry, access_)) & kAccessMask; }
  uint8_t key_length_byte() const { return field_at<uint8_t>(offsetof(Entry, key_length_)); }
  uint8_t value_length_byte() const { return field_at<uint8_t>(offsetof(Entry, value_length_)); }
  void set_flags(uint16_t flags) { memcpy(flags_, &flags, sizeof(flags)); }
  // An entry keeps its form of access until its next use, also if the policy changes.
  void set_time_of_use(uint32_t seconds) {
    memcpy(access_, &seconds, sizeof(access_));  // modulo 2^24, by the three low bytes
    set_flags(flags() & static_cast<uint16_t>(~kCountsUses));
  }
  void set_count_of_uses(uint32_t word) {  // frequency.h
    memcpy(access_, &word, sizeof(access_));
    set_flags(flags() | kCountsUses);
  }
  const char* raw() const { return reinterpret_cast<const char*>(this); }
  char* raw() { return reinterpret_cast<char*>(this); }
  size_t location_offset() const;
  size_t key_offset() const;
  size_t value_offset() const;
  size_t value_length() const;
  size_t key_stored_bytes() const;  // in the entry: of the key or of what stands for it
  size_t long_key_stored_bytes() const;
  size_t long_value_length() const;
  ExternalBlock outside_at(size_t offset) const;
  Bytes long_key() const;

  uint8_t type_encoding_;
  uint8_t flags_[2];
  uint8_t access_[3];
  uint8_t key_length_;    // lowest byte
  uint8_t value_length_;  // lowest byte
};
static_assert(sizeof(Entry) == 8 && alignof(Entry) == 8);  // access_ begins at byte 3
static_assert(Type::kString == Type{0} && Encoding::kInt == Encoding{2});

// The result of a lookup: an entry, or nothing. Void after the next change of the keyspace. It has
// two words because these are returned in registers; a third would go through memory.
struct Found {
  Entry* entry = nullptr;  // nullptr: no such key
  Handle* slot = nullptr;  // of the entry; table's own

  explicit operator bool() const { return entry != nullptr; }
  const Entry* operator->() const { return entry; }
};

// The result of the shard's last lookup, in any of its tables, since a pipeline often uses one key
// again and again.
class Table;
struct LastFound {
  uint64_t position = 0;
  const Table* table = nullptr;
  Found found;  // forgotten by whatever moves entries or takes them out
};

namespace internal {
struct KeyOffsets {
  uint8_t of[kEntryShapeFlags + 1];
};
constexpr KeyOffsets key_offsets() {
  KeyOffsets offsets{};
  for (uint32_t flags = 0; flags <= kEntryShapeFlags; flags++) {
    uint32_t at = sizeof(Entry);
    if (flags & kWideKey) at += 2;
    if (flags & kValueLength2) at += 1;
    if (flags & kLargeValue) at += 3;
    if (flags & kHasLocation) at += sizeof(LogLocation);
    if (flags & (kExpiry6 | kExpiry8)) at += flags & kExpiry6 ? 6 : 8;
    offsets.of[flags] = static_cast<uint8_t>(at);
  }
  return offsets;
}
inline constexpr KeyOffsets kKeyOffsets = key_offsets();
}  // namespace internal

inline size_t Entry::location_offset() const {
  return internal::kKeyOffsets.of[flags() & kEntryLengthFlags];
}
inline LogLocation Entry::location() const {
  LogLocation location;
  if (has_room_for_location()) memcpy(&location, raw() + location_offset(), sizeof location);
  return location;
}
inline void Entry::set_location(LogLocation location) {
  if (has_room_for_location()) memcpy(raw() + location_offset(), &location, sizeof location);
}
inline size_t Entry::key_offset() const {
  return internal::kKeyOffsets.of[flags() & kEntryShapeFlags];
}
inline size_t Entry::key_stored_bytes() const {
  if (flags() & (kLargeKey | kWideKey)) [[unlikely]]
    return long_key_stored_bytes();
  return key_length_byte();
}
inline size_t Entry::value_offset() const { return key_offset() + key_stored_bytes(); }
inline size_t Entry::value_length() const {
  if (flags() & (kValueLength2 | kLargeValue)) [[unlikely]]
    return long_value_length();
  return value_length_byte();
}
inline Collection* Entry::collection() const {
  if (!(flags() & kCollection)) return nullptr;
  Collection* pointer;
  memcpy(&pointer, raw() + value_offset(), sizeof(pointer));
  return pointer;
}
inline size_t Entry::block_bytes() const {
  return flags() & kLargeValue ? outside_at(value_offset()).bytes : 0;
}
inline Bytes Entry::stored() const {
  DEBUG_ASSERT(!is_cold());
  const size_t offset = value_offset();
  if (flags() & kLargeValue) [[unlikely]]
    return {outside_at(offset).block, value_length()};
  return {raw() + offset, value_length()};
}

}  // namespace cobnut
