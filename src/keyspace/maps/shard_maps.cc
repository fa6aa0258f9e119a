#include "keyspace/maps/shard_maps.h"

#include <algorithm>
#include <utility>

#include "keyspace/key_reader.h"

namespace cobnut {

MapTablePointer ShardMaps::empty_table() {
  static const MapTablePointer table = std::make_shared<const MapTable>();
  return table;
}

void ShardMaps::set_table(MapTablePointer table) {
  const MapTablePointer old = std::exchange(table_, std::move(table));
  for (Counter* sum : {&keys_with_own_hand, &expiring_with_own_hand, &evicted_first, &evicted_last,
                       &tierable_keys, &tierable_bytes})
    sum->clear();
  logged_whole.clear();
  if (table_->sets().all == 0 && !accounts_.exists()) return;
  for (MapNumber map = 1; map < kMapNumbers; map++) {
    const MapPolicy &before = (*old)[map], &after = (*table_)[map];
    MapAccount& account = accounts_.write()[map];
    const bool is_new = before.name != after.name;
    if (is_new || before.max_idle_s == 0 || before.order != after.order)
      account.restarted_s = clock_s();
    if (is_new) account.stats.reset();
    account.stats.candidates.clear();
    publish(map, account.weight);
  }
}

void ShardMaps::add(MapNumber map, const MapWeight& difference) {
  MapAccount& account = accounts_.write()[map];
  account.weight = account.weight + difference;
  account.stats.keys.set(account.weight.keys);
  account.stats.bytes.set(account.weight.bytes);
  account.stats.tierable_bytes.set(account.weight.tierable_bytes);
  account.stats.cold_keys.set(account.weight.cold);
  account.stats.cold_bytes.set(account.weight.cold_bytes);
  publish(map, difference);
}

// Adds to the figures that depend on the table.
void ShardMaps::publish(MapNumber map, const MapWeight& difference) {
  const MapTable::Sets& sets = table_->sets();
  if (!(sets.own_hand & map_bit(map))) return;
  keys_with_own_hand.add(difference.keys);
  expiring_with_own_hand.add(difference.expiring);
  const MapPolicy& policy = (*table_)[map];
  if (policy.is_tiered) {
    tierable_keys.add(difference.tierable);
    tierable_bytes.add(difference.tierable_bytes);
  }
  const uint64_t evictable = policy.only_expiring ? difference.expiring : difference.evictable;
  const uint64_t candidates = policy.evicts() ? evictable : 0;
  (policy.is_limited() ? evicted_last : evicted_first).add(candidates);
  // The candidates rise before the load, and fall after it. Otherwise another thread could see a
  // full map without candidates, and refuse a write.
  const bool falls = static_cast<int64_t>(candidates) < 0;
  if (!falls) own_stats(map).candidates.add(candidates);
  MapTable::Load& load = table_->load(map);
  if (policy.max_keys > 0 && difference.keys != 0)
    load.keys.fetch_add(static_cast<int64_t>(difference.keys), std::memory_order_relaxed);
  if (policy.max_bytes > 0)
    load.bytes.fetch_add(static_cast<int64_t>(difference.bytes), std::memory_order_relaxed);
  if (falls) own_stats(map).candidates.add(candidates);
}

void ShardMaps::resume_idling() {
  ASSERT_OP(pauses_, >, 0u);
  pauses_--;
  if (!accounts_.exists()) return;
  for (MapAccount& account : accounts_.write()) account.restarted_s = clock_s();
}

uint32_t ShardMaps::idle_seconds_at(MapNumber map, const Entry& entry, int64_t clock_ms) const {
  const uint32_t idle_s = entry.idle_seconds(clock_ms);
  if ((*table_)[map].max_idle_s == 0) return idle_s;
  return std::min(idle_s,
                  static_cast<uint32_t>(clock_ms / 1000) - accounts_.read()[map].restarted_s);
}

bool ShardMaps::has_idled_out(int db, const Entry& entry, int64_t clock_ms) const {
  if (!(table_->sets().idling & map_bit(entry.map())) || pauses_ != 0) return false;
  const MapNumber map = of(db, entry);
  const uint32_t max_idle_s = (*table_)[map].max_idle_s;
  return max_idle_s != 0 && idle_seconds_at(map, entry, clock_ms) > max_idle_s;
}

// Times of use are whole seconds, so a key goes in the second after max-idle: late, never early.
int64_t ShardMaps::idle_deadline_ms(int db, const Entry& entry) const {
  if (!(table_->sets().idling & map_bit(entry.map()))) return INT64_MAX;
  const int64_t max_idle_s = (*table_)[of(db, entry)].max_idle_s;
  if (max_idle_s == 0) return INT64_MAX;
  const bool idles = pauses_ == 0 && now_.unix_ms != kBeforeAllExpiry;
  const int64_t idle_s = idles ? idle_seconds(db, entry) : 0;
  return now_.unix_ms - now_.clock_ms % 1000 + (max_idle_s + 1 - idle_s) * 1000 - 1;
}

int64_t ShardMaps::next_deadline_ms(int db, const Entry& entry) const {
  return std::min(entry.next_deadline_ms(), idle_deadline_ms(db, entry));
}

}  // namespace cobnut
