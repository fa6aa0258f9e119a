// The server log has one line for each event. It goes to stdout or a file, and to syslog if that is
// on. Never log on the data path. Any thread (a leaf mutex).
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/format.h"
#include "base/result.h"

namespace cobnut::log {

enum class Level { kDebug, kVerbose, kNotice, kWarning, kNothing };  // redis.conf's loglevel
enum class Format { kLegacy, kLogfmt, kJson };
enum class TimeFormat { kLegacy, kIso8601, kMilliseconds };

void set_level(Level level);
void set_format(Format format, TimeFormat time_format);
bool is_structured();               // logfmt or JSON
void set_replica(bool is_replica);  // structured lines name the role
void report_crashes(bool reports);  // crash-log-enabled
bool reports_crashes();
void hide_user_data(bool hides);  // hide-user-data-from-log
bool hides_user_data();
// For a text that may hold a key or a value: its printable beginning, or a mark that it is hidden.
std::string user_data(Bytes text, size_t bytes_max);
// The same for an error reply, which may quote them. Its code, such as WRONGTYPE, always shows.
std::string error_reply(Bytes text, size_t bytes_max);
Status open_file(const std::string& path);  // empty: stdout
// Opens the file by its name again, which a log rotation has given to a new one. On an error the
// old one stays.
Status reopen_file();
// Lines go to syslog, too; `facility`: "user", "local0" ... "local7". Once, at start.
void use_syslog(const std::string& program, Bytes facility);

constexpr size_t kFormattedBytesMax = 1023;  // The functions below cut a longer message.
// These log a line, unless loglevel is higher than theirs. base/format.h explains the format.
void write_unchecked(Level level, const char* scope, Bytes format, std::format_args args);
template <typename... Args>
void at_level(Level level, const char* scope, FormatOf<Args...> format, const Args&... args) {
  write_unchecked(level, scope, format.get(), std::make_format_args(args...));
}
template <typename... Args>
void debug(const char* scope, FormatOf<Args...> format, const Args&... args) {
  at_level(Level::kDebug, scope, format, args...);
}
template <typename... Args>
void verbose(const char* scope, FormatOf<Args...> format, const Args&... args) {
  at_level(Level::kVerbose, scope, format, args...);
}
template <typename... Args>
void info(const char* scope, FormatOf<Args...> format, const Args&... args) {
  at_level(Level::kNotice, scope, format, args...);
}
template <typename... Args>
void warning(const char* scope, FormatOf<Args...> format, const Args&... args) {
  at_level(Level::kWarning, scope, format, args...);
}

// Like info(), for an event that has happened earlier. The line gets the time of that event.
void info_at(int64_t unix_ms, const char* scope, Bytes message);
// Logs a line whatever loglevel is.
void always(Level level, const char* scope, Bytes message);
// Logs a line about a crash, whatever loglevel is. It is safe in a signal handler, so it leaves out
// syslog. It uses stderr before open_file(), and when the log cannot be written.
void crash(Bytes message);

}  // namespace cobnut::log
