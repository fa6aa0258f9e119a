// Works out which SQL writes must wait for which, from the tables' foreign keys and triggers. For
// example, the insert of an order waits for the insert of its customer (src/store/WRITES.md).
// Tables whose foreign keys are unknown count as related. Owner: the writer's thread.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>

#include "server_state/store.h"

namespace cobnut::store {

// A lane is a queue of one map's pending writes of one kind: plain, structural or delete. A
// structural write may insert a row, or changes a column of a foreign or unique key.
constexpr size_t kLanesOfMap = 3, kLanes = kMapNumbers * kLanesOfMap;
using Lanes = std::bitset<kLanes>;

inline size_t lane_of(MapNumber map, OutboxStep::Kind kind) {
  if (kind == OutboxStep::Kind::kUnordered) kind = OutboxStep::Kind::kStructural;
  return map * kLanesOfMap + static_cast<size_t>(kind);
}

struct MapRelations {
  // Computes the relations among `stores`, which has nullptr for the maps of other writer threads.
  // It also updates each SQL store's TableTraits.
  static MapRelations of(const std::array<Store*, kMapNumbers>& stores);

  // If awaited[a][b] is set, a write in queue `a` waits for all earlier writes in queue `b`.
  std::array<Lanes, kLanes> awaited;
  // reached[customers][orders] is set if deleting a customer can change or delete rows of orders.
  std::array<std::bitset<kMapNumbers>, kMapNumbers> reached;
};

// Orders the writes of two maps that have different writer threads (O27). In the examples below,
// deleting a customer cascades to orders. foreign_waits(customers, orders) then sets `deletes`, and
// foreign_waits(orders, customers) sets `steps`.
struct ForeignWaits {
  bool deletes = false;  // Deleting a customer waits for earlier writes of orders.
  bool steps = false;    // Writing an order waits for earlier deletes of customers.
  // `reaches` says that deleting a customer may change orders in any way, such as by a trigger.
  // `has_foreign_key` says that it may do so through a foreign key.
  bool reaches = false, has_foreign_key = false;
};
ForeignWaits foreign_waits(const Store& own, const Store& other);

bool may_be_same_table(const TableCatalog& one, const TableCatalog& other);

}  // namespace cobnut::store
