// Reads the fields of a message of PostgreSQL. A read beyond the end fails the reader. From then on
// all fields are zero or empty, so the caller checks only once.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace cobnut::store_program {

class WireReader {
 public:
  explicit WireReader(Bytes message) : rest_(message) {}

  Bytes bytes(size_t size) {
    if (size > rest_.size()) fail();
    const Bytes taken = rest_.substr(0, size);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  uint64_t number(size_t size) {  // big-endian
    uint64_t value = 0;
    for (const char byte : bytes(size)) value = value << 8 | static_cast<uint8_t>(byte);
    return value;
  }
  char letter() { return static_cast<char>(number(1)); }
  Bytes name() {  // ends with a zero byte
    const Bytes text = bytes(rest_.find('\0'));
    skip(1);
    return text;
  }
  void skip(size_t size) { bytes(size); }
  Bytes rest() const { return rest_; }

  void fail() {
    has_failed_ = true;
    rest_ = {};
  }
  bool has_failed() const { return has_failed_; }

 private:
  Bytes rest_;
  bool has_failed_ = false;
};

}  // namespace cobnut::store_program
