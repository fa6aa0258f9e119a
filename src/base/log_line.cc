#include "base/log_line.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include "base/text.h"

namespace cobnut::log {
namespace {

using TimeText = FixedText<40>;

// localtime_r() takes a lock, so the date is computed here.
TimeText timestamp_of(const Entry& entry, Format format, TimeFormat time_format) {
  namespace chrono = std::chrono;
  TimeText text;
  if (time_format == TimeFormat::kMilliseconds) return text << decimal(entry.unix_ms);
  const bool is_iso = time_format == TimeFormat::kIso8601;
  const chrono::milliseconds local(entry.unix_ms + entry.utc_offset_seconds * 1000);
  const auto days = chrono::floor<chrono::days>(local);
  const chrono::year_month_day date{chrono::sys_days(days)};
  const Digits year = decimal(static_cast<int>(date.year()));
  const Digits month = decimal(static_cast<unsigned>(date.month()), 2);
  const Digits day = decimal(static_cast<unsigned>(date.day()), 2);
  if (is_iso || format == Format::kLegacy) {
    text << year << "-" << month << "-" << day;
  } else {
    constexpr Bytes kMonths = "JanFebMarAprMayJunJulAugSepOctNovDec";
    text << day << " " << kMonths.substr(3 * (month.value - 1), 3) << " " << year;
  }
  const chrono::hh_mm_ss time(local - days);
  text << (is_iso ? "T" : " ") << decimal(time.hours().count(), 2) << ":"
       << decimal(time.minutes().count(), 2) << ":" << decimal(time.seconds().count(), 2) << "."
       << decimal(time.subseconds().count(), 3);
  if (!is_iso) return text;
  const int64_t minutes = std::abs(entry.utc_offset_seconds) / 60;
  return text << (entry.utc_offset_seconds < 0 ? "-" : "+") << decimal(minutes / 60, 2) << ":"
              << decimal(minutes % 60, 2);
}

Bytes level_name(Level level, Format format) {
  if (level == Level::kDebug) return "debug";
  if (level == Level::kVerbose) return format == Format::kLegacy ? "verbose" : "info";
  return level == Level::kNotice ? "notice" : "warning";
}

// Valkey leaves a backslash alone in logfmt. At the end of a message it would escape the quote.
Bytes escaped(Bytes character, Format format) {
  if (format == Format::kLegacy) return character;
  if (character == "\"") return format == Format::kJson ? "\\\"" : "'";
  return character == "\\" ? "\\\\" : character;
}

void append_message(Line& line, const Entry& entry, Format format) {
  line << entry.scope << ": ";
  for (Bytes rest = entry.message.substr(0, kMessageBytesMax); !rest.empty();) {
    const Character next = utf8_character(rest);
    const bool prints = next.size > 0 && next.code >= ' ';
    line << (prints ? escaped(rest.substr(0, next.size), format) : "?");
    rest.remove_prefix(std::max<size_t>(next.size, 1));
  }
}

}  // namespace

Line format_line(const Entry& entry, Format format, TimeFormat time_format) {
  const TimeText timestamp = timestamp_of(entry, format, time_format);
  const Bytes role = entry.is_replica ? "replica" : "primary";
  const Bytes level = level_name(entry.level, format);
  Line line;
  Bytes end;
  switch (format) {
    case Format::kLegacy:
      line << timestamp.view() << " " << level << " ";
      break;
    case Format::kLogfmt:
      line << "pid=" << decimal(entry.pid) << " role=" << role << " timestamp=\""
           << timestamp.view() << "\" level=" << level << " message=\"";
      end = "\"";
      break;
    case Format::kJson:
      line << R"({"pid":)" << decimal(entry.pid) << R"(,"role":")" << role << R"(","timestamp":")"
           << timestamp.view() << R"(","level":")" << level << R"(","message":")";
      end = "\"}";
      break;
  }
  append_message(line, entry, format);
  line << end << "\n";
  return line;
}

}  // namespace cobnut::log
