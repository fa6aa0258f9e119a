// Saves the SQL types of a map's columns in the replicated metadata record "columns:MAP", where
// search indexes read them (X10). So the types survive a restart or a failover. Only maps that
// mirror a whole table or have a search index need them.
//
// A map's loader threads share one TypeKeeper. After each load it sends one TYPES request, which
// the child process cobnut-store answers from its cache.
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

  // Records the column types that the link's last load has seen. Call it before the rows of that
  // load are handed out, so that no row is in memory before the indexes have its types.
  void check_after_load(StoreLink& link);
  // Asks the database for the column types if they may be outdated, as after a start or a
  // promotion. A load would also find them, but the next load may be far off.
  void refresh_if_due(StoreLink& link);

 private:
  // Three counters: how often the node's role has changed, the replicated metadata was cleared, and
  // the mirrored table was invalidated. When one changes, the column types are recorded again.
  using Era = std::array<uint64_t, 3>;

  bool is_wanted() const;
  Era current_era() const;
  void keep(const std::string& encoded, const Era& era) NEEDS(mutex_);

  StoreContext& context_;
  // The mutex is held from asking for the column types until they are recorded, so that an older
  // answer cannot overwrite a newer one.
  Mutex mutex_;
  std::string kept_ GUARDED_BY(mutex_);
  Era era_ GUARDED_BY(mutex_){};
  // whether the types were recorded only in memory and not in the AOF, as during a write pause
  bool is_unlogged_ GUARDED_BY(mutex_) = false;
  int64_t retry_ms_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut::store
