#include "persist/aof/replay/last_run.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <vector>

#include "base/clock.h"
#include "base/descriptor.h"
#include "base/files.h"
#include "base/format.h"
#include "base/log.h"
#include "persist/aof/files/log_backup.h"
#include "persist/aof/files/log_files.h"
#include "persist/aof/files/off_mark.h"
#include "persist/aof/replay/log_start.h"
#include "persist/aof/replay/redis_files.h"

namespace cobnut::aof {
namespace {

std::string use_mark_in(const std::string& dir, bool is_on) {
  return dir + "/log/" + (is_on ? kUsedName : kUnusedName);
}

std::string log_lock_in(const std::string& dir) { return dir + "/log/" + kLockName; }

}  // namespace

bool is_log_locked(const std::string& dir) {
  const Descriptor file(open(log_lock_in(dir).c_str(), O_RDONLY | O_CLOEXEC));
  return file.is_open() && flock(file.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

bool has_log_in(const std::string& dir) {
  std::vector<uint32_t> numbers;
  if (numbers_in(dir + "/log", &numbers) != 0 || numbers.empty()) return false;
  return access(log_lock_in(dir).c_str(), F_OK) == 0 || seed_of_log(dir + "/log").has_value();
}

bool was_log_left_on(const Options& options) {
  const std::string log = options.dir + "/log";
  if (!has_log_in(options.dir) || is_turned_off(log)) return false;
  for (const bool is_on : {true, false}) {
    if (access(use_mark_in(options.dir, is_on).c_str(), F_OK) == 0) return is_on;
  }
  return has_snapshot_mark(log) || !is_log_older_than_snapshots(options);
}

// A power cut may lose a first mark, but it must not bring back a wrong one.
void note_log_use(const std::string& dir, bool is_on) {
  if (!is_on && (!has_log_in(dir) || is_log_locked(dir))) return;
  const std::string mark = use_mark_in(dir, is_on);
  if (rename(use_mark_in(dir, !is_on).c_str(), mark.c_str()) == 0) {
    sync_parent(mark);
  } else {
    create_empty_file(mark);
  }
}

Status move_outdated_log_away(const std::string& dir) {
  if (!has_log_in(dir)) return Ok{};
  const std::string log = dir + "/log", away = formatted("{}.outdated-{}", log, wall_clock_ms());
  const auto locked = LogDirectory::open(log);
  RETURN_IF_ERROR(locked);
  RETURN_IF_ERROR(rename_durably(log, away));
  log::info("aof", "the last run did not use the AOF in {}, so it is moved to {}, and not loaded",
            log, away);
  return Ok{};
}

}  // namespace cobnut::aof
