// Puts together a value that a compaction has written in pieces (record_content.h).
//
// The pieces have the value as it was at their opening record. Commands go on changing the key
// between them. A start runs these commands as usual, on a value that may be absent or wrong, and
// also collects them here. At the closing record it stores the value, and runs them once more.
//
// A copy has no effect before its closing record. So it does no harm if the compactor gives it up,
// or the server dies. The compactor closes a copy only if all changes of the key since the opening
// are commands that change the value in place (compactor/frozen_copy.h).
//
// Memory: the serialized value and those commands. The compactor copies one value at a time, so a
// shard has at most one open copy. Owner: the thread that holds the shards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/result.h"
#include "command_api/changes/record_content.h"
#include "keyspace/keyspace.h"
#include "persist/aof/files/log_format.h"
#include "rdb/reader.h"

namespace cobnut::aof {

// The serialized form of a list or a stream that will be compressed once it is loaded. It is kept
// compressed too, and expands only where it is being read. So a start never needs the plain size of
// such a value.
class CompressedBody final : public rdb::LazyBytes {
 public:
  ~CompressedBody() override;

  Status append(Bytes bytes);
  // Ends the appending. Afterwards the bytes can be read, once.
  Status finish();

  // -- LazyBytes
  const char* bring(const char* end) override;
  void forget(const char* end) override;

 private:
  std::deque<std::string> chunks_;  // in the form of compression/block_codec.h; not yet brought
  size_t size_ = 0;
  char* addresses_ = nullptr;           // for all plain bytes
  size_t forgotten_ = 0, brought_ = 0;  // the part that is in memory
};

// What the log has of one copy so far.
class PiecedValue {
 public:
  PiecedValue(const Record& opening, uint64_t copy, PlainDepths depths);
  ~PiecedValue();

  bool is_of(int db, Bytes key) const { return db == db_ && key == key_; }
  uint64_t copy() const { return copy_; }

  Status add(const PieceContent& piece);
  bool has_all(uint32_t pieces) const { return next_ == pieces && early_.empty(); }
  Bytes body() const { return {body_, body_bytes_}; }  // as the value of Record::Kind::kValue
  // It replaces body() for a value that will be compressed, and is nullptr for any other.
  CompressedBody* compressed_body() const { return compressed_body_.get(); }
  void free_body();

  void add_change(const Record& record, const FrameHeader& frame);
  size_t change_bytes() const { return change_bytes_; }
  // Takes out the changes in their order, until `apply` fails. It gets the time and the flags of
  // each record's frame.
  using Apply = std::function<Status(const Record& record, const FrameHeader& frame)>;
  Status take_changes(const Apply& apply);

 private:
  struct Run {
    uint32_t count;
    std::string bytes;
  };
  struct Changes {  // consecutive records whose frames are alike
    FrameHeader frame;
    std::string records;
  };

  bool will_be_compressed(Bytes first_piece) const;
  Status extend_body(uint32_t count, Bytes bytes);

  const int db_;
  const std::string key_;
  const uint64_t copy_;
  const PlainDepths depths_;
  std::unique_ptr<CompressedBody> compressed_body_;
  char* body_ = nullptr;  // a block of the large allocator, which grows without being copied
  size_t body_bytes_ = 0, body_capacity_ = 0;
  uint64_t next_ = 0;              // the body has the pieces before this one
  std::map<uint64_t, Run> early_;  // later pieces, by the number of the first one
  std::deque<Changes> changes_;
  size_t change_bytes_ = 0;
};

class PieceMerger {
 public:
  // Takes a record of Kind::kPiece. Returns the value if the record closes a complete copy, and
  // otherwise nullptr. `is_needed`: the key may lack its value, so an incomplete copy is an error.
  // `may_lack_opening`: a copy whose opening was not seen is skipped all the same.
  Result<std::unique_ptr<PiecedValue>> add(const Record& record, const Keyspace& home,
                                           bool is_needed, bool may_lack_opening);

  bool has_open_copies() const { return !open_.empty(); }
  // Call it for every other record that changes one key.
  void follow(const Record& record, const FrameHeader& frame, const Keyspace& home, bool is_needed);

 private:
  std::map<const Keyspace*, std::unique_ptr<PiecedValue>> open_;
};

}  // namespace cobnut::aof
