#include "memory/sheets.h"

#include <sys/mman.h>

#include <algorithm>
#include <bit>

#include "base/assert.h"
#include "base/clock.h"
#include "base/poison.h"
#include "memory/pages.h"
#include "memory/process_memory.h"

namespace cobnut {

Sheets::Sheets(PagePool& pages, size_t sheet_bytes)
    : pages_(pages),
      sheet_bytes_(sheet_bytes),
      all_sheets_((uint64_t{1} << kSpanBytes / sheet_bytes) - 1) {
  ASSERT(kSpanBytes / sheet_bytes >= 2 && kSpanBytes / sheet_bytes <= 32);
}

// Sheets are taken from the first spans and given back from the last.
char* Sheets::allocate() {
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  if (dirty_.empty()) {
    if (purged_.empty()) {
      char* const span = pages_.allocate(1);
      if (span == nullptr) return nullptr;
      poison(span, kSpanBytes);
      dirty_.emplace(span, all_sheets_);
    } else {
      dirty_.insert(purged_.extract(purged_.begin()));
      pages_.set_hollow(dirty_.begin()->first, false);
    }
    sheets_dirty_ = std::popcount(dirty_.begin()->second);
  }
  auto& [span, free] = *dirty_.begin();
  char* const sheet = span + std::countr_zero(free) * sheet_bytes_;
  free &= free - 1;
  if (free == 0) dirty_.erase(dirty_.begin());
  sheets_dirty_--;
  sheets_used_++;
  unpoison(sheet, sheet_bytes_);
  return sheet;
}

void Sheets::release(char* sheet) {
  const size_t offset = reinterpret_cast<uintptr_t>(sheet) % kSpanBytes;
  char* const span = sheet - offset;
  const uint64_t bit = uint64_t{1} << offset / sheet_bytes_;
  poison(sheet, sheet_bytes_);
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  if (auto hollow = purged_.extract(span)) {
    sheets_dirty_ += std::popcount(hollow.mapped());
    dirty_.insert(std::move(hollow));
    pages_.set_hollow(span, false);
  }
  uint64_t& free = dirty_[span];
  ASSERT_EQ(free & bit, 0u);  // else released twice
  free |= bit;
  sheets_dirty_++;
  sheets_used_--;
  if (free != all_sheets_) return;
  dirty_.erase(span);
  sheets_dirty_ -= std::popcount(all_sheets_);
  pages_.release(span, 1);
}

size_t Sheets::dirty_bytes() const {
  const MutexLock lock(mutex_);
  return sheets_dirty_ * sheet_bytes_;
}

void Sheets::purge(int64_t deadline_us) {
  while (purge_span() && monotonic_clock_us() < deadline_us) {
  }
}

// False: the dirty sheets are within their limit, which is 1/128 of those in use, and at least 512
// KiB.
bool Sheets::purge_span() {
  const MutexLock lock(mutex_);
  if (sheets_dirty_ <= std::max(8 * kSpanBytes / sheet_bytes_, sheets_used_ / 128)) return false;
  char* const span = dirty_.rbegin()->first;
  uint64_t free = dirty_.rbegin()->second;
  purged_.insert(dirty_.extract(span));
  sheets_dirty_ -= std::popcount(free);
  pages_.set_hollow(span, true);
  const size_t page = system_page_bytes();
  while (free != 0) {
    const int first = std::countr_zero(free), after = first + std::countr_one(free >> first);
    const size_t begin = (first * sheet_bytes_ + page - 1) / page * page;
    const size_t end = after * sheet_bytes_ / page * page;
    if (begin < end) madvise(span + begin, end - begin, MADV_DONTNEED);
    free = free >> after << after;
  }
  return true;
}

}  // namespace cobnut
