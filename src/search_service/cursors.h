// The cursors of FT.AGGREGATE. A cursor holds no snapshot, so it delays no merge. It belongs to its
// user, counts in the QueryBudget, and ends with its index.
//
// It keeps its rows and the names of their keys, each while there is room for them. Without rows,
// each page is read from the keys. Without names, a page counts no key as used. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "memory/query_budget.h"
#include "search/aggregate/aggregate.h"

namespace cobnut::search_service {

class Cursors {
 public:
  static constexpr size_t kPerIndexMax = 128;
  // These two limits apply to all cursors together.
  static constexpr size_t kRowBytesMax = size_t{256} << 20;
  static constexpr size_t kNameBytesMax = size_t{128} << 20;
  static constexpr int64_t kIdleMsMax = 300'000;

  struct Owner {
    std::string index, user;
    bool operator==(const Owner&) const = default;
  };
  struct Contents {
    search::ResultTable table;
    std::shared_ptr<const search::Recipe> recipe = {};  // nullptr: names cannot replace the rows
    bool has_rows = true;

    size_t row_bytes() const { return has_rows ? table.bytes() : 0; }
    size_t name_bytes() const { return table.names().bytes() + (has_rows ? 0 : recipe->bytes()); }
  };
  struct Page {
    search::ResultTable table;
    size_t first, count;
    int64_t cursor;                                // 0: this is the last page
    std::shared_ptr<const search::Recipe> recipe;  // nullptr: the table has the rows
  };

  explicit Cursors(QueryBudget& budget) : memory_(budget, QueryBudget::Kind::kCursors) {}

  // Returns the id. Times are monotonic.
  Result<int64_t> open(Owner owner, const Contents& contents, const search::CursorOptions& options,
                       int64_t now_ms);
  // `count` 0: as many rows as before. Nothing: this owner has no such cursor.
  std::optional<Page> read(const Owner& owner, int64_t id, size_t count, int64_t now_ms);
  bool close(const Owner& owner, int64_t id);
  void close_all(Bytes index);
  void tick(int64_t now_ms);  // closes idle cursors, and frees the rows of closed ones

  size_t room_for_rows() const;  // in bytes
  size_t count() const;
  size_t count_of(Bytes index) const;

 private:
  struct Cursor {
    Owner owner;
    Contents contents;
    size_t next, count;
    int64_t idle_ms_max, used_ms;
  };
  using All = std::map<int64_t, Cursor>;

  Result<Contents> what_fits(Contents contents) const NEEDS(mutex_);
  All::iterator erase(All::iterator at) NEEDS(mutex_);
  size_t count_locked(Bytes index) const NEEDS(mutex_);

  mutable Mutex mutex_;
  All cursors_ GUARDED_BY(mutex_);
  std::vector<search::ResultTable> closed_
      GUARDED_BY(mutex_);  // a loop would take too long to free them
  size_t row_bytes_ GUARDED_BY(mutex_) = 0;
  size_t name_bytes_ GUARDED_BY(mutex_) = 0;
  QueryBudget::Charge memory_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::search_service
