// The columns of the table behind a map of hashes, as the writer has last seen them. Any thread.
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
  bool lacks(Bytes field) const;  // false also while that is not known
  std::optional<std::vector<std::string>> since(int64_t loaded_ms) const;  // Store::columns_since()
  size_t count() const { return count_.load(); }
  // True: they differ from the last ones.
  bool set(const std::vector<std::string>& names);
  // A write to a column that was dropped since counts as if it had come before that. Returns the
  // change without such fields; nullptr: it has none.
  std::shared_ptr<const RowChange> without_dropped(const RowChange& change) const;

  // Requests that name an unknown field ask for a new look.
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
  // When each was first seen, on the monotonic clock. No load comes before the first look (O7).
  std::map<std::string, int64_t> added_ms_ GUARDED_BY(mutex_);
  Names dropped_ GUARDED_BY(mutex_);
  mutable Names unlogged_drops_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::store
