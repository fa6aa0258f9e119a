// The columns of the table behind a map of hashes, as the writer has last seen them. Any thread may
// use this class.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"
#include "shard/row_change.h"
#include "shard/row_origins.h"

namespace cobnut::store {

class TableColumns {
 public:
  // Returns true if the columns are known, and none has this name.
  bool lacks(Bytes field) const;
  // Returns the columns that were added at or after `loaded_ms`, a key's monotonic load time. The
  // cached key may lack them (O17). Returns nullopt if the table's columns are not known yet.
  std::optional<std::vector<std::string>> since(int64_t loaded_ms) const;
  size_t count() const { return count_.load(); }
  // Records the current columns, and returns true if they differ from the last ones.
  bool set(const std::vector<std::string>& names);
  // Returns a copy of the change without the fields whose columns were dropped, or nullptr if it
  // has no such field. The result is as if the write had come before the DROP COLUMN.
  std::shared_ptr<const RowChange> without_dropped(const RowChange& change) const;

  // A request that names an unknown field asks the writer to read the columns again. It then waits
  // until has_answered() is true for the number that ask() has returned.
  uint64_t ask() { return asked_.fetch_add(1) + 1; }
  uint64_t asked() const { return asked_.load(); }
  bool has_answered(uint64_t query) const { return answered_.load() >= query; }
  void note_answered(uint64_t query) { answered_.store(query); }

 private:
  using Names = std::set<std::string, std::less<>>;

  std::atomic<uint64_t> asked_{0}, answered_{0};
  std::atomic<size_t> count_{0};
  std::atomic<int64_t> last_added_ms_{RowOrigin::kUnknown};
  mutable Mutex mutex_;
  std::optional<Names> names_ GUARDED_BY(mutex_);
  // When each column was first seen, on the monotonic clock. The table's initial columns get -1, so
  // they predate every load. No key is loaded before the writer has read those columns (O7).
  std::map<std::string, int64_t> added_ms_ GUARDED_BY(mutex_);
  Names dropped_ GUARDED_BY(mutex_);
  mutable Names unlogged_drops_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::store
