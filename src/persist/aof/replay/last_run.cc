#include "persist/aof/replay/last_run.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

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

constexpr Bytes kNoteOfLogOn = "on", kNoteOfLogOff = "off";

std::string log_lock_in(const std::string& dir) { return dir + "/log/" + kLockName; }

bool is_log_locked(const std::string& dir) {
  const Descriptor file(open(log_lock_in(dir).c_str(), O_RDONLY | O_CLOEXEC));
  return file.is_open() && flock(file.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

}  // namespace

bool has_log_in(const std::string& dir) {
  std::vector<uint32_t> numbers;
  if (numbers_in(dir + "/log", &numbers) != 0 || numbers.empty()) return false;
  return access(log_lock_in(dir).c_str(), F_OK) == 0 || seed_of_log(dir + "/log").has_value();
}

bool was_log_left_on(const Options& options) {
  const std::string log = options.dir + "/log";
  if (!has_log_in(options.dir) || is_turned_off(log)) return false;
  if (const std::string note = first_word_in(log_lock_in(options.dir)); !note.empty())
    return note == kNoteOfLogOn;
  return has_snapshot_mark(log) || !is_log_older_than_snapshots(options);
}

void note_log_use(const std::string& dir, bool is_on) {
  if (!is_on && (!has_log_in(dir) || is_log_locked(dir))) return;
  note_in_lock_file(log_lock_in(dir), is_on ? kNoteOfLogOn : kNoteOfLogOff);
}

// A power cut may lose a first note, but it must not bring back a wrong one.
void note_in_lock_file(const std::string& path, Bytes word) {
  const std::string before = first_word_in(path);
  if (before == word) return;
  const Descriptor file(open(path.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC));
  if (!file.is_open()) return;
  write_all(file.get(), word);
  if (!before.empty()) fsync(file.get());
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
