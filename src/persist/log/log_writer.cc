// The log's thread. Each round of run() goes through these steps:
//
//   1  does what others have asked for: another log, the end of the log, a backup
//   2  writes the frames that wait in the stream, and begins a new file when one is full
//   3  ends a cycle of the collector whose copies are on disk, and deletes older files
//   4  syncs, if the rule or somebody asks for it, and tells the loops what is durable now
//   5  rests: for a millisecond while changes come, then until it is woken
//
// Step 1 is in log_writer_requests.cc. What happens on a full or broken disk is in
// log_writer_faults.cc.
#include "persist/log/log_writer.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/random.h"
#include "command/record.h"

namespace cobnut::data_log {
namespace {

constexpr int64_t kSyncEveryMs = 1000;  // appendfsync everysec
constexpr int64_t kSlowSyncMs = 1000;   // for INFO
constexpr int64_t kNapMs = 1;           // while changes come: nobody has to wake the thread
constexpr int64_t kQuietMs = 50;        // then it sleeps until it is woken
constexpr int64_t kSleepMs = 1000;      // and looks after the disk
constexpr int64_t kRetryMs = 100;       // on a full or broken disk
constexpr int64_t kGiveUpMs = 1000;     // at the end, on such a disk, which was tried before

bool is_full(int error) { return error == ENOSPC || error == EDQUOT; }

}  // namespace

// ---- from outside

LogWriter::~LogWriter() { end(); }

Status LogWriter::begin(std::unique_ptr<LogFolder> folder, const FileHeader& first,
                        bool has_damage) {
  auto sizes = folder->sizes();
  if (!sizes.ok()) return Error{sizes.error()};
  sizes_ = std::move(*sizes);
  folder_ = std::move(folder);
  next_ = first;
  skipped_before_ = has_damage ? first.number : 0;
  last_needed_ = first.number;
  written_ = stream_.appended();  // by then others may have read the stream for long
  server_.data_log.durable.store(written_);
  is_whole_.store((first.flags & FileHeader::kBesideData) == 0);
  synced_ms_ = worked_ms_ = monotonic_clock_ms();
  int error = has_damage ? name_newest(first.number - 1, 0) : 0;
  if (error == 0) error = make_file(0);
  if (error == 0 && has_damage) error = folder_->sync();
  // The keys that the log holds are served while there is no room for more.
  if (is_full(error) && is_whole()) {
    disk_is_full();
  } else if (error != 0) {
    const std::string path = folder_->path();
    folder_.reset();  // the next try locks it again
    return Error{path + ": cannot begin a file of the data log: " + strerror(error)};
  }
  Result<Thread> started = start_thread("log", [this] { run(); });
  if (!started.ok()) {
    if (file_ != nullptr && !is_whole()) folder_->remove(file_->header().number);
    file_.reset();
    folder_.reset();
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
  folder_.reset();
}

void LogWriter::sync_soon() {
  sync_wanted_.store(true);
  nudge();
}

void LogWriter::retry_soon() {
  if (!server_.data_log.failed.load()) return;
  retry_wanted_.store(true);
  wake();
}

uint64_t LogWriter::bytes_since_cycle() const {
  const uint64_t bytes = server_.data_log.bytes.load();
  return bytes - std::min(bytes, bytes_before_cycle_.load());
}

LogWriter::Cycle LogWriter::begin_cycle() const {
  const MutexLock guard(mutex_);
  return {newest_file_, epoch_, stream_.appended()};
}

void LogWriter::end_cycle(const Cycle& cycle, uint64_t copied) {
  {
    const MutexLock guard(mutex_);
    if (cycle.epoch != epoch_) return;
    ending_ = EndingCycle{cycle.from, cycle.began, stream_.appended(), copied};
  }
  nudge();
}

LogWriter::Ended LogWriter::has_ended(const Cycle& cycle) const {
  const MutexLock guard(mutex_);
  if (cycle.epoch != epoch_) return Ended::kWorthless;
  return ending_ ? Ended::kNotYet : Ended::kYes;
}

void LogWriter::void_cycles() {
  const MutexLock guard(mutex_);
  newest_file_ = 0;
  epoch_++;
  ending_.reset();
}

// ---- the thread

void LogWriter::run() {
  int64_t stop_by_ms = INT64_MAX;
  for (;;) {
    deliver_all();  // before the look at the stream
    const bool stops = stops_.load();
    const bool sync_wanted = sync_wanted_.exchange(false) || stops;
    if (!is_off_) begin_missing_file();
    do_asked();
    if (is_off_) {
      drop_waiting();
      leave_mark();
      if (stops) return;
      rest(false);
      continue;
    }
    const bool worked = write_waiting();
    finish_cycle();
    sync_if_due(sync_wanted);
    look_at_space();
    end_behind();
    if (stops) {
      if (server_.data_log.durable.load() == stream_.appended()) break;
      if (stop_by_ms == INT64_MAX) stop_by_ms = monotonic_clock_ms() + kGiveUpMs;
      if (monotonic_clock_ms() >= stop_by_ms) {
        log::warning(
            "log", "the disk does not take the last changes: bytes=%llu are lost",
            static_cast<unsigned long long>(stream_.appended() - server_.data_log.durable.load()));
        return;
      }
    }
    mark_silence();
    rest(worked);
  }
  if (file_ != nullptr && write_mark(FrameHeader::kCleanEnd) && file_->sync() == 0)
    name_newest(file_->header().number, file_->size());
}

// ---- writing

void LogWriter::begin_missing_file() {
  if (server_.data_log.failed.load()) {
    recover();
  } else if (file_ == nullptr) {
    next_file(0);  // begin() has found no room
  }
}

// True: something was written.
bool LogWriter::write_waiting() {
  for (Chunk& chunk : reader_.take()) pending_.push_back(logged_part(std::move(chunk)));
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
  server_.data_log.durable.store(written_);
}

bool LogWriter::write_chunk(const Chunk& chunk) {
  if (!sealed_) {
    const bool is_too_old = file_->header().format < stream_.format();
    if ((file_->size() >= kFileBytes || is_too_old) && !next_file(0)) return false;
    seal(chunk);
    sealed_ = true;
    chunk_begin_ = file_->size();
  }
  const uint64_t before = file_->size() - chunk_begin_;  // of an attempt that found the disk full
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
    char* const place = chunk.bytes + at;
    LogStream::Frame frame;
    memcpy(&frame, place, sizeof frame);
    const FrameHeader header{.bytes = frame.bytes,
                             .records_sum = sum_of({place + sizeof frame, frame.bytes}),
                             .now_ms = frame.now_ms,
                             .durable = static_cast<uint32_t>(file_->synced() / kUnit),
                             .flags = frame.flags};
    complete(place, header, file_->header().salt, offset);
    has_changes_ |=
        (frame.flags & FrameHeader::kCollector) == 0 && (frame.note & LogStream::kExpiry) == 0;
    if (frame.flags & FrameHeader::kCollector)
      server_.data_log.copied.fetch_add(sizeof frame + frame.bytes);
    at += sizeof frame + frame.bytes;
    offset += sizeof frame + frame.bytes;
  }
}

bool LogWriter::next_file(uint8_t flags) {
  if (file_ != nullptr && !sync()) return false;
  const int error = make_file(flags);
  if (error != 0) is_full(error) ? disk_is_full() : disk_failed("begin a file", error);
  return error == 0;
}

int LogWriter::make_file(uint8_t flags) {
  FileHeader header = next_;
  header.flags |= flags;
  header.format = std::max(stream_.format(), header.marks != 0 ? kSecondFormat : header.format);
  header.salt = secure_random();
  header.hash_seed = hash_seed();
  header.made_ms = wall_clock_ms();
  // After a failed sync nobody knows what the file before has.
  if (const auto before = sizes_.find(header.number - 1); flags & FileHeader::kAfterFailedSync) {
    header.before_bytes = 0;
  } else if (file_ != nullptr) {
    header.before_bytes = file_->size();
  } else if (before != sizes_.end()) {
    header.before_bytes = before->second;
  }
  std::unique_ptr<StreamFile> made;
  if (const int error = StreamFile::create(*folder_, header, &made); error != 0) return error;
  if (const int error = name_newest(header.number, made->synced()); error != 0) {
    folder_->remove(header.number);
    return error;
  }
  if (file_ != nullptr) sizes_[file_->header().number] = file_->size();
  file_ = std::move(made);
  marked_ = 0;
  next_.number++;
  publish_sizes();
  if ((header.flags & FileHeader::kBesideData) == 0) remove_off_mark(*folder_);
  const MutexLock guard(mutex_);
  newest_file_ = header.number;
  return 0;
}

// Tells the folder which file is the newest, and how much of it is on disk (log_newest.h). Where
// the disk keeps the name from before, a start misses nothing.
int LogWriter::name_newest(uint32_t number, uint64_t bytes) {
  if (next_.flags & FileHeader::kBesideData) return 0;
  return write_newest(folder_->descriptor(), {number, bytes, skipped_before_});
}

// A frame that did not wait in the stream. After an error (errno) the file is as before. REQUIRES:
// no chunk is written in part.
int LogWriter::write_frame(Bytes records, uint32_t flags) {
  const FrameHeader header{.bytes = records.size(),
                           .records_sum = sum_of(records),
                           .now_ms = wall_clock_ms(),
                           .durable = static_cast<uint32_t>(file_->synced() / kUnit),
                           .flags = flags};
  const uint64_t begin = file_->size();
  std::string frame = encode(header, file_->header().salt, begin);
  frame += records;
  const int error = file_->write(frame);
  if (error != 0) file_->cut(begin);
  return error;
}

// An empty frame. Its header tells how much of the file was synced before.
bool LogWriter::write_mark(uint32_t flags) {
  if (write_frame({}, flags) != 0) return false;
  marked_ = file_->size();
  return true;
}

// After a silent second: so a start can tell damage from an end that was never on disk.
void LogWriter::mark_silence() {
  if (file_ == nullptr || !pending_.empty() || disk_full_) return;
  const bool silent = monotonic_clock_ms() - worked_ms_ >= kSyncEveryMs;
  if (silent && written_ == server_.data_log.durable.load() && file_->synced() > marked_)
    write_mark(0);
}

// ---- syncing

void LogWriter::sync_if_due(bool wanted) {
  if (file_ == nullptr || written_ == server_.data_log.durable.load()) return;
  const SyncRule rule = rule_.load();
  const bool second_is_over = monotonic_clock_ms() - synced_ms_ >= kSyncEveryMs;
  if (wanted || rule == SyncRule::kAlways || (rule == SyncRule::kEverySecond && second_is_over))
    sync();
  if (wanted && server_.data_log.durable.load() != stream_.appended() && !pending_.empty())
    sync_wanted_.store(true);
}

bool LogWriter::sync() {
  const int64_t began_ms = monotonic_clock_ms();
  const int error = file_->sync();
  synced_ms_ = monotonic_clock_ms();
  if (synced_ms_ - began_ms >= kSlowSyncMs) server_.data_log.slow_syncs.fetch_add(1);
  if (error != 0) {
    disk_failed("sync", error);
    return false;
  }
  publish_durable();
  return true;
}

void LogWriter::publish_durable() {
  if (server_.data_log.failed.load()) return;
  server_.data_log.durable.store(written_);
  tell_loops();
}

// When all that a cycle has copied is written (W6). A disk without room for the record is asked
// again in the next turn.
void LogWriter::finish_cycle() {
  EndingCycle ended{};
  {
    const MutexLock guard(mutex_);
    if (!ending_ || ending_->position > written_) return;
    ended = *ending_;
  }
  if (file_ == nullptr || sealed_) return;  // sealed_: a part of a chunk is at its end
  if (!has_files_from(ended.from)) return disk_failed("find what a cycle has written", ENOENT);
  std::string record;
  append_record(record, {.kind = Record::Kind::kCycle, .key_word = 0, .from = ended.from});
  const int error = write_frame(record, FrameHeader::kCollector);
  if (is_full(error)) server_.data_log.write_ok.store(false);
  if (error != 0 && !is_full(error)) disk_failed("write", error);
  if (error != 0 || !sync()) return;
  next_.from = ended.from;
  next_.marks = next_.flags = 0;
  last_needed_ = file_->header().number;
  is_whole_.store(true);
  skipped_before_ = 0;
  name_newest(last_needed_, file_->size());  // after an error the next file tries again
  remove_off_mark(*folder_);
  drop_files_before(ended.from);
  folder_->remove_kept();
  AppendOnlyLogState& data_log = server_.data_log;
  data_log.base_bytes.store(ended.copied);
  const uint64_t bytes = data_log.bytes.load();
  bytes_before_cycle_.store(bytes - std::min(bytes, ended.position - ended.began));
  data_log.write_ok.store(!disk_full_);
  if (data_log.failed.exchange(false)) {
    retry_after_ms_ = kRetryLeastMs;
    log::info("log", "all keys are on disk again: commands that write are served");
    data_log.durable.store(written_);
    tell_loops();
  }
  const MutexLock guard(mutex_);
  ending_.reset();
}

// Somebody may have deleted files. Then the cycle is worthless, and those before it are still
// needed.
bool LogWriter::has_files_from(uint32_t number) const {
  while (number <= file_->header().number && folder_->has(number)) number++;
  return number > file_->header().number;
}

void LogWriter::drop_files_before(uint32_t from) {
  for (auto at = sizes_.begin(); at != sizes_.end() && at->first < from;) {
    if (const int error = folder_->remove(at->first); error != 0) {
      log::warning("log", "cannot delete %s: %s", folder_->path_of(at->first).c_str(),
                   strerror(error));
    }
    at = sizes_.erase(at);
  }
  publish_sizes();
}

// ---- what others see

void LogWriter::publish_sizes() {
  uint64_t bytes = file_ == nullptr ? 0 : file_->size();
  for (const auto& [number, size] : sizes_) bytes += size;
  server_.data_log.bytes.store(bytes);
  server_.data_log.files.store(sizes_.size() + (file_ != nullptr ? 1 : 0));
}

// Commands that write go on, if only to be refused.
void LogWriter::end_behind() {
  const bool refuses = server_.write_guards.has(WriteGuard::kLog);
  if (!server_.holds.has(reader_.hold())) return;
  if (!reader_.has_caught_up() && !refuses) return;
  server_.holds.end(reader_.hold());
  server_.resume_clients();
}

// ---- resting

void LogWriter::rest(bool worked) {
  if (disk_full_ || server_.data_log.failed.load()) return sleep(kRetryMs);
  if (stops_.load()) return;
  const bool quiet = monotonic_clock_ms() - worked_ms_ >= kQuietMs;
  if (rule_.load() != SyncRule::kAlways && (worked || !quiet)) return sleep(kNapMs);
  if (!prepare_sleep()) return;
  const bool will_sync =
      rule_.load() == SyncRule::kEverySecond && written_ != server_.data_log.durable.load();
  const int64_t sync_in_ms = synced_ms_ + kSyncEveryMs - monotonic_clock_ms();
  sleep(will_sync ? std::clamp<int64_t>(sync_in_ms, 1, kSleepMs) : kSleepMs);
  awake();
}

void LogWriter::sleep(int64_t ms) {
  MutexLock lock(sleep_mutex_);
  // It may end too early, and then the thread looks for work in vain.
  if (!woken_) sleep_end_.wait_for(lock, std::chrono::milliseconds(ms));
  woken_ = false;
}

void LogWriter::wake() {
  {
    const MutexLock lock(sleep_mutex_);
    woken_ = true;
  }
  sleep_end_.notify_one();
}

}  // namespace cobnut::data_log
