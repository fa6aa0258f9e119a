#include "base/calendar.h"

#include <ctime>

namespace cobnut {

std::string format_utc(int64_t unix_seconds, const char* format) {
  const time_t seconds = unix_seconds;
  tm parts{};
  if (gmtime_r(&seconds, &parts) == nullptr) return "?";
  char text[64];
  return {text, strftime(text, sizeof text, format, &parts)};
}

}  // namespace cobnut
