// The log's thread on a disk that is full or broken.
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "executor/locks/shard_guard.h"
#include "persist/aof/writer/log_writer.h"

namespace cobnut::aof {
namespace {

constexpr int64_t kLookEveryMs = 100;  // at the free space
constexpr int64_t kLookInHoldEveryMs = 5;
// It looks sooner when this part of the room until the next limit is written.
constexpr uint64_t kLookAfterPart = 16;
constexpr uint64_t kLookAfterBytesMin = 16 << 10;
constexpr uint64_t kBytesBetweenHoldsMin = 64 << 10;  // W15

// Returns the words that name the room for pops, or nothing if the reserve covers it.
std::string describe_drain_reserve(const DiskReading& disk) {
  const uint64_t bytes = disk.drain_reserve();
  if (bytes == 0) return {};
  return formatted(", plus {} MiB for draining large collections", (bytes >> 20) + 1);
}

const char* describe_allowed(DiskUse allowed) {
  switch (allowed) {
    case DiskUse::kGrow:
      return "commands that write are served again";
    case DiskUse::kChange:
      return "commands that need space are refused";
    case DiskUse::kPop:
      return "writes are refused unless they remove keys or elements";
    case DiskUse::kDelete:
      return "writes are refused unless they delete keys or trim them";
    case DiskUse::kFlush:
      return "writes are refused, except FLUSHALL and FLUSHDB";
    case DiskUse::kNothing:
      break;
  }
  return "all commands that write are refused";
}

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
               "refused until there is room directory={}",
               directory_->path());
  disk_.release_ballast();
  checks_space_at_ = 0;
  check_free_space();  // first, so that no further write is acknowledged
  publish_written(written_);
}

// Nothing waits any more. The next write tells whether that is so.
void LogWriter::disk_has_room() {
  disk_full_ = false;
  checks_space_at_ = 0;
  publish_written(written_);
  server_.aof.write_ok.store(!server_.aof.failed.load());
  log::info("aof", "the disk has room again: AOF writes have resumed");
}

void LogWriter::check_free_space() {
  const int64_t pause_ms = server_.aof.holds_writers() ? kLookInHoldEveryMs : kLookEveryMs;
  const bool is_due =
      monotonic_clock_ms() - space_checked_ms_ >= pause_ms || written_ >= checks_space_at_;
  if (!is_due || !server_.aof.on.load()) return;
  // A disk that refuses writes may still report free space. It gets no ballast meanwhile.
  const uint64_t log_bytes = server_.aof.bytes.load();
  judge_disk(disk_full_ ? disk_.read(log_bytes) : disk_.adjust(log_bytes));
}

void LogWriter::judge_disk(const DiskReading& disk) {
  space_checked_ms_ = monotonic_clock_ms();
  const uint64_t left = disk.room_until_next_limit();
  checks_space_at_ = written_ + std::max(left / kLookAfterPart, kLookAfterBytesMin);
  room_for_waiting_.store(disk.room_for_waiting());
  limit_waiting();
  // If the disk is low even without the log, then another log would not help.
  changes_until_.store(disk.spare(disk.log_bytes) > 0 ? written_ + disk.room_for_changes()
                                                      : UINT64_MAX);
  DiskUse allowed = disk_full_ ? DiskUse::kNothing : disk.allowed();
  if (reclaims_.load() && allowed_.load() != DiskUse::kGrow && disk.free < 2 * disk.reserve())
    allowed = std::min(allowed, DiskUse::kChange);
  if (is_suspended()) allowed = DiskUse::kPop;  // after a promotion, removals make the keys fit
  if (!hold_for_drain(disk)) {
    // No compaction has helped, so the rest of the room is for pops. A replica refuses nothing.
    if (disk.endangers_drain() && disk.is_low() && !server_.replication.is_replica.load())
      allowed = std::min(allowed, DiskUse::kPop);
    if (hold_writers(allowed)) allowed = DiskUse::kGrow;
  }
  if (allowed != allowed_.exchange(allowed) && !server_.aof.failed.load()) {
    log::warning("aof", "the disk of {} has {} MiB free, min-free-disk is {} MiB{}: {}",
                 directory_->path(), disk.free >> 20, disk.min_free >> 20,
                 describe_drain_reserve(disk), describe_allowed(allowed));
  }
  server_.write_guards.set(WriteGuard::kLog,
                           allowed != DiskUse::kGrow || server_.aof.failed.load());
}

bool LogWriter::can_hold() const {
  return !disk_full_ && !server_.aof.failed.load() && is_whole() &&
         server_.lifecycle.phase() == Phase::kServing;
}

// The time of its beginning names a hold, so it must differ from that of the hold before.
void LogWriter::begin_hold() {
  server_.aof.holds_since_ms.store(std::max(monotonic_clock_ms(), futile_hold_ms_.load() + 1));
  server_.pauses.begin(reader_.pause_reason());
}

// W13. A disk that is far below its reserve at once was filled by another program. During a hold
// the compaction itself may take it there.
bool LogWriter::hold_writers(DiskUse allowed) {
  AppendOnlyLogState& aof = server_.aof;
  const bool is_newly_low = allowed != DiskUse::kGrow && allowed_.load() == DiskUse::kGrow;
  if (!is_newly_low || !can_hold() || is_hold_over()) {
    aof.holds_since_ms.store(0);
  } else if (!aof.holds_writers() && allowed == DiskUse::kChange) {
    begin_hold();
    log::info("aof", "the disk is at min-free-disk, so writes wait for a compaction");
  }
  return aof.holds_writers();
}

// W15. Returns whether the writers are held.
bool LogWriter::hold_for_drain(const DiskReading& disk) {
  const int64_t since_ms = server_.aof.holds_since_ms.load();
  const bool has_held = holds_for_drain_.load() && since_ms != 0;
  const bool is_short = disk.endangers_drain() && disk.allowed() >= DiskUse::kPop && can_hold();
  if (!is_short) {
    next_drain_hold_ = 0;
  } else if (has_held && since_ms == futile_hold_ms_.load()) {
    next_drain_hold_ = written_ + std::max(disk.free / 16, kBytesBetweenHoldsMin);
  }
  const bool holds = is_short && written_ >= next_drain_hold_;
  holds_for_drain_.store(holds);
  if (has_held && !holds) server_.aof.holds_since_ms.store(0);
  if (holds && !has_held) {
    begin_hold();
    log::info("aof", "the disk is short of room for pops, so writes wait for a compaction");
  }
  return holds;
}

bool LogWriter::is_hold_over() const {
  const int64_t since_ms = server_.aof.holds_since_ms.load();
  return since_ms != 0 &&
         (since_ms == futile_hold_ms_.load() || monotonic_clock_ms() - since_ms >= kHoldMsMax);
}

void LogWriter::give_up_hold(int64_t since_ms) {
  futile_hold_ms_.store(since_ms);
  nudge();
}

std::string LogWriter::refusal(DiskUse use) const {
  if (server_.aof.failed.load()) {
    const MutexLock guard(mutex_);
    return "MISCONF Errors writing to the data log: " + failure_reason_ +
           ". Commands that write are refused until all keys are on disk again.";
  }
  const DiskUse allowed = allowed_.load();
  if (use <= allowed) return {};
  const std::string full =
      "MISCONF The disk of the data log is full. Commands that write are refused until it has as "
      "much room as min-free-disk says" +
      describe_drain_reserve(disk_.last()) + ".";
  if (allowed >= DiskUse::kDelete) return full + " Delete keys, or add space.";
  return full + (allowed == DiskUse::kFlush ? " Add space, or flush a database." : "");
}

void LogWriter::give_up_copies() {
  ask([this] {
    if (is_off_) return;
    if (!is_whole())
      return may_suspend() && changes_until() != UINT64_MAX ? suspend() : restart_unfinished_log();
    // The next attempt first deletes the copies (W5).
    if (server_.aof.failed.load() && file_ != nullptr) disk_failed("copy all keys", ENOSPC);
  });
}

// No start reads a log that does not hold all keys yet. So it can lose all its files and frames.
void LogWriter::restart_unfinished_log() {
  invalidate_compactions();
  drop_waiting();
  if (file_ != nullptr) closed_.push_back(std::move(file_));
  std::erase_if(closed_, [](const auto& file) { return file->is_named(); });
  drop_provisional_files(0);
  write_error_ = {};
  last_needed_ = first_unfinished_ - 1;
  drop_copies();
  last_needed_ = next_.number;
  next_file(0);
  tell_loops();
}

// ---- a broken disk (W5)

void LogWriter::disk_failed(const char* what, int error) {
  log::warning("aof",
               "cannot {}: {}; commands that write are refused until all keys are written to a new "
               "file directory={}",
               what, strerror(error), directory_->path());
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
    const auto frame = load_as<LogStream::Frame>(chunk.bytes + at);
    memcpy(chunk.bytes + at + FrameHeader::kDurableAt, &note, sizeof note);
    at += sizeof frame + frame.bytes;
  }
}

void LogWriter::recover() {
  forget_needs();
  const int64_t now_ms = monotonic_clock_ms();
  if (file_ != nullptr) return;
  if (!retry_wanted_.exchange(false) && now_ms - failed_ms_ < retry_after_ms_.next()) return;
  failed_ms_ = now_ms;
  retry_after_ms_.grow();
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

// Deletes those with a higher number. REQUIRES: `closed_` has only provisional files.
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
