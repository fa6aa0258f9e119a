// Writing frames. A loop, the replication thread or the log's thread does it, whichever has the
// turn (W8). Nothing here syncs.
#include <algorithm>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/hash.h"
#include "base/random.h"
#include "persist/aof/writer/log_writer.h"

namespace cobnut::aof {
namespace {

// As soon as the chunk is taken. So a compaction shows its progress on a slow disk too.
void count_bytes(Chunk chunk, AppendOnlyLogState& state) {
  state.written.fetch_add(chunk.size);
  for (StreamFrame frame; take_frame(&chunk, &frame);) {
    if (frame.flags & FrameHeader::kCompactor)
      state.copied.fetch_add(FrameHeader::kBytes + frame.records.size());
  }
}

}  // namespace

// ---- the turn

// Both sides exchange the flag. So either the second try finds the turn free, or its holder finds
// the flag.
void LogWriter::try_write() {
  if (!turn_.try_lock()) {
    is_turn_wanted_.exchange(true);
    if (!turn_.try_lock()) return;
  }
  write_and_give_turn_back();
}

void LogWriter::write_now() {
  if (server_.aof.in_kernel.load() >= stream_.appended()) return;
  turn_.lock();
  write_and_give_turn_back();
}

void LogWriter::give_turn_back() {
  turn_.unlock();
  if (is_turn_wanted_.exchange(false)) server_.positions_moved();
}

// The log's thread calls it when it may have written their frames, or removed their obstacle.
void LogWriter::wake_waiting_loops() {
  const bool were_stopped = std::exchange(others_stopped_, false);
  if (is_turn_wanted_.exchange(false) || were_stopped) server_.positions_moved();
}

// While the turn is lent, others may write frames, begin files, and note an error.
void LogWriter::wait_with(Turn turn, const std::function<void()>& wait) {
  if (turn == Turn::kKept) return wait();
  if (std::exchange(others_stopped_, false)) is_turn_wanted_.store(true);
  give_turn_back();
  wait();
  turn_.lock();
}

// For all threads but the log's.
void LogWriter::write_and_give_turn_back() {
  bool needs_thread = false;
  const bool may_write = !is_off_ && !disk_full_ && write_error_.code == 0;
  if (may_write) {
    const size_t closed = closed_.size();
    others_wrote_ |= write_frames();
    needs_thread = closed_.size() != closed || write_error_.code != 0 || is_at_limit();
  }
  others_stopped_ |= !may_write || !pending_.empty();
  give_turn_back();
  if (needs_thread) wake();
}

// ---- frames

// True: something was written. It stops at an error, which it notes, at kClosedFilesMax, and at a
// replica's limit (W11).
bool LogWriter::write_frames() {
  const uint64_t appended = stream_.appended();
  for (Chunk& chunk : reader_.take()) {
    pending_.push_back(logged_part(std::move(chunk)));
    count_bytes(pending_.back(), server_.aof);
  }
  bool worked = false;
  while (!pending_.empty() && file_ != nullptr && !is_at_limit() && write_chunk(pending_.front())) {
    written_ = pending_.front().end;
    if (has_changes_) {
      last_needed_ = file_->header().number;
      changed_ = written_;
    }
    if (tail_ != nullptr) tail_->note_written(written_end());
    pending_.pop_front();
    sealed_ = false;
    reader_.release(written_);
    worked = true;
  }
  if (worked) {
    worked_ms_ = monotonic_clock_ms();
    publish_sizes();
    if (written_ >= checks_space_at_) check_free_space();  // before these writes are acknowledged
  }
  // The reader does not get what was appended before it was attached.
  publish_written(pending_.empty() ? std::max(written_, appended) : written_);
  return worked;
}

bool LogWriter::write_chunk(const Chunk& chunk) {
  if (!sealed_) {
    if (chunk.serial > newest_serial_ && chunk.size > 0 && !begin_provisional_file(chunk.serial))
      return false;
    seal(chunk);
    sealed_ = true;
    chunk_begin_ = file_->size();
  }
  // An earlier attempt that found the disk full may have written a part of the chunk.
  const uint64_t before = file_->size() - chunk_begin_;
  ASSERT_OP(before, <=, chunk.size);  // W4
  const int error = file_->write({chunk.bytes + before, chunk.size - before});
  if (error != 0) write_error_ = {"write", error};
  return error == 0;
}

// Completes the headers of the chunk's frames. They depend on the place that it gets in the file.
void LogWriter::seal(const Chunk& chunk) {
  uint64_t offset = file_->size();
  has_changes_ = false;
  for (size_t at = 0; at < chunk.size;) {
    char* const address = chunk.bytes + at;
    const auto frame = load_as<LogStream::Frame>(address);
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

// ---- files

bool LogWriter::begin_provisional_file(uint32_t serial) {
  ASSERT(!sealed_);  // W1
  if (closed_.size() == kClosedFilesMax) return false;
  std::unique_ptr<StreamFile> made;
  const int error = StreamFile::create(directory_->descriptor(), next_header(0),
                                       StreamFile::Name::kProvisional, &made);
  if (error != 0) {
    write_error_ = {"create a file", error};
    return false;
  }
  newest_serial_ = serial;
  closed_.push_back(std::move(file_));
  use_file(std::move(made));
  return true;
}

FileHeader LogWriter::next_header(uint8_t flags) {
  FileHeader header = next_;
  // A start reads this file only if the one before it has the compaction's record (W1, W3).
  if (unsynced_end_) {
    header.from = unsynced_end_->from;
    header.marks = unsynced_end_->marks;
    header.flags = 0;
  }
  header.flags |= flags;
  header.salt = secure_random();
  header.hash_seed = hash_seed();
  header.made_ms = wall_clock_ms();
  // After a failed sync nobody knows what the file before has.
  if (file_ != nullptr) files_.set_bytes(file_->header().number, file_->size());
  header.previous_file_bytes =
      flags & FileHeader::kAfterFailedSync ? 0 : files_.bytes_of({.number = header.number - 1});
  return header;
}

void LogWriter::use_file(std::unique_ptr<StreamFile> file) {
  file_ = std::move(file);
  files_.add({.number = file_->header().number}, {file_->size(), newest_serial_});
  files_.log_id = file_->header().log_id;
  marked_ = 0;
  next_.number++;
}

// ---- what others see

// REQUIRES: no chunk is written in part.
LogEnd LogWriter::written_end() const {
  return {{file_->header().number, file_->size()}, written_, changed_};
}

// On a full or broken disk, the writes that have run get their replies, as in Redis. Later ones are
// refused.
void LogWriter::publish_written(uint64_t position) {
  const bool is_stuck = is_off_ || disk_full_ || server_.aof.failed.load();
  server_.aof.in_kernel.store(is_stuck ? UINT64_MAX : position);
}

void LogWriter::publish_sizes() {
  if (file_ != nullptr) files_.set_bytes(file_->header().number, file_->size());
  server_.aof.bytes.store(files_.bytes());
  if (closed_files_.load() != closed_.size()) closed_files_.store(closed_.size());
}

}  // namespace cobnut::aof
