// Points in time as operators read and write them. All numbers are Unix time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::archive {

std::string utc_text(int64_t ms);  // 2027-01-05T14:02:10.123Z

// "2027-01-05 14:02[:10[.123]]", also with a T, and then "Z", "UTC", "+02:00" or nothing for local
// time. It refuses a local time that daylight saving skips or repeats.
std::optional<int64_t> parse_time(Bytes text);

// "10m ago", or "10 minutes ago".
std::optional<int64_t> parse_time_ago(Bytes text, int64_t now_ms);

}  // namespace cobnut::archive
