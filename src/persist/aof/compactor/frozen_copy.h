// Copies a large list, stream, Bloom filter, JSON document or set of suggestions into the AOF in
// short slices, so that its shard is never held for long (K7).
//
// Replay cannot run a command like LPOP on half a list. So the copy is made from a copy-on-write
// snapshot (rdb/frozen_value.h), while the key's changes go into the AOF as usual. A restart must
// apply those changes to the snapshot. There are two forms:
//
//   one frame  The snapshot is serialized in memory. One AOF frame then holds the snapshot, and
//              repeats the key's later changes. If a crash cuts the frame off, a restart gets the
//              same value from the earlier records. No key expires while the frame is replayed.
//   pieces     Each slice goes into the AOF at once, so memory use does not grow with the value. A
//              restart joins the pieces, and then applies the changes (replay/piece_merger.h).
//
// Only commands that change the value in place can be applied to the snapshot. These events *spoil*
// (invalidate) the copy: the key is removed, replaced or renamed, its database is flushed or
// swapped, a change is not logged, or the changes for one frame exceed kChangesBytesMax.
//
// Owner: the thread that holds the shard, unless a function's comment says otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "command_api/changes/effects.h"
#include "command_api/changes/record.h"
#include "command_api/changes/record_buffer.h"
#include "command_api/changes/record_content.h"
#include "rdb/frozen_value.h"
#include "server_state/side_data.h"

namespace cobnut::aof {

class FrozenCopy {
 public:
  static constexpr size_t kChangesBytesMax = 16 << 20;

  enum class Form : uint8_t { kOneFrame, kPieces };

  // Whether the value supports copy-on-write snapshots, and takes more than 256 KB of memory. O(1).
  static bool suits(const Entry& entry);
  // Returns kPieces if the value takes more memory than two AOF files hold. O(1).
  static Form form_for(const Entry& entry, uint64_t file_bytes);

  // `record` is what record_of_key() returns for `entry`. REQUIRES: suits(entry).
  FrozenCopy(const Record& record, const Entry& entry, Form form);
  ~FrozenCopy() { value_.release(); }

  // Notes the changes to the key. Call it for each batch of commands that has locked the shard.
  void follow(const Effects& effects, const SideDataList& side_data);
  // Returns true if no change has invalidated the copy. `entry` is the key's current entry.
  bool stands_for(const Entry& entry) const { return !is_spoiled_ && value_.is_value_of(entry); }

  Form form() const { return form_; }
  bool has_changes() const { return has_changes_; }
  // Whether the snapshot holds so much memory that the compaction should not pause. Any thread.
  bool is_urgent() const;

  // -- REQUIRES: Form::kOneFrame
  // Grows the frame's buffer ahead of write_slice(). Call it without the shard lock, since growing
  // copies the buffer.
  void make_room();
  // Serializes the value until the monotonic `deadline_us`. Returns false when done. The caller
  // must then append frame() to the AOF before unlocking the shard.
  // REQUIRES: no change has invalidated the copy (stands_for()).
  bool write_slice(int64_t deadline_us);
  // REQUIRES for the next two: write_slice() has returned false.
  const RecordBuffer& frame() const { return frame_; }
  size_t value_bytes() const { return frame_.records().size() - changes_.size(); }

  // -- REQUIRES: Form::kPieces. These functions append records to `to`. The caller must write the
  // records to the AOF before unlocking the shard.
  void append_opening(std::string& to);  // REQUIRES: the shard has been held since the constructor
  // Serializes the value until the monotonic `deadline_us`. Returns false if the copy is complete.
  // REQUIRES: stands_for().
  bool append_pieces(std::string& to, int64_t deadline_us);
  size_t records_appended() const { return records_appended_; }

 private:
  bool is_key(int db, Bytes name) const { return db == record_.db && name == key_; }
  bool is_spoiled_by(const Effects::Change& change) const;
  void append(std::string& to, PieceContent piece);

  const Form form_;
  const std::string key_;
  Record record_;  // without the value
  rdb::FrozenValue value_;
  bool is_spoiled_ = false;
  bool has_changes_ = false;

  // -- Form::kOneFrame. Only write_slice() and make_room() change `frame_` and `needed_bytes_`.
  std::string changes_;  // the AOF records of the commands on the key since the snapshot
  RecordBuffer frame_;
  size_t needed_bytes_ = 0;  // the capacity that the frame should have before the next slice

  // -- Form::kPieces
  const uint64_t copy_id_;
  size_t records_appended_ = 0;
};

}  // namespace cobnut::aof
