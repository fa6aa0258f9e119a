#include "base/log.h"

#include <fcntl.h>
#include <syslog.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <ctime>

#include "base/clock.h"
#include "base/files.h"
#include "base/log_line.h"
#include "base/mutex.h"
#include "base/text.h"

namespace cobnut::log {
namespace {

std::atomic<bool> g_hides_user_data{false};
std::atomic<Level> g_level{Level::kNotice};
std::atomic<Format> g_format{Format::kLegacy};
std::atomic<TimeFormat> g_time_format{TimeFormat::kLegacy};
std::atomic<bool> g_is_replica{false};
std::atomic<bool> g_reports_crashes{true};
std::atomic<int64_t> g_utc_offset_seconds{0};  // a signal handler cannot ask for it
std::atomic<bool> g_is_open{false};
std::atomic<int> g_fd{STDOUT_FILENO};  // crash() uses it without the mutex
Mutex g_mutex;
std::string g_path GUARDED_BY(g_mutex);  // absolute, empty: stdout
std::atomic<bool> g_syslog{false};

int syslog_priority(Level level) {
  switch (level) {
    case Level::kDebug:
      return LOG_DEBUG;
    case Level::kVerbose:
      return LOG_INFO;
    case Level::kNotice:
      return LOG_NOTICE;
    default:
      return LOG_WARNING;
  }
}

void follow_time_zone() {
  const time_t now = time(nullptr);
  tm parts;
  if (localtime_r(&now, &parts) != nullptr) g_utc_offset_seconds.store(parts.tm_gmtoff);
}

Line line_of(int64_t unix_ms, Level level, Bytes scope, Bytes message) {
  const Entry entry{.unix_ms = unix_ms,
                    .utc_offset_seconds = g_utc_offset_seconds.load(),
                    .pid = getpid(),
                    .is_replica = g_is_replica.load(),
                    .level = level,
                    .scope = scope,
                    .message = message};
  return format_line(entry, g_format.load(), g_time_format.load());
}

bool write_line(int fd, const Line& line) {
  for (Bytes rest = line.view(); !rest.empty();) {
    const ssize_t written = write(fd, rest.data(), rest.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    rest.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

void log_at(int64_t unix_ms, Level level, const char* scope, Bytes message) {
  const std::string shown = printable(message);  // it may hold text of a client
  follow_time_zone();
  const Line line = line_of(unix_ms, level, scope, shown);
  MutexLock guard(g_mutex);
  write_line(g_fd.load(), line);
  if (g_syslog.load(std::memory_order_relaxed))
    syslog(syslog_priority(level), "%s: %s", scope, shown.c_str());
}

}  // namespace

void hide_user_data(bool hides) { g_hides_user_data.store(hides); }
bool hides_user_data() { return g_hides_user_data.load(); }

std::string error_reply(Bytes text, size_t bytes_max) {
  if (!hides_user_data()) return printable(text, bytes_max);
  return printable(text.substr(0, text.find(' ')), bytes_max) + " " + user_data(text, bytes_max);
}

std::string user_data(Bytes text, size_t bytes_max) {
  return hides_user_data() ? "*redacted*" : printable(text, bytes_max);
}

void set_level(Level level) { g_level.store(level, std::memory_order_relaxed); }

void set_format(Format format, TimeFormat time_format) {
  g_format.store(format);
  g_time_format.store(time_format);
}

bool is_structured() { return g_format.load() != Format::kLegacy; }
void set_replica(bool is_replica) { g_is_replica.store(is_replica); }
void report_crashes(bool reports) { g_reports_crashes.store(reports); }
bool reports_crashes() { return g_reports_crashes.load(); }

Status open_file(const std::string& path) {
  const int fd = path.empty() ? STDOUT_FILENO
                              : open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
  if (fd < 0) return Error{"cannot open the log file '" + path + "': " + strerror(errno)};
  // The working directory may change, the file stays.
  const std::string directory = !path.empty() && path[0] != '/' ? current_directory() : "";
  follow_time_zone();
  MutexLock guard(g_mutex);
  if (g_fd.load() == STDOUT_FILENO) {
    g_fd.store(fd);
  } else {  // The number stays, so that crash() never writes to a descriptor that was reused.
    dup3(fd, g_fd.load(), O_CLOEXEC);
    if (!path.empty()) close(fd);
  }
  g_path = directory.empty() ? path : directory + "/" + path;
  g_is_open.store(true);
  return Ok{};
}

Status reopen_file() {
  std::string path;
  {
    MutexLock guard(g_mutex);
    path = g_path;
  }
  return open_file(path);
}

void use_syslog(const std::string& program, Bytes facility) {
  static std::string name;  // openlog() keeps the pointer
  name = program;
  const int number = facility == "user" ? LOG_USER : LOG_LOCAL0 + ((facility.back() - '0') << 3);
  openlog(name.c_str(), LOG_PID | LOG_NDELAY | LOG_NOWAIT, number);
  g_syslog.store(true, std::memory_order_relaxed);
}

void write_unchecked(Level level, const char* scope, Bytes format, std::format_args args) {
  static_assert(4 * kFormattedBytesMax < kMessageBytesMax);  // printable() writes up to 4 for one
  if (level >= g_level.load(std::memory_order_relaxed))
    always(level, scope, formatted_unchecked(format, args).substr(0, kFormattedBytesMax));
}

void info_at(int64_t unix_ms, const char* scope, Bytes message) {
  if (Level::kNotice >= g_level.load(std::memory_order_relaxed))
    log_at(unix_ms, Level::kNotice, scope, message);
}

void always(Level level, const char* scope, Bytes message) {
  log_at(wall_clock_ms(), level, scope, message);
}

void crash(Bytes message) {
  const Line line = line_of(wall_clock_ms(), Level::kWarning, "crash", message);
  if (!g_is_open.load() || !write_line(g_fd.load(), line)) write_line(STDERR_FILENO, line);
}

}  // namespace cobnut::log
