#include "executor/background/background_eviction.h"

#include "executor/admission/demotion_round.h"
#include "executor/admission/eviction_round.h"
#include "executor/admission/map_round.h"
#include "executor/held_shards.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

// REQUIRES: the thread holds no shard.
void let_writers_go_on(Server& server) {
  if (!server.holds.has(Hold::kEvictionBehind)) return;
  server.holds.end(Hold::kEvictionBehind);
  server.resume_clients();
}

bool exceeds_maxmemory(const Server& server) {
  return server.options.current().maxmemory > 0 && server.budget.used() > data_limit(server);
}

// These two return false if nothing is to be freed, or nothing can be. A replica only demotes.
bool free_at_maxmemory(Server& server, int64_t budget_us, const DemotionRound::Enter& enter) {
  if (!exceeds_maxmemory(server)) return false;
  return DemotionRound(server, budget_us).run(nullptr, enter, [&] {
    if (own_limit(server) == 0 || !evicts_at_maxmemory(server)) return false;
    const EvictionSpike spike(server);
    EvictionRound round(server, budget_us);
    round.visit_fullest_first(
        [&](Shard& shard) { return enter(shard, [&](Shard& held) { round.evict_from(held); }); });
    return round.may_free_more();
  });
}

bool free_in_map(Server& server, const MapTable& table, MapNumber map, int64_t budget_us,
                 const DemotionRound::Enter& enter) {
  if (has_room(table, map, {})) return false;
  return DemotionRound(server, table, map, budget_us).run(nullptr, enter, [&] {
    return table[map].evicts() && !server.replication.is_replica.load() &&
           MapRound(server, table, map, {}, budget_us).run(enter);
  });
}

}  // namespace

bool is_nearly_full(const Server& server) {
  const uint64_t limit = own_limit(server);
  return limit > 0 && server.budget.used() > limit - limit / 8;
}

bool is_far_over_limit(const Server& server) {
  const uint64_t limit = own_limit(server);
  return limit > 0 && server.budget.used() > limit + growth_tolerated(server);
}

bool evict_in_background(Server& server, LoopPort& me, int64_t budget_us) {
  if (!server.lifecycle.has_data()) server.budget.mark();
  const bool may_free_more =
      free_at_maxmemory(server, budget_us, [&](Shard& shard, const auto& work) {
        Shard* const shards[] = {&shard};
        const HeldShards held(server, shards, &me);
        if (held.entered()) work(shard);
        return held.entered();
      });
  if (server.tier != nullptr && server.holds.has(Hold::kEvictionBehind) &&
      server.tier->writer.room() == tier::Room::kSoon)
    return true;
  // If no key may go, those that wait are refused.
  if (!may_free_more || growth_above_limit(server) <= growth_tolerated(server) / 2) {
    let_writers_go_on(server);
  } else if (growth_above_limit(server) > growth_tolerated(server)) {
    server.holds.begin(Hold::kEvictionBehind);
  }
  return may_free_more && exceeds_maxmemory(server);
}

bool evict_maps_in_background(Server& server, LoopPort& me, int64_t budget_us) {
  if (!server.maps.any_limit() || server.lifecycle.phase() != Phase::kServing) return false;
  const MapTablePointer table = server.maps.table();
  const auto enter = [&](Shard& shard, const auto& work) {
    Shard* const shards[] = {&shard};
    const HeldShards held(server, shards, &me);
    const bool is_current = held.entered() && &server.maps.in_force() == table.get();
    if (is_current) work(shard);
    return is_current;
  };
  bool more = false;
  for_maps(table->sets().limited, [&](MapNumber map) {
    if (server.loops[map % server.loops.size()] != &me) return;  // two loops would evict too much
    more |= free_in_map(server, *table, map, budget_us, enter) && !has_room(*table, map, {});
  });
  return more;
}

void evict_from_held(Server& server, Shard& held, int64_t budget_us) {
  bool comes_first = true;
  const auto enter = [&](Shard& shard, const auto& work) {
    comes_first &= &shard == &held;
    if (comes_first) work(shard);
    return comes_first;
  };
  free_at_maxmemory(server, budget_us, enter);
  const MapTable& table = server.maps.in_force();
  for_maps(table.sets().limited, [&](MapNumber map) {
    comes_first = true;
    free_in_map(server, table, map, budget_us, enter);
  });
}

}  // namespace cobnut
