#include "store/writer/other_writers.h"

#include <algorithm>

namespace cobnut::store {

void OtherWriters::publish(uint64_t scanned_number) {
  for (MapWriter* map : writer_.maps) {
    const ChangeQueue::Firsts firsts = writer_.queue.firsts_of(map->number);
    map->store.progress.first_step.store(std::min(firsts.step, scanned_number + 1));
    map->store.progress.first_delete.store(std::min(firsts.deletion, scanned_number + 1));
  }
}

void OtherWriters::limit_queue() {
  awaited_.clear();
  for (MapWriter* map : writer_.maps) writer_.queue.maps[map->number].others = {};
  const MapTablePointer maps = server_.maps.table();
  for (const StorePointer& other : server_.stores.all()) {
    const MapNumber number = maps->find(other->name);
    const OutboxUsage& usage = server_.stores.outbox_of(number);
    if (other->source.write != StoreWrite::kBehind || writer_.maps[number] != nullptr ||
        usage.keys.load() == usage.set_aside.load())
      continue;
    for (MapWriter* map : writer_.maps) {
      const ForeignWaits waits = foreign_waits(map->store, *other);
      ChangeQueue::OtherWritersLimits& limits = writer_.queue.maps[map->number].others;
      if (waits.deletes)
        limits.deletes = std::min(limits.deletes, other->progress.first_step.load());
      if (waits.steps) limits.steps = std::min(limits.steps, other->progress.first_delete.load());
      if (waits.deletes || waits.steps) awaited_.push_back({map->number, other});
    }
  }
}

void OtherWriters::hurry_awaited() {
  for (const auto& [by, store] : awaited_) {
    if (!writer_.queue.maps[by].others.has_waited) continue;
    store->progress.is_awaited.store(true);
    store->wake();
  }
}

const Store* OtherWriters::awaited_by(MapNumber map) const {
  const auto found = std::ranges::find(awaited_, map, &Awaited::by);
  const bool waits = found != awaited_.end() && writer_.queue.maps[map].others.has_waited;
  return waits ? found->store.get() : nullptr;
}

}  // namespace cobnut::store
