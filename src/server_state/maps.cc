#include "server_state/maps.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/log.h"
#include "base/sha1.h"
#include "base/text.h"
#include "compression/dictionary.h"
#include "compression/trainer.h"
#include "config/map_fields.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/eviction/duel.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "resp/request_encoder.h"
#include "server_state/cluster.h"
#include "server_state/compression.h"
#include "server_state/lacked_maps.h"
#include "server_state/memory_curves.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

EvictionSettings eviction_settings(const Options& options) {
  const Bytes policy = options.maxmemory_policy;
  const auto is = [&](Bytes order) { return policy.ends_with(order); };
  EvictionSettings settings;
  settings.order = is("-lru")      ? EvictionOrder::kLru
                   : is("-lfu")    ? EvictionOrder::kLfu
                   : is("-lrm")    ? EvictionOrder::kLrm
                   : is("-random") ? EvictionOrder::kRandom
                   : is("-ttl")    ? EvictionOrder::kTtl
                                   : EvictionOrder::kNone;
  settings.only_expiring = policy.starts_with("volatile-");
  settings.limited = options.maxmemory > 0;
  settings.frequency = {static_cast<uint32_t>(options.lfu_log_factor),
                        static_cast<uint32_t>(options.lfu_decay_time)};
  return settings;
}

Awaits awaits_of(const MapDefinition& map, const Options& options) {
  Awaits awaits = map.backup_count == 0 ? kAwaitsNothing : kAwaitsBackups;
  if (!is_logged(map, options)) return awaits;
  const AppendFsync own = map.appendfsync.value_or(options.appendfsync);
  if (own == AppendFsync::kAlways || own == options.appendfsync)
    awaits |= kAwaitsDisk | kAwaitsKernel;
  if (own == AppendFsync::kEverysec) awaits |= kAwaitsKernel;
  return awaits;
}

bool has_map_that_awaits_only_kernel(const MapTable& maps) {
  bool has_one = false;
  for_maps(maps.sets().weaker, [&](MapNumber map) {
    has_one |= (maps[map].awaits & (kAwaitsDisk | kAwaitsKernel)) == kAwaitsKernel;
  });
  return has_one;
}

MapPolicy policy_of(const MapDefinition& map, const Options& options) {
  using enum EvictionOrder;
  constexpr EvictionOrder kOrders[] = {kLru, kLfu, kRandom, kTtl, kNone};  // by MapEviction
  const EvictionSettings of_server = eviction_settings(options);
  const std::optional<MapEviction> eviction = map.store.mirrors ? MapEviction::kNone : map.eviction;
  return {.name = map.name,
          .ttl_ms = map.ttl_ms,
          .ttl_on_write = map.ttl_on == TtlOn::kWrite,
          .max_idle_s = static_cast<uint32_t>(map.max_idle_s),
          .max_keys = map.max_size.unit == MapSize::Unit::kKeys ? map.max_size.amount : 0,
          .max_bytes = map_bytes_max(map, options),
          .names_eviction = eviction.has_value(),
          .order = eviction ? kOrders[static_cast<size_t>(*eviction)] : of_server.order,
          .only_expiring = eviction ? eviction == MapEviction::kTtl : of_server.only_expiring,
          .is_logged = is_logged(map, options),
          .is_tiered = map.tier,
          .is_mirror = map.store.mirrors,
          .awaits = awaits_of(map, options)};
}

// The tier goes by last uses under all policies that note them.
bool needs_duel(const MapPolicy& map) {
  if (map.is_tiered) return map.order != EvictionOrder::kLfu && map.order != EvictionOrder::kLrm;
  return map.has_own_hand() && map.order == EvictionOrder::kLru;
}

// The duel for the keys of a map's hand, or with kNoMap for those of the server's hand.
std::shared_ptr<Duel> duel_for(const Server& server, MapNumber map, bool is_tiered) {
  const MapPolicy& before = server.maps.in_force()[map];
  if (before.duel != nullptr && before.is_tiered == is_tiered) {
    before.duel->pause();
    return before.duel;
  }
  const auto keys_in = [&server, map, is_tiered](const Keyspace& keyspace) {
    if (map == kNoMap) return keyspace.evictor().candidates_of_server(server.maps.eviction());
    const MapCounters& stats = keyspace.maps().stats(map);
    const uint64_t keys = stats.keys.get();
    return is_tiered ? keys - std::min(keys, stats.cold_keys.get()) : stats.candidates.get();
  };
  return std::make_shared<Duel>([&server, keys_in] {
    uint64_t keys = 0;
    for (const Shard* shard : server.shards) keys += keys_in(shard->keyspace);
    return keys;
  });
}

// The order of the definitions makes no difference.
std::string digest_of(std::vector<MapDefinition> maps) {
  constexpr size_t kDigestBytes = 8;
  if (maps.empty()) return {};
  std::ranges::sort(maps, {}, &MapDefinition::name);
  std::string all;
  for (const MapDefinition& map : maps) {
    const std::vector<std::string> fields = map_args(map);
    std::vector<Bytes> argv = {map.name};
    argv.insert(argv.end(), fields.begin(), fields.end());
    all += encode_request(argv);
  }
  const Sha1 sum = sha1(all);
  return hex_digits(std::span(sum).first(kDigestBytes));
}

// The patterns of keys that the log may lack under the table `after`, though it is to hold them.
std::vector<std::string> refilled_after(const MapTable& before, const MapTable& after) {
  std::vector<std::string> names = before.refilled();
  for_maps(before.sets().unlogged, [&](MapNumber map) {
    if (after.may_log_keys_of(before, map) && std::ranges::count(names, before[map].name) == 0)
      names.push_back(before[map].name);
  });
  if (names.size() > kMapsMax) names = {"*"};
  return names;
}

}  // namespace

MapSet Maps::free_numbers() const {
  MapSet used = table()->sets().all | map_bit(kNoMap);
  for (const Shard* shard : server_.shards) {
    for_maps(~used, [&](MapNumber map) {
      if (shard->keyspace.maps().weight(map).keys > 0) used |= map_bit(map);
    });
  }
  return ~used;
}

// REQUIRES: there are enough free numbers.
MapPolicies Maps::policies_of(const Options& options) const {
  MapPolicies policies;
  const auto compress = [&](MapNumber map) {
    const auto& trainer = in_force()[map].trainer;
    policies[map].trainer = trainer ? trainer : std::make_shared<compression::Trainer>(map);
  };
  if (options.compression) compress(kNoMap);
  policies[kNoMap].list_compress_depth = static_cast<uint32_t>(
      std::min<int64_t>(options.list_compress_depth, CompressibleCollection::kPlainDepthMax));
  if (const EvictionSettings rule = eviction_settings(options);
      rule.limited && rule.order == EvictionOrder::kLru)
    policies[kNoMap].duel = duel_for(server_, kNoMap, false);
  MapSet free = free_numbers();
  for (const MapDefinition& map : options.maps) {
    MapNumber number = in_force().find(map.name);
    if (number == kNoMap) {
      ASSERT(free != 0);
      number = static_cast<MapNumber>(std::countr_zero(free));
      free &= ~map_bit(number);
    }
    policies[number] = policy_of(map, options);
    if (needs_duel(policies[number])) policies[number].duel = duel_for(server_, number, map.tier);
    if (map.compression) compress(number);
  }
  return policies;
}

Status Maps::prepare(const Options& options) {
  const auto is_new = [&](const MapDefinition& map) { return in_force().find(map.name) == kNoMap; };
  if (std::ranges::count_if(options.maps, is_new) > std::popcount(free_numbers()))
    return Error{"the keys of a deleted map are still being sorted: try again in a moment"};
  return server_.stores.prepare(options, MapTable(policies_of(options)));
}

void Maps::follow(const Options& options) {
  const MapTablePointer before = in_force_;
  const MapPolicies policies = policies_of(options);
  const EvictionSettings eviction = eviction_settings(options);
  for (Shard* shard : server_.shards) shard->keyspace.evictor().set(eviction);
  order_of_server_.store(eviction.order);
  only_expiring_.store(eviction.only_expiring);
  const bool has_log = server_.aof.on.load();
  const auto after = std::make_shared<const MapTable>(
      policies, has_log ? refilled_after(*before, MapTable(policies)) : std::vector<std::string>());
  for_maps(after->sets().compressed, [&](MapNumber map) {
    policies[map].trainer->set_sample_values(static_cast<size_t>(options.compression_sample));
  });
  install(after);
  server_.stores.follow(options);
  if (server_.cluster.shows_slots())
    server_.cluster.cluster->set_followed_maps(followed_maps_of(options));
  for_maps(after->sets().all & ~before->sets().all,
           [&](MapNumber map) { refusals_[map].store(0); });
  warned_of_ttl_.fetch_and(after->sets().all);
  {
    const MutexLock lock(mutex_);
    table_ = after;
    definition_order_.clear();
    for (const MapDefinition& map : options.maps)
      definition_order_.push_back(after->find(map.name));
    digest_ = digest_of(options.maps);
  }
  server_.curves.follow(options);
  if (has_log) server_.aof.log->follow_maps(*before, *after);
}

void Maps::set_stores(const StoreByMap& stores) {
  stores_ = stores;
  any_followed_ = std::ranges::any_of(
      stores, [](const Store* store) { return store != nullptr && store->source.follows; });
}

Store* Maps::store_of_key(int db, Bytes key) const {
  return db == 0 ? store_of(in_force().match(0, key)) : nullptr;
}

bool Maps::is_followed(int db, Bytes key) const {
  const Store* const store = any_followed_ ? store_of_key(db, key) : nullptr;
  return store != nullptr && store->source.follows;
}

void Maps::end_refill() {
  const auto after = std::make_shared<const MapTable>(table()->policies());
  install(after);
  const MutexLock lock(mutex_);
  table_ = after;
}

void Maps::install(const MapTablePointer& after) {
  const MapTablePointer before = std::exchange(in_force_, after);
  const MapTable::Sets& sets = after->sets();
  // Changes of a weaker map have raised no position, and that map may be stronger now.
  const bool raises = before->sets().weaker != 0 && server_.backups.replies_wait();
  for (Shard* shard : server_.shards) {
    shard->keyspace.set_maps(after);
    if (!raises) continue;
    shard->log_needs = AwaitedPositions::both(server_.aof.log->appended());
    shard->pop_needs.reset();
  }
  for (MapNumber map = 1; map < kMapNumbers; map++) {
    if ((*before)[map].name == (*after)[map].name) continue;
    for (LoopCounters& loop : server_.counters) loop.readers.of_maps[map].clear();
  }
  tiered_.store(sets.tiered);
  any_limit_.store(sets.limited != 0);
  any_evicts_.store((sets.evicted_first | sets.evicted_last) != 0);
  server_.write_guards.set(WriteGuard::kMaps, sets.limited != 0);
  server_.aof.has_everysec_maps.store(has_map_that_awaits_only_kernel(*after));
  server_.aof.lacks_keys.store(sets.unlogged != 0 || !after->refilled().empty());
  // Effects restarts these TTLs when a command ends.
  if (sets.ttl_on_write != 0) server_.change_listeners.listen();
  if (before->sets().ttl_on_write != 0) server_.change_listeners.stop_listening();
}

// A loop writes the line, since this thread holds a shard (I2).
void Maps::warn_of_unstored_ttl(Bytes key) {
  const MapNumber map = in_force().match(0, key);
  const MapSet bit = map_bit(map);
  if ((warned_of_ttl_.load() & bit) || (warned_of_ttl_.fetch_or(bit) & bit)) return;
  if (server_.loops.empty()) return;
  server_.loops[0]->post_call([name = printable(in_force()[map].name)] {
    log::warning("store",
                 "map '{}': a client has given a key a TTL, but the store has no expiry column, so "
                 "the key is loaded again after it expires: name a third column in columns",
                 name);
  });
}

// ---- any thread

MapTablePointer Maps::table() const {
  const MutexLock lock(mutex_);
  return table_;
}

std::vector<MapStats> Maps::stats(std::optional<Bytes> only) const {
  std::vector<MapStats> all;
  const MutexLock lock(mutex_);
  for (const MapNumber map : definition_order_) {
    const MapPolicy& policy = (*table_)[map];
    if (only && policy.name != *only) continue;
    const Sums::Map sum = server_.sums.of_map(map);
    MapStats& stats = all.emplace_back(MapStats{.name = policy.name,
                                                .keys = sum.keys,
                                                .bytes = sum.bytes,
                                                .max_keys = policy.max_keys,
                                                .max_bytes = policy.max_bytes,
                                                .hits = sum.hits,
                                                .misses = sum.misses,
                                                .evicted = sum.evicted,
                                                .expired = sum.expired,
                                                .refused = refusals_[map].load(),
                                                .keys_to_reassign = sum.keys_to_reassign});
    if (const StorePointer store = server_.stores.find(policy.name))
      stats.store = server_.stores.stats(*store, map);
    if (policy.trainer != nullptr || compression::count_dictionaries(map) > 0)
      stats.compression = server_.compression.stats(map);
    if (policy.is_tiered || sum.cold_keys > 0)
      stats.tier = {sum.cold_keys, sum.cold_bytes, policy.is_tiered ? sum.tierable_bytes : 0};
    for (const LoopCounters& loop : server_.counters) {
      stats.hits += loop.readers.of_maps[map].hits.get();
      stats.misses += loop.readers.of_maps[map].misses.get();
    }
  }
  return all;
}

std::string Maps::digest() const {
  const MutexLock lock(mutex_);
  return digest_;
}

bool Maps::differ_from_master() const {
  return server_.replication.is_replica.load() &&
         digest() != server_.replica_set_records.get(kDigestRecord);
}

void Maps::reset_stats() {
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    refusals_[map].store(0);
    for (Shard* shard : server_.shards) shard->keyspace.maps().reset_stats(map);
    for (LoopCounters& loop : server_.counters) loop.readers.of_maps[map].clear();
  }
}

}  // namespace cobnut
