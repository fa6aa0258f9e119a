// The sizes of a tier. All follow from that of a segment, so a test can shrink them together. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace cobnut::tier {

constexpr size_t kValueBytesMin = 128;  // a shorter value is not worth a stub and a read
constexpr size_t kKeyBytesMax = 1024;

struct Geometry {
  size_t segment_bytes = 16 << 20;  // a power of two, at most this
  size_t segments = 0;

  uint64_t file_bytes() const { return uint64_t{segment_bytes} * segments; }
  size_t value_bytes_max() const { return segment_bytes / 4; }     // 4 MiB
  size_t buffer_bytes() const { return segment_bytes / 16; }       // 1 MiB, or one larger record
  size_t buffered_bytes_max() const { return segment_bytes * 2; }  // 32 MiB in all write buffers
  // Each write begins and ends at a multiple of this.
  size_t page_bytes() const { return std::min<size_t>(4096, buffer_bytes() / 4); }
};

}  // namespace cobnut::tier
