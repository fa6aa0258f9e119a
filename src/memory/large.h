// Memory for what is too large for the pool: long strings, long keys, and large collections. The
// option `allocator` chooses between two:
//
//   pooled     Small blocks come from a jemalloc arena that only this data uses. It works without
//              thread caches, since these would keep some MiB for each thread; that costs 120 ns
//              for allocating and releasing a block, instead of 32.
//              Blocks of 2 KiB to 2 MiB that jemalloc would round up or pad come from a FitHeap.
//              Each larger block is a memory mapping of its own. It grows without being copied, and
//              its memory goes back to the operating system at once, unless long arguments are
//              arriving that can use it (spare_mappings.h).
//   standard   All blocks come from the malloc of the process, which is jemalloc too.
//
// Only memory/ uses jemalloc. The sanitizers bring their own malloc, which checks more, so their
// builds (COBNUT_NO_JEMALLOC) use that for both. Any thread; the caller counts the memory.
#pragma once

#include <bit>
#include <cstddef>
#include <string>

namespace cobnut {

enum class AllocatorKind { kPooled, kStandard };

// The size of jemalloc's block for `bytes`: there are four sizes in each doubling. A caller that
// uses all of it loses nothing to rounding. Blocks of less than 64 bytes are not told apart.
constexpr size_t block_class(size_t bytes) {
  constexpr size_t kLeast = 64;
  if (bytes <= kLeast) return kLeast;
  const size_t step = std::bit_floor(bytes - 1) / 4;
  return (bytes + step - 1) / step * step;
}
static_assert(block_class(65) == 80 && block_class(129) == 160 && block_class(2048) == 2048);

class LargeAllocator {
 public:
  virtual ~LargeAllocator() = default;
  virtual char* allocate(size_t bytes) = 0;  // nullptr: no memory. REQUIRES: bytes > 0
  // The same for a block that the caller will fill to its end. It is resident already if possible,
  // so zero_behind() holds only for what it grows by.
  virtual char* allocate_to_fill(size_t bytes) { return allocate(bytes); }
  // Resizes the block, which keeps its content and may move. Returns nullptr if there is no memory,
  // and then leaves the old block untouched.
  virtual char* reallocate(char* block, size_t old_bytes, size_t bytes) = 0;
  virtual void release(char* block, size_t bytes) = 0;  // bytes: as asked for
  // Releases the block if its pages can stay for the next one, which takes no time to speak of.
  // Returns false if the block is still the caller's.
  virtual bool recycle(char* /*block*/, size_t /*bytes*/) { return false; }
  // Frees about `part` bytes at the end of the block. Returns how many bytes are left, or 0 if the
  // block is gone. A block that cannot be freed in parts is freed at once.
  virtual size_t release_part(char* block, size_t bytes, size_t part) {
    static_cast<void>(part);
    release(block, bytes);
    return 0;
  }
  // Returns true if release_part() frees blocks of more than 2 MiB in parts.
  virtual bool releases_parts() const { return false; }
  // For a block that was just allocated (old_bytes 0) or has just grown, and that never was larger:
  // from which byte on it is known to be zero, and not resident yet, because the system has just
  // given these pages. Returns `bytes` if no part of it is.
  virtual size_t zero_behind(size_t old_bytes, size_t bytes) const {
    static_cast<void>(old_bytes);
    return bytes;
  }
  // How much memory the block really takes, with rounding and padding. At least `bytes`, which is
  // what was asked for.
  virtual size_t held_bytes(const char* block, size_t bytes) const = 0;
  // Whether pages would sooner become free if the content moved to a new block. About 200 ns.
  virtual bool should_move(const char* block, size_t bytes) const {
    static_cast<void>(block);
    static_cast<void>(bytes);
    return false;
  }
};

LargeAllocator& large_allocator(AllocatorKind kind);  // one of each per process

// Numbers of jemalloc and the FitHeaps together, for INFO memory (zeros without jemalloc).
struct HeapStats {
  size_t allocated = 0, active = 0, resident = 0, retained = 0;  // bytes
};
HeapStats heap_stats();  // about 15 us: all arenas are added up
// Much quicker: it has jemalloc's part as of the last heap_stats().
HeapStats recent_heap_stats();
// How many bytes lay free between the allocated ones when heap_stats() was last called, and how
// many percent of those that is.
struct HeapGaps {
  size_t bytes = 0, percent = 0;
};
HeapGaps heap_gaps();
std::string heap_report();  // the allocator's own, some 20 KB of text; empty without jemalloc
// Gives back pages that have been free for some seconds. jemalloc does this by itself while threads
// allocate, but not for the memory of a thread that sleeps.
void decay_heap();
// Gives back all pages without an allocation if they are more than `dirty_max` bytes.
void relieve_heap(size_t dirty_max);
void flush_thread_cache();  // gives the heap the free blocks that it keeps for this thread
void purge_heap();          // gives pages without an allocation back to the system; milliseconds

}  // namespace cobnut
