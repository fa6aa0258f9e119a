// Builds a text from a format string, as std::format() does. Any thread, no state.
//
// The compiler checks the format, but only format.cc compiles the code that applies it. A direct
// call of std::format() would add seconds to its file. Hot paths use base/numbers.h instead.
#pragma once

#include <format>
#include <string>

#include "base/bytes.h"

namespace cobnut {

template <typename... Args>
using FormatOf = std::format_string<const Args&...>;

// REQUIRES: the arguments fit the format.
std::string formatted_unchecked(Bytes format, std::format_args args);

template <typename... Args>
std::string formatted(FormatOf<Args...> format, const Args&... args) {
  return formatted_unchecked(format.get(), std::make_format_args(args...));
}

}  // namespace cobnut
