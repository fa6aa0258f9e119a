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
  if (waiter.target) add_target(waited, *waiter.target);
  if (waiter.minds_absence && waited.minding_absence++ == 0) minding_count_.add(1);
  if (waiter.is_polled) polled_count_.add(1);
  waited.waiters.emplace(place, std::move(waiter));
}

std::map<WaitTable::Place, WaitTable::Waiter>::iterator WaitTable::WaitedKey::next_waiter(
    const Place& after, size_t elements) {
  auto next = waiters.end();
  for (auto queue = waiters.begin(); queue != waiters.end();) {
    const size_t needed = queue->first.elements_min;
    if (needed > elements) break;
    const auto first = waiters.upper_bound({after.number, after.key, needed});
    queue = waiters.lower_bound({.elements_min = needed + 1});
    if (first != queue && (next == waiters.end() || first->first.arrived_before(next->first)))
      next = first;
  }
  return next;
}

void WaitTable::erase(WaitedKey& waited, std::map<Place, Waiter>::iterator at) {
  if (const std::optional<Target>& target = at->second.target) remove_target(waited, *target);
  if (at->second.minds_absence && --waited.minding_absence == 0) minding_count_.add(0 - 1ull);
  if (at->second.is_polled) polled_count_.add(0 - 1ull);
  waited.waiters.erase(at);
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

// -- moves

void WaitTable::add_target(WaitedKey& source, const Target& target) {
  if (source.moving++ == 0) sources_version_++;
  const uint32_t slot = slot_of(source.position);
  if (slot_of(target.position) == slot) return;
  TargetKeys& targets = targets_[slot][target.shard];
  if (targets.waiter_counts[target.position]++ == 0) targets.checked_version = 0;
}

void WaitTable::remove_target(WaitedKey& source, const Target& target) {
  source.moving--;
  const uint32_t slot = slot_of(source.position);
  if (slot_of(target.position) == slot) return;
  TargetsByShard& by_shard = targets_.at(slot);
  auto& counts = by_shard.at(target.shard).waiter_counts;
  if (--counts.at(target.position) == 0) counts.erase(target.position);
  if (counts.empty()) by_shard.erase(target.shard);
  if (by_shard.empty()) targets_.erase(slot);
}

bool WaitTable::is_source(Position position) const {
  const auto [begin, end] = keys_.equal_range(position);
  return std::any_of(begin, end, [](const auto& at) { return at.second.moving > 0; });
}

// Walks the smaller of the two tables, and remembers an empty answer, which is the usual one.
std::vector<Position> WaitTable::sources_among(const TargetKeys& targets) const {
  std::vector<Position> sources;
  if (targets.checked_version == sources_version_) return sources;
  if (targets.waiter_counts.size() <= keys_.size()) {
    for (const auto& [position, count] : targets.waiter_counts) {
      if (is_source(position)) sources.push_back(position);
    }
  } else {
    for (const auto& [position, waited] : keys_) {
      if (waited.moving > 0 && targets.waiter_counts.contains(position))
        sources.push_back(position);
    }
  }
  if (sources.empty()) targets.checked_version = sources_version_;
  return sources;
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
