#include "server_state/sums.h"

#include <map>

#include "base/numbers.h"
#include "keyspace/compression/compressed_values.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/defrag/defrag.h"
#include "keyspace/expiry/field_ttl_counts.h"
#include "keyspace/hashes/shard_layouts.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/table/segment.h"
#include "keyspace/upkeep.h"
#include "keyspace/values/collection.h"
#include "keyspace/values/entry_store.h"
#include "shard/shard_sum.h"

namespace cobnut {
namespace {

void sum_databases(const Shard& shard, std::vector<Sums::Database>& sums) {
  const auto& databases = shard.keyspace.stats().databases;
  for (size_t db = 0, count = databases.size(); db < count; db++) {
    const uint64_t keys = databases[db].keys.get();
    if (keys == 0) continue;
    if (db >= sums.size()) sums.resize(db + 1);
    sums[db].keys += keys;
    sums[db].expiring += databases[db].expiring.get();
    sums[db].with_expiring_fields += shard.keyspace.field_ttl_counts().hashes[db].get();
  }
}

auto key_adder(int db) {
  return [db](const Shard& shard, uint64_t& sum) {
    sum += shard.keyspace.stats().databases[static_cast<size_t>(db)].keys.get();
  };
}

}  // namespace

struct Sums::Caches {
  explicit Caches(const ShardMap& shards) : versions(shards) {}
  ShardSum<uint64_t>& keys_of(int db) {
    const MutexLock lock(mutex);
    return keys[db];
  }

  ShardVersions versions;
  ShardSum<Sizes> sizes;
  ShardSum<Activity> activity;
  ShardSum<std::vector<Database>> databases;
  ShardSum<CompressionStats> compressed;
  std::array<ShardSum<Map>, kMapNumbers> maps;
  std::array<ShardSum<CompressionStats>, kMapNumbers> compressed_in_maps;
  Mutex mutex;
  std::map<int, ShardSum<uint64_t>> keys GUARDED_BY(mutex);  // by database
};

Sums::Sums(const ShardMap& shards) : caches_(std::make_unique<Caches>(shards)) {}
Sums::~Sums() = default;

ShardVersions& Sums::versions() const { return caches_->versions; }

Sums::Sizes Sums::sizes() const {
  return caches_->sizes.get(versions(), [](const Shard& shard, Sizes& sum) {
    const KeyspaceStats& stats = shard.keyspace.stats();
    sum.keys += stats.keys.get();
    sum.changes += stats.dirty.get();
    sum.entry_bytes += shard.entry_bytes.get();
    sum.unpublished_bytes += shard.unpublished_bytes.get();
    sum.pool_used += stats.pool_used.get();
    sum.pool_committed += stats.pool_committed.get();
    const ColdCounts& cold = shard.keyspace.cold_counts();
    sum.cold_keys += cold.keys.get();
    sum.cold_bytes += cold.bytes.get();
    sum.layout_saved_bytes += shard.keyspace.layouts().saved_bytes();
  });
}

Sums::Activity Sums::activity() const {
  return caches_->activity.get(versions(), [](Shard& shard, Activity& sum) {
    const KeyspaceStats& stats = shard.keyspace.stats();
    sum.hits += stats.hits.get();
    sum.misses += stats.misses.get();
    sum.expired += stats.expired.get();
    sum.expired_fields += shard.keyspace.field_ttl_counts().expired.get();
    sum.evicted += stats.evicted.get();
    sum.returned += stats.returned.get();
    const DefragCounts& defrag = shard.keyspace.upkeep().defrag_counts();
    sum.blocks_moved += defrag.moved.get();
    sum.keys_not_moved += defrag.stayed.get();
    sum.shards_repacking += shard.repacker.is_running();
    const LazyFreeStats& values = shard.keyspace.heap().lazy_free_stats();
    sum.values_waiting_to_be_freed += values.waiting.get();
    sum.values_freed_in_slices += values.freed.get();
    sum.watches += shard.watches.size();
    sum.keys_waited_for += shard.waits.keys();
    sum.keys_waited_for_or_gone += shard.waits.keys_minding_absence();
  });
}

std::vector<Sums::Database> Sums::databases() const {
  return caches_->databases.get(versions(), sum_databases);
}

std::optional<uint64_t> Sums::exact_keys(int db) const {
  return caches_->keys_of(db).exact(versions(), key_adder(db));
}

std::vector<uint64_t> Sums::keys_by_group(int db) const {
  return caches_->keys_of(db).parts(versions(), key_adder(db));
}

std::vector<std::optional<uint64_t>> Sums::exact_keys_by_group(int db) const {
  return caches_->keys_of(db).exact_parts(versions(), key_adder(db));
}

Sums::Map Sums::of_map(MapNumber map) const {
  return caches_->maps[map].get(versions(), [map](const Shard& shard, Map& sum) {
    const ShardMaps& maps = shard.keyspace.maps();
    sum.keys_to_reassign += maps.keys_to_reassign.get();  // first: at 0 the other figures are final
    const MapCounters& stats = maps.stats(map);
    sum.keys += stats.keys.get();
    sum.bytes += stats.bytes.get();
    sum.hits += stats.hits.get();
    sum.misses += stats.misses.get();
    sum.evicted += stats.evicted.get();
    sum.expired += stats.expired.get();
    sum.cold_keys += stats.cold_keys.get();
    sum.cold_bytes += stats.cold_bytes.get();
    sum.tierable_bytes += stats.tierable_bytes.get();
  });
}

CompressionStats Sums::compressed(std::optional<MapNumber> map) const {
  ShardSum<CompressionStats>& cache = map ? caches_->compressed_in_maps[*map] : caches_->compressed;
  return cache.get(versions(), [map](const Shard& shard, CompressionStats& sum) {
    const CompressedValues& values = shard.keyspace.compressed_values();
    const CompressedValues::Counts& counts = map ? values.of(*map) : values.total();
    sum.values += counts.values.get();
    sum.stored_bytes += counts.stored_bytes.get();
    sum.saved_bytes += counts.saved_bytes.get();
  });
}

Sums::Logged Sums::logged(const MapTable& maps) const {
  const Sizes all = sizes();
  Logged rest{all.keys, all.entry_bytes + all.cold_bytes + compressed(std::nullopt).saved_bytes};
  rest.bytes += block_totals().saved_bytes;  // They are not counted by map, so this errs upwards.
  for_maps(maps.sets().unlogged, [&](MapNumber map) {
    const Map sum = of_map(map);
    const uint64_t entry_bytes = beyond(sum.bytes, sum.keys * kPlaceBytes);
    rest.keys = beyond(rest.keys, sum.keys);
    rest.bytes = beyond(rest.bytes, entry_bytes + sum.cold_bytes + compressed(map).saved_bytes);
  });
  // Shared names are not counted by map, so each key gets an equal part of them.
  rest.bytes += all.layout_saved_bytes / std::max<uint64_t>(all.keys, 1) * rest.keys;
  return rest;
}

}  // namespace cobnut
