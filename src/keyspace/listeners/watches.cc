#include "keyspace/listeners/watches.h"

#include <utility>

#include "keyspace/maps/map_table.h"

namespace cobnut {

void WatchTable::WatchedKey::mark() {
  for (const WatchMark& each : unmarked) each->store(true);
  marked.merge(unmarked);
}

void WatchTable::WatchedKey::set_exists(bool now_exists) {
  if (std::exchange(exists, now_exists) != now_exists) mark();
}

WatchTable::Keys::iterator WatchTable::find(int db, const Key& key) {
  const auto [begin, end] = keys_.equal_range(key.position);
  for (auto at = begin; at != end; ++at) {
    if (at->second.db == db && at->second.name == key.bytes) return at;
  }
  return keys_.end();
}

bool WatchTable::add(int db, const Key& key, const WatchMark& mark) {
  const bool exists = static_cast<bool>(keyspace_.peek(db, key));
  if (keys_.empty()) keyspace_.add_listener(this);
  auto at = find(db, key);
  if (at == keys_.end())
    at = keys_.emplace(key.position, WatchedKey{db, std::string(key.bytes), exists});
  WatchedKey& watched = at->second;
  watched.set_exists(exists);
  if (watched.marked.contains(mark) || !watched.unmarked.insert(mark).second) return false;
  count_.add(1);
  return true;
}

// While CLIENT PAUSE lasts, a key that has expired is not found, and yet not removed.
void WatchTable::look(int db, const Key& key) {
  const bool exists = static_cast<bool>(keyspace_.peek(db, key));
  if (const auto at = find(db, key); at != keys_.end()) at->second.set_exists(exists);
}

void WatchTable::remove(int db, const Key& key, const WatchMark& mark) {
  const auto at = find(db, key);
  if (at == keys_.end()) return;
  WatchedKey& watched = at->second;
  count_.set(count_.get() - watched.unmarked.erase(mark) - watched.marked.erase(mark));
  if (!watched.unmarked.empty() || !watched.marked.empty()) return;
  keys_.erase(at);
  if (keys_.empty()) keyspace_.remove_listener(this);
}

void WatchTable::mark_map(MapNumber map) {
  for (auto& [position, watched] : keys_) {
    if (watched.db == 0 && keyspace_.map_table().match(0, watched.name) == map) watched.mark();
  }
}

void WatchTable::on_mutation(const Mutation& mutation) {
  const auto at = find(mutation.db, mutation.key);
  if (at == keys_.end()) return;
  at->second.exists = mutation.kind != Mutation::Kind::kRemoved;
  at->second.mark();
}

// As on Redis, a key that does not exist is not changed by this.
void WatchTable::on_flush(int db) {
  for (auto& [position, watched] : keys_) {
    if (watched.db == db) watched.set_exists(false);
  }
}

void WatchTable::on_swap(int db_a, int db_b) {
  for (auto& [position, watched] : keys_) {
    if (watched.db != db_a && watched.db != db_b) continue;
    const int other = watched.db == db_a ? db_b : db_a;
    const bool comes = static_cast<bool>(keyspace_.peek(other, Key(watched.name, position)));
    if (watched.exists || comes) watched.mark();
    watched.exists = comes;
  }
}

}  // namespace cobnut
