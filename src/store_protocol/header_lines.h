// The request headers that an operator gives to an HTTP store: one `Name: value` on each line. The
// server checks them with this file, and cobnut-store reads them with it. Any thread, no state.
#pragma once

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/text.h"

namespace cobnut {

struct HeaderLine {
  std::string name;
  std::string value;
};

// Completes "must be ...".
constexpr Bytes kHeaderLinesAllowed =
    "lines like 'Content-Type: application/json', of at most 4096 bytes of printable ASCII, "
    "without Connection, Content-Encoding, Content-Length, Expect, Range, TE, Trailer, "
    "Transfer-Encoding or Upgrade";

inline Bytes without_blanks_around(Bytes text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

// Empty lines and indentation are ignored. nullopt: a line is malformed (RFC 9110, section 5), or
// its header would change where a message ends or what its body means.
inline std::optional<std::vector<HeaderLine>> parse_header_lines(Bytes text) {
  constexpr size_t kTextBytesMax = 4096;
  constexpr Bytes kReserved[] = {
      "connection", "content-encoding", "content-length",    "expect", "range",
      "te",         "trailer",          "transfer-encoding", "upgrade"};
  const auto fits_name = [](char c) {
    return isalnum(static_cast<uint8_t>(c)) || Bytes("!#$%&'*+-.^_`|~").find(c) != Bytes::npos;
  };
  const auto fits_value = [](char c) { return c >= ' ' && c <= '~'; };
  if (text.size() > kTextBytesMax) return std::nullopt;
  std::vector<HeaderLine> headers;
  while (!text.empty()) {
    const Bytes line = without_blanks_around(take_until(text, '\n'));
    if (line.empty()) continue;
    const size_t colon = line.find(':');
    if (colon == Bytes::npos) return std::nullopt;
    const Bytes name = line.substr(0, colon), value = without_blanks_around(line.substr(colon + 1));
    if (name.empty() || value.empty() || !std::ranges::all_of(name, fits_name) ||
        !std::ranges::all_of(value, fits_value) ||
        std::ranges::count(kReserved, to_lower(name)) > 0) {
      return std::nullopt;
    }
    headers.push_back({std::string(name), std::string(value)});
  }
  return headers;
}

inline bool has_authorization(const std::vector<HeaderLine>& headers) {
  return std::ranges::any_of(headers, [](const HeaderLine& header) {
    return equal_ignore_case(header.name, "Authorization");
  });
}

}  // namespace cobnut
