// Encodes UTF-8. base/text.h decodes it. Any thread, no state.
#pragma once

#include <cstdint>

namespace cobnut {

// Writes a code point as one to four bytes, and returns their end. REQUIRES: code <= 0x10ffff
inline char* put_utf8(char* to, uint32_t code) {
  constexpr uint8_t kLeadBytes[] = {0, 0xc0, 0xe0, 0xf0};
  int trailing = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
  *to++ = static_cast<char>(kLeadBytes[trailing] | code >> 6 * trailing);
  while (trailing-- > 0) *to++ = static_cast<char>(0x80 | (code >> 6 * trailing & 0x3f));
  return to;
}

}  // namespace cobnut
