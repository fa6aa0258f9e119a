// A filter of Flavor::kRedis in the pieces of BF.SCANDUMP and BF.LOADCHUNK. The first is a header,
// packed and little endian. The others are the bits of the layers.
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
std::optional<Outline> read_header(Bytes header);  // untrusted; nothing: it is malformed

// The rest of the layer that has this byte of all bits. Empty: there is none.
Bytes bits_from(const Filter& filter, uint64_t offset);

}  // namespace cobnut::bloom
