#include "keyspace/listeners/waits.h"

#include <atomic>

#include "base/assert.h"

namespace cobnut {

WaitTable::Keys::iterator WaitTable::find(int db, const Key& key) {
  const auto [begin, end] = keys_.equal_range(key.position);
  for (auto at = begin; at != end; ++at) {
    if (at->second.db == db && at->second.name == key.bytes) return at;
  }
  return keys_.end();
}

void WaitTable::add(int db, const Key& key, Place place, Waiter waiter) {
  if (keys_.empty()) keyspace_.add_listener(this);
  auto at = find(db, key);
  if (at == keys_.end()) {
    at = keys_.emplace(key.position, WaitedKey{db, std::string(key.bytes), key.position, {}});
    key_count_.add(1);
  }
  WaitedKey& waited = at->second;
  waited.moving += waiter.moves;
  moving_ += waiter.moves;
  if (waiter.minds_absence && waited.minding_absence++ == 0) minding_count_.add(1);
  if (waiter.is_polled) polled_count_.add(1);
  waited.waiters.emplace(place, std::move(waiter));
}

std::map<WaitTable::Place, WaitTable::Waiter>::iterator WaitTable::erase(
    WaitedKey& waited, std::map<Place, Waiter>::iterator at) {
  waited.moving -= at->second.moves;
  moving_ -= at->second.moves;
  if (at->second.minds_absence && --waited.minding_absence == 0) minding_count_.add(0 - 1ull);
  if (at->second.is_polled) polled_count_.add(0 - 1ull);
  return waited.waiters.erase(at);
}

void WaitTable::remove(int db, const Key& key, Place place) {
  const auto at = find(db, key);
  if (at == keys_.end()) return;
  const auto waiter = at->second.waiters.find(place);
  if (waiter == at->second.waiters.end()) return;
  erase(at->second, waiter);
  if (at->second.waiters.empty()) drop(at);
}

void WaitTable::settle(WaitedKey& waited) {
  if (waited.waiters.empty()) drop(find(waited.db, waited.key()));
}

void WaitTable::drop(Keys::iterator at) {
  if (at->second.changed != 0) changed_.erase(at->second.changed);
  keys_.erase(at);
  key_count_.add(0 - 1ull);
  if (keys_.empty()) keyspace_.remove_listener(this);
}

// -- changes

// Counted over all shards, since a command may change keys of several.
void WaitTable::mark_changed(WaitedKey& waited) {
  static constinit std::atomic<uint64_t> changes{0};
  if (waited.changed != 0) return;
  waited.changed = changes.fetch_add(1, std::memory_order_relaxed) + 1;
  changed_.emplace(waited.changed, &waited);
}

WaitTable::WaitedKey& WaitTable::take_changed() {
  ASSERT(!changed_.empty());
  WaitedKey& waited = *changed_.begin()->second;
  changed_.erase(changed_.begin());
  waited.changed = 0;
  return waited;
}

void WaitTable::on_mutation(const Mutation& mutation) {
  if (mutation.kind != Mutation::Kind::kPut && mutation.kind != Mutation::Kind::kRemoved) return;
  const auto at = find(mutation.db, mutation.key);
  if (at == keys_.end()) return;
  const bool gone = mutation.kind == Mutation::Kind::kRemoved;
  if (!gone || at->second.minding_absence > 0) mark_changed(at->second);
}

void WaitTable::on_flush(int db) {
  for (auto& [position, waited] : keys_) {
    if (waited.db == db && waited.minding_absence > 0) mark_changed(waited);
  }
}

void WaitTable::on_swap(int db_a, int db_b) {
  for (auto& [position, waited] : keys_) {
    if (waited.db == db_a || waited.db == db_b) mark_changed(waited);
  }
}

}  // namespace cobnut
