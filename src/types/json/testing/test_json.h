// Converts between JSON text and packed bytes, for tests and fuzz targets.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/assert.h"
#include "types/json/pack.h"
#include "types/json/print.h"

namespace cobnut::json {

inline std::string packed(Bytes text, const PackOptions& how = {}) {
  Buffer out;
  ASSERT(pack(text, how, out).ok());
  return std::string(out.bytes());
}

// Packs the text and prints it again. Returns the printed text, or the error message.
inline std::string reprinted(Bytes text, const PackOptions& how = {}) {
  Buffer out;
  const Result<uint32_t> depth = pack(text, how, out);
  return depth.ok() ? text_of(Node(out.data())) : depth.error();
}

// Maps each input byte to one of `words`, because random bytes seldom get far in a parser.
inline std::string spelled(Bytes input, std::span<const Bytes> words) {
  std::string text;
  for (const char byte : input) text += words[static_cast<uint8_t>(byte) % words.size()];
  return text;
}

}  // namespace cobnut::json
