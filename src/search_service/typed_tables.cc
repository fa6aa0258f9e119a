#include "search_service/typed_tables.h"

#include <algorithm>
#include <functional>

#include "base/clock.h"

namespace cobnut::search_service {

std::vector<search::TypedTable> typed_tables(const Server& server) {
  std::vector<search::TypedTable> tables;
  for (const auto& [name, text] : server.replica_set_records.all(kColumnsRecordPrefix)) {
    const StorePointer store = server.stores.find(Bytes(name).substr(kColumnsRecordPrefix.size()));
    std::optional<TypedColumns> columns = decode_columns(text);
    if (store == nullptr || !store->has_typed_columns() || !columns) continue;
    const Bytes prefix = prefix_of_map(store->name);
    tables.push_back({std::string(prefix), store->source.strips_prefix ? prefix.size() : 0,
                      std::move(*columns)});
  }
  std::ranges::stable_sort(tables, std::greater(),
                           [](const search::TypedTable& table) { return table.prefix.size(); });
  return tables;
}

void await_types(SearchTask& task, const search::Definition& definition,
                 std::span<const StorePointer> stores) {
  constexpr int64_t kTypesMostMs = 2000;
  if (stores.empty() || definition.on != search::KeyType::kHash || !task.may_yield() ||
      task.server.replication.is_replica.load())
    return;
  const int64_t now_ms = monotonic_clock_ms();
  const int64_t until_ms = now_ms + std::min(kTypesMostMs, (task.deadline_ms() - now_ms) / 4);
  for (const StorePointer& store : stores) {
    const auto lacks_types = [&] {
      return !store->has_asked_types.load() && store->has_typed_columns() &&
             !store->source.mirrors && store->load_outage().empty() &&
             std::ranges::count(definition.tables, prefix_of_map(store->name),
                                &search::TypedTable::prefix) == 0;
    };
    while (task.ok() && lacks_types() && monotonic_clock_ms() < until_ms) {
      store->is_indexed.store(true);
      const SignalPointer change = store->next_change();
      if (lacks_types()) task.await(WaitKind::kStore, *change, until_ms);
    }
  }
}

}  // namespace cobnut::search_service
