// Reads and writes the record of one map's attempts (O23). Only a SQL map that writes behind keeps
// one, since no write-through outlasts its master. Owner: the writer's thread.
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

  // Begins a role with the record that this node has, if it can be trusted. `has_all_changes` says
  // that the node lacks none of its predecessor's acknowledged changes.
  void inherit(uint64_t role_epoch, bool has_all_changes);
  // Writes the record if it has changed. Returns false if it cannot, because the role has ended or
  // is being handed over. `is_awaited` says that a batch with a ticket asks (O26).
  bool write(uint64_t role_epoch, bool is_awaited = false);

  // Whether cobnut_writers can be used, as far as the writer knows.
  bool has_table = false;

 private:
  bool is_of_last_master(const AttemptRecord& record, uint64_t role_epoch) const;
  std::string current_text() const;
  void remove_records_of_gone_maps(Effects* effects);

  StoreContext& context_;
  Server& server_;
  MapAttempts& attempts_;
  const std::string name_ = std::string(AttemptRecord::kPrefix) + context_.store.name;
  std::optional<std::string> written_;  // It is empty until the role's first record.
};

}  // namespace cobnut::store
