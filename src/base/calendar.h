// Prints times in UTC. Any thread, no state.
#pragma once

#include <cstdint>
#include <string>

namespace cobnut {

// `format` is that of strftime(3), for a text of at most 63 bytes. A time beyond the calendar gives
// "?".
std::string format_utc(int64_t unix_seconds, const char* format = "%F %T");

}  // namespace cobnut
