// Lines that are no TOML although their writer means it: "maxmemory = 1gb", "protected-mode = yes",
// "port 6379". Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut {

struct TomlAdvice {
  std::string problem;  // "maxmemory = 1gb: write maxmemory = \"1gb\""
  std::string instead;  // the line to go on reading with, so that all problems are told at once
};
// `twice`: the parser says that the name was set before. Nothing: no idea what is meant.
std::optional<TomlAdvice> advice_for_toml_line(Bytes line, bool twice);

// The first byte of a letter that is not ASCII and stands neither in quotes nor in a comment, where
// TOML has none; npos: there is none. toml++ 3.3 must not see such a text: it runs into code that
// it calls unreachable.
size_t foreign_letter(Bytes text);

std::string toml_string(Bytes text);  // in double quotes
std::string toml_list(Bytes words);   // an array of these words, which blanks separate
// Returns the offset at which line `number` begins. Lines count from 1.
size_t line_start(Bytes text, uint32_t number);

}  // namespace cobnut
