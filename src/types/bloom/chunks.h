// Converts a filter of Flavor::kRedis to and from the chunks of BF.SCANDUMP and BF.LOADCHUNK. The
// other chunks hold the bits of the layers, and the first is this packed, little-endian header:
//
//   u64 items   u32 layers, options, expansion
//   for each layer: u64 bytes, bits, items   f64 error rate, bits per item   u32 hashes
//                   u64 capacity   u8 zero
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "types/bloom/bloom.h"

namespace cobnut::bloom {

std::string header_of(const Filter& filter);

struct Outline {
  Head head;
  std::vector<Layer> layers;
};
// Parses an untrusted header chunk. Returns nullopt if it is malformed.
std::optional<Outline> read_header(Bytes header);

// Returns the filter's bits from byte `offset` to the end of that layer. The offset counts through
// the bits of all layers. The result is empty if the offset is beyond the last layer.
Bytes bits_from(const Filter& filter, uint64_t offset);

}  // namespace cobnut::bloom
