#include "store/map_relations.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "store_protocol/store_protocol.h"

namespace cobnut::store {
namespace {

using Tables = std::vector<std::string>;

bool is_any_table(const Tables& tables) { return tables.size() == 1 && tables[0] == kAnyTable; }

bool have_common_table(const Tables& some, const Tables& others) {
  if (is_any_table(some) || is_any_table(others)) return !some.empty() && !others.empty();
  return std::ranges::any_of(
      some, [&](const std::string& table) { return std::ranges::binary_search(others, table); });
}

struct CatalogedMap {
  MapNumber number;
  const Store* store;
  std::shared_ptr<const TableCatalog> catalog;
  bool was_opened;

  // Returns true if the map's option `triggers = "own-row"` promises that triggers change only the
  // written row. The option is ignored for a view, for user-written SQL, and if the database does
  // not show the table's triggers.
  bool stamps_row() const {
    return catalog->has_code && store->source.triggers == StoreTriggers::kOwnRow &&
           !is_any_table(catalog->tables);
  }
  bool runs_code(OutboxStep::Kind kind) const {
    return (catalog->has_code && !stamps_row()) ||
           (kind == OutboxStep::Kind::kDelete && is_any_table(catalog->reached));
  }
  bool shares_rows_with(const CatalogedMap& other) const {
    return number != other.number && store->source.strips_prefix &&
           other.store->source.strips_prefix &&
           have_common_table(catalog->tables, other.catalog->tables);
  }
  bool reaches(const CatalogedMap& other) const {
    return runs_code(OutboxStep::Kind::kDelete) || shares_rows_with(other) ||
           have_common_table(other.catalog->tables, catalog->reached);
  }
  bool is_related_to(const CatalogedMap& other) const {
    return reaches(other) || other.reaches(*this) ||
           have_common_table(other.catalog->tables, catalog->related) ||
           have_common_table(catalog->tables, other.catalog->related);
  }
};

// Records which writes of the map `later` must wait for which writes of the map `earlier`. If
// `earlier` has never connected, its table may not exist, so its writes may never finish. In that
// case, the only writes of `later` that wait are deletes that could cascade to that table.
void relate(const CatalogedMap& later, const CatalogedMap& earlier, MapRelations& relations) {
  using enum OutboxStep::Kind;
  const bool is_related = later.is_related_to(earlier), shares = later.shares_rows_with(earlier);
  relations.reached[later.number][earlier.number] = later.reaches(earlier);
  for (const OutboxStep::Kind own : {kPlain, kStructural, kDelete}) {
    for (const OutboxStep::Kind its : {kPlain, kStructural, kDelete}) {
      const bool may_depend = later.runs_code(own) || earlier.runs_code(its) || shares ||
                              (own != kPlain && its != kPlain && is_related);
      relations.awaited[lane_of(later.number, own)][lane_of(earlier.number, its)] =
          (may_depend && earlier.was_opened) || (own == kDelete && later.reaches(earlier));
    }
  }
}

}  // namespace

// Only SQL stores get relations. In any other store, the writes of different keys are independent.
MapRelations MapRelations::of(const std::array<Store*, kMapNumbers>& stores) {
  std::vector<CatalogedMap> maps;
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    if (stores[map] == nullptr || !stores[map]->source.is_sql()) continue;
    auto catalog = stores[map]->catalog();
    maps.push_back({map, stores[map], catalog ? catalog : std::make_shared<const TableCatalog>(),
                    catalog != nullptr});
  }
  MapRelations relations;
  for (const CatalogedMap& map : maps) {
    for (const CatalogedMap& other : maps) relate(map, other, relations);
    const bool is_linked = std::ranges::any_of(maps, [&](const CatalogedMap& other) {
      return map.shares_rows_with(other) ||
             have_common_table(map.catalog->tables, other.catalog->related);
    });
    TableTraits& table = stores[map.number]->table;
    table.is_linked.store(is_linked || !map.catalog->related.empty());
    table.stamps_row.store(map.stamps_row());
    table.writes_run_code.store(map.runs_code(OutboxStep::Kind::kStructural));
    table.deletes_run_code.store(map.runs_code(OutboxStep::Kind::kDelete));
    table.cascades.store(relations.reached[map.number].any());
  }
  return relations;
}

// Returns which writes of `own` must wait for writes of `other`. Until `other` has connected, its
// schema is unknown, so the two tables are assumed to be related, unless the store of `other` is
// down.
//
// The result's `steps` makes every write of `own` wait for earlier deletes of `other`. Triggers do
// not set it. A trigger may change any table, so all maps would have to wait, and one locked row
// would stall both writer threads.
ForeignWaits foreign_waits(const Store& own, const Store& other) {
  const CatalogedMap later{1, &own, own.catalog()}, earlier{2, &other, other.catalog()};
  if (later.catalog == nullptr || own.source.kind != other.source.kind) return {};
  if (earlier.catalog == nullptr) {
    const bool cascades =
        later.runs_code(OutboxStep::Kind::kDelete) || !later.catalog->reached.empty();
    return {.deletes = cascades && other.write_outage().empty(),
            .steps = !later.catalog->related.empty() && other.stats().is_up,
            .reaches = cascades};
  }
  if (!own.shares_database_with(other)) return {};
  const bool is_known =
      !is_any_table(earlier.catalog->reached) && !is_any_table(later.catalog->tables);
  return {
      .deletes = later.reaches(earlier),
      .steps = is_known && (have_common_table(later.catalog->tables, earlier.catalog->reached) ||
                            later.shares_rows_with(earlier)),
      .reaches = later.reaches(earlier),
      .has_foreign_key = have_common_table(earlier.catalog->tables, later.catalog->reached) &&
                         have_common_table(earlier.catalog->tables, later.catalog->related) &&
                         have_common_table(later.catalog->tables, earlier.catalog->related)};
}

bool may_be_same_table(const TableCatalog& one, const TableCatalog& other) {
  return have_common_table(one.tables, other.tables);
}

}  // namespace cobnut::store
