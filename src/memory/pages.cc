#include "memory/pages.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <new>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "base/poison.h"
#include "base/yield.h"
#include "memory/process_memory.h"

namespace cobnut {

struct PagePool::Page {
  char* memory;
  uint64_t free;                      // bit i: span i is free
  uint8_t filed_free, filed_stretch;  // the list it is in
  Page *previous, *next;              // in that list
  Page* next_in_bucket;
  Page* next_candidate = nullptr;
  uint64_t full_at = 0;    // the tick in which it became a candidate
  bool candidate = false;  // it is in that list
  bool huge = false;       // it lies on huge pages, as far as the kernel had some
  uint64_t hollow = 0;     // spans: see set_hollow()
  uint64_t dirty = 0;      // free spans whose memory is still resident
  uint64_t decayed = 0;    // dirty spans that were already dirty at the last look
  uint64_t looked_at = 0;  // the tick of the last look
  Page *previous_dirty = nullptr, *next_dirty = nullptr;

  bool is_full() const { return free == 0 && hollow == 0; }
  size_t free_count() const { return static_cast<size_t>(std::popcount(free)); }
};

namespace {

constexpr int64_t kTickUs = 100'000;  // interval between calls of tick()
constexpr uint64_t kTicksBeforeMove = 100;
constexpr int64_t kMovesShare = 100;         // moves take 1/100 of a core's time at most
constexpr uint64_t kTicksBetweenLooks = 10;  // at a page with dirty spans
constexpr int64_t kTendUs = 20'000;          // the system takes 30 us for a MiB that is given back
constexpr int64_t kRelieveUs = 100;
constexpr int kFruitlessLooksMax = 64;
// A page on huge pages is only broken up for the sake of so many free spans: 1/4 of it.
constexpr size_t kHugeFreeShare = 4;

// Smaller pages of ours cannot lie on one. A huge page replaces one page of the page table: that
// makes 2 MiB where the system's pages have 4 KiB, 32 MiB with 16 KiB, and 512 MiB with 64 KiB.
size_t huge_page_bytes() { return system_page_bytes() / sizeof(void*) * system_page_bytes(); }

// Bits from which `length` adjacent bits are set.
uint64_t stretches_of(uint64_t bits, size_t length) {
  for (size_t i = 1; i < length; i++) bits &= bits >> 1;
  return bits;
}

size_t longest_stretch(uint64_t bits) {
  size_t length = 0;
  while (bits != 0 && length < kAdjacentSpansMax) {
    bits &= bits >> 1;
    length++;
  }
  return length;
}

uint64_t span_bits(size_t first, size_t count) { return ((uint64_t{1} << count) - 1) << first; }

// A kernel before 6.1 does not know MADV_COLLAPSE; its own thread then does the work in time.
void move_to_huge_pages(char* page, size_t page_bytes) {
  constexpr int kMadvCollapse = 25;  // <linux/mman.h> of 6.1; not yet in Debian 12's <sys/mman.h>
  madvise(page, page_bytes, MADV_HUGEPAGE);
  madvise(page, page_bytes, kMadvCollapse);
}

// MADV_COLLAPSE makes huge pages whatever the system's setting says. The file has all choices, with
// the current one in brackets. Without the file the kernel has no huge pages, or hides the setting.
bool allows_huge_pages(const std::string& setting) {
  char text[64];
  const int fd = open(setting.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return true;
  const ssize_t bytes = read(fd, text, sizeof text);
  close(fd);
  return bytes <= 0 || Bytes(text, static_cast<size_t>(bytes)).find("[never]") == std::string::npos;
}

// The spans are free and stay mapped: they read as zero from here on.
void purge(char* page, size_t page_bytes, uint64_t spans, bool huge) {
  if (huge) madvise(page, page_bytes, MADV_NOHUGEPAGE);
  while (spans != 0) {
    const auto first = static_cast<size_t>(std::countr_zero(spans));
    const auto count = static_cast<size_t>(std::countr_one(spans >> first));
    madvise(page + first * kSpanBytes, count * kSpanBytes, MADV_DONTNEED);
    spans &= count == kSpansPerPage ? 0 : ~span_bits(first, count);
  }
}

bool unmap_page(char* page, size_t page_bytes) {
  unpoison(page, page_bytes);
  return munmap(page, page_bytes) == 0;
}

}  // namespace

PagePool::PagePool(size_t page_bytes, std::string huge_pages)
    : page_bytes_(page_bytes),
      spans_per_page_(page_bytes / kSpanBytes),
      huge_pages_(std::move(huge_pages)),
      buckets_(static_cast<Page**>(calloc(kBuckets, sizeof(Page*)))) {
  ASSERT(std::has_single_bit(page_bytes));
  ASSERT(page_bytes >= kPageBytesMin && page_bytes <= kPageBytes);
  ASSERT_EQ(kSpanBytes % system_page_bytes(), 0u);
  ASSERT(buckets_ != nullptr);  // at the start of the process
}

PagePool::~PagePool() {
  for (size_t i = 0; i < kBuckets; i++) {
    while (Page* page = buckets_[i]) {
      buckets_[i] = page->next_in_bucket;
      unmap_page(page->memory, page_bytes_);
      delete page;
    }
  }
  free(buckets_);
}

char* PagePool::allocate(size_t spans) {
  ASSERT(spans >= 1 && spans <= kAdjacentSpansMax);
  MutexLock lock(mutex_);
  char* memory = allocate_from_pages(spans);
  while (memory == nullptr) {
    lock.unlock();
    char* const mapped = map_aligned(page_bytes_);
    if (mapped == nullptr) return nullptr;
    poison(mapped, page_bytes_);
    auto* page = new (std::nothrow) Page{mapped, all_spans(), 0, 0, nullptr, nullptr, nullptr};
    if (page == nullptr) {
      unmap_page(mapped, page_bytes_);
      return nullptr;
    }
    lock.lock();
    add_page(page);
    memory = allocate_from_pages(spans);  // others may have been faster
  }
  unpoison(memory, spans * kSpanBytes);
  return memory;
}

char* PagePool::allocate_from_pages(size_t spans) {
  for (size_t free = spans; free <= spans_per_page_; free++) {
    const uint32_t usable = fills_[free].stretches >> spans << spans;
    if (usable == 0) continue;
    Page* page = fills_[free].lists[std::countr_zero(usable)];
    const uint64_t starts = stretches_of(page->free, spans);
    ASSERT(starts != 0);
    const auto first = static_cast<size_t>(std::countr_zero(starts));
    unlist(page);
    page->free &= ~span_bits(first, spans);
    list(page);
    clear_dirty(page, span_bits(first, spans));
    spans_free_ -= spans;
    offer_candidate(page);
    return page->memory + first * kSpanBytes;
  }
  return nullptr;
}

void PagePool::release(char* memory, size_t spans) {
  ASSERT(spans >= 1 && spans <= kAdjacentSpansMax);
  ASSERT_EQ(reinterpret_cast<uintptr_t>(memory) % kSpanBytes, 0u);
  poison(memory, spans * kSpanBytes);
  MutexLock lock(mutex_);
  Page* page = find_page(memory);
  ASSERT(page != nullptr);
  const size_t first = static_cast<size_t>(memory - page->memory) / kSpanBytes;
  ASSERT_OP(first + spans, <=, spans_per_page_);
  ASSERT_EQ(page->free & span_bits(first, spans), 0u);  // else released twice
  unlist(page);
  page->free |= span_bits(first, spans);
  list(page);
  mark_dirty(page, span_bits(first, spans));
  spans_free_ += spans;
}

size_t PagePool::mapped_bytes() const {
  MutexLock lock(mutex_);
  return pages_ * page_bytes_;
}

size_t PagePool::free_bytes() const {
  MutexLock lock(mutex_);
  return spans_free_ * kSpanBytes;
}

size_t PagePool::dirty_bytes() const {
  MutexLock lock(mutex_);
  return spans_dirty_ * kSpanBytes;
}

uint64_t PagePool::pages_moved() const {
  MutexLock lock(mutex_);
  return pages_moved_;
}

void PagePool::trim() {
  for (;;) {
    Page* page;
    {
      MutexLock lock(mutex_);
      page = fills_[spans_per_page_].lists[kAdjacentSpansMax];
      if (page == nullptr || page->next == nullptr) return;
      remove_page(page);
    }
    if (unmap_page(page->memory, page_bytes_)) {
      delete page;
      continue;
    }
    // Unmapping in the middle can fail for want of memory maps: keep it.
    poison(page->memory, page_bytes_);
    MutexLock lock(mutex_);
    add_page(page);
    return;
  }
}

void PagePool::tick() {
  const int64_t deadline_us = monotonic_clock_us() + kTendUs;
  for (Sheets& each : sheets_) each.purge(deadline_us);
  MutexLock lock(mutex_);
  ticks_++;
  purge_decayed(deadline_us, false);
  move_full_page();
}

void PagePool::relieve() {
  MutexLock lock(mutex_);
  purge_decayed(monotonic_clock_us() + kRelieveUs, true);
}

// This also breaks up huge pages for a few spans.
void PagePool::purge_dirty(size_t kept) {
  const int64_t deadline_us = monotonic_clock_us() + kTendUs;
  if (dirty_sheet_bytes() > kept) {
    for (Sheets& each : sheets_) each.purge(deadline_us);
  }
  MutexLock lock(mutex_);
  while (spans_dirty_ * kSpanBytes > kept) {
    Page* const page = dirty_first_;
    const uint64_t spans = page->dirty;
    clear_dirty(page, spans);
    purge_spans(page, spans);
    if (monotonic_clock_us() >= deadline_us) return;
  }
}

// -- sheets

Sheets& PagePool::sheets(size_t bytes) {
  const size_t index = std::ranges::find(sheets_, bytes, &Sheets::sheet_bytes) - sheets_.begin();
  ASSERT_OP(index, <, sheets_.size());
  return sheets_[index];
}

size_t PagePool::dirty_sheet_bytes() const {
  size_t bytes = 0;
  for (const Sheets& each : sheets_) bytes += each.dirty_bytes();
  return bytes;
}

void PagePool::set_hollow(char* span, bool hollow) {
  MutexLock lock(mutex_);
  Page* const page = find_page(span);
  const uint64_t bit = span_bits(static_cast<size_t>(span - page->memory) / kSpanBytes, 1);
  page->hollow = hollow ? page->hollow | bit : page->hollow & ~bit;
  offer_candidate(page);
  if (!hollow || !std::exchange(page->huge, false)) return;
  lock.unlock();
  madvise(page->memory, page_bytes_, MADV_NOHUGEPAGE);  // the caller's span keeps the page mapped
}

// -- memory that is given back

void PagePool::mark_dirty(Page* page, uint64_t spans) {
  if (page->dirty == 0) {
    page->looked_at = ticks_;
    queue_dirty(page);
  }
  page->dirty |= spans;
  spans_dirty_ += static_cast<size_t>(std::popcount(spans));
  note_surplus();
}

void PagePool::clear_dirty(Page* page, uint64_t spans) {
  spans &= page->dirty;
  if (spans == 0) return;
  spans_dirty_ -= static_cast<size_t>(std::popcount(spans));
  page->dirty &= ~spans;
  page->decayed &= ~spans;
  if (page->dirty == 0) unqueue_dirty(page);
  note_surplus();
}

void PagePool::queue_dirty(Page* page) {
  page->previous_dirty = dirty_last_;
  page->next_dirty = nullptr;
  (dirty_last_ == nullptr ? dirty_first_ : dirty_last_->next_dirty) = page;
  dirty_last_ = page;
}

void PagePool::unqueue_dirty(Page* page) {
  Page* const previous = page->previous_dirty;
  Page* const next = page->next_dirty;
  (previous == nullptr ? dirty_first_ : previous->next_dirty) = next;
  (next == nullptr ? dirty_last_ : next->previous_dirty) = previous;
}

// Returns the spans whose memory is to go back now.
uint64_t PagePool::look_at_dirty(Page* page, bool hurry) {
  const bool keeps = page->huge && page->free_count() < spans_per_page_ / kHugeFreeShare;
  const uint64_t due = keeps ? 0 : hurry ? page->dirty : page->decayed;
  page->decayed = page->dirty;
  page->looked_at = ticks_;
  unqueue_dirty(page);
  queue_dirty(page);
  clear_dirty(page, due);
  return due;
}

void PagePool::note_surplus() {
  const size_t used = pages_ * spans_per_page_ - spans_free_;
  const bool surplus = spans_dirty_ > std::max(kDirtyBytesMax / kSpanBytes, used / 20);
  if (surplus != has_surplus()) has_surplus_.store(surplus, std::memory_order_relaxed);
}

void PagePool::purge_decayed(int64_t deadline_us, bool only_surplus) {
  int fruitless = 0;
  while (Page* const page = dirty_first_) {
    const bool hurry = has_surplus();
    if (!hurry && (only_surplus || ticks_ - page->looked_at < kTicksBetweenLooks)) return;
    const uint64_t due = look_at_dirty(page, hurry);
    if (due == 0) {
      if (hurry && ++fruitless == kFruitlessLooksMax) return;
      continue;
    }
    purge_spans(page, due);
    if (!only_surplus) {  // The caller is tick(), on the main thread.
      mutex_.unlock();
      yield_core();
      mutex_.lock();
    }
    if (monotonic_clock_us() >= deadline_us) return;
  }
}

void PagePool::purge_spans(Page* page, uint64_t spans) {
  const bool huge = std::exchange(page->huge, false);
  // Nobody may take the spans meanwhile, nor unmap the page.
  unlist(page);
  page->free &= ~spans;
  list(page);
  mutex_.unlock();
  purge(page->memory, page_bytes_, spans, huge);
  mutex_.lock();
  unlist(page);
  page->free |= spans;
  list(page);
}

// -- huge pages

void PagePool::move_full_page() {
  if (backoff_ticks_ > 0) {
    backoff_ticks_--;
    return;
  }
  if (candidates_ == nullptr) return;
  mutex_.unlock();
  const bool allowed = allows_huge_pages(huge_pages_);
  mutex_.lock();
  if (!allowed) {
    backoff_ticks_ = kTicksBeforeMove;  // the setting may change
    return;
  }
  for (Page *page = candidates_, *next = nullptr; page != nullptr; page = next) {
    next = page->next_candidate;
    if (page->is_full() && ticks_ - page->full_at < kTicksBeforeMove) continue;
    drop_candidate(page);
    if (!page->is_full()) continue;  // it will be one again
    page->huge = true;
    char* const memory = page->memory;
    mutex_.unlock();
    const int64_t begin_us = monotonic_clock_us();
    move_to_huge_pages(memory, page_bytes_);  // were it unmapped meanwhile: advice about nothing
    mutex_.lock();
    backoff_ticks_ = (monotonic_clock_us() - begin_us) * kMovesShare / kTickUs;
    pages_moved_++;
    return;
  }
}

void PagePool::offer_candidate(Page* page) {
  if (!page->is_full() || page->huge || page->candidate || page_bytes_ < huge_page_bytes()) return;
  page->candidate = true;
  page->full_at = ticks_;
  page->next_candidate = candidates_;
  candidates_ = page;
}

void PagePool::drop_candidate(Page* page) {
  Page** link = &candidates_;
  while (*link != page) link = &(*link)->next_candidate;
  *link = page->next_candidate;
  page->candidate = false;
}

PagePool::Page* PagePool::find_page(const char* memory) const {
  const auto base = reinterpret_cast<uintptr_t>(memory) & ~(page_bytes_ - 1);
  Page* page = buckets_[reinterpret_cast<uintptr_t>(memory) / page_bytes_ % kBuckets];
  while (page != nullptr && reinterpret_cast<uintptr_t>(page->memory) != base) {
    page = page->next_in_bucket;
  }
  return page;
}

void PagePool::add_page(Page* page) {
  ASSERT_EQ(page->free, all_spans());
  Page*& bucket = buckets_[reinterpret_cast<uintptr_t>(page->memory) / page_bytes_ % kBuckets];
  page->next_in_bucket = bucket;
  bucket = page;
  list(page);
  pages_++;
  spans_free_ += spans_per_page_;
}

void PagePool::remove_page(Page* page) {
  ASSERT_EQ(page->free, all_spans());
  Page** link = &buckets_[reinterpret_cast<uintptr_t>(page->memory) / page_bytes_ % kBuckets];
  while (*link != page) link = &(*link)->next_in_bucket;
  *link = page->next_in_bucket;
  unlist(page);
  if (page->candidate) drop_candidate(page);
  clear_dirty(page, page->dirty);
  pages_--;
  spans_free_ -= spans_per_page_;
}

void PagePool::list(Page* page) {
  page->filed_free = static_cast<uint8_t>(page->free_count());
  page->filed_stretch = static_cast<uint8_t>(longest_stretch(page->free));
  Fill& fill = fills_[page->filed_free];
  Page*& head = fill.lists[page->filed_stretch];
  page->previous = nullptr;
  page->next = head;
  if (head != nullptr) head->previous = page;
  head = page;
  fill.stretches |= uint32_t{1} << page->filed_stretch;
}

void PagePool::unlist(Page* page) {
  Fill& fill = fills_[page->filed_free];
  Page*& head = fill.lists[page->filed_stretch];
  if (page->next != nullptr) page->next->previous = page->previous;
  if (page->previous != nullptr) {
    page->previous->next = page->next;
  } else {
    ASSERT(head == page);
    head = page->next;
  }
  if (head == nullptr) fill.stretches &= ~(uint32_t{1} << page->filed_stretch);
}

}  // namespace cobnut
