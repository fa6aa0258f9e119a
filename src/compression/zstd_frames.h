// Whole zstd frames with a checksum, as the program zstd reads and writes them. Owner: one thread,
// which is no loop.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::compression {

// It yields between its blocks (base/yield.h).
Status append_zstd_frame(std::string& to, Bytes plain);
// `frame` must be one frame with exactly plain.size() bytes of content.
Status read_zstd_frame(Bytes frame, std::string& plain);

}  // namespace cobnut::compression
