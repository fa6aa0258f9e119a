// The functions of times, which are seconds since 1970 in UTC. What is no time gives null.
#include <cmath>
#include <ctime>

#include "search/expression/functions.h"

namespace cobnut::search::expressions {
namespace {

constexpr int kMinute = 60, kHour = 60 * kMinute, kDay = 24 * kHour;
constexpr double kSecondsMax = 0x1p53;  // its year fits an int
constexpr size_t kTimeTextBytesMax = 1024;
constexpr size_t kCalendarSteps = 20;

struct CalendarTime {
  time_t seconds;
  tm date;
};

std::optional<CalendarTime> moment_of(const BuiltinCall& call, double seconds_min) {
  const std::optional<double> seconds = call[0].to_number();
  if (!seconds || !(*seconds >= seconds_min && *seconds <= kSecondsMax)) return std::nullopt;
  CalendarTime moment{static_cast<time_t>(*seconds), {}};
  gmtime_r(&moment.seconds, &moment.date);
  call.budget.step(kCalendarSteps);
  return moment;
}

template <int tm::*part, int base = 0>
Value date_part(const BuiltinCall& call) {
  const std::optional<CalendarTime> moment = moment_of(call, 0);
  return moment ? Value(moment->date.*part + base) : Value::null();
}

template <int period>
Value start_of(const BuiltinCall& call) {
  const std::optional<CalendarTime> moment = moment_of(call, 0);
  return moment ? Value(moment->seconds - moment->seconds % period) : Value::null();
}

Value start_of_month(const BuiltinCall& call) {
  const std::optional<CalendarTime> moment = moment_of(call, 0);
  if (!moment) return Value::null();
  return Value(moment->seconds - moment->seconds % kDay - (moment->date.tm_mday - 1) * kDay);
}

Value format_time(const BuiltinCall& call) {
  const std::optional<CalendarTime> moment = moment_of(call, -kSecondsMax);
  const Bytes pattern = call.string_or(1, "%FT%TZ");
  if (!moment || pattern.size() > kTimeTextBytesMax) return Value::null();
  call.budget.step(pattern.size());
  char text[kTimeTextBytesMax];
  const size_t size = strftime(text, sizeof(text), std::string(pattern).c_str(), &moment->date);
  return size == 0 ? Value::null() : call.copy({text, size});
}

Value parse_time(const BuiltinCall& call) {
  const Bytes text = call[0].string(), pattern = call[1].string();
  if (text.size() > kTimeTextBytesMax || pattern.size() > kTimeTextBytesMax) return Value::null();
  call.budget.step(kCalendarSteps + pattern.size());
  tm date{};
  if (!strptime(std::string(text).c_str(), std::string(pattern).c_str(), &date))
    return Value::null();
  const time_t zone_seconds = date.tm_gmtoff;  // which timegm() clears
  return Value(timegm(&date) - zone_seconds);
}

constexpr Builtin kTimeFunctions[] = {
    {"timefmt", 1, 2, ".s", format_time},
    {"parsetime", 2, 2, "ss", parse_time},
    {"minute", 1, 1, "", start_of<kMinute>},
    {"hour", 1, 1, "", start_of<kHour>},
    {"day", 1, 1, "", start_of<kDay>},
    {"month", 1, 1, "", start_of_month},
    {"dayofweek", 1, 1, "", date_part<&tm::tm_wday>},
    {"dayofmonth", 1, 1, "", date_part<&tm::tm_mday>},
    {"dayofyear", 1, 1, "", date_part<&tm::tm_yday>},
    {"monthofyear", 1, 1, "", date_part<&tm::tm_mon>},
    {"year", 1, 1, "", date_part<&tm::tm_year, 1900>},
};

}  // namespace

std::span<const Builtin> time_functions() { return kTimeFunctions; }

}  // namespace cobnut::search::expressions
