// Serializes a BlockCollection in slices, as it was when this object was made, while clients go on
// changing it. It does for the blocks of one value what fork() does for the pages of a process.
//
// The result consists of numbered *pieces*. A piece is one gap with the part of the outline before
// it (outline.h), and the last piece is the rest of the outline.
//
//   Y1  The outline and the addresses of all blocks are noted at once, in O(blocks). From then on
//       nothing but these blocks is read. So the entry may move, be renamed or go.
//   Y2  The value tells its observers before it changes, moves or frees a block. Nothing else
//       moves one: defragmentation and the tier leave collections alone.
//   Y3  Each piece is written once. A block that changes before then is serialized into a copy
//       first, and only the first time. So a new block that gets the address of an old one is never
//       read. Of a Bloom filter, only the changed bytes are kept (FrozenBits), and of long
//       suggestions only the changed ones (FrozenLeaves). A compressed block is copied as it
//       is, so that a trim does not need the plain size of all that it removes.
//   Y4  A value that loses its key stays intact until release().
//   Y5  Before a value moves to another shard, all blocks that are still needed are copied.
//   Y6  All that is kept by Y1 and Y3 to Y5 is charged. A copy is freed when its piece is written.
//   Y7  The more clients have changed since the slice before, the longer is the next one. So the
//       slices keep up with scripts and pipelines, which hold the shard for much longer.
//   Y8  The text of a JSON document begins with its length. So the first slices only measure it.
//
// Owner: the thread that holds the shard in which the value was.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "keyspace/values/block_collection.h"
#include "keyspace/values/entry.h"
#include "rdb/outline.h"
#include "rdb/writer.h"

namespace cobnut::rdb {

class FrozenBits;
class FrozenLeaves;

class FrozenValue final : private BlockObserver {
 public:
  // Whether it is a list of nodes, a stream, suggestions, or a large filter or document. O(1).
  static bool suits(const Entry& entry);

  // The first piece begins with what `head` has. `charge` is told by how many bytes the memory that
  // this object keeps has grown or shrunk. REQUIRES: suits(); `head` has LongTexts::kPlain.
  FrozenValue(const Entry& entry, Writer head, std::function<void(int64_t bytes)> charge);
  ~FrozenValue() override;  // It needs no shard. REQUIRES: release() was called.

  // Appends the next slice. It ends after about `bytes`, or at the monotonic `deadline_us`, but not
  // before it has dealt with one piece. Y7 may extend it to 4 times `bytes`. False: that was the
  // last slice.
  bool write_slice(Writer& out, size_t bytes, int64_t deadline_us);
  // The same for a reader that sorts the pieces. Copies go first, so they never pile up. `take`
  // gets runs of consecutive pieces. Y7 may extend a slice to 16 times `bytes`, since no writer
  // waits for this reader. REQUIRES: write_slice() is never called.
  using TakePieces = std::function<void(uint32_t first, uint32_t count, Bytes bytes)>;
  bool write_pieces(size_t bytes, int64_t deadline_us, const TakePieces& take);
  uint32_t pieces() const { return static_cast<uint32_t>(pieces_.size()); }

  // Extends the next slice for a change of this size that may have needed no copy (Y7).
  void note_change(size_t bytes) { changed_bytes_ += bytes; }
  // The memory that is kept by Y3 and Y5. Any thread may ask.
  size_t copied_bytes() const { return copied_bytes_.load(std::memory_order_relaxed); }
  // Whether the entry holds this very value, which has never left its shard.
  bool is_value_of(const Entry& entry) const {
    return value_ != nullptr && value_ == entry.collection();
  }
  void release();  // no slice may be written afterwards

 private:
  struct Piece {
    size_t outline_end;                 // so much of the outline precedes the gap
    Gap gap;                            // the last piece has an empty one
    std::unique_ptr<std::string> copy;  // Y3
  };
  struct SliceLimit;

  void before_change(const char* block) override;
  void before_write(Bytes bytes) override;
  void on_discard() override;
  void before_move() override;

  void index_blocks();
  uint32_t& slot_of_block(const char* block);
  SliceLimit begin_slice(size_t bytes, size_t bytes_max, int64_t deadline_us);
  bool is_measuring() const { return measured_ < pieces_.size(); }
  size_t measure_next();
  uint32_t next_piece(bool copies_first);
  void write_piece(Writer& out, uint32_t number);
  static void fill_from_copy(Writer& out, Gap gap, const std::string& copy);
  void fill_from_value(Writer& out, uint32_t number);
  bool needs_block(uint32_t number) const;
  void keep_leaf(uint32_t number);
  void keep_copy(uint32_t number);
  void leave_value();
  void count_copied(int64_t bytes);
  void add_charge(int64_t bytes);

  BlockCollection* value_;  // while it is observed
  const Type type_;
  Writer outline_;
  std::deque<Piece> pieces_;
  // A hash table from the address of a block to its piece, counted from 1. A slot of 0 is free.
  std::vector<uint32_t> slots_;
  std::unique_ptr<FrozenBits> bits_;      // a Bloom filter has this instead of `slots_`
  std::unique_ptr<FrozenLeaves> leaves_;  // only suggestions have this

  std::vector<bool> is_written_;  // by piece
  size_t unwritten_ = 0;
  uint32_t cursor_ = 0;                  // all pieces before it are written
  std::vector<uint32_t> copied_pieces_;  // the latest one last. Some may be written already
  size_t measured_ = SIZE_MAX;           // Y8: the length includes the gaps before this piece
  size_t changed_bytes_ = 0;             // Y7: since the slice before

  const std::function<void(int64_t)> charge_;
  int64_t charged_bytes_ = 0;
  std::atomic<size_t> copied_bytes_{0};
};

}  // namespace cobnut::rdb
