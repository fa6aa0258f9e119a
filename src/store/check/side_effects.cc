#include "store/check/side_effects.h"

#include <algorithm>
#include <set>
#include <vector>

#include "base/log.h"
#include "base/mutex.h"
#include "base/text.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut::store {
namespace {

bool names_any_table(const std::vector<std::string>& tables) {
  return std::ranges::count(tables, kAnyTable) > 0;
}

bool are_in_one_database(const MapAndCatalog& a, const MapAndCatalog& b) {
  return a.map.store.kind == b.map.store.kind &&
         (a.map.store.address == b.map.store.address ||
          (a.catalog && b.catalog && !a.catalog->database.empty() &&
           a.catalog->database == b.catalog->database));
}

std::string bare_table_name(Bytes table) {
  std::string name = to_lower(table.substr(table.rfind('.') + 1));
  std::erase(name, '"');
  return name;
}

// Returns true if the table of the map `target` may be in `reached`, the tables that a cascading
// delete changes. A read-only map has no schema data (`catalog`), so only table names are compared.
bool cascade_reaches(const std::vector<std::string>& reached, const MapAndCatalog& target) {
  const StoreSource& store = target.map.store;
  if (!store.load_sql.empty() || (target.catalog && names_any_table(target.catalog->tables)))
    // The target's table is unknown, so any cascade may reach it. With MySQL, `reached` has one
    // entry even without a cascade: a placeholder for the tables of other schemas.
    return reached.size() > (store.kind == "mysql" ? 1 : 0);
  return std::ranges::any_of(reached, [&](const std::string& table) {
    return target.catalog ? std::ranges::count(target.catalog->tables, table) > 0
                          : bare_table_name(table) == bare_table_name(store.table);
  });
}

// Returns true if a write to the map `writer` may change rows of the map `target`, by a cascade, a
// trigger or custom SQL. A map with custom SQL, or whose database user cannot list triggers, is
// assumed not to affect itself. Otherwise every such map would get a warning.
bool writes_may_change(const MapAndCatalog& writer, const MapAndCatalog& target) {
  const StoreSource& store = writer.map.store;
  if (store.write == StoreWrite::kNone || !writer.catalog || !are_in_one_database(writer, target))
    return false;
  const TableCatalog& catalog = *writer.catalog;
  if (&writer == &target && (names_any_table(catalog.tables) || !store.delete_sql.empty()))
    return false;
  return catalog.has_code || names_any_table(catalog.reached) ||
         cascade_reaches(catalog.reached, target);
}

}  // namespace

std::map<std::string, std::string> side_effect_warnings(std::span<const MapAndCatalog> maps) {
  std::map<std::string, std::string> warnings;
  for (const MapAndCatalog& target : maps) {
    const MapDefinition& map = target.map;
    if (!map.store.is_sql() || map.store.follows || map.ttl_ms > 0) continue;
    const auto writer = std::ranges::find_if(
        maps, [&](const MapAndCatalog& each) { return writes_may_change(each, target); });
    if (writer == maps.end()) continue;
    warnings[map.name] = "map '" + printable(map.name) +
                         "' may serve old rows, because a write to map '" +
                         printable(writer->map.name) +
                         "' may change them by a cascade, a trigger or SQL of your own; set ttl" +
                         (map.store.kind == "mysql" ? "" : " or follow");
  }
  return warnings;
}

void log_side_effects(const Server& server) {
  const auto table = server.maps.table();
  std::vector<MapAndCatalog> maps;
  for (const StorePointer& store : server.stores.all()) {
    const MapNumber number = table->find(store->name);
    if (number == kNoMap) continue;
    maps.push_back(
        {{.name = store->name, .ttl_ms = (*table)[number].ttl_ms, .store = store->source},
         store->catalog()});
  }
  static Mutex mutex;
  static std::set<std::string> warned;
  const MutexLock lock(mutex);
  for (const auto& [name, warning] : side_effect_warnings(maps)) {
    if (warned.insert(name).second) log::warning("store", "{}", warning);
  }
}

}  // namespace cobnut::store
