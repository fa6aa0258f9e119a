// Quoted arguments, as redis.conf and inline requests have them. In double quotes a backslash
// begins an escape: \n, \r, \t, \b, \a or \xHH; any other character after it stands for itself. In
// single quotes only \' is an escape. Any thread, no state. Source: how redis-server 7.0.15 reads
// both.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

constexpr Bytes kSpaceCharacters = " \t\n\v\f\r";  // is_space() accepts these.
inline bool is_space(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }  // as isspace(3)
inline Bytes trimmed(Bytes text) {
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
  return text;
}

// Decodes the quoted part that begins after its opening quote at `from` to `to`, which has room
// for as many bytes. Returns what follows the closing quote; nullptr: there is none, or what
// follows is not a space or the end.
const char* decode_quoted(char quote, const char* from, const char* end, char** to);

// The arguments of a line, decoded; nullopt: unbalanced quotes.
std::optional<std::vector<std::string>> split_quoted(Bytes line);

std::string in_quotes(Bytes text);  // in double quotes, so that split_quoted() reads it back

}  // namespace cobnut
