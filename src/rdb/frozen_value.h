// Serializes a list or a stream in slices, as it was when this object was made, while clients go on
// changing it. It does for the blocks of one value what fork() does for the pages of a process.
//
//   Y1  The outline (outline.h) and the addresses of all blocks are noted at once, in O(blocks).
//       From then on nothing but these blocks is read. So the entry may move, be renamed or go.
//   Y2  The value tells its observers before it changes, moves or frees a block. Nothing else
//       moves one: defragmentation and the tier leave collections alone.
//   Y3  Each gap is filled once, in order. A block that changes before then is copied first, and
//       only the first time. So a new block that gets the address of an old one is never read.
//   Y4  A value that loses its key stays intact until release().
//   Y5  Before a value moves to another shard, all blocks that are still needed are copied.
//   Y6  All that is kept by Y1 and Y3 to Y5 is charged. A copy is freed when its gap is filled.
//
// Owner: the thread that holds the shard in which the value was.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "keyspace/values/block_collection.h"
#include "keyspace/values/entry.h"
#include "rdb/outline.h"
#include "rdb/writer.h"

namespace cobnut::rdb {

class FrozenValue final : private BlockObserver {
 public:
  static bool suits(const Entry& entry);  // whether it is a list of nodes, or a stream

  // The first slice begins with what `head` has. `charge` is told by how many bytes the memory that
  // this object keeps has grown or shrunk. REQUIRES: suits(); `head` has LongTexts::kPlain.
  FrozenValue(const Entry& entry, Writer head, std::function<void(int64_t bytes)> charge);
  // It needs no shard. REQUIRES: release() was called.
  ~FrozenValue() override { ASSERT(value_ == nullptr && charged_bytes_ == 0); }
  FrozenValue(const FrozenValue&) = delete;
  FrozenValue& operator=(const FrozenValue&) = delete;

  // Appends the next slice. It ends after about `bytes`, or at the monotonic `deadline_us`, but not
  // before it has filled one gap. False: that was the last slice.
  bool write_slice(Writer& out, size_t bytes, int64_t deadline_us);
  // Whether the entry holds this very value, which has never left its shard.
  bool is_value_of(const Entry& entry) const {
    return value_ != nullptr && value_ == entry.collection();
  }
  void release();  // no slice may be written afterwards

 private:
  struct Piece {
    size_t outline_end;  // so much of the outline precedes the gap
    Gap gap;
    std::unique_ptr<char[]> copy;  // Y3
  };

  void before_change(const char* block) override;
  void on_discard() override;
  void before_move() override;

  uint32_t& slot_of_block(const char* block);
  void keep_copy(Piece& piece);
  void write_outline(Writer& out, size_t end);
  void fill(Writer& out, Piece& piece);
  void leave_value();
  void add_charge(int64_t bytes);

  BlockCollection* value_;  // while it is observed
  Writer outline_;
  std::deque<Piece> pieces_;
  // A hash table from the address of a block to its piece, counted from 1. A slot of 0 is free.
  std::vector<uint32_t> slots_;
  size_t pieces_written_ = 0;
  size_t outline_written_ = 0;
  const std::function<void(int64_t)> charge_;
  int64_t charged_bytes_ = 0;
};

}  // namespace cobnut::rdb
