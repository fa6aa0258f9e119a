// The stores whose keys an index may cover. The index has only those of their rows that are in
// memory, which are all in a mirror. Any thread.
#pragma once

#include <algorithm>
#include <vector>

#include "executor/stores/query_gate.h"
#include "search/schema/definition.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut::search_service {

inline std::vector<StorePointer> covered_stores(const Server& server,
                                                const search::Definition& definition) {
  if (!server.write_guards.has(WriteGuard::kStores)) return {};
  std::vector<StorePointer> stores = server.stores.all();
  std::erase_if(stores, [&](const StorePointer& store) {
    return std::ranges::none_of(definition.prefixes,
                                [&](Bytes prefix) { return may_cover(prefix, *store); });
  });
  return stores;
}

}  // namespace cobnut::search_service
