// The log's thread. Each round of run() goes through these steps:
//
//   1  does what others have asked for: another log, the end of the log, a backup
//   2  writes the frames that no loop has written
//   3  ends a compaction of the compactor whose copies are on disk, and deletes older files
//   4  syncs, if the rule, a new file or somebody asks for it, and tells the loops what is durable
//   5  sleeps: briefly while changes come, then until it is woken
//
// Step 1 is in log_writer_requests.cc, step 2 in write_frames.cc, and step 3 in
// log_writer_compactions.cc. What happens on a full or broken disk is in log_writer_faults.cc,
// and for a replica in log_writer_suspension.cc.
#include "persist/aof/writer/log_writer.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"

namespace cobnut::aof {
namespace {

constexpr int64_t kSyncEveryMs = 1000;  // appendfsync everysec
constexpr int64_t kSlowSyncMs = 1000;   // for INFO
constexpr int64_t kNapMs = 1;           // while changes come: nobody has to wake the thread
constexpr int64_t kLongNapMs = 10;      // the same while loops write them
constexpr int64_t kQuietMs = 50;        // then it sleeps until it is woken
constexpr int64_t kSleepMs = 1000;      // and looks after the disk
constexpr int64_t kRetryMs = 100;       // on a full or broken disk
constexpr int64_t kGiveUpMs = 1000;     // at the end, on such a disk, which was tried before

}  // namespace

// ---- from outside

LogWriter::~LogWriter() { end(); }

Status LogWriter::begin(std::unique_ptr<LogDirectory> directory, const FileHeader& first,
                        bool has_damage) {
  auto files = Inventory::of(*directory);
  RETURN_IF_ERROR(files);
  files_ = std::move(*files);
  newest_serial_ = stream_.end_file(first.number);
  directory_ = std::move(directory);
  next_ = first;
  skipped_before_ = has_damage ? first.number : 0;
  last_needed_ = first_unfinished_ = first.number;
  written_ = synced_ = stream_.appended();  // by then others may have read the stream for long
  server_.aof.durable.store(written_);
  is_whole_.store((first.flags & FileHeader::kBesideData) == 0);
  synced_ms_ = worked_ms_ = monotonic_clock_ms();
  directory_->remove_provisional_files();
  disk_.open(directory_->descriptor());
  const DiskReading disk = disk_.adjust(files_.bytes());
  int error = has_damage ? name_newest(first.number - 1, 0) : 0;
  if (error == 0) error = make_file(0);
  if (error == 0 && has_damage) error = directory_->sync();
  // The keys that the log holds are served while there is no room for more.
  if (is_full(error) && is_whole()) {
    disk_is_full();
  } else if (error != 0) {
    const std::string path = directory_->path();
    disk_.close();
    directory_.reset();  // the next try locks it again
    return Error{path + ": cannot begin a file of the data log: " + strerror(error)};
  }
  if (is_whole()) judge_disk(disk);  // before the first write
  publish_written(written_);
  Result<Thread> started = start_thread(
      "log", [this] { run(); }, ThreadKind::kBackground);
  if (!started.ok()) {
    if (file_ != nullptr && !is_whole()) directory_->remove(file_->header().number);
    file_.reset();
    disk_.close();
    directory_.reset();
    return Error{started.error()};
  }
  thread_ = std::move(*started);
  return Ok{};
}

void LogWriter::end() {
  if (!thread_.joinable()) return;
  stops_.store(true);
  wake();
  thread_.join();
  file_.reset();
  closed_.clear();
  directory_.reset();
}

// A nudge of the reader does not end a nap, but it makes no system call while shards are held (I2).
void LogWriter::nudge() { LockCount::of_this_thread() == 0 ? wake() : reader_.nudge(); }

void LogWriter::sync_soon() {
  sync_wanted_.store(true);
  nudge();
}

void LogWriter::retry_soon() {
  if (!server_.aof.failed.load()) return;
  retry_wanted_.store(true);
  wake();
}

// ---- the thread

void LogWriter::run() {
  turn_.lock();
  int64_t stop_by_ms = INT64_MAX;
  while (run_round(&stop_by_ms)) continue;
  is_off_ = true;
  publish_written(written_);
  give_turn_back();
}

// False: the thread ends.
bool LogWriter::run_round(int64_t* stop_by_ms) {
  deliver_all();  // before the look at the stream
  const bool stops = stops_.load();
  const bool sync_wanted = sync_wanted_.exchange(false) || stops;
  if (!is_off_) begin_missing_file();
  run_requests();
  if (is_off_) {
    drop_waiting();
    write_pending_off_mark();
    if (server_.aof.holds_since_ms.exchange(0) != 0) resume_writes();
    if (is_suspended() && !stops) watch_suspended_log();
    if (!stops) idle(false);
    return !stops;
  }
  const bool worked = write_waiting(Turn::kLent);
  if (is_at_limit()) {
    judge_disk(read_disk());  // space may have come back since the last look
    if (is_at_limit()) suspend();
    return true;
  }
  finish_compaction();
  sync_if_due(sync_wanted);
  check_free_space();
  resume_writes();
  if (stops) {
    const uint64_t unsynced = stream_.appended() - server_.aof.durable.load();
    if (unsynced == 0) {
      if (file_ != nullptr && write_empty_frame(FrameHeader::kCleanEnd) && file_->sync() == 0 &&
          file_->is_named())
        name_newest(file_->header().number, file_->size());
      return false;
    }
    *stop_by_ms = std::min(*stop_by_ms, monotonic_clock_ms() + kGiveUpMs);
    if (monotonic_clock_ms() >= *stop_by_ms) {
      log::warning("aof", "cannot write the last changes to disk: bytes={} are lost", unsynced);
      return false;
    }
  }
  mark_silence();
  idle(worked);
  return true;
}

// ---- writing

void LogWriter::begin_missing_file() {
  if (server_.aof.failed.load()) {
    recover();
  } else if (file_ == nullptr) {
    next_file(0);  // begin() has found no room
  }
}

// True: something was written. It syncs if that is needed to begin more files.
bool LogWriter::write_waiting(Turn turn) {
  if (is_suspended()) return false;  // W11
  const uint64_t end = stream_.appended();
  bool worked = false;
  do {
    if (write_error_.code == 0) worked |= write_frames();
    if (is_full(write_error_.code) && disk_.release_ballast()) {
      write_error_ = {};
      checks_space_at_ = 0;
      worked |= write_frames();
    }
    if (write_error_.code != 0) handle_error(std::exchange(write_error_, {}));
    wake_waiting_loops();
  } while (written_ < end && file_ != nullptr && closed_.size() == kClosedFilesMax && sync(turn));
  if (disk_full_ && pending_.empty() && file_ != nullptr) disk_has_room();
  return worked;
}

// What was appended for a log that is off. Nobody waits for it any more.
void LogWriter::drop_waiting() {
  take_back_chunk();
  written_ = stream_.appended();
  if (const std::vector<Chunk> dropped = reader_.take(); !dropped.empty())
    written_ = dropped.back().end;
  pending_.clear();
  reader_.release(written_);
  synced_ = written_;
  server_.aof.durable.store(written_);
  publish_written(written_);
}

// REQUIRES: there is no file.
bool LogWriter::next_file(uint8_t flags) {
  const int error = make_file(flags);
  if (error != 0) handle_error({"create a file", error});
  return error == 0;
}

// The first file of a log, or the first after a failure. It has its final name at once.
int LogWriter::make_file(uint8_t flags) {
  ASSERT(!sealed_ && file_ == nullptr && closed_.empty());  // W1
  const FileHeader header = next_header(flags);
  std::unique_ptr<StreamFile> made;
  if (const int error =
          StreamFile::create(directory_->descriptor(), header, StreamFile::Name::kFinal, &made))
    return error;
  ASSERT(made->is_synced());  // N1
  if (const int error = name_newest(header.number, made->synced()); error != 0) {
    directory_->remove(header.number);
    return error;
  }
  use_file(std::move(made));
  if ((header.flags & FileHeader::kBesideData) == 0) remove_off_mark(*directory_);
  publish_files();
  return 0;
}

// REQUIRES: the disk has its header and all files before it (W1). On a full disk the directory goes
// on naming an earlier file.
int LogWriter::name_file(StreamFile& file) {
  if (const int error = file.take_final_name(directory_->descriptor()); error != 0) return error;
  if ((next_.flags & FileHeader::kBesideData) == 0) remove_off_mark(*directory_);
  const int error = name_newest(file.header().number, FileHeader::kBytes);
  return is_full(error) ? 0 : error;
}

// The number of the newest file that has its final name.
uint32_t LogWriter::newest_named() const {
  const auto first = std::ranges::find(closed_, false, &StreamFile::is_named);
  if (first != closed_.end()) return (*first)->header().number - 1;
  return file_->header().number - (file_->is_named() ? 0 : 1);
}

// Tells the directory which file is the newest, and how much of it is on disk (log_newest.h). Where
// the disk keeps the name from before, a start misses nothing.
int LogWriter::name_newest(uint32_t number, uint64_t bytes) {
  if (next_.flags & FileHeader::kBesideData) return 0;
  return write_newest(directory_->descriptor(), {number, bytes, skipped_before_});
}

// An empty frame. Its header tells how much of the file was synced before. REQUIRES: no chunk is
// written in part.
bool LogWriter::write_empty_frame(uint32_t flags) {
  ASSERT(!sealed_);  // W1
  if (file_->write_frame({}, flags) != 0) return false;
  marked_ = file_->size();
  return true;
}

// After a silent second: so a start can tell damage from an end that was never on disk.
void LogWriter::mark_silence() {
  if (file_ == nullptr || !pending_.empty() || disk_full_) return;
  const bool silent = monotonic_clock_ms() - worked_ms_ >= kSyncEveryMs;
  if (silent && written_ == server_.aof.durable.load() && file_->synced() > marked_)
    write_empty_frame(0);
}

// ---- syncing

void LogWriter::sync_if_due(bool wanted) {
  if (file_ == nullptr || (written_ == server_.aof.durable.load() && closed_.empty())) return;
  const AppendFsync rule = fsync_policy_.load();
  const bool second_is_over = monotonic_clock_ms() - synced_ms_ >= kSyncEveryMs;
  if (wanted || !closed_.empty() || rule == AppendFsync::kAlways ||
      (rule == AppendFsync::kEverysec && second_is_over))
    sync(Turn::kLent);
  if (wanted && server_.aof.durable.load() != stream_.appended() && !pending_.empty())
    sync_wanted_.store(true);
}

// Brings to disk what was written before the call, file by file (W1).
bool LogWriter::sync(Turn turn) {
  const uint64_t position = written_;
  const uint32_t last = file_->header().number;
  for (; !closed_.empty() && closed_.front()->header().number < last; closed_.pop_front()) {
    if (!sync_oldest_file(turn)) return false;
    ASSERT(closed_.front()->is_synced());  // W1
  }
  if (!sync_oldest_file(turn)) return false;
  synced_ = position;
  publish_durable();
  return true;
}

// A provisional file also gets its final name.
bool LogWriter::sync_oldest_file(Turn turn) {
  StreamFile& file = closed_.empty() ? *file_ : *closed_.front();
  const uint64_t size = file.size();
  const bool was_named = file.is_named();
  const int64_t began_ms = monotonic_clock_ms();
  int error = 0;
  const auto sync_file = [&] {
    // With appendfsync always the replies wait for the sync itself, so a yield would delay them.
    if (turn == Turn::kLent && fsync_policy_.load() != AppendFsync::kAlways)
      file.prepare_sync(size);
    error = file.sync_beside_writes();
  };
  if (!file.is_synced()) wait_with(turn, sync_file);
  synced_ms_ = monotonic_clock_ms();
  if (synced_ms_ - began_ms >= kSlowSyncMs) server_.aof.slow_syncs.fetch_add(1);
  if (error != 0) {
    disk_failed("sync", error);
    return false;
  }
  file.note_synced(size);
  if (was_named) return true;
  wait_with(turn, [&] { error = name_file(file); });
  if (error != 0) {
    disk_failed("create a file", error);
    return false;
  }
  publish_files();
  return true;
}

void LogWriter::publish_durable() {
  ASSERT_OP(synced_, >=, server_.aof.durable.load());  // S3
  if (server_.aof.failed.load()) return;
  server_.aof.durable.store(synced_);
  tell_loops();
}

// ---- what others see

void LogWriter::publish_files() {
  publish_sizes();
  server_.aof.files.store(files_.all().size());
  server_.aof.kept_files.store(files_.kept_files());
  const MutexLock guard(mutex_);
  has_file_ = file_ != nullptr && !is_suspended();
  published_ = files_;
  published_.from = next_.from;
}

void LogWriter::limit_waiting() {
  const uint64_t usual =
      is_compaction_late_.load() ? kWaitingMaxInLateCompaction : StreamReader::kWaitingMax;
  reader_.set_waiting_max(std::min(usual, room_for_waiting_.load()));
}

// Commands that write go on, if only to be refused.
void LogWriter::resume_writes() {
  const bool refuses = server_.write_guards.has(WriteGuard::kLog);
  if (!server_.pauses.has(reader_.pause_reason())) return;
  if (holds_for_drain() && server_.aof.holds_writers()) return;  // W15
  if ((!reader_.has_caught_up() || server_.aof.holds_writers()) && !refuses) return;
  server_.pauses.end(reader_.pause_reason());
  server_.resume_clients();
}

// ---- sleeping

void LogWriter::sleep(int64_t ms) {
  wait_with(Turn::kLent, [&] { wake_event_.wait_for(std::chrono::milliseconds(ms)); });
}

// A compaction gets short naps, so that the loops need not write its copies.
void LogWriter::idle(bool worked) {
  if (disk_full_ || server_.aof.failed.load()) return sleep(kRetryMs);
  if (stops_.load()) return;
  if (server_.aof.holds_writers()) return sleep(kNapMs);
  const bool quiet = monotonic_clock_ms() - worked_ms_ >= kQuietMs;
  const bool loops_write =
      std::exchange(others_wrote_, false) && !server_.aof.compaction_runs.load();
  if (fsync_policy_.load() != AppendFsync::kAlways && (worked || !quiet))
    return sleep(loops_write ? kLongNapMs : kNapMs);
  if (!prepare_sleep()) return;
  const bool will_sync =
      fsync_policy_.load() == AppendFsync::kEverysec && written_ != server_.aof.durable.load();
  const int64_t sync_in_ms = synced_ms_ + kSyncEveryMs - monotonic_clock_ms();
  const int64_t most_ms = allowed_.load() == DiskUse::kGrow ? kSleepMs : kRetryMs;
  sleep(will_sync ? std::clamp<int64_t>(sync_in_ms, 1, most_ms) : most_ms);
  awake();
}

}  // namespace cobnut::aof
