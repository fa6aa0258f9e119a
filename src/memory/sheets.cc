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
  if (resting_.empty()) {
    if (given_back_.empty()) {
      char* const span = pages_.allocate(1);
      if (span == nullptr) return nullptr;
      poison(span, kSpanBytes);
      resting_.emplace(span, all_sheets_);
    } else {
      resting_.insert(given_back_.extract(given_back_.begin()));
      pages_.set_hollow(resting_.begin()->first, false);
    }
    sheets_resting_ = std::popcount(resting_.begin()->second);
  }
  auto& [span, free] = *resting_.begin();
  char* const sheet = span + std::countr_zero(free) * sheet_bytes_;
  free &= free - 1;
  if (free == 0) resting_.erase(resting_.begin());
  sheets_resting_--;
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
  if (auto hollow = given_back_.extract(span)) {
    sheets_resting_ += std::popcount(hollow.mapped());
    resting_.insert(std::move(hollow));
    pages_.set_hollow(span, false);
  }
  uint64_t& free = resting_[span];
  ASSERT_EQ(free & bit, 0u);  // else released twice
  free |= bit;
  sheets_resting_++;
  sheets_used_--;
  if (free != all_sheets_) return;
  resting_.erase(span);
  sheets_resting_ -= std::popcount(all_sheets_);
  pages_.release(span, 1);
}

size_t Sheets::resting_bytes() const {
  const MutexLock lock(mutex_);
  return sheets_resting_ * sheet_bytes_;
}

void Sheets::give_back(int64_t deadline_us) {
  while (give_back_span() && monotonic_clock_us() < deadline_us) {
  }
}

// False: no more sheets rest than may. That is 1/128 of those in use, and always 512 KiB.
bool Sheets::give_back_span() {
  const MutexLock lock(mutex_);
  if (sheets_resting_ <= std::max(8 * kSpanBytes / sheet_bytes_, sheets_used_ / 128)) return false;
  char* const span = resting_.rbegin()->first;
  uint64_t free = resting_.rbegin()->second;
  given_back_.insert(resting_.extract(span));
  sheets_resting_ -= std::popcount(free);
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
