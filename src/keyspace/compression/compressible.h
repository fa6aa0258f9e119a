// The base class of lists and streams, which may keep their inner blocks compressed. It decides
// whether a block is worth that, and counts what is saved. The derived class knows which blocks are
// inner ones, and what precedes the compressed form (compression/block_codec.h) in each.
//
//   Z7   The first block is plain, and so is every block that gets a push. A push or a pop that
//        stays within one block therefore costs nothing extra.
//   Z8   A reader never changes a block. It reads a plain copy, and its views end when its cursor
//        enters another block or is destroyed (compression/block_cache.h).
//   Z9   A removal needs no free memory, and leaves no more plain blocks than it has found. The
//        exceptions are the blocks within the plain depth, and those that no longer shrink. So a
//        full server can always pop, trim and delete, and does not grow without bound by that.
//   Z10  A block's counts and its plain size stand outside of the frame. So the limits of blocks,
//        OBJECT ENCODING, approximate trims and files are the same with and without compression.
//   Z11  A block that changes its form moves, so its observers are told first (Y2).
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "compression/block_codec.h"
#include "keyspace/values/block_collection.h"

namespace cobnut {

// Skips blocks after one has failed to shrink: 3 at first, then 15, 63 and at most 255.
class CompressionBackoff {
 public:
  bool skips_next();
  void note(bool has_shrunk);

 private:
  uint8_t pause_ = 0, left_ = 0;  // blocks
};

class CompressibleCollection : public BlockCollection {
 public:
  static constexpr size_t kPlainDepthMax = UINT16_MAX;

  // How many blocks at each end stay plain. 0 means that all do.
  size_t plain_depth() const { return plain_depth_; }
  // New blocks follow the depth at once, and existing ones as repack_some() reaches them.
  void set_plain_depth(size_t depth);
  // While this is on, every block is tried. So what is loaded takes no more memory than before.
  void set_loading(bool is_loading) { is_loading_ = is_loading; }

  size_t compressed_blocks() const { return compressed_blocks_; }
  size_t plain_bytes() const { return bytes() + saved_bytes_; }  // bytes() without compression

  // -- for the Repacker
  bool needs_repacking() const { return needs_repacking_; }
  // Brings the next few blocks into the form that the depth asks for. Returns false if it has
  // stopped at a block that would grow, and `may_grow` forbids that.
  bool repack_some(bool may_grow);

  // -- for tests
  // While this is on, even blocks that are short or would grow are compressed. Any thread.
  static void set_compresses_all(bool on);

 protected:
  using BlockCollection::BlockCollection;

  enum class Effort : uint8_t { kUnlessBackingOff, kAlways };
  // Returns a new allocation, which has `head_bytes` for the caller and then the compressed form.
  // It is empty if the block is to stay plain.
  std::span<char> allocate_compressed(Bytes plain, size_t head_bytes, Effort effort);
  // Call the first for a form that was copied from elsewhere, and the second before one is freed.
  void count_compressed(compression::CompressedBlock block) { count(block, 1); }
  void uncount_compressed(compression::CompressedBlock block) { count(block, -1); }
  bool uses_compression() const { return (plain_depth_ | compressed_blocks_) != 0; }
  void copy_depth_to(CompressibleCollection& copy) const;

  // -- the walk over the blocks
  enum class Repacked : uint8_t { kOne, kNeedsRoom, kAll };
  virtual void rewind_repacking() = 0;
  virtual Repacked repack_next(bool may_grow) = 0;

 private:
  void count(compression::CompressedBlock block, int sign);

  size_t saved_bytes_ = 0;  // modulo 2^64, since a test may compress blocks that grow
  uint32_t compressed_blocks_ = 0;
  uint16_t plain_depth_ = 0;
  CompressionBackoff backoff_;
  bool has_tried_ = false;  // whether backoff_ knows anything
  bool is_loading_ = false;
  bool needs_repacking_ = false;
};

// Returns nullptr unless the collection is that of a list or a stream.
inline CompressibleCollection* as_compressible(Type type, Collection* collection) {
  if (type != Type::kList && type != Type::kStream) return nullptr;
  return static_cast<CompressibleCollection*>(collection);
}

// The memory that the entry's collection would take without compression (Z1).
inline size_t plain_collection_bytes(const Entry& entry) {
  const CompressibleCollection* const value = as_compressible(entry.type(), entry.collection());
  return value != nullptr ? value->plain_bytes() : entry.collection()->bytes();
}

// The compressed blocks of the whole process. Those of deleted keys count until they are freed.
struct BlockTotals {
  uint64_t blocks = 0, stored_bytes = 0, saved_bytes = 0;
};
BlockTotals block_totals();  // any thread

}  // namespace cobnut
