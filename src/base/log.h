// The server log has one line for each event. It goes to stdout or a file, and to syslog if that is
// on. Never log on the data path. Any thread (a leaf mutex).
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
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
Status open_file(const std::string& path);  // empty: stdout
// Opens the file by its name again, which a log rotation has given to a new one. On an error the
// old one stays.
Status reopen_file();
// Lines go to syslog, too; `facility`: "user", "local0" ... "local7". Once, at start.
void use_syslog(const std::string& program, Bytes facility);
void debug(const char* scope, const char* format, ...) __attribute__((format(printf, 2, 3)));
void verbose(const char* scope, const char* format, ...) __attribute__((format(printf, 2, 3)));
void info(const char* scope, const char* format, ...) __attribute__((format(printf, 2, 3)));
void warning(const char* scope, const char* format, ...) __attribute__((format(printf, 2, 3)));
// Like info(), for an event that has happened earlier. The line gets the time of that event.
void info_at(int64_t unix_ms, const char* scope, Bytes message);
// Logs a line whatever loglevel is.
void always(Level level, const char* scope, Bytes message);
// Logs a line about a crash, whatever loglevel is. It is safe in a signal handler, so it leaves out
// syslog. It uses stderr before open_file(), and when the log cannot be written.
void crash(Bytes message);

}  // namespace cobnut::log
