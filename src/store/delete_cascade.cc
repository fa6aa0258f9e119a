#include "store/delete_cascade.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/store_protocol.h"
#include "base/text.h"
#include "server_state/server.h"

namespace cobnut::store {
namespace {

std::string database_of(const Store& store) {
  const auto catalog = store.catalog();
  return catalog ? catalog->database : "";
}

bool is_any_table(const std::vector<std::string>& tables) {
  return tables.size() == 1 && tables[0] == kAnyTable;
}

bool have_common_table(const std::vector<std::string>& some,
                       const std::vector<std::string>& others) {
  return std::ranges::any_of(
      some, [&](const std::string& table) { return std::ranges::binary_search(others, table); });
}

// REQUIRES: the two share a database.
bool deletes_reach(const Store& from, const Store& to) {
  const auto deleted = from.catalog(), written = to.catalog();
  if (!deleted || is_any_table(deleted->reached)) return true;
  const bool may_share_rows = &from != &to && from.source.strips_prefix && to.source.strips_prefix;
  if (!written || is_any_table(written->tables))
    return !deleted->reached.empty() || (may_share_rows && from.source.table == to.source.table);
  return have_common_table(written->tables, deleted->reached) ||
         (may_share_rows && have_common_table(written->tables, deleted->tables));
}

}  // namespace

bool DeleteCascade::may_share_database(const Store& other) const {
  const StoreSource &own = store_.source, &its = other.source;
  if (!own.is_sql() || own.kind != its.kind) return false;
  if (own.address == its.address || aliases_.contains(its.address)) return true;
  const std::string own_database = database_of(store_), its_database = database_of(other);
  return own_database.empty() || its_database.empty() || own_database == its_database;
}

std::vector<StorePointer> DeleteCascade::reached_maps() const {
  std::vector<StorePointer> maps = server_.stores.all();
  std::erase_if(maps, [this](const StorePointer& other) {
    return !other->writes() || !may_share_database(*other) || !deletes_reach(store_, *other);
  });
  return maps;
}

bool DeleteCascade::is_reached_from(const Store& other) const {
  return may_share_database(other) && deletes_reach(other, store_);
}

void DeleteCascade::refresh() {
  const std::string database = database_of(store_);
  std::set<std::string> aliases;
  for (const StorePointer& other : server_.stores.all()) {
    const std::string& address = other->source.address;
    if (aliases_.contains(address) || (!database.empty() && database == database_of(*other)))
      aliases.insert(address);
  }
  aliases_ = std::move(aliases);

  std::string names;
  bool writes_behind = false;
  for (const StorePointer& other : reached_maps()) {
    if (other->catalog() == nullptr) continue;
    names += (names.empty() ? "'" : ", '") + printable(other->name) + "'";
    writes_behind |= other->source.write == StoreWrite::kBehind;
  }
  const bool warns = writes_behind && server_.cluster.shows_slots();
  std::string line =
      "deletes of map '" + printable(store_.name) + "' wait for earlier writes of " + names;
  if (warns) {
    line +=
        ", but only on their own node. A cascade can destroy a write-behind of another node, "
        "so use write-through for these maps";
  }
  if (std::exchange(logged_, line) == line || names.empty()) return;
  warns ? log::warning("store", "%s", line.c_str()) : log::info("store", "%s", line.c_str());
}

}  // namespace cobnut::store
