// One leaf of a MemberTable. It is a single block of about 1 KiB that holds a few dozen elements.
//
//   MemberLeaf (24 B) | tags[slots], 1 B | ends[slots], 2 B | records
//
// A tag is 8 bits of the element's hash. A lookup compares 16 tags at once, and then nearly always
// only one record. ends[i] is the end of record i, as an offset from the first record, with the
// record's flags in the upper 4 bits. A record is:
//
//   [deadline, 6 B, Unix ms]  [key length, 1 B, only in a table with values]  key  value
//
// An element larger than kInlineMemberMax is stored outside, in a block of its own. Its record is:
//
//   [deadline, 6 B]  address, 8 B  key length, 4 B  value length, 4 B
//
// So the overhead is 3 bytes per element, or 4 in a table with values. The slot arrays grow in
// steps of 8. The unused space at the end of a block is less than one step between jemalloc's size
// classes. Nothing here allocates. The table owns the leaf.
#pragma once

#include <cstdint>

#include "base/assert.h"
#include "base/bytes.h"

namespace cobnut {

constexpr size_t kInlineMemberMax = 256;  // maximum size of an inline record, a quarter of a leaf
// The latest expiry time that can be stored, in Unix ms. Redis has the same bound for hash fields.
constexpr int64_t kStoredDeadlineMax = (int64_t{1} << 48) - 2;
constexpr int64_t kNoDeadline = INT64_MAX;  // means "no TTL", and compares later than any deadline

// An element that was read from a table. Any change of the table invalidates its views.
struct TableMember {
  Bytes key;
  Bytes value;
  int64_t deadline_ms = kNoDeadline;
};

// The separate allocation that holds the key and value of an element too large for a leaf.
struct OutsideMember {
  char* block;
  uint32_t key_bytes;
  uint32_t value_bytes;

  size_t bytes() const { return size_t{key_bytes} + value_bytes; }
};
static_assert(sizeof(OutsideMember) == 16);

struct MemberLeaf {
  static constexpr uint32_t kSlotStep = 8;
  static constexpr uint32_t kNotFound = UINT32_MAX;
  static constexpr size_t kSlotBytes = 3;  // one byte in tags[] and two in ends[]
  static constexpr size_t kDeadlineBytes = 6;

  MemberLeaf* next;  // overflow leaf for a hash prefix that cannot be split; nearly always null
  int64_t next_expiry_ms;  // lower bound on the elements' expiry times, or kNoDeadline
  uint16_t count;          // number of elements
  uint16_t slots;          // capacity of tags[] and ends[], a multiple of kSlotStep
  uint16_t block_bytes;    // size of the allocation
  uint8_t depth;           // number of leading hash bits that all elements share
  bool values;             // the table has values, so each record stores its key length

  static size_t bytes_for(size_t count, size_t record_bytes) {
    const size_t slots = (count + kSlotStep - 1) / kSlotStep * kSlotStep;
    return sizeof(MemberLeaf) + slots * kSlotBytes + record_bytes;
  }
  // Constructs an empty leaf in the `block` bytes at `memory`, with slots for `count` elements.
  static MemberLeaf* make(char* memory, size_t block, size_t count, uint8_t depth, bool values);

  size_t record_bytes() const { return count == 0 ? 0 : end(count - 1u); }
  size_t used_bytes() const { return sizeof(MemberLeaf) + slots * kSlotBytes + record_bytes(); }
  uint32_t find(uint8_t tag, Bytes key) const;  // returns the element's index, or kNotFound
  // Returns the index of the first record with this tag, or `count` if there is none. That is the
  // record which find() will read or append() will write, so it is worth prefetching.
  uint32_t likely_record(uint8_t tag) const;
  // Returns the address of ends[i], for prefetching.
  const void* bounds_hint(uint32_t i) const { return ends() + i; }
  // Returns the bytes of record i, for prefetching. If i == count, returns one byte after the last
  // record.
  Bytes record_hint(uint32_t i) const;
  TableMember element(uint32_t i) const;
  Bytes key(uint32_t i) const;
  int64_t deadline_ms(uint32_t i) const;
  bool is_outside(uint32_t i) const { return (ends()[i] & kOutside) != 0; }
  OutsideMember outside(uint32_t i) const;  // REQUIRES: is_outside(i)

  // Returns the size of the inline record for this key and value.
  static size_t record_size(bool values, Bytes key, Bytes value, bool has_deadline) {
    return (has_deadline ? kDeadlineBytes : 0) + (values ? 1 : 0) + key.size() + value.size();
  }
  static size_t outside_record_size(bool has_deadline) {
    return (has_deadline ? kDeadlineBytes : 0) + sizeof(OutsideMember);
  }
  // append() adds an inline element, and append_outside() adds one that has its own block.
  // REQUIRES: bytes_for(count + 1, record_bytes() + the new record's size) <= block_bytes.
  void append(uint8_t tag, Bytes key, Bytes value, int64_t deadline);
  void append_outside(uint8_t tag, const OutsideMember& where, int64_t deadline);
  void append_record_of(const MemberLeaf& other, uint32_t i);
  void erase(uint32_t i);  // the caller must free the element's outside block, if it has one
  // Resizes record i, and moves the records after it. The caller then fills it with write_record()
  // or write_outside(). REQUIRES: the block has room for the new size.
  void resize_record(uint32_t i, size_t bytes, int64_t deadline, bool is_outside);
  void write_record(uint32_t i, Bytes key, Bytes value);
  void write_outside(uint32_t i, const OutsideMember& where);
  // REQUIRES: the element is inline, and the new value has the same size as the old one.
  void set_value(uint32_t i, Bytes value);
  // REQUIRES: the element has a deadline already, and `deadline` is not kNoDeadline.
  void set_deadline(uint32_t i, int64_t deadline);

  size_t record_size(uint32_t i) const { return end(i) - begin(i); }
  uint8_t tag(uint32_t i) const { return tags()[i]; }

 private:
  enum Flag : uint16_t { kDeadline = 1 << 12, kOutside = 1 << 13 };
  static constexpr uint16_t kEndMask = (1 << 12) - 1;

  char* raw() { return reinterpret_cast<char*>(this); }
  const char* raw() const { return reinterpret_cast<const char*>(this); }
  uint8_t* tags() { return reinterpret_cast<uint8_t*>(this + 1); }
  const uint8_t* tags() const { return reinterpret_cast<const uint8_t*>(this + 1); }
  uint16_t* ends() { return reinterpret_cast<uint16_t*>(raw() + sizeof(MemberLeaf) + slots); }
  const uint16_t* ends() const {
    return reinterpret_cast<const uint16_t*>(raw() + sizeof(MemberLeaf) + slots);
  }
  char* records() { return raw() + sizeof(MemberLeaf) + slots * kSlotBytes; }
  const char* records() const { return raw() + sizeof(MemberLeaf) + slots * kSlotBytes; }
  size_t end(uint32_t i) const { return ends()[i] & kEndMask; }
  size_t begin(uint32_t i) const { return i == 0 ? 0 : end(i - 1); }
  char* append_slot(uint8_t tag, size_t bytes, uint16_t flags);
  bool has_key(uint32_t i, Bytes key) const;
};
static_assert(sizeof(MemberLeaf) == 24);

}  // namespace cobnut
