// A slow JSON validator for texts that simdjson has rejected, because simdjson does not report the
// error's position. Any thread may call it.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::json {

// Returns the first syntax error, with its line and column. If there is none, simdjson has rejected
// an integer beyond 64 bits. The result is then the text with each such integer rewritten as a
// double.
Result<std::string> check_text(Bytes text, uint32_t depth_max);

// Consumes a JSON number from the front of `rest` and returns it. Returns an empty view if no valid
// number begins there. The JSONPath parser uses it too.
Bytes take_number(Bytes& rest);
// Consumes an escape sequence from `rest`, which begins after the backslash, and appends the
// decoded character to `to`. Returns false if the escape is invalid. The JSONPath parser uses it
// too.
bool take_escape(Bytes& rest, char quote, std::string& to);

}  // namespace cobnut::json
