#include "config/durations.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"

namespace cobnut {
namespace {

struct TimeUnit {
  Bytes suffix;
  int64_t ms;
};
constexpr TimeUnit kTimeUnits[] = {
    {"d", kDayMs}, {"h", 3'600'000}, {"m", 60'000}, {"s", 1000}, {"ms", 1}};

}  // namespace

std::optional<int64_t> parse_duration_ms(Bytes text, int64_t max_ms) {
  if (equal_ignore_case(text, "none")) return 0;
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::optional<int64_t> number = parse_int(text.substr(0, digits));
  const Bytes suffix = digits == text.size() ? "s" : text.substr(digits);
  for (const TimeUnit& unit : kTimeUnits) {
    if (number && equal_ignore_case(suffix, unit.suffix) && *number <= max_ms / unit.ms)
      return *number * unit.ms;
  }
  return std::nullopt;
}

std::string duration_text(int64_t ms) {
  if (ms == 0) return "none";
  const TimeUnit& unit =
      *std::ranges::find_if(kTimeUnits, [ms](const TimeUnit& each) { return ms % each.ms == 0; });
  return to_text(ms / unit.ms) + std::string(unit.suffix);
}

}  // namespace cobnut
