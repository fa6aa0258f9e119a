// Copies a large list, stream, Bloom filter, JSON document or set of suggestions for the log, so
// that no step holds its shard for long (K7).
//
// Such a value cannot go in parts, since a command like LPOP needs all of it. So it is frozen
// (rdb/frozen_value.h), and serialized in slices. The key's changes go into the log as usual
// meanwhile. A start must apply them to the frozen value, which happens in one of two forms.
//
//   one frame  The record is built in memory, and the changes are collected here too. In the end
//              one frame has the old value and then these changes once more. A start applies that
//              frame wholly or not at all, and gets the current value either way. It ignores expiry
//              there, as a replica does after its snapshot. This needs only format 2.
//   pieces     Each slice goes into the log at once, and the start collects the changes
//              (replay/piece_merger.h). So the memory does not follow the size of the value. This
//              needs format 8.
//
// Only commands that change the value in place can be repeated so. Anything else *spoils* the copy:
// a key that is removed, replaced or renamed, a flush or a swap of its database, a change that the
// log does not get, or more than kChangesBytesMax of changes for one frame.
//
// Owner: the thread that holds the shard, except where it says otherwise.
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

  // Whether the value can be frozen, and takes more than 256 KB of memory. O(1).
  static bool suits(const Entry& entry);
  // A value goes in pieces if it takes more memory than two files of the log have. O(1).
  static Form form_for(const Entry& entry, uint64_t file_bytes);

  // `record` is the record_of_key(). REQUIRES: suits().
  FrozenCopy(const Record& record, const Entry& entry, Form form);
  ~FrozenCopy() { value_.release(); }
  FrozenCopy(const FrozenCopy&) = delete;
  FrozenCopy& operator=(const FrozenCopy&) = delete;

  // Call it for each batch that has locked the shard.
  void follow(const Effects& effects, const SideDataList& side_data);
  // Whether the copy is not spoiled. `entry` is what the key has now.
  bool stands_for(const Entry& entry) const { return !is_spoiled_ && value_.is_value_of(entry); }

  Form form() const { return form_; }
  bool has_changes() const { return has_changes_; }
  // Whether so many old blocks are kept that the slices should not pause. Any thread may ask.
  bool is_urgent() const;

  // -- REQUIRES: Form::kOneFrame
  // Grows the frame ahead of need, since that copies it. The compactor's thread calls this between
  // two slices, without the shard.
  void make_room();
  // Works until the monotonic `deadline_us`. False: the frame is complete, and must be appended
  // before the shard is unlocked. REQUIRES: stands_for().
  bool write_slice(int64_t deadline_us);
  // REQUIRES (both): the frame is complete.
  const RecordBuffer& frame() const { return frame_; }
  size_t value_bytes() const { return frame_.records().size() - changes_.size(); }

  // -- REQUIRES: Form::kPieces. These append records, which the log must get before the shard is
  // unlocked.
  void append_opening(std::string& to);  // REQUIRES: the shard has been held since the constructor
  // Works until the monotonic `deadline_us`. False: the copy is complete. REQUIRES: stands_for().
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

  // -- Form::kOneFrame. Only slices and make_room() use the last two.
  std::string changes_;  // records
  RecordBuffer frame_;
  size_t needed_bytes_ = 0;  // the capacity that the frame should have before the next slice

  // -- Form::kPieces
  const uint64_t copy_id_;
  size_t records_appended_ = 0;
};

}  // namespace cobnut::aof
