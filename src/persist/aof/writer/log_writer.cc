// The log's thread. Each round of run() goes through these steps:
//
//   1  does what others have asked for: another log, the end of the log, a backup
//   2  writes the frames that wait in the stream, and begins a new file where that says so
//   3  ends a compaction of the compactor whose copies are on disk, and deletes older files
//   4  syncs, if the rule or somebody asks for it, and tells the loops what is durable now
//   5  sleeps: for a millisecond while changes come, then until it is woken
//
// Step 1 is in log_writer_requests.cc, step 3 in log_writer_compactions.cc. What happens on a full
// or broken disk is in log_writer_faults.cc.
#include "persist/aof/writer/log_writer.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/random.h"

namespace cobnut::aof {
namespace {

constexpr int64_t kSyncEveryMs = 1000;  // appendfsync everysec
constexpr int64_t kSlowSyncMs = 1000;   // for INFO
constexpr int64_t kNapMs = 1;           // while changes come: nobody has to wake the thread
constexpr int64_t kQuietMs = 50;        // then it sleeps until it is woken
constexpr int64_t kSleepMs = 1000;      // and looks after the disk
constexpr int64_t kRetryMs = 100;       // on a full or broken disk
constexpr int64_t kGiveUpMs = 1000;     // at the end, on such a disk, which was tried before

// As soon as the thread has the chunk. So a compaction shows its progress on a slow disk too.
void count_bytes(Chunk chunk, AppendOnlyLogState& state) {
  state.written.fetch_add(chunk.size);
  for (StreamFrame frame; take_frame(&chunk, &frame);) {
    if (frame.flags & FrameHeader::kCompactor)
      state.copied.fetch_add(FrameHeader::kBytes + frame.records.size());
  }
}

}  // namespace

// ---- from outside

LogWriter::~LogWriter() { end(); }

Status LogWriter::begin(std::unique_ptr<LogDirectory> directory, const FileHeader& first,
                        bool has_damage) {
  auto files = Inventory::of(*directory);
  if (!files.ok()) return Error{files.error()};
  files_ = std::move(*files);
  newest_serial_ = stream_.end_file(first.number);
  directory_ = std::move(directory);
  next_ = first;
  skipped_before_ = has_damage ? first.number : 0;
  last_needed_ = first.number;
  written_ = stream_.appended();  // by then others may have read the stream for long
  server_.aof.durable.store(written_);
  is_whole_.store((first.flags & FileHeader::kBesideData) == 0);
  synced_ms_ = worked_ms_ = monotonic_clock_ms();
  int error = has_damage ? name_newest(first.number - 1, 0) : 0;
  if (error == 0) error = make_file(0);
  if (error == 0 && has_damage) error = directory_->sync();
  // The keys that the log holds are served while there is no room for more.
  if (is_full(error) && is_whole()) {
    disk_is_full();
  } else if (error != 0) {
    const std::string path = directory_->path();
    directory_.reset();  // the next try locks it again
    return Error{path + ": cannot begin a file of the data log: " + strerror(error)};
  }
  Result<Thread> started = start_thread(
      "log", [this] { run(); }, ThreadKind::kBackground);
  if (!started.ok()) {
    if (file_ != nullptr && !is_whole()) directory_->remove(file_->header().number);
    file_.reset();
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
  directory_.reset();
}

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
  int64_t stop_by_ms = INT64_MAX;
  for (;;) {
    deliver_all();  // before the look at the stream
    const bool stops = stops_.load();
    const bool sync_wanted = sync_wanted_.exchange(false) || stops;
    if (!is_off_) begin_missing_file();
    run_requests();
    if (is_off_) {
      drop_waiting();
      write_pending_off_mark();
      if (stops) return;
      idle(false);
      continue;
    }
    const bool worked = write_waiting();
    finish_compaction();
    sync_if_due(sync_wanted);
    check_free_space();
    resume_writes();
    if (stops) {
      if (server_.aof.durable.load() == stream_.appended()) break;
      if (stop_by_ms == INT64_MAX) stop_by_ms = monotonic_clock_ms() + kGiveUpMs;
      if (monotonic_clock_ms() >= stop_by_ms) {
        log::warning(
            "log", "cannot write the last changes to disk: bytes=%llu are lost",
            static_cast<unsigned long long>(stream_.appended() - server_.aof.durable.load()));
        return;
      }
    }
    mark_silence();
    idle(worked);
  }
  if (file_ != nullptr && write_empty_frame(FrameHeader::kCleanEnd) && file_->sync() == 0)
    name_newest(file_->header().number, file_->size());
}

// ---- writing

void LogWriter::begin_missing_file() {
  if (server_.aof.failed.load()) {
    recover();
  } else if (file_ == nullptr) {
    next_file(0);  // begin() has found no room
  }
}

// True: something was written.
bool LogWriter::write_waiting() {
  for (Chunk& chunk : reader_.take()) {
    pending_.push_back(logged_part(std::move(chunk)));
    count_bytes(pending_.back(), server_.aof);
  }
  bool worked = false;
  while (!pending_.empty() && file_ != nullptr && write_chunk(pending_.front())) {
    written_ = pending_.front().end;
    if (has_changes_) last_needed_ = file_->header().number;
    pending_.pop_front();
    sealed_ = false;
    reader_.release(written_);
    worked = true;
  }
  if (worked) {
    worked_ms_ = monotonic_clock_ms();
    publish_sizes();
  }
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
  server_.aof.durable.store(written_);
}

bool LogWriter::write_chunk(const Chunk& chunk) {
  if (!sealed_) {
    if (chunk.serial > newest_serial_ && chunk.size > 0) {
      const uint32_t before = std::exchange(newest_serial_, chunk.serial);
      if (!next_file(0)) return newest_serial_ = before, false;
    }
    seal(chunk);
    sealed_ = true;
    chunk_begin_ = file_->size();
  }
  const uint64_t before = file_->size() - chunk_begin_;  // of an attempt that found the disk full
  ASSERT_OP(before, <=, chunk.size);                     // W4
  const int error = file_->write({chunk.bytes + before, chunk.size - before});
  if (error == 0) return true;
  is_full(error) ? disk_is_full() : disk_failed("write", error);
  return false;
}

// Completes the headers of the chunk's frames. They depend on the place that it gets in the file.
void LogWriter::seal(const Chunk& chunk) {
  uint64_t offset = file_->size();
  has_changes_ = false;
  for (size_t at = 0; at < chunk.size;) {
    char* const address = chunk.bytes + at;
    LogStream::Frame frame;
    memcpy(&frame, address, sizeof frame);
    const FrameHeader header{.bytes = frame.bytes,
                             .records_sum = sum_of({address + sizeof frame, frame.bytes}),
                             .now_ms = frame.now_ms,
                             .durable = static_cast<uint32_t>(file_->synced() / kUnit),
                             .flags = frame.flags};
    complete(address, header, file_->header().salt, offset);
    has_changes_ |=
        (frame.flags & FrameHeader::kCompactor) == 0 && (frame.note & LogStream::kExpiry) == 0;
    at += sizeof frame + frame.bytes;
    offset += sizeof frame + frame.bytes;
  }
}

bool LogWriter::next_file(uint8_t flags) {
  if (file_ != nullptr && !sync()) return false;
  const int error = make_file(flags);
  if (error != 0) is_full(error) ? disk_is_full() : disk_failed("create a file", error);
  return error == 0;
}

int LogWriter::make_file(uint8_t flags) {
  ASSERT(!sealed_ && (file_ == nullptr || file_->is_synced()));  // W1
  FileHeader header = next_;
  header.flags |= flags;
  header.format = std::max(stream_.format(), header.marks != 0 ? kSecondFormat : header.format);
  header.salt = secure_random();
  header.hash_seed = hash_seed();
  header.made_ms = wall_clock_ms();
  // After a failed sync nobody knows what the file before has.
  if (file_ != nullptr) files_.set_bytes(file_->header().number, file_->size());
  header.previous_file_bytes =
      flags & FileHeader::kAfterFailedSync ? 0 : files_.bytes_of({.number = header.number - 1});
  std::unique_ptr<StreamFile> made;
  if (const int error = StreamFile::create(directory_->descriptor(), header, &made); error != 0)
    return error;
  ASSERT(made->is_synced());  // N1
  if (const int error = name_newest(header.number, made->synced()); error != 0) {
    directory_->remove(header.number);
    return error;
  }
  file_ = std::move(made);
  files_.add({.number = header.number}, {file_->size(), newest_serial_});
  files_.log_id = header.log_id;
  marked_ = 0;
  next_.number++;
  if ((header.flags & FileHeader::kBesideData) == 0) remove_off_mark(*directory_);
  publish_files();
  return 0;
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
  if (file_ == nullptr || written_ == server_.aof.durable.load()) return;
  const FsyncPolicy rule = fsync_policy_.load();
  const bool second_is_over = monotonic_clock_ms() - synced_ms_ >= kSyncEveryMs;
  if (wanted || rule == FsyncPolicy::kAlways ||
      (rule == FsyncPolicy::kEverySecond && second_is_over))
    sync();
  if (wanted && server_.aof.durable.load() != stream_.appended() && !pending_.empty())
    sync_wanted_.store(true);
}

bool LogWriter::sync() {
  const int64_t began_ms = monotonic_clock_ms();
  const int error = file_->sync();
  synced_ms_ = monotonic_clock_ms();
  if (synced_ms_ - began_ms >= kSlowSyncMs) server_.aof.slow_syncs.fetch_add(1);
  if (error != 0) {
    disk_failed("sync", error);
    return false;
  }
  publish_durable();
  return true;
}

void LogWriter::publish_durable() {
  ASSERT(file_->is_synced());                           // W2
  ASSERT_OP(written_, >=, server_.aof.durable.load());  // S3
  if (server_.aof.failed.load()) return;
  server_.aof.durable.store(written_);
  tell_loops();
}

// ---- what others see

void LogWriter::publish_sizes() {
  if (file_ != nullptr) files_.set_bytes(file_->header().number, file_->size());
  server_.aof.bytes.store(files_.bytes());
}

void LogWriter::publish_files() {
  publish_sizes();
  server_.aof.files.store(files_.all().size());
  server_.aof.kept_files.store(files_.kept_files());
  const MutexLock guard(mutex_);
  has_file_ = file_ != nullptr;
  published_ = files_;
}

// Commands that write go on, if only to be refused.
void LogWriter::resume_writes() {
  const bool refuses = server_.write_guards.has(WriteGuard::kLog);
  if (!server_.pauses.has(reader_.pause_reason())) return;
  if (!reader_.has_caught_up() && !refuses) return;
  server_.pauses.end(reader_.pause_reason());
  server_.resume_clients();
}

// ---- sleeping

void LogWriter::idle(bool worked) {
  if (disk_full_ || server_.aof.failed.load()) return sleep(kRetryMs);
  if (stops_.load()) return;
  const bool quiet = monotonic_clock_ms() - worked_ms_ >= kQuietMs;
  if (fsync_policy_.load() != FsyncPolicy::kAlways && (worked || !quiet)) return sleep(kNapMs);
  if (!prepare_sleep()) return;
  const bool will_sync =
      fsync_policy_.load() == FsyncPolicy::kEverySecond && written_ != server_.aof.durable.load();
  const int64_t sync_in_ms = synced_ms_ + kSyncEveryMs - monotonic_clock_ms();
  sleep(will_sync ? std::clamp<int64_t>(sync_in_ms, 1, kSleepMs) : kSleepMs);
  awake();
}

}  // namespace cobnut::aof
