// Appends packed values to a Buffer, in the layout of node.h.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "types/json/buffer.h"
#include "types/json/node.h"

namespace cobnut::json {

constexpr Bytes kPackedNull = "\xc0", kPackedFalse = "\xc1", kPackedTrue = "\xc2";
constexpr Bytes kPackedZero{"\0", 1}, kPackedEmptyString = "\x80";
constexpr Bytes kPackedEmptyArray{"\xc8\0", 2}, kPackedEmptyObject{"\xcc\0", 2};

// Number of bytes that must be writable at `to` in the put_*() functions below. Each of them
// returns the end of what it wrote.
constexpr size_t kScalarRoom = 16;
inline char* put_magnitude(char* to, uint8_t tag, size_t head_bytes, uint64_t magnitude) {
  const size_t more_bytes = (std::bit_width(magnitude | 1) - 1) / 8;
  *to = static_cast<char>(tag + more_bytes);
  memcpy(to + head_bytes, &magnitude, sizeof magnitude);
  return to + head_bytes + 1 + more_bytes;
}
inline char* put_integer(char* to, Integer value) {
  if (value < 0)
    return put_magnitude(to, kIntegerTag + kNegativeBit, 1, static_cast<uint64_t>(-value));
  if (value >= kShortStringTag)
    return put_magnitude(to, kIntegerTag, 1, static_cast<uint64_t>(value));
  *to = static_cast<char>(value);
  return to + 1;
}
char* put_double(char* to, double value);  // REQUIRES: `value` is finite
char* put_head(char* to, Tag tag, size_t length, uint32_t count = 0);
inline char* put_string_head(char* to, size_t length) {
  if (length >= kNullTag - kShortStringTag) return put_head(to, kStringTag, length);
  *to = static_cast<char>(kShortStringTag + length);
  return to + 1;
}

inline void write_integer(Buffer& out, Integer value) {
  if (char* const to = out.room(kScalarRoom)) out.commit(put_integer(to, value));
}
inline void write_double(Buffer& out, double value) {
  if (char* const to = out.room(kScalarRoom)) out.commit(put_double(to, value));
}
inline void write_string(Buffer& out, Bytes text) {
  if (char* const to = out.room(kScalarRoom + text.size()))
    out.commit(put_bytes(put_string_head(to, text.size()), text));
}
inline void write_name(Buffer& out, Bytes name, uint64_t hash, const Naming& naming) {
  const NameNumber number = naming.shares ? share_name(name, hash, naming.key) : kNotShared;
  if (number == kNotShared) return write_string(out, name);
  const char bytes[] = {static_cast<char>(number >> 8), static_cast<char>(number)};
  out.append({bytes, sizeof bytes});
}

// Starts a container and returns its offset. The caller writes the children, and then passes that
// offset to end_container().
inline size_t begin_container(Buffer& out) {
  const size_t begin = out.size();
  out.append(kPackedEmptyArray);
  return begin;
}
void end_container(Buffer& out, size_t begin, Kind kind, uint32_t count);

// Writes an object whose member names are untrusted. A duplicate name keeps its first position and
// its last value.
class ObjectWriter {
 public:
  ObjectWriter(Buffer& out, const Naming& naming)
      : out_(out), naming_(naming), begin_(begin_container(out)) {}

  void name(Bytes text) {  // the caller writes the member's value next
    const uint64_t hash = hash_of_name(text);
    write_name(out_, text, hash, naming_);
    may_repeat_ = may_repeat_ || count_ == kHashesMax || has_seen(static_cast<uint32_t>(hash));
    count_++;
  }
  void end();

 private:
  static constexpr uint32_t kHashesMax = 128;

  bool has_seen(uint32_t hash) {
    uint64_t& word = seen_[hash / 64 % std::size(seen_)];
    const uint64_t before = word;
    word |= uint64_t{1} << hash % 64;
    hashes_[count_] = hash;
    return word == before && std::count(hashes_, hashes_ + count_, hash) > 0;
  }
  void drop_repeats();

  Buffer& out_;
  const Naming& naming_;
  const size_t begin_;
  uint32_t count_ = 0;
  bool may_repeat_ = false;
  uint64_t seen_[8] = {};
  uint32_t hashes_[kHashesMax];
};

// Appends a copy of `value` in which all branches are expanded to packed bytes.
void write_flat(Buffer& out, Node value);

}  // namespace cobnut::json
