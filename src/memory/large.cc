#include "memory/large.h"

#include <atomic>
#include <cstdlib>

#include "base/assert.h"

#if !defined(COBNUT_NO_JEMALLOC)
#include <jemalloc/jemalloc.h>
#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstring>

#include "memory/fit_heap.h"
#include "memory/spare_mappings.h"
#endif

namespace cobnut {
namespace {

#if defined(COBNUT_NO_JEMALLOC)

class PlainAllocator : public LargeAllocator {
 public:
  char* allocate(size_t bytes) override {
    ASSERT(bytes > 0);
    return static_cast<char*>(malloc(bytes));
  }
  char* reallocate(char* block, size_t /*old_bytes*/, size_t bytes) override {
    ASSERT(block != nullptr && bytes > 0);
    return static_cast<char*>(realloc(block, bytes));
  }
  void release(char* block, size_t bytes) override {
    ASSERT(block != nullptr && bytes > 0);
    free(block);
  }
  size_t held_bytes(const char* /*block*/, size_t bytes) const override { return bytes; }
};

class PooledAllocator final : public PlainAllocator {};
class StandardAllocator final : public PlainAllocator {};

#else

size_t heap_stat(const char* name) {
  size_t value = 0;
  size_t bytes = sizeof(value);
  return mallctl(name, &value, &bytes, nullptr, 0) == 0 ? value : 0;
}

// It is fixed when jemalloc is built, and may be larger than the system's page.
size_t heap_page_bytes() { return heap_stat("arenas.page"); }

// Unless it was built otherwise, jemalloc adds a page to each block of four pages or more, to vary
// its place in the cache. That is a fifth of a value of 20 KB.
constexpr size_t kPaddedPagesLeast = 4;
size_t block_padding() {
  bool pads = false;
  size_t bytes = sizeof(pads);
  mallctl("config.cache_oblivious", &pads, &bytes, nullptr, 0);
  return pads ? heap_page_bytes() : 0;
}

// jemalloc by the flags of mallocx().
class HeapAllocator : public LargeAllocator {
 public:
  explicit HeapAllocator(int flags = 0) : flags_(flags) {}

  char* allocate(size_t bytes) override {
    ASSERT(bytes > 0);
    return static_cast<char*>(mallocx(bytes, flags_));
  }
  char* reallocate(char* block, size_t /*old_bytes*/, size_t bytes) override {
    ASSERT(block != nullptr && bytes > 0);
    return static_cast<char*>(rallocx(block, bytes, flags_));
  }
  void release(char* block, size_t bytes) override {
    ASSERT(block != nullptr && bytes > 0);
    sdallocx(block, bytes, flags_);
  }
  size_t held_bytes(const char* /*block*/, size_t bytes) const override {
    const size_t size = nallocx(bytes, flags_);  // sallocx() says the same, for a cache miss
    return size >= kPaddedPagesLeast * padding_ ? size + padding_ : size;
  }

 private:
  // fixed after construction; any thread
  const int flags_;
  const size_t padding_ = block_padding();
};

class StandardAllocator final : public HeapAllocator {};

int own_arena_flags() {
  unsigned arena;
  size_t bytes = sizeof(arena);
  ASSERT_EQ(mallctl("arenas.create", &arena, &bytes, nullptr, 0),
            0);  // once, as the process starts
  return MALLOCX_ARENA(arena) | MALLOCX_TCACHE_NONE;
}

// The size alone says where a block is from, and how long its mapping is.
constexpr size_t kHeapMax = FitHeap::kBlockBytesMax;  // a mapping costs 3 us and its pages' faults
// Mappings grow by this: an append costs a system call each 64 KiB, and not each page. What was
// never written to is not resident.
constexpr size_t kMappingStep = 64 * 1024;

bool is_mapped(size_t bytes) { return bytes > kHeapMax; }

// jemalloc keeps the sizes that its slabs hold without waste. The nodes of collections have such
// sizes, and cannot be moved out of the way.
bool is_fitted(size_t bytes) {
  constexpr size_t kSlabBlockMax = 14 * 1024;
  return bytes > FitHeap::kBlockBytesMin && !is_mapped(bytes) &&
         (bytes > kSlabBlockMax || bytes != block_class(bytes));
}

bool is_in_slab(size_t bytes) { return !is_mapped(bytes) && !is_fitted(bytes); }

std::array<FitHeap, 8>& fit_heaps() {
  static auto& heaps = *new std::array<FitHeap, 8>;  // never destroyed, as the allocators
  return heaps;
}

// One heap reuses its holes best. So a thread takes the next only if it would have to wait.
char* allocate_fitted(size_t bytes) {
  for (FitHeap& heap : fit_heaps()) {
    if (char* const block = heap.try_allocate(bytes)) return block;
  }
  return fit_heaps().front().allocate(bytes);
}

size_t mapping_bytes(size_t bytes) {
  return (bytes + kMappingStep - 1) / kMappingStep * kMappingStep;
}

char* map(size_t bytes) {
  if (bytes > SIZE_MAX - kMappingStep) return nullptr;
  void* mapped = mmap(nullptr, mapping_bytes(bytes), PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  return mapped == MAP_FAILED ? nullptr : static_cast<char*>(mapped);
}

char* remap(char* block, size_t old_bytes, size_t bytes) {
  if (bytes > SIZE_MAX - kMappingStep) return nullptr;
  if (mapping_bytes(old_bytes) == mapping_bytes(bytes)) return block;
  void* mapped = mremap(block, mapping_bytes(old_bytes), mapping_bytes(bytes), MREMAP_MAYMOVE);
  return mapped == MAP_FAILED ? nullptr : static_cast<char*>(mapped);
}

SpareMappings& spare_mappings() {
  static auto& spare = *new SpareMappings;  // never destroyed, as the allocators
  return spare;
}

// nullptr: there is none.
char* map_spare(size_t bytes) {
  const SpareMappings::Mapping spare = spare_mappings().take(bytes);
  if (spare.data == nullptr) return nullptr;
  char* const block = remap(spare.data, spare.bytes, bytes);
  if (block == nullptr) {
    unmap(spare.data, spare.bytes);
    return nullptr;
  }
  memset(block + bytes, 0, mapping_bytes(bytes) - bytes);  // for zero_behind()
  return block;
}

// What jemalloc tells about a block: its slab, which is a run of pages for blocks of one size, and
// all slabs of that size. `next_slab` is where a new block would lie.
struct SlabUse {
  char* next_slab;
  size_t free, blocks, bytes;
  size_t free_in_all, blocks_in_all;
};

// False: it does not tell.
bool look_at_slab(const char* block, SlabUse* usage) {
  struct Query {
    size_t path[3] = {}, length = 3;
    bool works = mallctlnametomib("experimental.utilization.query", path, &length) == 0;
  };
  static const Query query{};
  size_t bytes = sizeof(*usage);
  return query.works && mallctlbymib(query.path, query.length, usage, &bytes,
                                     static_cast<void*>(&block), sizeof(block)) == 0;
}

class PooledAllocator final : public LargeAllocator {
 public:
  char* allocate(size_t bytes) override {
    if (is_fitted(bytes)) return allocate_fitted(bytes);
    return is_mapped(bytes) ? map(bytes) : heap_.allocate(bytes);
  }
  char* allocate_to_fill(size_t bytes) override {
    char* const block = is_mapped(bytes) ? map_spare(bytes) : nullptr;
    return block != nullptr ? block : allocate(bytes);
  }
  char* reallocate(char* block, size_t old_bytes, size_t bytes) override {
    ASSERT(block != nullptr);
    if (is_mapped(old_bytes) && is_mapped(bytes)) return remap(block, old_bytes, bytes);
    if (is_in_slab(old_bytes) && is_in_slab(bytes))
      return heap_.reallocate(block, old_bytes, bytes);
    if (is_fitted(old_bytes) && is_fitted(bytes) && FitHeap::of(block).resize(block, bytes))
      return block;
    char* const moved = allocate(bytes);
    if (moved == nullptr) return nullptr;
    memcpy(moved, block, std::min(old_bytes, bytes));
    release(block, old_bytes);
    return moved;
  }
  void release(char* block, size_t bytes) override {
    if (is_fitted(bytes)) return FitHeap::of(block).release(block);
    is_mapped(bytes) ? unmap(block, mapping_bytes(bytes)) : heap_.release(block, bytes);
  }
  bool recycle(char* block, size_t bytes) override {
    if (is_mapped(bytes)) return spare_mappings().keep({block, mapping_bytes(bytes)});
    release(block, bytes);
    return true;
  }
  size_t release_part(char* block, size_t bytes, size_t part) override {
    const size_t mapped = is_mapped(bytes) ? mapping_bytes(bytes) : 0;
    const size_t kept = mapped - std::min(mapped, mapping_bytes(part));
    if (!is_mapped(kept) || munmap(block + kept, mapped - kept) != 0) {
      release(block, bytes);
      return 0;
    }
    return kept;
  }
  bool releases_parts() const override { return true; }
  size_t zero_behind(size_t old_bytes, size_t bytes) const override {
    return is_mapped(bytes) ? std::min(old_bytes, bytes) : bytes;
  }
  size_t held_bytes(const char* block, size_t bytes) const override {
    if (is_fitted(bytes)) return FitHeap::held_bytes(bytes);
    return is_mapped(bytes) ? mapping_bytes(bytes) : heap_.held_bytes(block, bytes);
  }
  bool should_move(const char* block, size_t bytes) const override {
    if (is_fitted(bytes)) return FitHeap::of(block).should_move(block);
    SlabUse usage;
    if (is_mapped(bytes) || !look_at_slab(block, &usage)) return false;
    if (usage.free == 0 || usage.next_slab == nullptr) return false;
    if (block >= usage.next_slab && block < usage.next_slab + usage.bytes) return false;
    // Not worth it while slabs of this size are nearly full, or for one that is fuller than most.
    return usage.free_in_all > usage.blocks_in_all / 32 &&
           usage.free * usage.blocks_in_all >= usage.free_in_all * usage.blocks / 8 * 7;
  }

 private:
  HeapAllocator heap_{own_arena_flags()};
};

std::atomic<size_t> allocated_seen{0}, active_seen{0};  // by heap_stats()

void for_all_arenas(const char* what) {
  char name[32];
  snprintf(name, sizeof name, "arena.%u.%s", MALLCTL_ARENAS_ALL, what);
  mallctl(name, nullptr, nullptr, nullptr, 0);
}

#endif

}  // namespace

// Not inlined, since SET would take in the construction of both.
[[gnu::noinline]] LargeAllocator& large_allocator(AllocatorKind kind) {
  // Never destroyed: threads may still release at exit.
  static auto& pooled = *new PooledAllocator;
  static auto& standard = *new StandardAllocator;
  if (kind == AllocatorKind::kPooled) return pooled;
  return standard;
}

HeapStats heap_stats() {
#if !defined(COBNUT_NO_JEMALLOC)
  uint64_t epoch = 1;  // writing it has jemalloc renew the numbers
  size_t bytes = sizeof(epoch);
  mallctl("epoch", &epoch, &bytes, &epoch, bytes);
#endif
  return recent_heap_stats();
}

HeapStats recent_heap_stats() {
  HeapStats stats;
#if !defined(COBNUT_NO_JEMALLOC)
  stats.allocated = heap_stat("stats.allocated");
  stats.active = heap_stat("stats.active");
  stats.resident = heap_stat("stats.resident");
  stats.retained = heap_stat("stats.retained");
  for (const FitHeap& heap : fit_heaps()) {
    const FitHeap::Usage usage = heap.usage();
    stats.allocated += usage.allocated;
    stats.active += usage.active;
    stats.resident += usage.active + usage.dirty;
    stats.retained += usage.mapped - usage.active - usage.dirty;
  }
  allocated_seen.store(stats.allocated, std::memory_order_relaxed);
  active_seen.store(stats.active, std::memory_order_relaxed);
#endif
  return stats;
}

HeapGaps heap_gaps() {
#if !defined(COBNUT_NO_JEMALLOC)
  const size_t allocated = allocated_seen.load(std::memory_order_relaxed);
  const size_t active = active_seen.load(std::memory_order_relaxed);
  if (active > allocated && allocated > 0)
    return {active - allocated, (active - allocated) * 100 / allocated};
#endif
  return {};
}

std::string heap_report() {
  std::string report;
#if !defined(COBNUT_NO_JEMALLOC)
  const auto append = [](void* to, const char* text) { *static_cast<std::string*>(to) += text; };
  malloc_stats_print(append, &report, nullptr);
#endif
  return report;
}

void decay_heap() {
#if !defined(COBNUT_NO_JEMALLOC)
  for_all_arenas("decay");
  for (FitHeap& heap : fit_heaps()) heap.purge(FitHeap::Pages::kDirtySinceLastCall);
  spare_mappings().decay();
#endif
}

void relieve_heap([[maybe_unused]] size_t dirty_max) {
#if !defined(COBNUT_NO_JEMALLOC)
  heap_stats();  // brings the statistics up to date
  char name[48];
  snprintf(name, sizeof name, "stats.arenas.%u.pdirty", MALLCTL_ARENAS_ALL);
  size_t dirty = heap_stat(name) * heap_page_bytes();
  for (const FitHeap& heap : fit_heaps()) dirty += heap.usage().dirty;
  if (dirty > dirty_max) return purge_heap();
  spare_mappings().shrink_to(dirty_max - dirty);
#endif
}

void flush_thread_cache() {
#if !defined(COBNUT_NO_JEMALLOC)
  mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0);
#endif
}

void purge_heap() {
#if !defined(COBNUT_NO_JEMALLOC)
  for_all_arenas("purge");
  for (FitHeap& heap : fit_heaps()) heap.purge(FitHeap::Pages::kAllDirty);
  spare_mappings().shrink_to(0);
#endif
}

}  // namespace cobnut
