// Copies a large list or stream for the log, so that no step holds its shard for long (K7).
//
// Such a value cannot go in parts, since a command like LPOP needs all of it. So it is frozen
// (rdb/frozen_value.h), and its record is built in memory, in slices. The key's changes go into
// the log as usual meanwhile, and are collected here too. In the end one frame has the old value
// and then these changes once more. A start applies that frame wholly or not at all, and gets the
// current value either way. It ignores expiry there, as a replica does after its snapshot.
//
// Only commands that change the value in place can be repeated so. Anything else *spoils* the copy:
// a key that is removed, replaced or renamed, a flush, a swap, a change that the log does not get,
// or more than kChangesBytesMax of changes.
//
// Owner: the thread that holds the shard, except where it says otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "command_api/changes/effects.h"
#include "command_api/changes/record.h"
#include "command_api/changes/record_buffer.h"
#include "rdb/frozen_value.h"
#include "server_state/side_data.h"

namespace cobnut::aof {

class FrozenCopy {
 public:
  static constexpr size_t kChangesBytesMax = 16 << 20;

  // Whether it is a list or a stream that takes more than 256 KB of memory. O(1).
  static bool suits(const Entry& entry);

  // `record` is the record_of_key(). REQUIRES: suits().
  FrozenCopy(const Record& record, const Entry& entry);
  ~FrozenCopy() { value_.release(); }
  FrozenCopy(const FrozenCopy&) = delete;
  FrozenCopy& operator=(const FrozenCopy&) = delete;

  // Call it for each batch that has locked the shard.
  void follow(const Effects& effects, const SideDataList& side_data);
  // Whether the copy is not spoiled. `entry` is what the key has now.
  bool stands_for(const Entry& entry) const { return !is_spoiled_ && value_.is_value_of(entry); }

  // Grows the frame ahead of need, since that copies it. The compactor's thread calls this between
  // two slices, without the shard.
  void make_room();
  // Works until the monotonic `deadline_us`. False: the frame is complete, and must be appended
  // before the shard is unlocked. REQUIRES: stands_for().
  bool write_slice(int64_t deadline_us);

  // -- REQUIRES: the frame is complete
  const RecordBuffer& frame() const { return frame_; }
  size_t value_bytes() const { return frame_.records().size() - changes_.size(); }
  bool has_changes() const { return !changes_.empty(); }

 private:
  bool is_key(int db, Bytes name) const { return db == db_ && name == key_; }
  bool is_spoiled_by(const Effects::Change& change) const;

  const int db_;
  const std::string key_;
  rdb::FrozenValue value_;
  std::string changes_;  // records
  bool is_spoiled_ = false;

  // Only slices and make_room() use these.
  RecordBuffer frame_;
  size_t needed_bytes_;  // the capacity that the frame should have before the next slice
};

}  // namespace cobnut::aof
