// Packs untrusted JSON text or CBOR. Any thread.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "types/json/buffer.h"
#include "types/json/node.h"

namespace cobnut::json {

struct PackOptions {
  Naming naming;
  uint32_t depth_max = kDepthMax;
  FloatWidth array_width = kFloat64;  // to which the doubles in arrays of numbers are rounded
};

// Appends one value, and returns how deeply its containers nest. An error names the place or the
// limit, and repeats nothing of the text. A thread keeps about 500 KiB for its parser.
Result<uint32_t> pack(Bytes text, const PackOptions& how, Buffer& out);

// The same for CBOR (RFC 8949) as Redis 8.8 writes it, with the typed arrays of RFC 8746. False: it
// is malformed, or JSON has no such value.
bool pack_cbor(Bytes cbor, const PackOptions& how, Buffer& out);

}  // namespace cobnut::json
