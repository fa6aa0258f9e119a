#include "store_program/sql/mysql/calendar.h"

#include "base/bytes.h"

namespace cobnut::store_program {

std::string calendar_text(time_t seconds, const char* format) {
  tm parts{};
  char text[32];
  return {text, strftime(text, sizeof(text), format, gmtime_r(&seconds, &parts))};
}

std::optional<int64_t> calendar_seconds(const std::string& text) {
  tm parts{};
  if (!strptime(text.c_str(), "%Y-%m-%d %H:%M:%S", &parts)) return std::nullopt;
  const time_t seconds = timegm(&parts);
  const std::string whole = calendar_text(seconds);
  if (whole.size() != kWholeSecondsBytes || !text.starts_with(whole)) return std::nullopt;
  const Bytes rest = Bytes(text).substr(kWholeSecondsBytes);
  if (!rest.empty() && (rest[0] != '.' || rest.find_first_not_of("0123456789", 1) != Bytes::npos))
    return std::nullopt;
  return seconds;
}

}  // namespace cobnut::store_program
