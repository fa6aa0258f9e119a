// The cursors of FT.AGGREGATE. A cursor holds its rows and no snapshot, so it delays no merge. It
// belongs to its user, counts under maxmemory, and ends with its index. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "memory/budget.h"
#include "search/aggregate/aggregate.h"

namespace cobnut::indexing {

class Cursors {
 public:
  static constexpr size_t kOfIndexMax = 128;
  static constexpr size_t kBytesMax = size_t{256} << 20;  // of all together
  static constexpr int64_t kIdleMsMax = 300'000;

  struct Owner {
    std::string index, user;
    bool operator==(const Owner&) const = default;
  };
  struct Page {
    search::Table table;
    size_t first, count;
    int64_t cursor;  // 0: this is the last page
  };

  explicit Cursors(MemoryBudget& memory) : memory_(memory) {}

  // Returns the id. Times are monotonic.
  Result<int64_t> open(Owner owner, const search::Table& table,
                       const search::CursorOptions& options, int64_t now_ms);
  // `count` 0: as many rows as before. Nothing: this owner has no such cursor.
  std::optional<Page> read(const Owner& owner, int64_t id, size_t count, int64_t now_ms);
  bool close(const Owner& owner, int64_t id);
  void close_all(Bytes index);
  void tend(int64_t now_ms);  // closes the idle ones, and frees the rows of the closed

  size_t count() const;
  size_t count_of(Bytes index) const;

 private:
  struct Cursor {
    Owner owner;
    search::Table table;
    size_t next, count;
    int64_t idle_ms_max, used_ms;
  };
  using All = std::map<int64_t, Cursor>;

  All::iterator erase(All::iterator at) NEEDS(mutex_);
  size_t count_locked(Bytes index) const NEEDS(mutex_);

  MemoryBudget& memory_;
  mutable Mutex mutex_;
  All cursors_ GUARDED_BY(mutex_);
  std::vector<search::Table> closed_ GUARDED_BY(mutex_);  // a loop would take too long to free them
  size_t bytes_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut::indexing
