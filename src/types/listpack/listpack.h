// A listpack stores elements one after another in contiguous bytes. It is the compact encoding of
// lists, sets and sorted sets. DUMP writes it too, also for hashes. The layout is that of Redis:
//
//   total bytes u32 LE | count u16 LE (65535: unknown) | entry ... | 0xFF
//   entry: encoding, data | length of encoding and data (1 to 5 B, read from right to left)
//
//   0xxxxxxx             integer 0..127          11110001 + 2 B  integer of 16 bits, LE
//   10xxxxxx + n B       text of n < 64 B        11110010 + 3 B  integer of 24 bits
//   110xxxxx + 1 B       integer of 13 bits      11110011 + 4 B  integer of 32 bits
//   1110xxxx + 1 B + n B text of n < 4096 B      11110100 + 8 B  integer of 64 bits
//   11110000 + 4 B + n B text of any length
//
// A text that is a decimal integer in Redis's canonical form is stored as an integer. Every element
// has exactly one encoding, the shortest, so equal elements have equal bytes. A short entry has 2
// bytes of overhead. An entry is addressed by its offset, which stays valid while nothing before it
// changes.
//
// Any thread may call these functions, and they do not allocate. Untrusted input must pass valid()
// first, because every other function REQUIRES a valid listpack. Edits are in edit.h.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/numbers.h"
#include "base/text_or_integer.h"

namespace cobnut::listpack {

constexpr size_t kHeaderBytes = 6;
constexpr size_t kEmptyBytes = kHeaderBytes + 1;
constexpr size_t kBytesMax = size_t{1} << 30;  // maximum size of a listpack, as in Redis
// Maximum length of one element. Longer elements are refused.
constexpr size_t kTextMax = kBytesMax - 64;
// A header has this count if the real count is unknown, so that count() must walk the entries.
constexpr size_t kCountUnknown = 65535;
constexpr size_t kNone = 0;  // offset that means "no entry"
constexpr char kEnd = '\xff';

// An element that was read from a listpack. A string points into the listpack.
using Value = TextOrInteger;
// Compares the element's text with `text` bytewise, and returns < 0, 0 or > 0 as memcmp does.
int compare(const Value& value, Bytes text);

// Returns the size of the whole entry that encodes `integer`.
constexpr size_t integer_entry_bytes(int64_t integer) {
  if (integer >= 0 && integer <= 127) return 2;
  if (integer >= -4096 && integer <= 4095) return 3;
  if (integer >= INT16_MIN && integer <= INT16_MAX) return 4;
  if (integer >= -(1 << 23) && integer < 1 << 23) return 5;
  return integer >= INT32_MIN && integer <= INT32_MAX ? 6 : 10;
}
// Returns the size of the whole entry for a non-integer text of `size` bytes. The result exceeds
// kBytesMax if `size` exceeds kTextMax.
size_t text_entry_bytes(size_t size);

// An encoded element, ready to be written to a listpack or searched for in one. It points into the
// text from which it was made.
class Element {
 public:
  Element() : Element(Bytes()) {}
  // A text longer than kTextMax equals no entry, and its bytes() exceeds the size of any listpack.
  explicit Element(Bytes text) {
    if (may_be_integer(text)) {
      if (const std::optional<int64_t> integer = parse_int(text)) {
        encode(*integer);
        return;
      }
    }
    encode_text(text);
  }
  explicit Element(int64_t integer) { encode(integer); }

  size_t bytes() const { return bytes_; }  // size of the whole encoded entry
  size_t count() const { return 1; }
  char* write(char* to) const;  // returns the end of the written entry
  // Returns true if `entry` encodes this element.
  // REQUIRES: `entry` points to an entry of a valid listpack, and not to its end marker.
  bool is_at(const char* entry) const {
    if (entry[0] != head_[0]) return false;
    // The same first byte means the same encoding, so the entry has at least head_bytes_ bytes.
    if (head_bytes_ > 1 && memcmp(entry, head_, head_bytes_) != 0) return false;
    if (tail_.empty()) return true;
    // Names often share a prefix, so comparing the last byte first avoids most calls of memcmp.
    const Bytes text(entry + head_bytes_, tail_.size());
    return text.back() == tail_.back() && text == tail_;
  }

 private:
  void encode(int64_t integer);
  void encode_text(Bytes text);

  Bytes tail_;      // the string's bytes; empty for an integer
  uint32_t bytes_;  // size of head_, tail_ and the length field after them
  uint8_t head_bytes_;
  char head_[9];  // the encoding byte, followed by the string's length or the integer
};

// Consecutive entries of a listpack, to be copied without re-encoding. Any change of that listpack
// invalidates the Run.
class Run {
 public:
  Run(Bytes entries, size_t count) : entries_(entries), count_(count) {}
  size_t bytes() const { return entries_.size(); }
  size_t count() const { return count_; }
  char* write(char* to) const {
    if (!entries_.empty()) memcpy(to, entries_.data(), entries_.size());
    return to + entries_.size();
  }

 private:
  Bytes entries_;
  size_t count_;
};

namespace internal {
// Maps an entry's first byte to the size of the whole entry. The size is 0 for the end marker, and
// where it depends on the following bytes.
inline constexpr std::array<uint8_t, 256> kEntryBytes = [] {
  std::array<uint8_t, 256> table{};
  for (int first = 0; first < 0x80; first++) table[first] = 2;
  for (int first = 0x80; first < 0xc0; first++) table[first] = 1 + (first & 63) + 1;
  for (int first = 0xc0; first < 0xe0; first++) table[first] = 3;
  for (int first = 0xf1; first <= 0xf3; first++) table[first] = first - 0xf0 + 3;
  table[0xf4] = 10;
  return table;
}();

size_t long_entry_bytes(const char* entry);  // size of an entry whose text has 64 bytes or more
inline size_t entry_bytes(const char* entry) {
  const size_t bytes = kEntryBytes[static_cast<unsigned char>(entry[0])];
  return bytes != 0 ? bytes : long_entry_bytes(entry);
}
}  // namespace internal

class View {
 public:
  // The listpack's header gives its size. Any bytes of `pack` beyond that are ignored.
  explicit View(Bytes pack) : data_(pack.data()) {}
  explicit View(const char* pack) : data_(pack) {}

  size_t bytes() const { return load_as<uint32_t>(data_); }
  Bytes pack() const { return {data_, bytes()}; }
  size_t count() const {  // O(1) below 65535 elements
    const size_t counted = stored_count();
    return counted != kCountUnknown ? counted : count_by_walk();
  }
  // Returns the count in the header, which may be kCountUnknown.
  size_t stored_count() const { return load_as<uint16_t>(data_ + 4); }
  bool empty() const { return bytes() == kEmptyBytes; }

  // To iterate forward, write: for (size_t at = first(); at != end();) read(&at);
  size_t first() const { return kHeaderBytes; }  // equals end() if the listpack is empty
  size_t end() const { return bytes() - 1; }
  size_t next(size_t at) const {
    DEBUG_ASSERT(at >= kHeaderBytes && at < end());
    return at + internal::entry_bytes(data_ + at);
  }
  // To iterate backward, start at last() and call previous() until it returns kNone.
  size_t last() const { return previous(end()); }
  size_t previous(size_t at) const;
  // Returns the offset of entry number `index`, or kNone if that is out of range. A negative index
  // counts from the end.
  size_t at(int64_t index) const;
  size_t skip(size_t at, size_t entries) const {  // REQUIRES: that many entries follow `at`
    for (; entries > 0; entries--) at = next(at);
    return at;
  }

  Value get(size_t at) const { return read(&at); }
  Value read(size_t* at) const;  // reads the entry at *at, and advances *at to the next
  // Returns the encoded bytes of the entry at `at`. `next` is the offset of the following entry.
  // Equal elements have equal encoded bytes.
  Bytes entry(size_t at, size_t next) const { return {data_ + at, next - at}; }
  bool equal(size_t at, const Element& element) const { return element.is_at(data_ + at); }
  // Returns the offset of the first entry equal to `element`, or kNone. The search starts at
  // `from`, which is an entry's offset or end(). It skips `skip` entries after each comparison, so
  // a skip of 1 searches only the fields of field-value pairs.
  size_t find(const Element& element, size_t from, size_t skip) const;

  Run run(size_t from, size_t to, size_t count) const { return {{data_ + from, to - from}, count}; }
  Run all() const { return run(first(), end(), count()); }

 private:
  size_t count_by_walk() const;

  const char* data_;
};

// Returns true if the untrusted bytes are exactly one listpack. Lengths and count must be correct,
// and every entry must have its shortest encoding, as Redis writes it. Takes O(n).
bool valid(Bytes bytes);

}  // namespace cobnut::listpack
