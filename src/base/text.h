// Small text tools that several directories need. Any thread, no state.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/bytes.h"

namespace cobnut {

// Redis's glob: * ? [a-z] [^a] and \ as escape (KEYS, SCAN MATCH, CONFIG GET, COMMAND LIST FILTERBY
// PATTERN).
bool glob_match(Bytes pattern, Bytes text, bool ignore_case = false);
// The text with which every match of a glob begins, and the glob from its first wildcard on.
struct GlobPrefix {
  std::string literal;
  Bytes rest;
};
GlobPrefix glob_prefix(Bytes pattern);
bool equal_ignore_case(Bytes a, Bytes b);  // ASCII only
std::string to_lower(Bytes text);
std::string to_upper(Bytes text);
std::string hex_digits(std::span<const uint8_t> bytes);  // two for each, in lower case
// In double quotes, with \n \r \t \a \b \" \\ and \xNN for what does not print: MONITOR, redis-cli.
void append_quoted(std::string& to, Bytes text);
// For people to read, in messages and logs: UTF-8 as it is, but control characters, terminal
// escapes and characters that nobody sees as \n, \x1b and \u200b. Longer texts end in "...".
std::string printable(Bytes text, size_t size_max = SIZE_MAX);

struct Character {
  uint32_t code;
  uint32_t size;  // length in bytes; 0 if the bytes are not valid UTF-8
};
// Decodes the first character of `text`. REQUIRES: !text.empty().
Character utf8_character(Bytes text);
// Returns the length in bytes of the longest prefix that is valid UTF-8.
size_t utf8_size(Bytes text);
inline bool is_utf8(Bytes text) { return utf8_size(text) == text.size(); }

}  // namespace cobnut
