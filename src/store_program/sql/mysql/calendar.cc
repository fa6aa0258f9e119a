#include "store_program/sql/mysql/calendar.h"

#include <ctime>

#include "base/bytes.h"
#include "base/calendar.h"

namespace cobnut::store_program {

std::optional<int64_t> calendar_seconds(const std::string& text) {
  tm parts{};
  if (!strptime(text.c_str(), "%Y-%m-%d %H:%M:%S", &parts)) return std::nullopt;
  const time_t seconds = timegm(&parts);
  const std::string whole = format_utc(seconds);
  if (whole.size() != kWholeSecondsBytes || !text.starts_with(whole)) return std::nullopt;
  const Bytes rest = Bytes(text).substr(kWholeSecondsBytes);
  if (!rest.empty() && (rest[0] != '.' || rest.find_first_not_of("0123456789", 1) != Bytes::npos))
    return std::nullopt;
  return seconds;
}

}  // namespace cobnut::store_program
