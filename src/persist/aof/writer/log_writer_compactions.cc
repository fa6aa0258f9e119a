// The beginning and the end of a compaction, as the log's thread sees them (W6).
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "base/yield.h"
#include "command_api/changes/record.h"
#include "persist/aof/writer/log_writer.h"

namespace cobnut::aof {

// ---- for the compactor

bool LogWriter::may_begin_compaction() const {
  const MutexLock guard(mutex_);
  return has_file_;
}

LogWriter::Compaction LogWriter::begin_compaction() {
  Compaction compaction;
  {
    const MutexLock guard(mutex_);
    if (has_file_) compaction = {stream_.begin_file(), incarnation_};
  }
  nudge();
  return compaction;
}

uint64_t LogWriter::incarnation() const {
  const MutexLock guard(mutex_);
  return incarnation_;
}

Inventory LogWriter::inventory() const {
  const MutexLock guard(mutex_);
  return published_;
}

void LogWriter::end_compaction(const Compaction& compaction, CompactionResult result) {
  {
    const MutexLock guard(mutex_);
    if (compaction.incarnation != incarnation_) return;
    ending_ = EndingCompaction{std::move(result), stream_.appended()};
  }
  nudge();
}

LogWriter::Ended LogWriter::has_ended(const Compaction& compaction) const {
  const MutexLock guard(mutex_);
  if (compaction.incarnation != incarnation_) return Ended::kInvalidated;
  return ending_ ? Ended::kNotYet : Ended::kYes;
}

// ---- the log's thread

void LogWriter::invalidate_compactions() {
  if (tail_ != nullptr) tail_->note_break();
  const MutexLock guard(mutex_);
  has_file_ = false;
  incarnation_++;
  ending_.reset();
}

// When all that a compaction has copied is written. A disk without room for the record is asked
// again in the next turn.
void LogWriter::finish_compaction() {
  CompactionResult ended;
  {
    const MutexLock guard(mutex_);
    if (!ending_ || ending_->position > written_) return;
    ended = ending_->result;
  }
  if (file_ == nullptr) return;
  const uint32_t from = files_.number_of(ended.from);
  const uint32_t marks = ended.marks == 0 ? 0 : files_.number_of(ended.marks);
  if (!has_files(from, ended.marked)) return disk_failed("find the files of a compaction", ENOENT);
  if (sealed_) return;  // a part of a chunk is at the file's end
  if (!write_compaction_end(from, marks)) return;
  for (const auto& [number, bytes] : ended.kept)
    files_.add({FileHeader::Kind::kKept, number}, {.bytes = bytes});
  drop_files(from, ended.marked);
  AppendOnlyLogState& aof = server_.aof;
  aof.write_ok.store(!disk_full_);
  if (aof.failed.load() && !disk_full_) aof.in_kernel.store(written_);  // before writes are served
  if (aof.failed.exchange(false)) {
    retry_after_ms_.reset();
    log::info("aof", "all keys are on disk again: commands that write are served");
    aof.durable.store(synced_);
    tell_loops();
  }
  const MutexLock guard(mutex_);
  ending_.reset();
}

// Somebody may have deleted files. Then the compaction is invalid, and those before it are still
// needed. A provisional file is not looked for: the sync of the compaction's end names it, or
// fails.
bool LogWriter::has_files(uint32_t from, const std::set<FileName>& marked) {
  const uint32_t last = newest_named();
  const auto is_there = [&](FileName name) {
    const bool is_provisional = name.kind == FileHeader::Kind::kLog && name.number > last;
    return is_provisional || directory_->has(name.number, name.kind);
  };
  bool has_all = false;
  wait_with(Turn::kLent, [&] {
    while (from <= last && directory_->has(from)) from++;
    has_all = from > last && std::ranges::all_of(marked, is_there);
  });
  return has_all;
}

// True: the disk has the record, and each new file repeats what it says (W3).
bool LogWriter::write_compaction_end(uint32_t from, uint32_t marks) {
  ASSERT(!sealed_);  // W6
  std::string record;
  append_record(record,
                {.kind = Record::Kind::kCompaction, .key_index = 0, .from = from, .marks = marks});
  const int error = file_->write_frame(record, FrameHeader::kCompactor);
  if (is_full(error)) server_.aof.write_ok.store(false);
  if (error != 0 && !is_full(error)) disk_failed("write", error);
  if (error != 0) return false;
  const uint32_t number = file_->header().number;
  const uint64_t bytes = file_->size();
  unsynced_end_ = {from, marks};
  const bool is_synced = sync(Turn::kLent);
  unsynced_end_.reset();
  if (!is_synced) return false;
  next_.from = from;
  next_.marks = marks;
  next_.flags = 0;
  last_needed_ = std::max(last_needed_, number);
  if (!is_suspended() && !is_whole_.exchange(true)) tell_loops();  // for WAITAOF
  skipped_before_ = 0;
  wait_with(Turn::kLent, [&] {
    name_newest(number, bytes);  // after an error the next file tries again
    remove_off_mark(*directory_);
  });
  return true;
}

// The directory may also have kept files of an invalidated compaction. What cannot be deleted costs
// room alone, and the next start tries again.
void LogWriter::drop_files(uint32_t from, const std::set<FileName>& marked) {
  ASSERT_EQ(next_.from, from);          // W3
  ASSERT_OP(from, <=, newest_named());  // W6
  std::vector<FileName> names;
  for (const auto& [name, file] : files_.all()) {
    if (name.kind == FileHeader::Kind::kKept || name.number < from) names.push_back(name);
  }
  const Inventory files = files_;  // others may change it while they have the turn
  wait_with(Turn::kLent, [&] {
    std::vector<uint32_t> kept;
    numbers_in(directory_->path(), &kept, FileHeader::Kind::kKept);
    for (const uint32_t number : kept) names.push_back({FileHeader::Kind::kKept, number});
    std::erase_if(names, [&](FileName name) { return marked.contains(name); });
    for (const FileName name : names) {
      const std::string path = directory_->path() + "/" + file_name(name.number, name.kind);
      if (tail_ != nullptr) tail_->before_delete(directory_->path(), name);
      drop_cached_pages(path);
      drain_room_.note_deleted(files.bytes_of(name));
      const int error = directory_->remove(name.number, name.kind);
      if (error == 0 || error == ENOENT) continue;
      log::warning("aof", "cannot delete {}: {}", path, strerror(error));
    }
  });
  for (const FileName name : names) files_.erase(name);
  publish_files();
}

}  // namespace cobnut::aof
