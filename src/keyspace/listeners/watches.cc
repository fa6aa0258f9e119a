#include "keyspace/listeners/watches.h"

#include "keyspace/maps/map_table.h"

namespace cobnut {

// Calls f(watch) for each watch of the key, until it returns false.
template <typename F>
void WatchTable::each(int db, const Key& key, F f) {
  const auto [begin, end] = watches_.equal_range(key.position);
  for (auto at = begin; at != end; ++at) {
    if (at->second.db == db && at->second.key == key.bytes) f(at->second);
  }
}

void WatchTable::add(int db, const Key& key, const WatchMark& mark) {
  const bool exists = static_cast<bool>(keyspace_.peek(db, key));
  if (watches_.empty()) keyspace_.add_listener(this);
  watches_.emplace(key.position, Watch{db, std::string(key.bytes), exists, mark});
  count_.set(watches_.size());
}

// While CLIENT PAUSE lasts, a key that has expired is not found, and yet not removed.
void WatchTable::look(int db, const Key& key) {
  const bool exists = static_cast<bool>(keyspace_.peek(db, key));
  each(db, key, [&](Watch& watch) {
    if (watch.exists != exists) watch.mark->store(true);
  });
}

void WatchTable::remove(int db, const Key& key, const WatchMark& mark) {
  const auto [begin, end] = watches_.equal_range(key.position);
  for (auto at = begin; at != end; ++at) {
    if (at->second.mark != mark || at->second.db != db || at->second.key != key.bytes) continue;
    watches_.erase(at);
    count_.set(watches_.size());
    if (watches_.empty()) keyspace_.remove_listener(this);
    return;
  }
}

void WatchTable::mark_map(MapNumber map) {
  for (const auto& [position, watch] : watches_) {
    if (watch.db == 0 && keyspace_.map_table().match(0, watch.key) == map) watch.mark->store(true);
  }
}

void WatchTable::on_mutation(const Mutation& mutation) {
  each(mutation.db, mutation.key, [&](Watch& watch) {
    watch.exists = mutation.kind != Mutation::Kind::kRemoved;
    watch.mark->store(true);
  });
}

// As on Redis, a key that does not exist is not changed by this.
void WatchTable::on_flush(int db) {
  for (auto& [position, watch] : watches_) {
    if (watch.db != db || !watch.exists) continue;
    watch.exists = false;
    watch.mark->store(true);
  }
}

void WatchTable::on_swap(int db_a, int db_b) {
  for (auto& [position, watch] : watches_) {
    if (watch.db != db_a && watch.db != db_b) continue;
    const int other = watch.db == db_a ? db_b : db_a;
    const bool comes = static_cast<bool>(keyspace_.peek(other, Key(watch.key, position)));
    if (watch.exists || comes) watch.mark->store(true);
    watch.exists = comes;
  }
}

}  // namespace cobnut
