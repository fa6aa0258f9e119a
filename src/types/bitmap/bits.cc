#include "types/bitmap/bits.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <vector>

namespace cobnut {
namespace {

const BitKernels& bit_kernels() {
  static const BitKernels fastest = usable_bit_kernels().back();
  return fastest;
}

unsigned char bitmap_byte(Bytes bytes, uint64_t index) {
  return static_cast<unsigned char>(bytes[index]);
}

// Returns a mask of those bits of byte number `byte` that lie in [first, last].
unsigned mask_within(uint64_t byte, uint64_t first, uint64_t last) {
  unsigned mask = 0xff;
  if (byte == first >> 3) mask &= bits_from(static_cast<unsigned>(first & 7));
  if (byte == last >> 3) mask &= ~unsigned{bits_from(static_cast<unsigned>(last & 7) + 1)} & 0xff;
  return mask;
}

}  // namespace

uint64_t count_set_bits(Bytes bytes) { return bit_kernels().count(bytes); }

uint64_t count_set_bits(Bytes bytes, uint64_t first, uint64_t last) {
  const uint64_t first_byte = first >> 3, last_byte = last >> 3;
  const auto edge = [&](uint64_t byte) {
    return static_cast<uint64_t>(
        std::popcount(bitmap_byte(bytes, byte) & mask_within(byte, first, last)));
  };
  if (first_byte == last_byte) return edge(first_byte);
  return edge(first_byte) + edge(last_byte) +
         count_set_bits(bytes.substr(first_byte + 1, last_byte - first_byte - 1));
}

int64_t find_bit(Bytes bytes, bool bit, uint64_t first, uint64_t last) {
  const unsigned char passed = bit ? 0 : 0xff;  // a byte without such a bit
  for (uint64_t byte = first >> 3; byte <= last >> 3;) {
    const unsigned mask = mask_within(byte, first, last);
    const unsigned wanted = (bitmap_byte(bytes, byte) ^ passed) & mask;
    if (wanted != 0)
      return static_cast<int64_t>(byte * 8) + std::countl_zero(static_cast<unsigned char>(wanted));
    byte++;
    if (byte < last >> 3)
      byte += bit_kernels().skip(bytes.substr(byte, (last >> 3) - byte), passed);
  }
  return -1;
}

uint64_t read_bits(Bytes bytes, uint64_t first, unsigned count) {
  uint64_t value = 0;
  const uint64_t end = first + count;
  for (uint64_t at = first; at < end;) {  // at most nine bytes
    const auto skipped = static_cast<unsigned>(at & 7);
    const auto taken = static_cast<unsigned>(std::min<uint64_t>(8 - skipped, end - at));
    const unsigned byte = (at >> 3) < bytes.size() ? bitmap_byte(bytes, at >> 3) : 0;
    value = value << taken | ((byte & bits_from(skipped)) >> (8 - skipped - taken));
    at += taken;
  }
  return value;
}

void write_bits(char* bytes, uint64_t first, unsigned count, uint64_t value) {
  const uint64_t end = first + count;
  for (uint64_t at = first; at < end;) {
    const auto skipped = static_cast<unsigned>(at & 7);
    const auto taken = static_cast<unsigned>(std::min<uint64_t>(8 - skipped, end - at));
    const unsigned shift = 8 - skipped - taken;
    const unsigned mask = bits_from(8 - taken) << shift;
    const auto part = static_cast<unsigned>(value >> (end - at - taken)) << shift;
    auto& byte = reinterpret_cast<unsigned char&>(bytes[at >> 3]);
    byte = static_cast<unsigned char>((byte & ~mask) | (part & mask));
    at += taken;
  }
}

void combine_bits(BitOperation operation, std::span<const Bytes> sources, char* out, size_t bytes) {
  using enum BitOperation;
  // Each round goes to the end of the shortest source, and then drops the sources that have ended.
  std::vector<Bytes> longer;
  size_t done = 0;
  while (!sources.empty()) {
    size_t end = bytes;
    for (const Bytes source : sources) end = std::min(end, source.size());
    bit_kernels().combine(operation, sources, out, done, end);
    done = end;
    if (done == bytes || operation == kAnd) break;
    if (sources[0].size() == done) {
      if (operation == kDiff || operation == kAndOr) break;
      if (operation == kDiff1) operation = kOr;
    }
    if (longer.empty()) longer.assign(sources.begin(), sources.end());
    std::erase_if(longer, [&](Bytes source) { return source.size() == done; });
    sources = longer;
  }
  memset(out + done, 0, bytes - done);
}

}  // namespace cobnut
