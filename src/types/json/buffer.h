// An append-only byte buffer with a size limit. Once a Buffer fails to grow, it stays failed and
// ignores further writes, so a writer need only check failed() at the end. A small Buffer stays on
// the stack. Each thread keeps one spare block for a larger one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/bytes.h"

namespace cobnut {
class MemoryReservation;
}

namespace cobnut::json {

// Copies `bytes`, and returns the end of the copy. Up to 16 bytes are copied without a library
// call.
[[gnu::always_inline]] inline char* put_bytes(char* to, Bytes bytes) {
  const size_t size = bytes.size();
  const auto copy_ends = [&](size_t each) __attribute__((always_inline)) {
    memcpy(to, bytes.data(), each);
    memcpy(to + size - each, &bytes[size - each], each);
  };
  if (size > 16) {
    memcpy(to, bytes.data(), size);
  } else if (size >= 8) {
    copy_ends(8);
  } else if (size >= 4) {
    copy_ends(4);
  } else if (size > 0) {
    copy_ends(1);
    to[size / 2] = bytes[size / 2];
  }
  return to + size;
}

class Buffer {
 public:
  // A writer may reserve this much more room than it fills. The excess does not count against the
  // limit.
  static constexpr size_t kSpareBytes = 256 << 10;

  // With `memory`, it also fails if that refuses a larger block.
  explicit Buffer(size_t limit = UINT32_MAX, MemoryReservation* memory = nullptr)
      : limit_(limit), memory_(memory) {}
  ~Buffer() {
    if (begin_ != first_) release();
  }
  Buffer(const Buffer&) = delete;
  Buffer& operator=(const Buffer&) = delete;

  // Returns a pointer to `bytes` writable bytes, or nullptr if the Buffer has failed. After
  // writing, the caller passes the end of its data to commit().
  // REQUIRES: bytes > 0.
  char* room(size_t bytes) {
    return bytes <= static_cast<size_t>(room_end_ - end_) ? end_ : grow(bytes);
  }
  void commit(char* end) { end_ = end; }
  [[gnu::always_inline]] void append(Bytes bytes) {
    if (char* const to = room(bytes.size() + 1)) end_ = put_bytes(to, bytes);
  }
  void append(char byte) {
    if (room(1) != nullptr) *end_++ = byte;
  }
  void cut(size_t size) {
    if (!has_failed_) end_ = begin_ + size;
  }

  char* data() { return begin_; }
  size_t size() const { return static_cast<size_t>(end_ - begin_); }
  Bytes bytes() const { return {begin_, size()}; }
  bool failed() const { return has_failed_ || size() > limit_; }

 private:
  static constexpr size_t kFirstBytes = 2048;

  char* grow(size_t bytes);
  void release();

  char first_[kFirstBytes];
  char* begin_ = first_;
  char* end_ = first_;
  char* room_end_ = first_ + kFirstBytes;
  const size_t limit_;
  MemoryReservation* const memory_;
  bool has_failed_ = false;
};

}  // namespace cobnut::json
