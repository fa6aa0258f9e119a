// Sheets of one size. A sheet is a part of a span, and neighbouring sheets belong to any shards.
// With many shards, whole spans would leave too much unused in each. Sheets lie side by side, so
// their pages fill up, and move onto huge pages.
//
// A span goes back to the PagePool with its last sheet. The free sheets of other spans stay
// resident until purge().
//
// Any thread. Its mutex may be taken while a shard is held (I17), and before that of the PagePool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "base/mutex.h"

namespace cobnut {

class PagePool;

class Sheets {
 public:
  // REQUIRES: a span holds 2 to 32 sheets.
  Sheets(PagePool& pages, size_t sheet_bytes);

  size_t sheet_bytes() const { return sheet_bytes_; }
  char* allocate();  // at a multiple of sheet_bytes() in its span. nullptr: no memory
  void release(char* sheet);

  size_t dirty_bytes() const;  // size of the free sheets that may be resident
  // Gives back the memory of the free sheets, except for a few. Outside of any shard.
  void purge(int64_t deadline_us);

 private:
  using Spans = std::map<char*, uint64_t>;  // by address: a bit for each free sheet

  bool purge_span();

  PagePool& pages_;
  const size_t sheet_bytes_;
  const uint64_t all_sheets_;  // mask with one bit for each sheet of a span
  mutable Mutex mutex_;
  // A span without a free sheet is in neither dirty_ nor purged_.
  Spans dirty_ GUARDED_BY(mutex_);
  Spans purged_ GUARDED_BY(mutex_);
  size_t sheets_dirty_ GUARDED_BY(mutex_) = 0;
  size_t sheets_used_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut
