// A heap without size classes, for long values. A block takes its own size and 8 bytes, rounded up
// to 16. Size classes would waste a tenth on average, or else be too many to share freed memory.
//
//   region   16 MiB of addresses, aligned. Chunks cover it without a gap
//   chunk    a header with its size and that of the chunk before it; then a block, or nothing
//   hole     a chunk without a block. No two holes are adjacent: a release merges them
//
// A request takes the start of about the smallest hole that fits. Holes are listed by size, and
// bitmaps find the list in constant time, as in TLSF (Masmano and others, 2004).
//
// A page of the system that lies wholly in a hole is *free*. It is *dirty* until its memory goes
// back to the system. The other bytes of holes are *gaps*. Only moving blocks gets rid of them.
//
// Any thread; one mutex guards the heap. A system call under it gives back at most 64 pages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/mutex.h"

namespace cobnut {

class alignas(64) FitHeap {
 public:
  static constexpr size_t kBlockBytesMin = 2048, kBlockBytesMax = 2 << 20;
  static constexpr size_t kRegionBytes = 16 << 20;

  FitHeap();
  ~FitHeap();  // all blocks are gone with it
  FitHeap(const FitHeap&) = delete;
  FitHeap& operator=(const FitHeap&) = delete;

  static constexpr size_t held_bytes(size_t bytes) { return (bytes + 8 + 15) / 16 * 16; }
  static FitHeap& of(const char* block);

  // The block is aligned to 16 bytes. nullptr: no memory.
  char* allocate(size_t bytes);
  char* try_allocate(size_t bytes);  // also nullptr while another thread uses the heap
  void release(char* block);
  bool resize(char* block, size_t bytes);  // in place. False: nothing has changed
  // Whether the holes get fewer, or a large one grows at the cost of a smaller one, if the content
  // moves to a new block. Neither can go on for ever, so defragmentation ends.
  bool should_move(const char* block) const;

  struct Usage {  // bytes
    size_t allocated = 0;
    size_t active = 0;  // in pages that are not free
    size_t dirty = 0;
    size_t mapped = 0;
  };
  Usage usage() const;

  enum class Pages : uint8_t { kAllDirty, kDirtySinceLastCall };
  void purge(Pages pages);  // also unmaps the empty regions that have no dirty page

 private:
  struct Chunk;
  struct Region;
  struct PageRange {
    size_t begin, end;  // numbers in their region
  };
  static constexpr size_t kListsPerDoubling = 64;
  static constexpr size_t kDoublings = 13;  // from kBlockBytesMin to kRegionBytes

  static size_t list_of(size_t chunk_bytes);
  PageRange free_pages_of(const Chunk& hole) const;
  char* allocate_chunk(size_t bytes) NEEDS(mutex_);
  Chunk* find_hole(size_t bytes) const NEEDS(mutex_);
  void grow_into(Chunk* chunk, Chunk* hole, size_t bytes) NEEDS(mutex_);
  void release_chunk(Chunk* chunk) NEEDS(mutex_);
  void add_hole(Chunk* hole) NEEDS(mutex_);
  void remove_hole(Chunk* hole) NEEDS(mutex_);
  void set_dirty(Region& region, PageRange pages, bool is_dirty) NEEDS(mutex_);
  void purge_word(Region& region, size_t word, Pages pages) NEEDS(mutex_);
  // These let go of the mutex for their system call.
  Chunk* add_region() NEEDS(mutex_);
  void remove_region(size_t index) NEEDS(mutex_);

  const int page_bits_;
  mutable Mutex mutex_;
  size_t allocated_bytes_ GUARDED_BY(mutex_) = 0;
  size_t free_pages_ GUARDED_BY(mutex_) = 0;
  size_t dirty_pages_ GUARDED_BY(mutex_) = 0;
  std::vector<Region*> regions_ GUARDED_BY(mutex_);
  uint64_t has_holes_[kDoublings] GUARDED_BY(mutex_) = {};                // a bit for each list
  Chunk* holes_[kDoublings * kListsPerDoubling] GUARDED_BY(mutex_) = {};  // the latest first
};

}  // namespace cobnut
