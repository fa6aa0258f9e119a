#include "executor/eviction/background_eviction.h"

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "base/random.h"
#include "executor/eviction/demotion_round.h"
#include "executor/eviction/eviction_round.h"
#include "executor/eviction/fullest_first.h"
#include "executor/eviction/map_eviction_round.h"
#include "executor/key_serving.h"
#include "executor/locks/shard_guard.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

// REQUIRES: the thread holds no shard.
void let_writers_go_on(Server& server, PauseReason reason) {
  if (!server.pauses.has(reason)) return;
  server.pauses.end(reason);
  server.resume_clients();
}

bool exceeds_maxmemory(const Server& server) {
  return server.options.current().maxmemory > 0 && server.budget.used() > data_limit(server);
}

// No key can go during CLIENT PAUSE, or while a command holds all shards. If every loop tried again
// each millisecond, they would take the CPU from the commands. So only the first loop keeps trying.
bool defers_to_first_loop(const Server& server, const Mailbox& me) {
  if (&me == server.loops[0]) return false;
  if (server.client_pause.until_ms() > monotonic_clock_ms()) return true;
  if (server.shards.size() <= kSampledShards) return false;
  const size_t first = fast_random() % (server.shards.size() - kSampledShards + 1);
  return std::ranges::all_of(server.shards.all().subspan(first, kSampledShards),
                             [](const Shard* shard) { return shard->lock.held(); });
}

// These two return false if nothing is to be freed, or nothing can be. A replica only demotes.
bool free_at_maxmemory(Server& server, int64_t budget_us, Shard* held,
                       const WithShardLock& with_lock) {
  if (!exceeds_maxmemory(server)) return false;
  return DemotionRound(server, budget_us).run(held, with_lock, [&] {
    if (own_limit(server) == 0 || !evicts_at_maxmemory(server)) return false;
    const EvictionSpike spike(server);
    EvictionRound round(server, budget_us);
    round.run(held, with_lock);
    return round.may_free_more();
  });
}

bool free_in_map(Server& server, const MapTable& table, MapNumber map, int64_t budget_us,
                 Shard* held, const WithShardLock& with_lock) {
  if (has_room(table, map, {})) return false;
  return DemotionRound(server, table, map, budget_us).run(held, with_lock, [&] {
    return table[map].evicts() && !server.replication.is_replica.load() &&
           MapEvictionRound(server, table, map, {}, budget_us).run(held, with_lock);
  });
}

}  // namespace

bool is_nearly_full(const Server& server) {
  const uint64_t limit = own_limit(server);
  return limit > 0 && server.budget.used() + server.budget.withheld() > limit - limit / 8;
}

bool is_far_over_limit(const Server& server) {
  const uint64_t limit = own_limit(server);
  if (limit == 0) return false;
  const uint64_t used = server.budget.used(), most = limit + growth_tolerated(server);
  return used > most && used > most + overdraft_of_maps(server);
}

bool evict_in_background(Server& server, Mailbox& me, int64_t budget_us) {
  if (!server.lifecycle.has_data()) server.budget.mark();
  if (exceeds_maxmemory(server) && defers_to_first_loop(server, me)) return false;
  const bool may_free_more =
      free_at_maxmemory(server, budget_us, nullptr, [&](Shard& shard, const auto& work) {
        const auto run = [&] { work(shard); };
        return try_with_shard(server, shard.lock.id(), run, between_commands(me));
      });
  if (may_free_more && server.tier != nullptr && server.pauses.has(PauseReason::kEvictionBehind) &&
      server.tier->writer.room() == tier::Room::kSoon)
    return true;
  // If no key may go, those that wait are refused.
  if (!may_free_more || growth_above_limit(server) <= growth_tolerated(server) / 2) {
    let_writers_go_on(server, PauseReason::kEvictionBehind);
  } else if (growth_above_limit(server) > growth_tolerated(server)) {
    server.pauses.begin(PauseReason::kEvictionBehind);
  }
  return may_free_more && exceeds_maxmemory(server);
}

bool evict_maps_in_background(Server& server, Mailbox& me, int64_t budget_us) {
  if (!server.maps.any_limit() || server.lifecycle.phase() != Phase::kServing) {
    let_writers_go_on(server, PauseReason::kMapBehind);
    return false;
  }
  const MapTablePointer table = server.maps.table();
  const auto with_lock = [&](Shard& shard, const auto& work) {
    bool is_current = false;
    const auto run = [&] {
      is_current = &server.maps.in_force() == table.get();
      if (is_current) work(shard);
    };
    return try_with_shard(server, shard.lock.id(), run, between_commands(me)) && is_current;
  };
  // Two loops would evict too much. So each map has one, unless writers wait for its demotion.
  const bool writers_wait = server.pauses.has(PauseReason::kMapBehind);
  bool more = false, is_behind = false;
  for_maps(table->sets().limited, [&](MapNumber map) {
    const bool demotes = (*table)[map].is_tiered && (*table)[map].max_bytes > 0;
    const bool has_outgrown = demotes && growth_of_map(*table, map) > 0;
    if (!(writers_wait && has_outgrown) && server.loops[map % server.loops.size()] != &me) return;
    if (!free_in_map(server, *table, map, budget_us, nullptr, with_lock) ||
        has_room(*table, map, {}))
      return;
    more = true;
    is_behind |= has_outgrown;
  });
  if (writers_wait && !is_behind) let_writers_go_on(server, PauseReason::kMapBehind);
  return more;
}

void evict_from_held(Server& server, Shard& held, int64_t budget_us) {
  DEBUG_ASSERT(held.lock.held());
  const auto with_lock = [&](Shard& shard, const auto& work) {
    if (&shard == &held) {
      work(shard);
      return true;
    }
    return try_with_shard(server, shard.lock.id(), [&] { work(shard); });
  };
  free_at_maxmemory(server, budget_us, &held, with_lock);
  const MapTable& table = server.maps.in_force();
  for_maps(table.sets().limited,
           [&](MapNumber map) { free_in_map(server, table, map, budget_us, &held, with_lock); });
}

}  // namespace cobnut
