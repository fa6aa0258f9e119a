// An entry is one key with its value, stored in a single block of the shard's pool.
//
//   offset  0  type and encoding  1 B  type in the high 4 bits, encoding in the low 4
//           1  flags              2 B  see EntryFlag
//           3  access             3 B  time of the last use, in seconds modulo 2^24 (194 days), or
//                                      an LFU counter (kCountsUses); written only if it changes
//           6  key length         1 B  2 more bytes at 8 with kWideKey (keys of 256 B to 1 KiB)
//           7  value length       1 B  then 1 more byte with kValueLength2, or 3 with kLargeValue
//           8  [rest of the lengths] [location 4 B] [expiry 6 | 8 B] key value
//
// The header has 8 bytes if key and value are shorter than 256 bytes. For example, a 16-byte key
// with a 64-byte value takes 88 bytes, in a block of 96. An expiry time takes 6 bytes, or 8 from
// 2^48 ms on, since Redis accepts any int64. Only entries that were created or copied while the AOF
// was on have a location (log_location.h).
//
// A value longer than kInlineValueMax or a key longer than kInlineKeyMax gets a separate block
// (memory/large.h), and the entry holds a 12-byte ExternalBlock in its place. The value can also
// take these forms:
//
//   integer            8 bytes
//   small collection   packed bytes, stored like a string and called a "blob"
//   large collection   an 8-byte pointer to a Collection
//   compressed string  the compressed bytes, which all lengths refer to (compression/dictionary.h)
//   cold value         a 13-byte "stub" that locates the value on the SSD (tier/stub.h). The stub
//                      of a hash is followed by the hash's 4-byte header (hashes/packed_hash.h)
//
// Owner: the thread that holds the shard. Readers that share the shard record their access in the
// header while other readers read it (read_context.h). They change only the access field and
// kCountsUses. Code that needs a consistent pair of these two calls header().
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>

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
struct PackedHashHeader;

constexpr size_t kInlineValueMax = 2048;  // longest value stored inside its entry, in bytes
constexpr size_t kInlineKeyMax = 1024;    // longest key stored inside its entry, in bytes
// Longest embstr in bytes, as Redis's OBJ_ENCODING_EMBSTR_SIZE_LIMIT.
constexpr size_t kEmbstrMax = 44;
constexpr int64_t kNoExpiry = -1;

// A MapNumber identifies a map (map_table.h). A MapSet has one bit for each MapNumber.
using MapNumber = uint8_t;
using MapSet = uint32_t;
constexpr MapNumber kNoMap = 0, kMapNumbers = 32;
constexpr MapSet map_bit(MapNumber map) { return MapSet{1} << map; }

// The six flags that affect the key's offset come first, so that they can index a table of offsets.
enum EntryFlag : uint16_t {
  kExpiry6 = 1 << 0,
  kExpiry8 = 1 << 1,
  // Both bits mean a 6-byte expiry time that comes from the TTL of the key's map.
  kMapExpiry = kExpiry6 | kExpiry8,
  kWideKey = 1 << 2,
  kValueLength2 = 1 << 3,
  kLargeValue = 1 << 4,  // the value is in an ExternalBlock, and its length takes 4 bytes
  kHasLocation = 1 << 5,
  kLargeKey = 1 << 6,  // the key is in an ExternalBlock
  kNoEvict = 1 << 7,
  kCollection = 1 << 8,     // the value is a pointer to a Collection
  kMembersExpire = 1 << 9,  // some member of the collection may have a deadline
  kCountsUses = 1 << 10,    // the access field holds an LFU counter instead of a time
  kMapBits = 31 << 11,      // five bits for the MapNumber of the key's map
};
constexpr uint16_t kEntryShapeFlags = 63;
constexpr uint16_t kEntryLengthFlags = kWideKey | kValueLength2 | kLargeValue;
constexpr int kMapBitsAt = 11;
constexpr uint32_t kAccessMask = (1u << 24) - 1;

// Refers to a key or value that is too long to be stored inside its entry.
struct [[gnu::packed]] ExternalBlock {
  char* block;
  uint32_t bytes;  // size of the block, which is the length of a key or the capacity of a value
};
static_assert(sizeof(ExternalBlock) == 12);

// Scratch space in which Entry::text() produces the text of a string that is stored as an integer
// or compressed. The caller supplies the buffer, and may reuse it for one string after another. It
// allocates only for a compressed string, and at most 1 MiB. Owner: one thread.
class TextBuffer {
 public:
  // Returns uninitialized space, and invalidates the result of the previous call. Under
  // AddressSanitizer each call frees the previous space, so that a stale view is reported
  // instead of showing the next string.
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

// The view that commands have of a key and its value. Only EntryStore writes the layout, on
// behalf of Keyspace.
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
  int64_t expiry_ms() const;  // the expiry time in Unix ms, or kNoExpiry
  // Whether the expiry time comes from the TTL of a map rather than from a client. This stays true
  // if the key leaves the map.
  bool has_map_ttl() const { return (flags() & kMapExpiry) == kMapExpiry; }
  int64_t client_expiry_ms() const { return has_map_ttl() ? kNoExpiry : expiry_ms(); }
  // Whether the key has a TTL, or some of its members may have one.
  bool has_deadline() const { return (flags() & (kExpiry6 | kExpiry8 | kMembersExpire)) != 0; }
  // Whether this is a hash that stores a field with a TTL, which may have expired already.
  bool has_expiring_fields() const {
    return (flags() & kMembersExpire) != 0 && type() == Type::kHash;
  }
  // may_expire() and may_hold_expired() are also true for any key in a map, since such a key can
  // expire by being idle. Each is a single test of the flags, so keys outside of maps pay nothing
  // for that. may_hold_expired() covers members with a TTL too.
  bool may_expire() const { return (flags() & (kExpiry6 | kExpiry8 | kMapBits)) != 0; }
  bool may_hold_expired() const {
    return (flags() & (kExpiry6 | kExpiry8 | kMembersExpire | kMapBits)) != 0;
  }
  // Returns the earliest deadline of the key or any of its members, or INT64_MAX if there is none.
  int64_t next_deadline_ms() const;
  int64_t next_member_deadline_ms() const;  // see Collection::next_expiry_ms()
  int64_t integer() const;                  // REQUIRES: Encoding::kInt
  // Type::kString is 0, so this test and stores_text() need not mask the type out of the byte.
  bool is_compressed() const { return type_encoding() == static_cast<int>(Encoding::kCompressed); }
  // Whether stored() is the text of this string, which is so unless it is an integer, compressed or
  // cold.
  bool stores_text() const { return type_encoding() > static_cast<int>(Encoding::kInt); }
  // Whether the value is on the SSD, and the entry holds only a stub. A stub knows the value's
  // size, but not its bytes (T5). cold/materialized_entry.h reads those.
  bool is_cold() const { return encoding() == Encoding::kCold; }
  bool is_cold_or_compressed() const { return (type_encoding() & 14) == 0; }
  tier::Stub stub() const;  // REQUIRES: is_cold()
  // Like encoding(), but for a cold value it returns the encoding that the value had in memory.
  Encoding hot_encoding() const;
  Bytes stored() const;  // the value's bytes as they are stored, possibly compressed
  // Returns the bytes of a plain string, or the blob of a small collection.
  // REQUIRES: the value is not Encoding::kInt, compressed, cold, or a Collection.
  Bytes bytes() const {
    ASSERT(!is_cold_or_compressed());
    return stored();
  }
  size_t plain_size() const;  // size of the value when it is in memory and not compressed
  // Like plain_size(), but a hash also gets an estimate of the names that it has in a file.
  size_t expanded_size() const;
  // Whether this is a packed hash, in memory or cold. Only such an entry has a hash_header().
  bool is_packed_hash() const {
    return type() == Type::kHash && encoding() <= Encoding::kPackedHash;
  }
  PackedHashHeader hash_header() const;
  // Returns the size of the value's external block, or 0 if the value is stored inside the entry.
  size_t block_bytes() const;
  bool has_block() const { return (flags() & kLargeValue) != 0; }
  // Returns the Collection of a large value, or nullptr if the value is a blob or a string.
  Collection* collection() const;
  // Returns the text of a string in any encoding. The view points into the entry or into `buffer`.
  Bytes text(TextBuffer& buffer) const;
  size_t text_size() const;  // length of text(), computed without decompressing
  // Returns the seconds since the key was last used. `clock_ms` is the monotonic time. If that use
  // was under an LFU policy, it is known only to the minute.
  uint32_t idle_seconds(int64_t clock_ms) const;
  // Whether the key is exempt from eviction.
  bool is_sticky() const { return (flags() & kNoEvict) != 0; }
  MapNumber map() const { return static_cast<MapNumber>(flags() >> kMapBitsAt); }

  // The location says where the AOF has the key's last whole record (log_location.h). An entry that
  // was created without room for that field has no location.
  bool has_room_for_location() const { return (flags() & kHasLocation) != 0; }
  LogLocation location() const;
  void set_location(LogLocation location);

  // Returns a copy of the 8-byte header, read by one atomic load. Do not ask the copy for its key,
  // value or expiry time.
  Entry header() const {
    return std::bit_cast<Entry>(
        __atomic_load_n(reinterpret_cast<const uint64_t*>(this), __ATOMIC_ACQUIRE));
  }
  // Replaces the header by `after`, unless that equals `before`. If `compares` is set, it uses a
  // compare-and-swap, and returns false if the header is no longer `before`.
  bool change_header(Entry before, Entry after, bool compares) {
    auto expected = std::bit_cast<uint64_t>(before);
    const auto wanted = std::bit_cast<uint64_t>(after);
    auto* const word = reinterpret_cast<uint64_t*>(this);
    if (wanted == expected) return true;
    if (!compares) {
      __atomic_store_n(word, wanted, __ATOMIC_RELEASE);
      return true;
    }
    return __atomic_compare_exchange_n(word, &expected, wanted, false, __ATOMIC_RELEASE,
                                       __ATOMIC_RELAXED);
  }

 private:
  friend class EntryStore;
  friend struct EntryShape;

  // Reads one field of the header. A plain load is enough, since a reader's change_header()
  // rewrites the same bits, except for the access field and kCountsUses. ThreadSanitizer cannot
  // know that, so its builds use an atomic load. Other builds do not, since the compiler would
  // repeat an atomic load for each test of a flag.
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
  // Returns the time of the key's last use, or its LFU counter. Reads four bytes at once, since
  // assembling three would stall on store forwarding.
  uint32_t access() const { return field_at<uint32_t>(offsetof(Entry, access_)) & kAccessMask; }
  uint8_t key_length_byte() const { return field_at<uint8_t>(offsetof(Entry, key_length_)); }
  uint8_t value_length_byte() const { return field_at<uint8_t>(offsetof(Entry, value_length_)); }
  void set_flags(uint16_t flags) { memcpy(flags_, &flags, sizeof(flags)); }
  // The access field holds either a time or an LFU counter. After a change of the eviction policy,
  // it keeps its old form until the key's next use.
  void set_time_of_use(uint32_t seconds) {
    memcpy(access_, &seconds, sizeof(access_));  // keeps the low three bytes, so modulo 2^24
    set_flags(flags() & static_cast<uint16_t>(~kCountsUses));
  }
  void set_count_of_uses(uint32_t word) {  // frequency.h describes `word`
    memcpy(access_, &word, sizeof(access_));
    set_flags(flags() | kCountsUses);
  }
  const char* raw() const { return reinterpret_cast<const char*>(this); }
  char* raw() { return reinterpret_cast<char*>(this); }
  size_t location_offset() const;
  size_t key_offset() const;
  size_t value_offset() const;
  size_t value_length() const;
  size_t key_stored_bytes() const;  // bytes that the key or its ExternalBlock takes in the entry
  size_t long_key_stored_bytes() const;
  size_t long_value_length() const;
  ExternalBlock outside_at(size_t offset) const;
  Bytes long_key() const;

  uint8_t type_encoding_;
  uint8_t flags_[2];
  uint8_t access_[3];
  uint8_t key_length_;    // lowest byte of the key's length
  uint8_t value_length_;  // lowest byte of the value's length
};
static_assert(sizeof(Entry) == 8 && alignof(Entry) == 8);  // access_ begins at byte 3
static_assert(Type::kString == Type{0} && Encoding::kInt == Encoding{3});

// The result of a lookup, which is an entry or nothing. The next change of the keyspace invalidates
// it. It has only two words, so that it is returned in registers.
struct Found {
  Entry* entry = nullptr;  // nullptr if the key does not exist
  // Where the hash table stores the entry's handle; not for use by commands.
  Handle* slot = nullptr;

  explicit operator bool() const { return entry != nullptr; }
  const Entry* operator->() const { return entry; }
  std::span<char> blob() const {  // Entry::bytes(), for a change in place
    const Bytes bytes = entry->bytes();
    return {const_cast<char*>(bytes.data()), bytes.size()};
  }
};

// LastFound caches the result of the shard's last lookup, in any of its tables, since a pipeline
// often uses the same key many times.
class Table;
struct LastFound {
  uint64_t position = 0;
  const Table* table = nullptr;
  Found found;  // cleared by any code that moves or removes entries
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
