// Makes any text fit into an error reply or a line of a log.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/quoting.h"
#include "base/text.h"

namespace cobnut::store_program {

// The text with single spaces in place of line ends and tabs, and without control characters.
inline std::string one_line(Bytes text) {
  constexpr size_t kLineBytesMax = 1'000;
  std::string line;
  for (const char c : text) {
    if (!is_space(c)) {
      line += c;
    } else if (!line.empty() && line.back() != ' ') {
      line += ' ';
    }
  }
  if (line.ends_with(' ')) line.pop_back();
  return printable(line, kLineBytesMax);
}

}  // namespace cobnut::store_program
