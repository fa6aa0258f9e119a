// These functions print and parse times for --list-archive and --until. All numbers are Unix time
// in milliseconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::archive {

std::string utc_text(int64_t ms);  // It returns a text such as 2027-01-05T14:02:10.123Z.

// Parses "2027-01-05 14:02[:10[.123]]", which may have a T in place of the blank. A zone may
// follow: "Z", "UTC", "GMT" or "+02:00". Without a zone the time is local, and is refused if
// daylight saving skips or repeats it.
std::optional<int64_t> parse_time(Bytes text);

// Parses a text such as "10m ago", "10 minutes ago" or "1h30m ago", and returns that time.
std::optional<int64_t> parse_time_ago(Bytes text, int64_t now_ms);

// Parses any of the above, "now", a Unix time in seconds or milliseconds, or a time of day such as
// "14:02:10". That stands for the last such time.
std::optional<int64_t> parse_until(Bytes text, int64_t now_ms);
Error wrong_until(Bytes text);  // Returns the error for a text that parse_until() refuses.

}  // namespace cobnut::archive
