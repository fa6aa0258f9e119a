// A text that a compact encoding may store as a number.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/numbers.h"

namespace cobnut {

// A quick filter that returns false only if `text` cannot be a decimal integer in Redis's canonical
// form.
inline bool may_be_integer(Bytes text) {
  return text.size() - 1 < kIntTextMax && static_cast<unsigned char>(text[0]) <= '9' &&
         static_cast<unsigned char>(text[text.size() - 1] - '0') <= 9;
}

struct TextOrInteger {
  Bytes bytes;  // the text, which belongs to somebody else; unused if is_integer
  int64_t integer = 0;
  bool is_integer = false;

  // Returns an integer if `text` is one in Redis's canonical form.
  [[gnu::always_inline]] static TextOrInteger parse(Bytes text) {
    const std::optional<int64_t> number = may_be_integer(text) ? parse_int(text) : std::nullopt;
    if (number) return {.integer = *number, .is_integer = true};
    return {.bytes = text};
  }

  // An integer is formatted into `buffer`, which needs kIntTextMax bytes.
  [[gnu::always_inline]] Bytes text(char* buffer) const {
    if (!is_integer) return bytes;
    return {buffer, format_int(integer, buffer)};
  }
};

}  // namespace cobnut
