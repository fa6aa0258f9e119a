#include "archive/format/times.h"

#include <algorithm>
#include <ctime>
#include <tuple>

#include "base/calendar.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/text.h"
#include "config/durations.h"

namespace cobnut::archive {
namespace {

// Reads a text from its front, and remembers any failure.
struct TimeText {
  bool take(Bytes word) {
    if (!rest.starts_with(word)) return false;
    rest.remove_prefix(word.size());
    return true;
  }
  bool at_digit() const { return !rest.empty() && rest[0] >= '0' && rest[0] <= '9'; }
  int number(int digits, Bytes then = {}) {
    int value = 0;
    for (; digits > 0 && at_digit(); digits--) {
      value = value * 10 + (rest[0] - '0');
      rest.remove_prefix(1);
    }
    if (digits > 0 || !take(then)) failed = true;
    return value;
  }

  Bytes rest;
  bool failed = false;
};

// timegm() and mktime() turn a time that does not exist into another one.
bool is_same_time(const tm& a, const tm& b) {
  return std::tie(a.tm_year, a.tm_mon, a.tm_mday, a.tm_hour, a.tm_min, a.tm_sec) ==
         std::tie(b.tm_year, b.tm_mon, b.tm_mday, b.tm_hour, b.tm_min, b.tm_sec);
}

std::optional<int64_t> local_seconds(const tm& written) {
  std::optional<int64_t> found;
  for (const int is_summer : {0, 1}) {
    tm normal = written;
    normal.tm_isdst = is_summer;
    const int64_t seconds = mktime(&normal);
    if (!is_same_time(normal, written)) continue;
    if (found && *found != seconds) return std::nullopt;
    found = seconds;
  }
  return found;
}

std::optional<int64_t> zoned_seconds(const tm& written, TimeText zone) {
  int64_t east_minutes = 0;
  if (!zone.take("Z") && !zone.take("UTC") && !zone.take("GMT")) {
    const bool is_east = zone.take("+");
    if (!is_east && !zone.take("-")) return std::nullopt;
    const int64_t hours = zone.number(2);
    const int64_t minutes = zone.take(":") || zone.at_digit() ? zone.number(2) : 0;
    if (hours > 23 || minutes > 59) return std::nullopt;
    east_minutes = (is_east ? 1 : -1) * (hours * 60 + minutes);
  }
  tm normal = written;
  const int64_t seconds = timegm(&normal) - east_minutes * 60;
  if (zone.failed || !zone.rest.empty() || !is_same_time(normal, written)) return std::nullopt;
  return seconds;
}

// Takes one part of a duration, such as "10m" or "10 minutes", from the front of the text.
std::optional<int64_t> take_duration_ms(Bytes& text, int64_t most_ms) {
  constexpr Bytes kDigits = "0123456789";
  const size_t digits = text.find_first_not_of(kDigits);
  if (digits == 0 || digits == Bytes::npos) return std::nullopt;
  const size_t end = std::min(text.find_first_of(kDigits, digits), text.size());
  const std::string number(text.substr(0, digits));
  Bytes unit = trimmed(text.substr(digits, end - digits));
  text.remove_prefix(end);
  if (unit.empty()) return std::nullopt;
  for (const Bytes word : {"seconds", "secs", "minutes", "mins", "hours", "hrs", "days"}) {
    if (word.starts_with(unit)) unit = unit.substr(0, 1);
  }
  return parse_duration_ms(number + std::string(unit), most_ms);
}

// The zone is not known before the text is parsed, so this tries the days around today's in UTC.
std::optional<int64_t> last_time_of_day(Bytes text, int64_t now_ms) {
  constexpr size_t kDateBytes = 10;
  for (const int days : {1, 0, -1, -2}) {
    const std::string date = utc_text(now_ms + days * kDayMs).substr(0, kDateBytes);
    const std::optional<int64_t> time_ms = parse_time(date + " " + std::string(text));
    if (time_ms && *time_ms <= now_ms) return now_ms - *time_ms < kDayMs ? time_ms : std::nullopt;
  }
  return std::nullopt;
}

}  // namespace

std::string utc_text(int64_t ms) {
  return formatted("{}.{:03}Z", format_utc(ms / 1000, "%Y-%m-%dT%H:%M:%S"), ms % 1000);
}

std::optional<int64_t> parse_time(Bytes text) {
  TimeText in{trimmed(text)};
  tm written{};
  written.tm_year = in.number(4, "-") - 1900;
  written.tm_mon = in.number(2, "-") - 1;
  written.tm_mday = in.number(2);
  if (!in.take("T") && !in.take(" ")) return std::nullopt;
  written.tm_hour = in.number(2, ":");
  written.tm_min = in.number(2);
  int ms = 0;
  if (in.take(":")) {
    written.tm_sec = in.number(2);
    const bool has_fraction = in.take(".") || in.take(",");
    for (int weight = 100; has_fraction && in.at_digit(); weight /= 10) ms += weight * in.number(1);
  }
  if (in.failed) return std::nullopt;
  const std::optional<int64_t> seconds =
      in.rest.empty() ? local_seconds(written) : zoned_seconds(written, {trimmed(in.rest)});
  if (!seconds || *seconds < 0) return std::nullopt;
  return *seconds * 1000 + ms;
}

std::optional<int64_t> parse_time_ago(Bytes text, int64_t now_ms) {
  constexpr Bytes kAgo = " ago";
  if (!text.ends_with(kAgo)) return std::nullopt;
  text.remove_suffix(kAgo.size());
  if (text.empty()) return std::nullopt;
  while (!text.empty()) {
    const std::optional<int64_t> ms = take_duration_ms(text, now_ms);
    if (!ms) return std::nullopt;
    now_ms -= *ms;
  }
  return now_ms;
}

std::optional<int64_t> parse_until(Bytes text, int64_t now_ms) {
  constexpr size_t kSecondsDigits = 10, kMillisecondsDigits = 13;
  if (text == "now") return now_ms;
  if (text.ends_with("ago")) return parse_time_ago(text, now_ms);
  if (const std::optional<int64_t> number = parse_int(text); number && *number > 0) {
    if (text.size() == kSecondsDigits) return *number * 1000;
    if (text.size() == kMillisecondsDigits) return number;
  }
  return text.find(':') == 2 ? last_time_of_day(text, now_ms) : parse_time(text);
}

Error wrong_until(Bytes text) {
  return Error{"--until " + printable(text) +
               ": write a time such as \"2027-01-05 14:02:10\" or \"10m ago\". Around a change "
               "of daylight saving, add a zone such as +02:00"};
}

}  // namespace cobnut::archive
