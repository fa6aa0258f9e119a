// Which steps of the maps that share a writer wait for which (src/store/WRITES.md), as their
// catalogs say. What a catalog does not tell counts as related. Owner: the writer's thread.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>

#include "server_state/stores.h"

namespace cobnut::store {

// A lane has the steps of one map that are of one kind.
constexpr size_t kLanesOfMap = 3, kLanes = kMapNumbers * kLanesOfMap;
using Lanes = std::bitset<kLanes>;

inline size_t lane_of(MapNumber map, OutboxStep::Kind kind) {
  if (kind == OutboxStep::Kind::kUnordered) kind = OutboxStep::Kind::kStructural;
  return map * kLanesOfMap + static_cast<size_t>(kind);
}

struct MapRelations {
  // Also tells each store what it must know to merge changes. nullptr: the map has another writer.
  static MapRelations of(const std::array<Store*, kMapNumbers>& stores);

  std::array<Lanes, kLanes> awaited;  // the lanes whose earlier steps a step of this lane waits for
  std::array<std::bitset<kMapNumbers>, kMapNumbers> reached;  // by a delete in this map
};

}  // namespace cobnut::store
