// Converts untrusted JSON text or CBOR to the packed format. Any thread may call these functions.
#pragma once

#include <cstdint>
#include <optional>

#include "base/result.h"
#include "types/json/buffer.h"
#include "types/json/node.h"

namespace cobnut::json {

struct PackOptions {
  Naming naming;
  uint32_t depth_max = kDepthMax;
  // The elements of all-numeric arrays, integers too, become floats of this format.
  std::optional<FloatWidth> array_width = {};
};

// Parses one value, appends it to `out`, and returns its nesting depth. An error names the position
// or the limit, and never quotes the text. Each thread keeps about 500 KiB for its parser.
Result<uint32_t> pack(Bytes text, const PackOptions& how, Buffer& out);
// Estimates the memory that pack() needs beside the thread's own parser, with its output.
size_t pack_memory_bytes(Bytes text);

// Like pack(), for CBOR (RFC 8949) as Redis 8.8 writes it, with the typed arrays of RFC 8746.
// Returns false if the input is malformed or has no JSON equivalent.
bool pack_cbor(Bytes cbor, const PackOptions& how, Buffer& out);

}  // namespace cobnut::json
