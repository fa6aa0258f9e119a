// The allocator of one shard for blocks of up to 4 KiB. A 4-byte handle names a block.
//
//   page   4 MiB, of the PagePool that all shards share
//   span   64 KiB of a page: belongs to one shard, and has 16 frames of 4 KiB
//   run    1, 2, 4, 8 or 16 frames of a span, aligned: holds blocks of one size class
//
// Runs are short because a shard holds a half-used one of every class that it has seen: with whole
// spans that would be up to 3 MiB for each shard. For the same reason a request for a fine class
// gets a block of its coarse class, until such requests have filled 512 KiB of runs.
//
// A run first gives out its blocks in the order of their addresses, so that memory becomes resident
// only as it is needed. Then it gives out freed blocks, the latest first, since that is still in
// the cache. (Preferring the fullest run cost 1 to 25 ns a call, and freed no span earlier in a
// simulation with a shrinking load.) The frames of an empty run are free for any class. An empty
// span goes back to the PagePool. Cost: allocate and release are O(1), about 10 ns; 336 bytes of
// metadata a span (0.5 %).
//
// To empty a thin span, the owner of its blocks retires it, and then moves each block that
// is_retired(). So the owner has to find its blocks itself (keyspace/defrag/defrag.h).
//
// With the option `allocator standard` there are no pages: each block comes from malloc. A handle
// then names 64 KiB of addresses that malloc uses, and the place of the block in them. So at() is
// the same for both, and neither costs the other anything.
//
// Owner: the thread that holds the shard, so there are no atomics. Only PagePool is shared; its
// mutex may be taken while a shard is held (I17).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "memory/size_classes.h"

namespace cobnut {

class PagePool;

// Span index (20 bits) . granule of 16 bytes in the span (12 bits): 64 GiB of small blocks a shard.
using Handle = uint32_t;
constexpr Handle kNoHandle = UINT32_MAX;

class Pool {
 public:
  // One less than 20 bits can count, so that no block is called kNoHandle.
  static constexpr uint32_t kSpansMax = (uint32_t{1} << 20) - 1;
  static constexpr size_t kBlocksPerSpanMax = 4096;

  enum class Source : uint8_t { kPages, kHeap };
  explicit Pool(PagePool& pages, Source source = Source::kPages);
  ~Pool();  // gives every span back. REQUIRES, with kHeap: every block was released
  Pool(const Pool&) = delete;
  Pool& operator=(const Pool&) = delete;

  // The most that a request is rounded up to. REQUIRES: bytes <= kPoolBlockMax, as allocate().
  static size_t block_bytes_max(size_t bytes) {
    return kSizeClass[kSizeClass[size_class_of(bytes)].coarse].bytes();
  }
  // Whether the block for one of these sizes is also the right one for the other.
  static bool same_class(size_t one, size_t other) {
    return size_class_of(one) == size_class_of(other);
  }
  // kNoHandle when handles or pages have run out: an -OOM, never a crash.
  Handle allocate(size_t bytes);
  void release(Handle handle);
  char* at(Handle handle) const {
    return reinterpret_cast<char*>(spans_[handle >> 12]) + (handle & 4095) * kGranule;
  }
  size_t block_bytes_of(Handle handle) const;
  const void* at_hint() const { return spans_; }  // what at() reads in a small pool: for a prefetch
  // What release() of the block writes to besides it: for a prefetch.
  const void* release_hint(Handle handle) const;

  size_t used_bytes() const { return used_bytes_; }  // sum of allocated blocks
  size_t committed_bytes() const;                    // spans held
  size_t metadata_bytes() const;                     // span table and run headers

  // -- for defragmentation
  static uint32_t span_of(Handle handle) { return handle >> 12; }
  uint32_t span_limit() const { return span_limit_; }  // every span's index is below it
  size_t span_used_bytes(uint32_t span) const;         // 0: no such span
  // A retired span gets no new blocks. It goes back to the PagePool with the last of its blocks.
  void retire(uint32_t span);
  void reopen(uint32_t span);  // it gets new blocks again. Does nothing if it is not retired
  bool is_retired(Handle handle) const {
    return (retired_[span_of(handle) / 64] >> span_of(handle) % 64 & 1) != 0;
  }
  // Returns the new place of the block, which keeps its size. kNoHandle: no memory, it stays.
  Handle move(Handle handle);
  bool can_defrag() const { return heap_ == nullptr; }

  // -- for reports and tests
  struct ClassUse {
    size_t blocks = 0;
    size_t run_bytes = 0;  // held for them
  };
  // Adds up all runs: about 50 us for 1000 spans.
  void add_use(std::span<ClassUse, kSizeClasses> classes) const;

 private:
  struct Run;
  struct Span;
  struct Heap;

  Run& run_at(uint32_t run) const;            // by run number: span index . frame
  void prefetch_next(uint32_t number) const;  // of a run; kNone: of none
  uint32_t class_of(Handle handle) const;
  Handle take_block(uint32_t size_class);
  Handle allocate_elsewhere(uint32_t wanted);
  Handle allocate_in(uint32_t size_class, uint32_t wanted);
  bool take_run(uint32_t size_class, uint32_t wanted);
  void drop_run(uint32_t number);
  void list_run(uint32_t number);
  void unlist_run(uint32_t number);

  Handle allocate_from_heap(uint32_t size_class);
  void release_to_heap(Handle handle);

  uint32_t take_index();
  void drop_index(uint32_t span);
  uint32_t take_span();
  void drop_span(uint32_t span);
  void list_span(uint32_t span);
  void unlist_span(uint32_t span);
  void change_runs(uint32_t span, int classes);
  bool grow_tables();

  uint64_t* spans_ = nullptr;    // address of each span; of an unused index, the next unused one
  Span** infos_ = nullptr;       // its runs; nullptr: index not in use
  uint64_t* retired_ = nullptr;  // bit: the span is retired
  uint32_t span_capacity_ = 0;
  uint32_t span_limit_ = 0;  // indexes at and above it were never used
  uint32_t span_unused_;     // first of the unused indexes below span_limit_
  uint32_t spans_held_ = 0;
  size_t used_bytes_ = 0;
  PagePool& pages_;
  std::unique_ptr<Heap> heap_;  // nullptr: Source::kPages
  // Runs of a class with a free block, latest first; after them those of retired spans.
  uint32_t partial_[2 * kSizeClasses];
  uint32_t frames_for_[kSizeClasses] = {};  // in the runs that a request for this class has begun
  uint32_t roomy_[5];  // spans by the order of the longest run that they still have room for
};

}  // namespace cobnut
