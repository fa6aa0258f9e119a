// The log's thread on a disk that is full or broken.
#include <algorithm>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "executor/locks/shard_guard.h"
#include "persist/aof/writer/log_writer.h"

namespace cobnut::aof {
namespace {

constexpr int64_t kLookEveryMs = 100;  // at the free space
constexpr uint64_t kNoneBelow = 4;     // all writes are refused below this part of min-free-disk

}  // namespace

void LogWriter::handle_error(WriteError error) {
  is_full(error.code) ? disk_is_full() : disk_failed(error.what, error.code);
}

// ---- a full disk

void LogWriter::disk_is_full() {
  server_.aof.write_ok.store(false);
  if (disk_full_) return;
  disk_full_ = true;
  log::warning("aof",
               "the disk is full: the last changes wait in memory, and commands that write are "
               "refused until there is room directory=%s",
               directory_->path().c_str());
  space_checked_ms_ = monotonic_clock_ms() - kLookEveryMs;
  check_free_space();  // first, so that no further write is acknowledged
  publish_written(written_);
}

// Nothing waits any more. The next write tells whether that is so.
void LogWriter::disk_has_room() {
  disk_full_ = false;
  publish_written(written_);
  server_.aof.write_ok.store(!server_.aof.failed.load());
  log::info("aof", "the disk has room again: AOF writes have resumed");
}

void LogWriter::check_free_space() {
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms - space_checked_ms_ < kLookEveryMs || !server_.aof.on.load()) return;
  space_checked_ms_ = now_ms;
  const uint64_t least = free_least_.load();
  const uint64_t free = least == 0 ? UINT64_MAX : directory_->free_bytes();
  const Space space = disk_full_ || free < least / kNoneBelow ? Space::kNone
                      : free < least                          ? Space::kLow
                                                              : Space::kEnough;
  if (space != space_.exchange(space) && !server_.aof.failed.load()) {
    const char* const what = space == Space::kEnough ? "commands that write are served again"
                             : space == Space::kLow  ? "commands that need space are refused"
                                                     : "all commands that write are refused";
    log::warning("aof", "the disk of %s has %llu MiB free, min-free-disk is %llu MiB: %s",
                 directory_->path().c_str(),
                 static_cast<unsigned long long>(directory_->free_bytes() >> 20),
                 static_cast<unsigned long long>(least >> 20), what);
  }
  server_.write_guards.set(WriteGuard::kLog, space != Space::kEnough || server_.aof.failed.load());
}

std::string LogWriter::refusal(uint64_t flags) const {
  if (server_.aof.failed.load()) {
    const MutexLock guard(mutex_);
    return "MISCONF Errors writing to the data log: " + failure_reason_ +
           ". Commands that write are refused until all keys are on disk again.";
  }
  const Space space = space_.load();
  if (space == Space::kNone || (space == Space::kLow && (flags & kDenyOom))) {
    return "MISCONF The disk of the data log is full. Commands that write are refused until it has "
           "as much room as min-free-disk says.";
  }
  return {};
}

// ---- a broken disk (W5)

void LogWriter::disk_failed(const char* what, int error) {
  log::warning("aof",
               "cannot %s: %s; commands that write are refused until all keys are written to a new "
               "file directory=%s",
               what, strerror(error), directory_->path().c_str());
  {
    const MutexLock guard(mutex_);
    failure_reason_ = strerror(error);
  }
  server_.aof.failed.store(true);
  server_.aof.write_ok.store(false);
  server_.write_guards.set(WriteGuard::kLog, true);
  invalidate_compactions();
  failed_ms_ = monotonic_clock_ms();
  if (file_ != nullptr) {
    take_back_chunk();
    files_.set_bytes(file_->header().number, file_->size());
    closed_.push_back(std::move(file_));
  }
  std::erase_if(closed_, [](const auto& file) { return file->is_named(); });
  write_error_ = {};
  publish_written(written_);
  forget_needs();
  tell_loops();  // clients whose replies wait get an error
}

// The next file gets all of a chunk of which this one may have a part.
void LogWriter::take_back_chunk() {
  if (!std::exchange(sealed_, false)) return;
  file_->cut(chunk_begin_);
  unseal(pending_.front());
}

// Makes the frames ready for another seal(): they get their notes back.
void LogWriter::unseal(const Chunk& chunk) const {
  const uint32_t note = has_changes_ ? 0 : uint32_t{LogStream::kExpiry};
  for (size_t at = 0; at < chunk.size;) {
    LogStream::Frame frame;
    memcpy(&frame, chunk.bytes + at, sizeof frame);
    memcpy(chunk.bytes + at + FrameHeader::kDurableAt, &note, sizeof note);
    at += sizeof frame + frame.bytes;
  }
}

void LogWriter::recover() {
  forget_needs();
  const int64_t now_ms = monotonic_clock_ms();
  if (file_ != nullptr) return;
  if (!retry_wanted_.exchange(false) && now_ms - failed_ms_ < retry_after_ms_) return;
  failed_ms_ = now_ms;
  retry_after_ms_ = std::min(2 * retry_after_ms_, kRetryMostMs);
  drop_provisional_files(last_needed_);
  if (const int error = name_files_after_failure(); error != 0)
    return handle_error({"create a file", error});
  drop_copies();
  if (next_file(FileHeader::kAfterFailedSync)) on_failure_();
}

// The provisional files hold acknowledged writes. Their new headers promise nothing about the files
// before them, or about a compaction whose end was not synced.
int LogWriter::name_files_after_failure() {
  for (; !closed_.empty(); closed_.pop_front()) {
    StreamFile& file = *closed_.front();
    FileHeader header = file.header();
    header.flags = next_.flags | FileHeader::kAfterFailedSync;
    header.from = next_.from;
    header.marks = next_.marks;
    header.previous_file_bytes = 0;
    int error = directory_->sync();  // the name of the file before it
    if (error == 0) error = file.replace_header(header);
    if (error == 0) error = file.take_final_name(directory_->descriptor());
    if (error != 0) return error;
  }
  return 0;
}

// Deletes those with a higher number. REQUIRES: the disk has failed.
void LogWriter::drop_provisional_files(uint32_t after) {
  for (; !closed_.empty() && closed_.back()->header().number > after; closed_.pop_back()) {
    next_.number = closed_.back()->header().number;
    closed_.back()->remove(directory_->descriptor());
    files_.erase({.number = next_.number});
  }
}

// No provisional file stays behind a log that ends on a broken disk.
void LogWriter::end_failed_log() {
  if (file_ == nullptr && name_files_after_failure() != 0) drop_provisional_files(0);
}

// Deletes the copies that the last attempt has left at the end of the log: their keys are in the
// files before them. Numbers may not have gaps, so the newest file goes first, and the directory is
// synced before each deletion.
void LogWriter::drop_copies() {
  ASSERT(file_ == nullptr && !sealed_);  // W5
  if (files_.newest() <= last_needed_ || name_newest(last_needed_, 0) != 0) return;
  for (uint32_t number = 0; (number = files_.newest()) > last_needed_;) {
    if (directory_->sync() != 0 || directory_->remove(number) != 0) return;
    files_.erase({.number = number});
    next_.number = number;
  }
}

// Reads go on: they don't wait for changes that the disk may never have. Clients whose own changes
// these were have got an error. It never waits for a shard, since CONFIG SET, which holds them all,
// may wait for this thread.
void LogWriter::forget_needs() {
  wait_with(Turn::kLent, [this] {  // I17
    for (size_t i = 0; i < server_.shards.size(); i++)
      try_with_shard(server_, i, [&] { server_.shards[i]->log_needs = {}; });  // else the next time
  });
}

void LogWriter::tell_loops() {
  server_.positions_moved();
  Replication* const replication = server_.replication.replication;
  if (replication != nullptr) replication->disk_moved();
}

}  // namespace cobnut::aof
