#include "executor/eviction/map_limits.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "executor/admission/request_keys.h"
#include "executor/eviction/demotion_round.h"
#include "executor/eviction/eviction.h"
#include "executor/eviction/map_eviction_round.h"
#include "executor/eviction/request_shards.h"
#include "server_state/store.h"
#include "shard/lock_checks.h"

namespace cobnut {
namespace {

constexpr uint64_t kMoves = kMovesKey | kMovesElement;
// These rates turn an amount that a request must free into its time. Both are low estimates.
constexpr int64_t kFreedBytesPerUs = 16, kUsPerFreedKey = 8;
constexpr int64_t kCatchUpUsMax = 100'000;  // how much longer than usual a script may evict

// The key's share of the request.
[[gnu::always_inline]] inline size_t bytes_of(const KeyAccess& access, size_t of_request) {
  const Args& args = access.args;
  if (!access.spec.key_uses.empty()) return access.spec.flags & kMoves ? of_request : 1;
  const bool has_own_value =
      access.spec.keys.step == 2 && access.arg_index + 1 < args.size();  // MSET
  if (has_own_value) return access.name().size() + args[access.arg_index + 1].size() + 1;
  return of_request / std::max<size_t>(args.key_count(), 1) + 1;
}

// Calls f(const KeyAccess&, int db, MapNumber, size_t bytes) for the keys of limited maps that may
// grow. It reads the maps only for a key, because an EXEC without keys holds no shard.
template <typename F>
void for_each_growing_key(const AdmissionRequest& attempt, F f) {
  const Args* summed = nullptr;  // the arguments of a command are added up once
  size_t sum = 0;
  for_each_access(attempt, [&](const KeyAccess& access) {
    if (!access.grows()) return;
    const int selected = access.selected_db;
    const int db =
        access.db == selected ? selected : database_or(access.db, selected, attempt.server);
    const MapTable& table = attempt.server.maps.in_force();
    const MapNumber map = table.match(db, access.name());
    if (!(table.sets().limited & map_bit(map))) return;
    // A key or member that moves within its map adds nothing to it.
    if ((access.spec.flags & kMoves) && table.match(selected, access.args[1]) == map) return;
    if (std::exchange(summed, &access.args) != &access.args) sum = arg_bytes(access.args);
    f(access, db, map, bytes_of(access, sum));
  });
}

// Whether the condition of the command fails. A store may still load an absent key. In a
// transaction, an earlier command may make a source or delete the key. If it makes the key, it has
// a demand of its own.
bool adds_nothing(const AdmissionRequest& attempt, const KeyAccess& access, int db) {
  const auto is_absent = [&](int its_db, const Key& key) {
    const std::optional<Found> found = peek_if_held(*attempt.keys, its_db, key);
    if (!found || *found) return false;
    const Store* const store = attempt.server.maps.store_of_key(its_db, key.bytes);
    return store == nullptr || !store->source.loads();
  };
  if (access.flags().has(KeyFlags::kIfExists)) return is_absent(db, access.key());
  if (attempt.request.spec->route == Route::kQueued || (access.spec.flags & kBlocking))
    return false;
  if (access.spec.flags & (kMoves | kCopiesKey))
    return is_absent(access.selected_db, Key(access.args[1]));
  return access.flags().has(KeyFlags::kIfAbsent) &&
         peek_if_held(*attempt.keys, db, access.key()).value_or(Found());
}

// The size of the value that the command will make, if its source or its offset tells; else 0.
[[gnu::noinline]] uint64_t foreseen_bytes(const AdmissionRequest& attempt,
                                          const KeyAccess& access) {
  if (access.spec.least_bytes != nullptr) return access.spec.least_bytes(access.args);
  if (!(access.spec.flags & (kCopiesKey | kMovesKey))) return 0;
  const Key source(access.args[1]);
  const Found found = peek_if_held(*attempt.keys, access.selected_db, source).value_or(Found());
  return found ? attempt.keys->at(source).memory_of(access.selected_db, found) : 0;
}

// Gives the keys that are absent, each once. It looks only at keys whose shard is held.
class AbsentKeys {
 public:
  explicit AbsentKeys(Keys& keys) : keys_(keys) {}
  bool is_another(int db, const Key& key) {
    const std::optional<Found> found = peek_if_held(keys_, db, key);
    if (!found || *found) return false;
    const std::pair place(db, key.position);
    if (!first_) {
      first_ = place;
      return true;
    }
    return place != *first_ && others_.insert(place).second;
  }

 private:
  Keys& keys_;
  std::optional<std::pair<int, Position>> first_;  // most requests have no second
  std::set<std::pair<int, Position>> others_;
};

// False: no key may go.
bool evict_for_map(const AdmissionRequest& attempt, const MapTable& table, MapNumber map,
                   const MapDemand& demand, Shard* written, int64_t budget_us) {
  const EvictionSpike spike(attempt.server);
  const NamedKeys named(attempt.request);
  MapEvictionRound round(attempt.server, table, map, demand, budget_us, named.positions());
  const ShardsOfRequest held(attempt.request, attempt.keys, attempt.server);
  return round.run(written,
                   [&](Shard& shard, const auto& work) { return held.try_with(shard, work); });
}

// False: nothing can be freed. Inside a script, keys are evicted only later.
bool make_room_in_map(const AdmissionRequest& attempt, const MapTable& table, MapNumber map,
                      const MapDemand& demand, Shard* written, int64_t extra_us = 0) {
  const int64_t budget_us = eviction_budget_us(attempt.server.options.current()) + extra_us;
  const auto evict = [&] {
    if (!table[map].evicts()) return false;
    return attempt.script != nullptr
               ? has_candidates(attempt.server, map)
               : evict_for_map(attempt, table, map, demand, written, budget_us);
  };
  if (!table[map].is_tiered) return evict();
  const ShardsOfRequest held(attempt.request, attempt.keys, attempt.server);
  const auto with_lock = [&](Shard& shard, const auto& work) { return held.try_with(shard, work); };
  // Only a slow disk holds a map's writers, so a request gets time to free as much as it brings.
  const int64_t demotion_us = budget_us + static_cast<int64_t>(demand.bytes) / kFreedBytesPerUs;
  return DemotionRound(attempt.server, table, map, demotion_us)
      .run(written, with_lock, std::cref(evict));
}

// A worker's script may begin with a heartbeat, and take a job only then. So its small change of a
// key that exists is left to the map's history (script_growth.h).
bool may_be_heartbeat(const AdmissionRequest& attempt, MapNumber map) {
  constexpr size_t kHeartbeatBytesMax = 512;
  const Args& args = attempt.request.args;
  return attempt.script != nullptr && args.key_count() == 1 &&
         attempt.request.spec->key_uses.empty() && !(attempt.flags() & kPushes) &&
         arg_bytes(args) <= kHeartbeatBytesMax &&
         peek_if_held(*attempt.keys, attempt.client.db, args.key()).value_or(Found()) &&
         is_out_of_room(attempt.server, map);
}

// False: the map refuses the request.
[[gnu::noinline]] bool admits(const AdmissionRequest& attempt, const MapTable& table,
                              MapNumber map) {
  const MapPolicy& policy = table[map];
  MapDemand demand;
  AbsentKeys absent(*attempt.keys);
  Shard* written = nullptr;
  for_each_growing_key(attempt,
                       [&](const KeyAccess& access, int db, MapNumber its_map, size_t bytes) {
                         if (its_map != map || adds_nothing(attempt, access, db)) return;
                         demand.bytes += bytes;
                         demand.keys += policy.max_keys > 0 && absent.is_another(db, access.key());
                         written = &attempt.server.shards.of(access.key().position);
                       });
  if (written == nullptr) return true;
  if (policy.max_bytes > 0 ? demand.bytes > policy.max_bytes : demand.keys > policy.max_keys)
    return false;
  return has_room(table, map, demand) || make_room_in_map(attempt, table, map, demand, written) ||
         may_be_heartbeat(attempt, map);
}

}  // namespace

std::optional<Found> peek_if_held(Keys& keys, int db, const Key& key) {
  if (keys.held() != nullptr && !keys.holds(keys.shard_index(key.position))) return std::nullopt;
  return keys.at(key).peek(db, key);
}

MapSet growing_maps(const AdmissionRequest& attempt) {
  MapSet maps = 0;
  for_each_growing_key(attempt,
                       [&](const KeyAccess&, int, MapNumber map, size_t) { maps |= map_bit(map); });
  return maps;
}

// The first look is quick: it counts every key as new, and adds up the demand of all maps. A
// command refuses too large a value by itself (commands/map_room.h). An EXEC is refused here if
// that can be foreseen, so that none of it runs.
[[gnu::flatten]] std::string map_refusal(const AdmissionRequest& attempt) {
  DEBUG_ASSERT(attempt.keys != nullptr);
  if (attempt.server.replication.is_replica.load()) return {};
  MapSet written = 0;
  MapDemand most;
  MapNumber full = kNoMap;
  for_each_growing_key(attempt, [&](const KeyAccess& access, int, MapNumber map, size_t bytes) {
    if (attempt.request.spec->route == Route::kQueued) {
      const uint64_t max_bytes = attempt.server.maps.in_force()[map].max_bytes;
      if (max_bytes > 0 && foreseen_bytes(attempt, access) > max_bytes) full = map;
    }
    written |= map_bit(map);
    most = {most.keys + 1, most.bytes + bytes};
  });
  if (written == 0) return {};
  const MapTable& table = attempt.server.maps.in_force();
  for_maps(written, [&](MapNumber map) {
    const bool may_be_too_large = table[map].max_bytes > 0 && most.bytes > table[map].max_bytes;
    if (full == kNoMap && (may_be_too_large || !has_room(table, map, most)) &&
        !admits(attempt, table, map))
      full = map;
  });
  return full == kNoMap ? std::string() : refuse_by_map(attempt.server, full);
}

[[gnu::noinline]] std::string refuse_by_map(Server& server, MapNumber map) {
  DEBUG_ASSERT(!holds_no_shard());
  server.maps.count_refusal(map);
  return "OOM command not allowed when map '" + printable(server.maps.in_force()[map].name) +
         "' has reached its max-size";
}

void make_room_for_scripts(const Request& request, Keys& keys, Server& server) {
  if (!server.maps.any_limit() || server.replication.is_replica.load()) return;
  const AdmissionRequest attempt{request, request.session->client, server, &keys};
  const auto is_script = [](uint64_t flags) { return (flags & kMayYield) && !(flags & kReadonly); };
  uint64_t keys_most = 0;
  for_each_command(request, [&](const CommandSpec& spec, const Args& args) {
    if (is_script(spec.flags)) keys_most += args.size();
  });
  if (keys_most == 0) return;  // an EXEC without scripts may hold no shard
  const MapTable& table = server.maps.in_force();
  for_maps(table.sets().evicted_last, [&](MapNumber map) {
    const int64_t grown = growth_of_map(table, map);
    if (has_room(table, map, {.keys = keys_most, .bytes = 1})) return;
    MapDemand demand;
    AbsentKeys absent(keys);
    Shard* written = nullptr;
    for_each_access(attempt, [&](const KeyAccess& access) {
      if (!is_script(access.spec.flags) || table.match(keys.db(), access.name()) != map) return;
      demand = {demand.keys + absent.is_another(keys.db(), access.key()), arg_bytes(access.args)};
      written = &server.shards.of(access.key().position);
    });
    if (has_room(table, map, demand)) return;
    // Earlier scripts may have added more than the usual time can free.
    const int64_t extra_us =
        table[map].max_bytes > 0 ? grown / kFreedBytesPerUs : grown * kUsPerFreedKey;
    make_room_in_map(attempt, table, map, demand, written, std::min(extra_us, kCatchUpUsMax));
  });
}

}  // namespace cobnut
