// The log of a replica whose master has more data than this disk holds (W11).
//
// A replica cannot refuse a change. It cannot wait for room either, because the deletions that
// would make room come later in the same stream. So it goes on in memory, and its files keep the
// keys of an earlier offset.
#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "persist/aof/files/log_backup.h"
#include "persist/aof/writer/log_writer.h"

namespace cobnut::aof {
namespace {

// It is a little more than the compactor asks for, so that the rewrite does begin.
uint64_t room_to_resume(uint64_t live_bytes) { return live_bytes + live_bytes / 8 + (128 << 10); }

bool has_changes(Chunk chunk) {
  for (StreamFrame frame; take_frame(&chunk, &frame);) {
    if ((frame.flags & FrameHeader::kCompactor) == 0) return true;
  }
  return false;
}

uint64_t unshared_bytes(const Inventory& files) {
  uint64_t bytes = 0;
  for (const auto& [name, file] : files.all()) {
    if (!is_shared_file(files.directory + "/" + file_name(name.number, name.kind)))
      bytes += file.bytes;
  }
  return bytes;
}

}  // namespace

// In a cluster or a failover group, elections rely on a log that is whole (W12).
bool LogWriter::may_suspend() const {
  return server_.replication.is_replica.load() && !(server_.cluster.has_bus() && is_whole()) &&
         server_.aof.on.load() && !server_.aof.failed.load();
}

// Whether the next chunk would take the room of deletions. Copies have their own rule (G8).
bool LogWriter::is_at_limit() const {
  if (pending_.empty() || written_ + pending_.front().size <= changes_until()) return false;
  return may_suspend() && (sealed_ ? has_changes_ : has_changes(pending_.front()));
}

void LogWriter::suspend() {
  ASSERT(!is_off_);  // W11
  if (is_whole()) {
    take_back_chunk();
    if (file_ != nullptr && !sync(Turn::kKept)) return;
    first_unfinished_ = next_.number;
    resume_pause_ms_.reset();
    is_whole_.store(false);  // before `durable` passes a frame that is dropped
  } else {
    restart_unfinished_log();
    resume_pause_ms_.grow();
  }
  resumes_ms_ = monotonic_clock_ms() + resume_pause_ms_.pause();
  live_bytes_.store(DiskReading::kUnknown);
  is_suspended_.store(true);
  is_off_ = true;
  disk_full_ = false;
  server_.aof.write_ok.store(false);
  invalidate_compactions();
  judge_disk(read_disk());
  log::warning(
      "aof",
      "the AOF is suspended, since its disk lacks room for the master's data: changes are not "
      "durable until the keys fit; delete keys at the master, or add space directory={}",
      directory_->path());
}

// The log's thread calls it in each round, after it has dropped the frames.
void LogWriter::watch_suspended_log() {
  constexpr int64_t kLookEveryMs = 100;
  disk_full_ = false;  // nothing waits
  check_free_space();
  resume_writes();
  tell_loops();
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms < resumes_ms_) return;
  resumes_ms_ = now_ms + kLookEveryMs;
  const uint64_t needed = room_to_resume(live_bytes_.load());
  const DiskReading disk = read_disk();
  if (disk.spare(files_.bytes()) < needed) return;
  // The old files stay if there is room for both logs. After a failure that must be ample.
  if (disk.spare(0) < (resume_pause_ms_.pause() > kResumePauseMsMin ? 2 * needed : needed)) {
    resumes_ms_ = now_ms + kRetryLeastMs;
    if (disk.spare(unshared_bytes(files_)) < needed || !replace_by_empty_log()) return;
  }
  if (begin_log_beside_data() == 0) end_suspension();
}

// A crash amid the deletions would leave a log with a gap. So an empty log replaces it first, as at
// the end of a compaction that has copied nothing. That one has no replication checkpoint.
bool LogWriter::replace_by_empty_log() {
  if (begin_log_beside_data() != 0) return false;
  const uint32_t number = file_->header().number;
  if (!write_compaction_end(number, 0)) {
    restart_unfinished_log();
    return false;
  }
  log::warning("aof",
               "the suspended AOF is deleted to make room for a new one; until that holds all "
               "keys, a restart brings back none");
  drop_files(number, {});
  first_unfinished_ = next_.number;
  return true;
}

// REQUIRES: another log has begun.
void LogWriter::end_suspension() {
  if (!is_suspended_.exchange(false)) return;
  is_off_ = false;
  server_.aof.write_ok.store(!server_.aof.failed.load());
  judge_disk(disk_.adjust(files_.bytes()));
  publish_written(written_);
  publish_files();
  log::info("aof", "the AOF is no longer suspended, and is being rewritten");
}

}  // namespace cobnut::aof
