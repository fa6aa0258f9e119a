// What maps add to the changes of keys: the number in the entry, the map's TTL and its weight. The
// rules M1 to M3 stand in shard_maps.h. Nothing here runs while there is no map.
#include <utility>

#include "keyspace/eviction/duel.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {
namespace {

// Whether some entry may need another number, or an earlier timer.
bool needs_reassigning(const MapTable& before, const MapTable& after) {
  for (MapNumber map = 1; map < kMapNumbers; map++) {
    if (before[map].name != after[map].name || before[map].max_idle_s != after[map].max_idle_s)
      return true;
  }
  return false;
}

}  // namespace

const MapTable& Keyspace::map_table() const { return parts_->maps.table(); }
ShardMaps& Keyspace::maps() { return parts_->maps; }
const ShardMaps& Keyspace::maps() const { return parts_->maps; }

void Keyspace::set_maps(MapTablePointer table) {
  pass_time_to_parts();
  if (needs_reassigning(map_table(), *table)) begin_reassigning();
  parts_->maps.set_table(std::move(table));
  parts_->compressor.follow(map_table());
  follow_maps();
}

void Keyspace::follow_maps() {
  const MapTable::Sets& sets = map_table().sets();
  has_maps_ = sets.all != 0 || parts_->maps.is_reassigning();
  compresses_ = sets.compressed != 0 || map_table()[kNoMap].list_compress_depth != 0;
  look_for_listeners();
  Eviction& eviction = parts_->eviction;
  eviction.pass_over(sets.own_hand);
  eviction.set_duel(map_table()[kNoMap].duel.get());
  parts_->domains.drop_needless();
  parts_->rosters.drop_all();
  parts_->evictor.note_new_policies();
  const MapSet of_server = eviction.settings().order == EvictionOrder::kLfu ? ~sets.all : 0;
  MapSet ignoring_reads = eviction.settings().order == EvictionOrder::kLrm ? ~sets.all : 0;
  for_maps(sets.all, [&](MapNumber map) {
    if (map_table()[map].times_only_writes()) ignoring_reads |= map_bit(map);
  });
  eviction.ignore_reads(ignoring_reads);
  const bool looks_at_each_use =
      has_maps_ || eviction.counts_hits() || ignoring_reads != 0 || curves_ != nullptr;
  parts_->entries.count_uses(of_server | sets.by_frequency, looks_at_each_use,
                             eviction.settings().frequency);
}

[[gnu::noinline]] void Keyspace::count_use_with_maps(const Key& key, Found found, bool write) {
  const MapNumber map = found->map();
  KeyEvent event = KeyEvent::kWritten;
  if (!write) {
    const std::unordered_set<Position>& loaded = parts_->maps.just_loaded;
    const bool is_hit = loaded.empty() || !loaded.contains(key.position);
    event = is_hit ? KeyEvent::kRead : KeyEvent::kReadAfterLoad;
    (is_hit ? stats_.hits : stats_.misses).add(1);
    if (map != kNoMap) {
      MapCounters& stats = parts_->maps.own_stats(map);
      (is_hit ? stats.hits : stats.misses).add();
    }
    if (parts_->eviction.ignores_reads(*found.entry)) return;
  }
  if (parts_->entries.touch(found.entry)) note_hit(found, key.position, event);
}

// ---- writes

// Returns the expiry time that put() is to use. `entry` is nullptr for a new key.
int64_t Keyspace::expiry_with_maps(int db, const Entry* entry, int64_t expiry_ms) {
  sets_expiry_ = expiry_ms != kKeepExpiry;
  const bool is_given = expiry_ms != kNoExpiry && expiry_ms != kKeepExpiry;
  if (entry == nullptr || is_given || is_in(kWithoutMapTtl)) return expiry_ms;
  const MapPolicy& policy = map_table()[parts_->maps.of(db, *entry)];
  if (policy.ttl_ms == 0 || (expiry_ms == kKeepExpiry && !policy.ttl_on_write)) return expiry_ms;
  map_ttl_ = Mutation::MapTtl::kApplied;
  return now_ms_ + policy.ttl_ms;
}

WriteResult Keyspace::insert_with_maps(int db, const Key& key, Found* found, EntryContent content) {
  const MapNumber map = map_table().match(db, key.bytes);
  const int64_t ttl_ms = map_table()[map].ttl_ms;
  const bool gets_ttl = ttl_ms > 0 && !is_in(kWithoutMapTtl) && content.expiry_ms == kNoExpiry;
  if (gets_ttl) content.expiry_ms = now_ms_ + ttl_ms;
  content.has_map_ttl |= gets_ttl;
  const WriteResult written = insert_entry(db, key, found, content, map);
  if (written != WriteResult::kOk || map == kNoMap) return written;
  if (gets_ttl) map_ttl_ = Mutation::MapTtl::kApplied;
  table(db)->note_map(key.position, map);
  const MapWeight weight = weight_of(*found);
  add_weight(*table(db), map, weight);
  parts_->evictor.note_weight(db, *found->entry, weight.bytes);
  return written;
}

// Updates the map after a change in place. The command may still use the entry, so a new TTL, which
// could move the entry, is put off until the command ends.
void Keyspace::commit_with_maps(int db, const Key& key, bool is_write) {
  const Found found = stored(db, key);
  if (!found) return;
  if (Collection* collection = found->collection();
      collection != nullptr && found->map() != kNoMap) {
    const uint64_t before = collection->counted_bytes();
    collection->count_bytes();
    add_weight(*table(db), found->map(), {.bytes = collection->counted_bytes() - before});
    parts_->evictor.note_weight(db, *found.entry, weight_of(found).bytes);
  }
  const MapSet restarting = map_table().sets().ttl_on_write;
  if (is_write && restarting != 0 && !is_in(kWithoutMapTtl) &&
      map_ttl_ == Mutation::MapTtl::kNone &&
      (restarting & map_bit(parts_->maps.of(db, *found.entry))))
    map_ttl_ = Mutation::MapTtl::kOwed;
}

void Keyspace::restart_ttl(int db, const Key& key) {
  const Found found = peek(db, key);
  if (!found) return;
  const int64_t ttl_ms = map_table()[parts_->maps.of(db, *found.entry)].ttl_ms;
  map_ttl_ = Mutation::MapTtl::kApplied;
  // Without memory for the expiry, the key keeps the one that it has.
  if (set_expiry(db, key, found, now_ms_ + ttl_ms, Event::kNone, true) != WriteResult::kOk)
    map_ttl_ = Mutation::MapTtl::kNone;
}

void Keyspace::set_map_ttl(int db, const Key& key, bool is_map_ttl) {
  const Found found = stored(db, key);
  if (found) parts_->entries.set_map_ttl(found.entry, is_map_ttl);
}

// ---- weights

size_t Keyspace::weight_for(const Key& key, size_t value_bytes, bool will_grow) const {
  return kPlaceBytes + parts_->entries.bytes_for(
                           {.key = key.bytes, .value_bytes = value_bytes, .will_grow = will_grow});
}

// A Collection that RENAME brings along keeps its counted size until the old entry has let go of
// it.
MapWeight Keyspace::weight_of(const Found& found) const {
  Collection* const collection = found->collection();
  if (collection != nullptr && collection->counted_bytes() == 0) collection->count_bytes();
  const bool is_evictable = !found->is_sticky();
  MapWeight weight{.keys = 1,
                   .bytes = kPlaceBytes + parts_->entries.own_bytes_of(*found.slot) +
                            (collection == nullptr ? 0 : collection->counted_bytes()),
                   .evictable = is_evictable,
                   .expiring = is_evictable && found->has_expiry()};
  if (tier() == nullptr) return weight;
  if (found->is_cold()) {
    weight.cold = 1;
    weight.cold_bytes = found->plain_size();
  } else if (parts_->entries.is_tierable(*found.entry)) {
    weight.tierable = 1;
    weight.tierable_bytes = weight.bytes;
  }
  return weight;
}

// After a value was overwritten in its block, which keeps its weight but may not stay tierable.
void Keyspace::reweigh_in_place(int db, const Found& found, bool was_tierable) {
  if (parts_->entries.is_tierable(*found.entry) == was_tierable) return;
  const MapWeight share{.tierable = 1, .tierable_bytes = weight_of(found).bytes};
  add_weight(*table(db), found->map(), was_tierable ? MapWeight{} - share : share);
  parts_->rosters.note_change(*table(db), found);
}

void Keyspace::add_weight(Table& t, MapNumber map, const MapWeight& difference) {
  if (map == kNoMap || difference == MapWeight{}) return;
  if (t.map_weights == nullptr) t.map_weights = std::make_unique<MapWeights>();
  (*t.map_weights)[map] = (*t.map_weights)[map] + difference;
  parts_->maps.add(map, difference);
}

[[gnu::noinline]] void Keyspace::begin_reweighing(const Found& found) {
  parts_->weight_before = weight_of(found);
}

[[gnu::noinline]] void Keyspace::end_reweighing(Table& t, const Found& found) {
  const MapWeight weight = weight_of(found);
  add_weight(t, found->map(), weight - parts_->weight_before);
  if (weight.tierable != parts_->weight_before.tierable) parts_->rosters.note_change(t, found);
  if ((weight.cold | parts_->weight_before.cold) != 0)
    parts_->cold_values.note_change(found, parts_->weight_before.cold != 0);
  parts_->evictor.note_weight(t.db(), *found.entry, weight.bytes);
}

void Keyspace::count_removal(Table& t, const Found& found, Event event) {
  add_weight(t, found->map(), MapWeight{} - weight_of(found));
  MapCounters& stats = parts_->maps.own_stats(found->map());
  if (event == Event::kExpired) stats.expired.add();
  if (event == Event::kEvicted) stats.evicted.add();
}

void Keyspace::subtract_weights(const Table& t) {
  if (t.map_weights == nullptr) return;
  for (MapNumber map = 1; map < kMapNumbers; map++)
    parts_->maps.add(map, MapWeight{} - (*t.map_weights)[map]);
}

// ---- reassigning keys to maps (M1)

void Keyspace::begin_reassigning() {
  parts_->rosters.drop_all();
  parts_->maps.reassignments++;
  parts_->maps.keys_to_reassign.set(stats_.keys.get());
}

void Keyspace::end_reassigning() {
  parts_->maps.keys_to_reassign.set(0);
  follow_maps();
}

bool Keyspace::reassign_map(int db, Found found) {
  Table& t = *table(db);
  const MapNumber before = found->map(), map = map_table().match(db, found->key());
  const bool idles = (map_table().sets().idling & map_bit(map)) != 0;
  if (map != before) {
    if (before != kNoMap) add_weight(t, before, MapWeight{} - weight_of(found));
    if (Collection* collection = found->collection()) collection->count_bytes();
    parts_->entries.set_map(found.entry, map);
    add_weight(t, map, weight_of(found));
    if (map_table().sets().own_hand & map_bit(map))
      MapHand::begin_use(Spot::of(found.slot), parts_->sweeps.tick_of(map), Uses::kSettled);
    if (found->is_cold()) parts_->cold_values.note_change(found, true);
    if (idles) parts_->entries.begin_use(found.entry);  // M3
  }
  const Position position = parts_->entries.position_of(*found.slot);
  t.note_expiry(position, found, found->has_expiry());
  if (map == before && !idles) return false;
  t.note_map(position, map);
  // Without memory for the timer, only a lookup or eviction removes the key.
  if (idles) t.arm(position, parts_->maps.idle_deadline_ms(db, *found.entry));
  return map != before;
}

}  // namespace cobnut
