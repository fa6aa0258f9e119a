// The slow look at a text that simdjson has refused, since that does not say where. Any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::json {

// An error names the first mistake, with its line and column. Without one, simdjson has refused an
// integer beyond 64 bits. The result is then the text with each of those written as a double.
Result<std::string> check_text(Bytes text, uint32_t depth_max);

// JSONPath spells these two as JSON does. Each takes what it has read off `rest`.
//
// Returns the number, or an empty text if none begins here.
Bytes take_number(Bytes& rest);
// Appends what an escape means. Its backslash has been taken. False: it is invalid.
bool take_escape(Bytes& rest, char quote, std::string& to);

}  // namespace cobnut::json
