// Keeps the types of a map's columns in the replica set record "columns:MAP", from which the search
// indexes take them (X10). So they outlast a restart, and a promoted replica has them already.
// It works for a mirror, and for another map once an index covers it.
//
// The loader threads of the map share it. Cost: one request to cobnut-store after each query, which
// does not reach the database.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "base/mutex.h"
#include "store/store_context.h"
#include "store/store_link.h"

namespace cobnut::store {

class TypeKeeper {
 public:
  explicit TypeKeeper(StoreContext& context) : context_(context) {}

  // Call it before the rows of the link's last load are handed out. So no row is in memory before
  // the indexes have its types.
  void check_after_load(StoreLink& link);
  // Asks the database after a start, a promotion or a reset, since those may bring no load.
  void refresh_if_due(StoreLink& link);

 private:
  // The role epoch, the clears of the records, and the resets of a mirror.
  using Era = std::array<uint64_t, 3>;

  bool is_wanted() const;
  Era current_era() const;
  void keep(const std::string& encoded, const Era& era) NEEDS(mutex_);

  StoreContext& context_;
  Mutex mutex_;  // It is held from a question to its record, so that no older answer comes last.
  std::string kept_ GUARDED_BY(mutex_);
  Era era_ GUARDED_BY(mutex_){};
  bool is_unlogged_ GUARDED_BY(mutex_) = false;  // the record was set while writes were paused
  int64_t retry_ms_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut::store
