// Logs which writes of a map were sent to the SQL database, so that the next master does not store
// them twice (O23). Only write-behind maps need this record, because a new master never sends the
// old master's write-throughs. Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "store/attempts/map_attempts.h"
#include "store/store_context.h"

namespace cobnut::store {

inline bool records_attempts(const Store& store) {
  return store.source.is_sql() && store.source.write == StoreWrite::kBehind;
}

class AttemptLog {
 public:
  AttemptLog(StoreContext& context, MapAttempts& attempts)
      : context_(context), server_(context.server), attempts_(attempts) {}

  // Loads the previous master's record of sent writes after a start or promotion. `has_all_changes`
  // says that this node has every change that the previous master has acknowledged.
  void inherit(uint64_t role_epoch, bool has_all_changes);
  // Logs which writes are being sent, unless the log already says so. Returns false if this node's
  // role has changed, or a planned failover has paused writes. Set `is_awaited` if such a failover
  // waits for the current batch to finish. The record is then logged despite the pause (O26).
  bool write(uint64_t role_epoch, bool is_awaited = false);

  // Whether the SQL table cobnut_writers, which holds the ids of committed batches, seems usable.
  bool has_table = false;

 private:
  bool is_of_last_master(const AttemptRecord& record, uint64_t role_epoch) const;
  std::string current_text() const;

  StoreContext& context_;
  Server& server_;
  MapAttempts& attempts_;
  const std::string name_ = std::string(AttemptRecord::kPrefix) + context_.store.name;
  // the record's text as last logged, or nullopt if this master has not logged it yet
  std::optional<std::string> written_;
};

}  // namespace cobnut::store
