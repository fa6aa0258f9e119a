// The bytes of a small hash, which are the blob of its entry. README.md has an example.
//
//   hash    header 4 B  [earliest deadline 6 B]  field ...
//   field   [marker]  [own name]  [kDeadline, deadline 6 B]  value
//
// The fields stand in the order of their insertion. A field either has a column of the hash's
// layout, or stores its own name. It needs a marker only if it is not what the reader expects.
// After a column the reader expects the next column, and after an own name another own name.
//
// Bytes after the last field are ignored, so a blob may fail to shrink. Any change of the blob
// invalidates its PackedHash and its PackedFields.
#pragma once

#include <cstdint>
#include <functional>
#include <span>

#include "keyspace/hashes/layout_table.h"
#include "keyspace/hashes/packed_text.h"

namespace cobnut {

struct PackedHashHeader {
  static constexpr size_t kFieldsMax = (1 << 17) - 1;

  uint32_t layout : kLayoutNumberBits = kNoLayout;
  uint32_t is_hashtable : 1 = false;        // the answer of OBJECT ENCODING
  uint32_t has_deadlines : 1 = false;       // the earliest deadline follows
  uint32_t may_have_own_names : 1 = false;  // stays set when the last of them is removed
  uint32_t fields : 17 = 0;

  static PackedHashHeader at(const char* blob) {
    return std::bit_cast<PackedHashHeader>(load_as<uint32_t>(blob));
  }
  void write(char* blob) const { memcpy(blob, this, sizeof(*this)); }
  size_t bytes() const;  // with the earliest deadline
  Column first_expected() const { return layout == kNoLayout ? kOwnName : 0; }
};
static_assert(sizeof(PackedHashHeader) == 4);

namespace packed_hash {

enum Prefix : uint8_t {
  kDeadline = packed_text::kCodesEnd,
  // The markers:
  kToOwnName,
  kSkipColumn,       // the column after the expected one
  kToColumn9,        // two codes, with one more byte
  kToColumn6 = 0xc0  // 64 codes
};
constexpr size_t kTimeBytes = 6;
// HPERSIST leaves this in place of a deadline, so that the entry need not move.
constexpr int64_t kRemovedDeadline = (int64_t{1} << 8 * kTimeBytes) - 1;
constexpr size_t kFieldOverheadMax = 2 + 1 + kTimeBytes + 2 * packed_text::kHeadBytesMax;

inline int64_t read_time(const char* at) {
  return load_as<uint32_t>(at) | int64_t{load_as<uint16_t>(at + 4)} << 32;
}
inline void write_time(char* to, int64_t unix_ms) { memcpy(to, &unix_ms, kTimeBytes); }

inline Column expected_after(Column column) { return column == kOwnName ? kOwnName : column + 1; }

inline size_t marker_bytes(Column expected, Column column) {
  if (column == expected) return 0;
  return column < 64 || column == kOwnName || column == expected + 1 ? 1 : 2;
}

inline char* write_marker(char* to, Column expected, Column column) {
  if (column == expected) return to;
  if (column == kOwnName || column == expected + 1) {
    *to++ = static_cast<char>(column == kOwnName ? kToOwnName : kSkipColumn);
  } else if (column < 64) {
    *to++ = static_cast<char>(kToColumn6 + column);
  } else {
    *to++ = static_cast<char>(kToColumn9 + column / 256);
    *to++ = static_cast<char>(column);
  }
  return to;
}

// INT64_MAX means no deadline, and takes no bytes.
inline size_t deadline_bytes(int64_t unix_ms) { return unix_ms == INT64_MAX ? 0 : 1 + kTimeBytes; }

inline char* write_deadline(char* to, int64_t unix_ms) {
  if (unix_ms == INT64_MAX) return to;
  *to++ = static_cast<char>(kDeadline);
  write_time(to, unix_ms);
  return to + kTimeBytes;
}

}  // namespace packed_hash

inline size_t PackedHashHeader::bytes() const {
  return sizeof(*this) + (has_deadlines ? packed_hash::kTimeBytes : 0);
}

// Where the parts of one field are. An absent part has the address of the next one.
struct PackedField {
  Column expected;  // the column that the field would have without a marker
  Column column;
  const char* marker;
  const char* name = nullptr;
  const char* deadline = nullptr;
  const char* value = nullptr;
  const char* end = nullptr;
  bool is_last = false;  // only a FieldCursor knows it

  [[gnu::always_inline]] static PackedField at(const char* from, Column expected) {
    using enum packed_hash::Prefix;
    using packed_text::byte_at;
    PackedField field{.expected = expected, .column = expected, .marker = from};
    if (byte_at(from) >= kToOwnName) [[unlikely]] {
      const uint32_t code = byte_at(from++);
      field.column = code >= kToColumn6    ? code - kToColumn6
                     : code >= kToColumn9  ? (code - kToColumn9) * 256 + byte_at(from++)
                     : code == kSkipColumn ? expected + 1
                                           : kOwnName;
    }
    field.name = from;
    if (field.column == kOwnName) from = packed_text::skip(from);
    field.deadline = from;
    if (byte_at(from) == kDeadline) [[unlikely]]
      from += 1 + packed_hash::kTimeBytes;
    field.value = from;
    field.end = packed_text::skip(from);
    return field;
  }

  explicit operator bool() const { return value != nullptr; }
  int64_t deadline_ms() const {
    if (deadline == value) return INT64_MAX;
    const int64_t unix_ms = packed_hash::read_time(deadline + 1);
    return unix_ms == packed_hash::kRemovedDeadline ? INT64_MAX : unix_ms;
  }
};

// Reads fields one after another.
struct FieldCursor {
  const char* at;
  Column expected;
  size_t left;

  [[gnu::always_inline]] PackedField next() {  // REQUIRES: left > 0
    PackedField field = PackedField::at(at, expected);
    at = field.end;
    expected = packed_hash::expected_after(field.column);
    field.is_last = --left == 0;
    return field;
  }
};

class PackedHash {
 public:
  explicit PackedHash(const char* blob) : blob_(blob) {}

  PackedHashHeader header() const { return PackedHashHeader::at(blob_); }
  const Layout* layout() const { return layout_table[header().layout]; }
  FieldCursor fields() const {
    return {blob_ + header().bytes(), header().first_expected(), header().fields};
  }
  // Also finds an expired field. For an absent one it returns a PackedField that is false, and
  // whose `expected`, `column` and `marker` say how to append it.
  PackedField find(Bytes name) const;
  // May be too early, as Collection::next_expiry_ms() may.
  int64_t next_expiry_ms() const {
    return header().has_deadlines ? packed_hash::read_time(blob_ + sizeof(PackedHashHeader))
                                  : INT64_MAX;
  }

 private:
  const char* blob_;
};

[[gnu::always_inline]] inline TextOrInteger name_of(const PackedField& field,
                                                    const Layout* layout) {
  if (field.column == kOwnName) return packed_text::read(field.name);
  return {.bytes = layout->names()[field.column]};
}

// The changes that never need more memory (H5). Each shortens `blob` to the bytes that it keeps.
namespace packed_hash {

void erase(std::span<char>& blob, const PackedField& field);
// Computes the earliest deadline again, or removes it from the header if no field has one.
void update_earliest_deadline(std::span<char>& blob);
// Removes the fields that have expired, as Collection::reap() does, and returns their number.
size_t reap(std::span<char>& blob, int64_t now_ms, const std::function<void(Bytes name)>& reaped);

}  // namespace packed_hash
}  // namespace cobnut
