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
// Half-used runs still take some hundred KiB, which is too much with many shards. There a class has
// to *earn* runs, by having enough blocks. Until then its blocks lie in sheets, among those of all
// other sizes (sheet_heap.h). A sheet counts as a short span: it has an index, and can be retired.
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

#include "memory/sheet_heap.h"
#include "memory/size_classes.h"

namespace cobnut {

class PagePool;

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
  void prefetch_room(size_t bytes) const;  // what allocate() will probably use

  size_t used_bytes() const { return used_bytes_; }          // sum of allocated blocks
  size_t committed_bytes() const;                            // spans and sheets held
  size_t metadata_bytes() const { return metadata_bytes_; }  // span table and run headers

  // -- for defragmentation
  static uint32_t span_of(Handle handle) { return handle >> 12; }
  uint32_t span_limit() const { return span_limit_; }  // every span's index is below it
  size_t span_used_bytes(uint32_t span) const;         // returns 0 if there is no such span
  size_t span_bytes(uint32_t span) const;              // REQUIRES, as is_oversized(): it exists
  // The span dates from when the pool had far more. It should be emptied, however full it is.
  bool is_oversized(uint32_t span) const;
  // Returns the part of the sheets' waste that is not worth moving blocks for.
  size_t slack_bytes() const;
  // Returns the size of the spans that would be empty if the others were full.
  size_t surplus_bytes() const;
  void shrink_tables();  // may lower span_limit()
  // A retired span gets no new blocks. It goes back to the PagePool with the last of its blocks.
  void retire(uint32_t span);
  // Lets a retired span get new blocks again. Returns false if it was not retired.
  bool reopen(uint32_t span);
  bool is_retired(Handle handle) const {
    return (marks_[span_of(handle) / 64].retired >> span_of(handle) % 64 & 1) != 0;
  }
  // Returns the new place of the block, which keeps its size. Returns kNoHandle if there is no
  // memory, and then the block stays.
  Handle move(Handle handle);
  bool can_defrag() const { return heap_ == nullptr; }

  // -- for reports and tests
  struct ClassUsage {
    size_t blocks = 0;
    size_t run_bytes = 0;  // held for them; in a sheet, just the block
  };
  // Adds up all runs: about 50 us for 1000 spans.
  void add_usage(std::span<ClassUsage, kSizeClasses> classes) const;

 private:
  static constexpr uint32_t kNone = UINT32_MAX;  // in place of a run number or a span index
  static constexpr uint32_t kSpanCapacityMin = 16;

  struct Run;
  struct Span;
  struct Heap;
  struct Marks {  // a bit for each of 64 indexes
    uint64_t taken, retired;
  };

  Run& run_at(uint32_t run) const;  // by run number: span index . frame
  // Prefetches the next free block of run `number`. Does nothing for kNone.
  void prefetch_next(uint32_t number) const;
  uint32_t class_of(Handle handle) const;
  Handle take_block(uint32_t size_class);
  Handle allocate_elsewhere(uint32_t wanted);
  Handle allocate_in(uint32_t size_class, uint32_t wanted);
  bool take_run(uint32_t size_class, uint32_t wanted);
  void drop_run(uint32_t number);
  void list_run(uint32_t number);
  void unlist_run(uint32_t number);

  bool has_runs(uint32_t span) const { return infos_[span] != &no_runs_; }
  bool earns_runs(uint32_t size_class, size_t leniency) const;
  size_t next_sheet_bytes() const;
  Handle allocate_with_sheets(uint32_t size_class);
  bool take_sheet(size_t block_bytes);
  void drop_sheet(uint32_t sheet);
  void release_elsewhere(Handle handle);

  Handle allocate_from_heap(uint32_t size_class);
  void release_to_heap(Handle handle);

  uint32_t take_index();
  void drop_index(uint32_t span);
  uint32_t take_span();
  void drop_span(uint32_t span);
  void list_span(uint32_t span);
  void unlist_span(uint32_t span);
  void change_runs(uint32_t span, int classes);
  bool resize_tables(uint32_t capacity);

  static Span no_runs_;  // what infos_ has for a sheet, or a region of malloc. Nobody writes to it

  // What most calls read comes first, and fits into a cache line with the head of sheets_.
  uint64_t* spans_ = nullptr;  // address of each span
  Span** infos_ = nullptr;     // its runs; nullptr: index not in use
  size_t used_bytes_ = 0;
  size_t metadata_bytes_ = 0;
  uint32_t span_limit_ = 0;  // no index at or above it is in use
  const bool has_sheets_;
  SheetHeap sheets_{spans_};

  // Runs of a class with a free block, latest first; after them those of retired spans.
  uint32_t partial_[2 * kSizeClasses];
  // In the runs that a request for this class has begun, and in its blocks in sheets.
  uint32_t granules_for_[kSizeClasses] = {};

  PagePool& pages_;
  std::unique_ptr<Heap> heap_;  // nullptr: Source::kPages
  Marks* marks_ = nullptr;
  size_t held_bytes_ = 0;
  uint32_t span_capacity_ = 0;
  uint32_t indexes_taken_ = 0;
  uint32_t taken_below_ = 0;  // all indexes below it are in use
  uint32_t roomy_[5];         // spans by the order of the longest run that they still have room for
};

}  // namespace cobnut
