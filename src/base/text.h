// Small text tools that several directories need. Any thread, no state.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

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
// Decodes each %XX of a URL. A percent sign without two hexadecimal digits stands for itself.
std::string percent_decoded(Bytes text);
// In double quotes, with \n \r \t \a \b \" \\ and \xNN for what does not print: MONITOR, redis-cli.
void append_quoted(std::string& to, Bytes text);
// For people to read, in messages and logs: UTF-8 as it is, but control characters, terminal
// escapes and characters that nobody sees as \n, \x1b and \u200b. Longer texts end in "...".
std::string printable(Bytes text, size_t size_max = SIZE_MAX);

// ---- Splitting and joining. `separators` is one character, or a text of which each character is
// one. Parts of type Bytes point into `text`.

// Returns what precedes the first separator, and removes it from `text` with that separator.
Bytes take_until(Bytes& text, auto separators) {
  const Bytes part = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(part.size() + (part.size() < text.size()));
  return part;
}

// Keeps empty parts. A separator at the end begins no further part, so an empty text has none.
template <typename Part = std::string>
std::vector<Part> split_parts(Bytes text, auto separators) {
  std::vector<Part> parts;
  while (!text.empty()) parts.emplace_back(take_until(text, separators));
  return parts;
}

// Leaves out empty parts.
template <typename Word = std::string>
std::vector<Word> split_words(Bytes text, Bytes separators = " \t") {
  std::vector<Word> words;
  while (!text.empty())
    if (const Bytes word = take_until(text, separators); !word.empty()) words.emplace_back(word);
  return words;
}

// Puts the separator between the texts of the items, also between empty ones.
std::string join(const auto& items, Bytes separator, const auto& text_of) {
  std::string text;
  Bytes before;
  for (const auto& item : items) {
    text.append(before).append(text_of(item));
    before = separator;
  }
  return text;
}
std::string join(const auto& texts, Bytes separator) {
  return join(texts, separator, [](Bytes text) { return text; });
}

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
