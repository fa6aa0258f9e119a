// Read access to a value inside a packed JSON document. README.md explains the layout.
//
// Packed bytes exist only in memory, and only this directory writes them, so nothing here validates
// them. Any number of threads may read one document.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>

#include "base/bytes.h"
#include "types/json/branch.h"
#include "types/json/decimal.h"
#include "types/json/names.h"

namespace cobnut::json {

// Maximum nesting depth of containers. Valkey allows one more level than Redis, so documents from
// files and masters may reach kForeignDepthMax.
constexpr uint32_t kDepthMax = 127, kForeignDepthMax = 128;
// Maximum ratio of JSON text size to packed size. The worst case is a long shared name with the
// value `false`.
constexpr size_t kTextPerPackedByte = 14;
constexpr size_t kDocumentBytesMax = 256 << 20;
static_assert(kTextPerPackedByte * kDocumentBytesMax < UINT32_MAX, "simdjson must read its text");

enum class Kind : uint8_t { kNull, kBoolean, kInteger, kDouble, kString, kArray, kObject };

__extension__ using Integer = __int128;  // a JSON integer, from -2^63 to 2^64 - 1

// The first byte of a packed value. The numbers that follow it are little endian.
enum Tag : uint8_t {
  // A short string adds its length to this tag. A lower tag is a small integer, or the first
  // byte of a shared name.
  kShortStringTag = 0x80,
  kNullTag = 0xc0,
  kFalseTag,
  kTrueTag,
  kRawDoubleTag,
  // Adding 0, 1 or 2 to these three tags selects a length field of 1, 2 or 4 bytes. If that field
  // has 2 or 4 bytes, a container also has a child count of the same width.
  kStringTag = 0xc4,
  kArrayTag = 0xc8,
  kObjectTag = 0xcc,
  kStringBranchTag = kStringTag + 3,  // each branch tag is followed by a Branch pointer
  kArrayBranchTag = kArrayTag + 3,
  kObjectBranchTag = kObjectTag + 3,
  // Adding 0 to 7 to these two tags selects a magnitude of 1 to 8 bytes. A negative number also
  // adds kNegativeBit.
  kIntegerTag = 0xd0,
  kDecimalTag = 0xe0,  // a one-byte decimal exponent precedes the magnitude
};
constexpr uint8_t kNegativeBit = 8;
// Maximum size of a value's header. It is also the maximum size of a packed number, and the size of
// a branch pointer with its tag.
constexpr size_t kHeadBytesMax = 9;

struct TagRow {
  Kind kind;
  uint8_t head_bytes;    // size of the value without the bytes that its length field counts
  uint8_t length_bytes;  // size of the length field, or 0 if there is none
  bool is_branch = false;
};
inline constexpr std::array<TagRow, 256> kTagRows = [] {
  std::array<TagRow, 256> rows{};
  const auto set = [&](unsigned tag, Kind kind, unsigned head, unsigned length = 0) {
    rows[tag] = {kind, static_cast<uint8_t>(head), static_cast<uint8_t>(length)};
  };
  for (unsigned i = 0; i < kShortStringTag; i++) set(i, Kind::kInteger, 1);
  for (unsigned i = 0; i < kNullTag - kShortStringTag; i++)
    set(kShortStringTag + i, Kind::kString, 1 + i);
  set(kNullTag, Kind::kNull, 1);
  set(kFalseTag, Kind::kBoolean, 1);
  set(kTrueTag, Kind::kBoolean, 1);
  set(kRawDoubleTag, Kind::kDouble, kHeadBytesMax);
  for (unsigned i = 0, length = 1; i < 3; i++, length *= 2) {
    set(kStringTag + i, Kind::kString, 1 + length, length);
    set(kArrayTag + i, Kind::kArray, i == 0 ? 2 : 1 + 2 * length, length);
    set(kObjectTag + i, Kind::kObject, i == 0 ? 2 : 1 + 2 * length, length);
  }
  rows[kStringBranchTag] = {Kind::kString, kHeadBytesMax, 0, true};
  rows[kArrayBranchTag] = {Kind::kArray, kHeadBytesMax, 0, true};
  rows[kObjectBranchTag] = {Kind::kObject, kHeadBytesMax, 0, true};
  for (unsigned i = 0; i < 2 * kNegativeBit; i++) {
    set(kIntegerTag + i, Kind::kInteger, 2 + i % kNegativeBit);
    set(kDecimalTag + i, Kind::kDouble, 3 + i % kNegativeBit);
  }
  return rows;
}();

// Loads an unsigned integer of 1 to 8 bytes, without reading beyond them.
[[gnu::always_inline]] inline uint64_t load_unsigned(const char* at, size_t bytes) {
  const auto ends = [&]<typename Word>(Word) {
    const size_t last = bytes - sizeof(Word);
    return load_as<Word>(at) | uint64_t{load_as<Word>(at + last)} << 8 * last;
  };
  if (bytes == 1) return load_as<uint8_t>(at);
  return bytes < 4 ? ends(uint16_t{}) : ends(uint32_t{});
}

class Node {
 public:
  Node() = default;  // makes a null Node, which refers to no value
  explicit Node(const char* at) : at_(at) {}
  explicit operator bool() const { return at_ != nullptr; }

  Kind kind() const { return row().kind; }
  bool is(Kind wanted) const { return kind() == wanted; }
  bool is_number() const { return is(Kind::kInteger) || is(Kind::kDouble); }
  bool is_container() const { return kind() >= Kind::kArray; }

  const char* begin() const { return at_; }
  const char* end() const { return at_ + size(); }
  [[gnu::always_inline]] size_t size() const {
    return row().head_bytes + (row().length_bytes == 0 ? 0 : length());
  }
  Bytes bytes() const { return {at_, size()}; }
  bool is_branch() const { return row().is_branch; }
  Branch* branch() const { return load_as<Branch*>(at_ + 1); }
  // Returns the size of the value, including the contents of its branches.
  size_t whole_size() const { return size() + (is_branch() ? branch()->whole_bytes : 0); }

  // -- Scalar accessors. Each REQUIRES a value of the matching kind.
  bool boolean() const { return tag() == kTrueTag; }
  bool is_negative() const { return tag() >= kIntegerTag && (tag() & kNegativeBit) != 0; }
  [[gnu::always_inline]] uint64_t magnitude() const {
    return tag() < kShortStringTag ? tag() : load_unsigned(at_ + 1, row().head_bytes - 1u);
  }
  Integer integer() const { return is_negative() ? -Integer{magnitude()} : magnitude(); }
  [[gnu::always_inline]] Decimal decimal() const {
    if (tag() == kRawDoubleTag) return decimal_of(load_as<double>(at_ + 1));
    return {load_unsigned(at_ + 2, row().head_bytes - 2u), load_as<int8_t>(at_ + 1), is_negative()};
  }
  double real() const;  // also accepts an integer
  Bytes text() const {
    if (tag() < kNullTag) return Bytes(at_ + 1, tag() - kShortStringTag);
    return is_branch() ? branch()->text() : content();
  }

  // -- Container accessors. A run is a contiguous sequence of packed children. A branch has one run
  // for each leaf, and any other container has a single run.
  size_t runs() const { return is_branch() ? branch()->leaves.size() : 1; }
  Bytes run(size_t i) const { return is_branch() ? branch()->leaves[i].bytes() : content(); }
  uint32_t first_index(size_t run) const {
    return run == 0 ? 0 : branch()->first_index(branch()->leaves[run]);
  }
  uint32_t count() const;

 private:
  uint8_t tag() const { return static_cast<uint8_t>(*at_); }
  const TagRow& row() const { return kTagRows[tag()]; }
  [[gnu::always_inline]] size_t length() const {
    return load_unsigned(at_ + 1, row().length_bytes);
  }
  Bytes content() const { return {at_ + row().head_bytes, length()}; }

  const char* at_ = nullptr;
};

// An element of an array, or a member of an object.
struct Child {
  Child() = default;
  Child(const char* at, bool has_name, uint32_t its_run = 0, uint32_t its_index = 0)
      : begin(at), value(at), run(its_run), index(its_index) {
    if (has_name) value = Node(has_shared_name() ? at + sizeof(NameNumber) : value.end());
  }

  bool has_shared_name() const { return load_as<uint8_t>(begin) < kShortStringTag; }
  const SharedName& shared_name() const {
    return shared_names[std::byteswap(load_as<NameNumber>(begin))];
  }
  Bytes name() const { return has_shared_name() ? shared_name().text() : Node(begin).text(); }
  // Returns the member's name in packed form, or an empty view for an array element.
  Bytes packed_name() const { return {begin, value.begin()}; }

  const char* begin = nullptr;
  Node value;
  uint32_t run = 0;
  uint32_t index = 0;  // position in the array, or in the run for an object member
};

// Calls `visit` for each child of a run, until it returns false. Returns true if it never did. A
// `visit` that returns nothing gets all children.
template <typename Visit>
bool each_in_run(Bytes bytes, bool has_names, Visit&& visit, uint32_t run = 0, uint32_t index = 0) {
  for (const char* at = bytes.data(); at != bytes.data() + bytes.size(); index++) {
    const Child child(at, has_names, run, index);
    at = child.value.end();
    if constexpr (std::is_void_v<decltype(visit(child))>) {
      visit(child);
    } else if (!visit(child)) {
      return false;
    }
  }
  return true;
}

// Calls `visit` for each child of a container, starting at run number `run`, until it returns
// false. Returns true if it never did.
template <typename Visit>
bool each_child(Node container, Visit&& visit, uint32_t run = 0) {
  for (const size_t runs = container.runs(); run < runs; run++) {
    const uint32_t index = container.first_index(run);
    if (!each_in_run(container.run(run), container.is(Kind::kObject), visit, run, index))
      return false;
  }
  return true;
}

// These two lookups scan one run, and add the number of children scanned to `*passed`.
std::optional<Child> find_element(Node array, uint64_t index, size_t* passed);
std::optional<Child> find_member(Node object, Bytes name, size_t* passed);

inline uint32_t run_with(Node array, uint64_t index) {
  return array.is_branch() ? array.branch()->leaf_with(index) : 0;
}

Bytes kind_name(Kind kind);  // returns the name that JSON.TYPE replies

}  // namespace cobnut::json
