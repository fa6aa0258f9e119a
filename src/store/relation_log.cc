#include "store/relation_log.h"

#include <utility>

#include "base/log.h"
#include "base/text.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store {
namespace {

void add_name(std::string& names, const Store& store) {
  names += (names.empty() ? "'" : ", '") + printable(store.name) + "'";
}

}  // namespace

void log_relations(const Server& server, const Store& store,
                   const std::array<Store*, kMapNumbers>& stores,
                   const std::bitset<kMapNumbers>& reached, std::string& logged) {
  if (store.catalog() == nullptr) return;
  std::string awaited, apart;
  bool is_unsafe = false;
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    if (!reached[map] || stores[map]->catalog() == nullptr) continue;
    add_name(awaited, *stores[map]);
    is_unsafe |= stores[map]->source.write == StoreWrite::kBehind && server.cluster.shows_slots();
  }
  for (const StorePointer& other : server.stores.all()) {
    if (other->writes() && other->marks != store.marks && other->shares_database_with(store) &&
        store.table.is_linked.load())
      add_name(apart, *other);
  }
  if (const std::string now = awaited + "\n" + apart; std::exchange(logged, now) == now) return;
  const std::string name = printable(store.name);
  if (!awaited.empty()) {
    (is_unsafe ? log::warning : log::info)(
        "store", "deletes of map '%s' wait for earlier writes of %s%s", name.c_str(),
        awaited.c_str(),
        is_unsafe ? ", but only on their own node. A cascade can destroy a write-behind of another "
                    "node, so use write-through for these maps"
                  : "");
  }
  if (apart.empty()) return;
  log::warning("store",
               "the writes of map '%s' keep no order with those of %s in the same database, except "
               "that of deletes. Give these maps the same store-address, credentials and "
               "store-writer",
               name.c_str(), apart.c_str());
}

}  // namespace cobnut::store
