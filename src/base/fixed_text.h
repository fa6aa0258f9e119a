// Builds a text without allocating, so a signal handler may use it. What does not fit is cut off.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>

#include "base/bytes.h"

namespace cobnut {

struct Digits {
  uint64_t value;
  int width = 0;  // leading zeros fill it
  int base = 10;
};

template <size_t kBytesMax>
class FixedText {
 public:
  Bytes view() const { return {bytes_, size_}; }

  FixedText& operator<<(Bytes text) {
    size_ += text.copy(bytes_ + size_, kBytesMax - size_);
    return *this;
  }
  FixedText& operator<<(Digits number) {
    char digits[64];
    const char* const end =
        std::to_chars(digits, digits + sizeof digits, number.value, number.base).ptr;
    for (ptrdiff_t width = end - digits; width < number.width; width++) *this << "0";
    return *this << Bytes(digits, end);
  }

 private:
  char bytes_[kBytesMax];
  size_t size_ = 0;
};

inline Digits decimal(int64_t value, int width = 0) {  // REQUIRES: value >= 0
  return {static_cast<uint64_t>(value), width};
}

}  // namespace cobnut
