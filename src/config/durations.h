// Durations as users write them: "500ms", "90s", "5m", "12h", "7d", and "none" for 0. A plain
// number counts seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut {

constexpr int64_t kDayMs = 86'400'000;

std::optional<int64_t> parse_duration_ms(Bytes text, int64_t max_ms = INT64_MAX);
std::string duration_text(int64_t ms);

}  // namespace cobnut
