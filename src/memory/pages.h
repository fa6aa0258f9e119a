// The pages of the whole process, of memory-page-size each. Shards get them in spans of 64 KiB, or
// several adjacent spans at once. Spans come from the fullest page that has room, so that other
// pages become empty.
//
// A released span is *dirty* first: its memory stays resident for one to two seconds, since most
// spans are taken again at once. Then it is *purged*: its memory goes back to the operating system.
// The span stays mapped, so taking it again costs page faults, but no system call. At most 5 % of
// what is in use may be dirty, or kDirtyBytesMax if that is more.
//
// Any thread; one mutex guards it. No shard is locked (I17) and no memory is mapped while it is
// held. Cost: about 50 ns a call. Nothing in a page is touched here, so memory becomes resident
// only when its owner writes to it. For the same reason a page gets no transparent huge pages
// before it is full: the first write to a span would make 2 MiB resident. tick() moves full pages
// onto them.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/mutex.h"
#include "memory/sheets.h"

namespace cobnut {

constexpr size_t kSpanBytes = 64 * 1024;
constexpr size_t kAdjacentSpansMax = 16;
constexpr size_t kSpansPerPage = 64;  // at most: the free spans of a page are the bits of one word
constexpr size_t kPageBytes = kSpansPerPage * kSpanBytes;  // the default, and the largest
constexpr size_t kPageBytesMin = kAdjacentSpansMax * kSpanBytes;

class PagePool {
 public:
  // `page_bytes`: a power of two from kPageBytesMin to kPageBytes. `huge_pages`: the file in which
  // the system says whether programs may have huge pages.
  explicit PagePool(size_t page_bytes = kPageBytes, std::string huge_pages = kHugePagesSetting);
  ~PagePool();  // unmaps every page; whatever was allocated is gone
  PagePool(const PagePool&) = delete;
  PagePool& operator=(const PagePool&) = delete;

  // `spans` adjacent spans (1..16), aligned to kSpanBytes, zeroed or not (unspecified). nullptr: no
  // memory.
  char* allocate(size_t spans);
  void release(char* memory, size_t spans);  // all of an allocation or a part of it
  size_t mapped_bytes() const;               // taken from the operating system
  size_t free_bytes() const;                 // mapped bytes that no shard holds
  size_t dirty_bytes() const;  // free bytes that were not yet given back to the system
  size_t page_bytes() const { return page_bytes_; }
  // Unmaps whole free pages (all but one, against thrashing). Outside of any shard.
  void trim();
  // One thread that holds no shard calls it every 100 ms. It purges the spans that have been dirty
  // for long enough, and spends at most 20 ms on that.
  // Then moves a page that has been full for ten seconds onto huge pages. Random lookups then miss
  // the TLB less often: GET and SET take 3 to 12 % less CPU with 16 pipelined commands.
  // The kernel needs 1.5 to 9 ms to move a page, and writes to the page wait for that time. 100,000
  // lookups gain that much back. So only pages that stay are moved, one at a time, for at most 1 %
  // of a core, and none while the system's setting is `never`.
  void tick();
  uint64_t pages_moved() const;  // onto huge pages
  // Too much memory is dirty. A loop that sees this calls relieve(), while it holds no shard.
  // That gives back the surplus, for at most 500 us.
  bool has_surplus() const { return has_surplus_.load(std::memory_order_relaxed); }
  void relieve();
  // Purges dirty spans of any age, until at most `kept` bytes are left. REQUIRES: no shard is held.
  void purge_dirty(size_t kept);

  // -- sheets. With few shards, whole spans waste little, and are faster to allocate from.
  void set_shards(size_t shards) { shards_ = shards; }  // REQUIRES: no shard exists yet
  size_t shards() const { return shards_; }
  bool has_sheets() const { return shards_ > 16; }
  // REQUIRES: `bytes` is a power of two from 2 to 32 KiB, or kOddSheetBytes.
  Sheets& sheets(size_t bytes);
  size_t dirty_sheet_bytes() const;
  // Parts of a hollow span are not resident, so its page must stay off huge pages.
  void set_hollow(char* span, bool hollow);

  static constexpr size_t kOddSheetBytes = 93 * 64;  // the largest segment of a table
  static constexpr size_t kDirtyBytesMax = 32 * 1024 * 1024;
  static constexpr const char* kHugePagesSetting = "/sys/kernel/mm/transparent_hugepage/enabled";

 private:
  struct Page;

  char* allocate_from_pages(size_t spans) NEEDS(mutex_);
  Page* find_page(const char* memory) const NEEDS(mutex_);
  void add_page(Page* page) NEEDS(mutex_);
  void remove_page(Page* page) NEEDS(mutex_);
  uint64_t all_spans() const { return UINT64_MAX >> (kSpansPerPage - spans_per_page_); }
  void list(Page* page) NEEDS(mutex_);
  void unlist(Page* page) NEEDS(mutex_);
  void offer_candidate(Page* page) NEEDS(mutex_);
  void drop_candidate(Page* page) NEEDS(mutex_);
  void note_surplus() NEEDS(mutex_);
  void mark_dirty(Page* page, uint64_t spans) NEEDS(mutex_);
  void clear_dirty(Page* page, uint64_t spans) NEEDS(mutex_);
  void queue_dirty(Page* page) NEEDS(mutex_);
  void unqueue_dirty(Page* page) NEEDS(mutex_);
  uint64_t look_at_dirty(Page* page, bool hurry) NEEDS(mutex_);

  // These let go of the mutex for their system calls.
  void purge_decayed(int64_t deadline_us, bool only_surplus) NEEDS(mutex_);
  void purge_spans(Page* page, uint64_t spans) NEEDS(mutex_);
  void move_full_page() NEEDS(mutex_);

  // Pages lie in lists by their number of free spans and by their longest stretch of adjacent free
  // spans (more than 16 count as 16). So the fullest page that has room is found without a search.
  struct Fill {
    uint32_t stretches;  // bit n: list n is not empty
    Page* lists[kAdjacentSpansMax + 1];
  };
  // By address, chained. 16384 chains of one page each hold 64 GiB; 1 TiB makes chains of 16,
  // walked once a span release.
  static constexpr size_t kBuckets = 16384;

  const size_t page_bytes_;
  const size_t spans_per_page_;
  const std::string huge_pages_;
  size_t shards_ = 1;
  std::array<Sheets, 6> sheets_{{{*this, 2 << 10},
                                 {*this, 4 << 10},
                                 {*this, 8 << 10},
                                 {*this, 16 << 10},
                                 {*this, 32 << 10},
                                 {*this, kOddSheetBytes}}};
  mutable Mutex mutex_;
  Page** buckets_ GUARDED_BY(mutex_);
  Fill fills_[kSpansPerPage + 1] GUARDED_BY(mutex_) = {};
  Page* dirty_first_ GUARDED_BY(mutex_) =
      nullptr;  // pages with dirty spans, looked at longest ago first
  Page* dirty_last_ GUARDED_BY(mutex_) = nullptr;
  size_t spans_dirty_ GUARDED_BY(mutex_) = 0;
  Page* candidates_ GUARDED_BY(mutex_) = nullptr;  // for huge pages: those that became full since
  uint64_t ticks_ GUARDED_BY(mutex_) = 0;          // calls of tick()
  int64_t backoff_ticks_ GUARDED_BY(mutex_) = 0;   // in which no page is moved
  uint64_t pages_moved_ GUARDED_BY(mutex_) = 0;
  size_t pages_ GUARDED_BY(mutex_) = 0;
  size_t spans_free_ GUARDED_BY(mutex_) = 0;
  // Written with mutex_ held. Every turn of a loop reads it, so it has a cache line of its own.
  alignas(64) std::atomic<bool> has_surplus_{false};
};

}  // namespace cobnut
