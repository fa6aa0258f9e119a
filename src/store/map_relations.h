// Works out which steps wait for which among the maps that share a writer (src/store/WRITES.md). It
// goes by the foreign keys and triggers in their catalogs. If a catalog does not tell whether two
// tables are related, they count as related. Owner: the writer's thread.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>

#include "server_state/stores.h"

namespace cobnut::store {

// A lane has the steps of one map that are of one kind: plain writes, structural writes or deletes.
constexpr size_t kLanesOfMap = 3, kLanes = kMapNumbers * kLanesOfMap;
using Lanes = std::bitset<kLanes>;

inline size_t lane_of(MapNumber map, OutboxStep::Kind kind) {
  if (kind == OutboxStep::Kind::kUnordered) kind = OutboxStep::Kind::kStructural;
  return map * kLanesOfMap + static_cast<size_t>(kind);
}

struct MapRelations {
  // `stores` has nullptr for each map that is not of this writer. The function also sets the
  // TableTraits of each SQL store, which decide when changes may merge.
  static MapRelations of(const std::array<Store*, kMapNumbers>& stores);

  // For each lane, the lanes whose earlier steps its own steps wait for.
  std::array<Lanes, kLanes> awaited;
  // For each map, the maps whose rows a delete in it can change.
  std::array<std::bitset<kMapNumbers>, kMapNumbers> reached;
};

// Which steps of a map wait for the earlier write-behinds of a map that has another writer (O27).
struct ForeignWaits {
  bool deletes = false;  // Its deletes wait for all of them.
  bool steps = false;    // All its steps wait for their deletes.
  // Whether its deletes may reach that map's rows, and whether they may do so without a trigger.
  bool reaches = false, has_foreign_key = false;
};
ForeignWaits foreign_waits(const Store& own, const Store& other);

bool may_be_same_table(const TableCatalog& one, const TableCatalog& other);

}  // namespace cobnut::store
