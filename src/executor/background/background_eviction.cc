#include "executor/background/background_eviction.h"

#include "executor/admission/eviction_round.h"
#include "executor/admission/map_round.h"
#include "executor/held_shards.h"

namespace cobnut {
namespace {

// REQUIRES: the thread holds no shard.
void let_writers_go_on(Server& server) {
  if (!server.holds.has(Hold::kEvictionBehind)) return;
  server.holds.end(Hold::kEvictionBehind);
  server.resume_clients();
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
  EvictionRound round(server, budget_us);
  if (own_limit(server) == 0 || !evicts_at_maxmemory(server) || round.done()) {
    let_writers_go_on(server);
    return false;
  }
  const EvictionSpike spike(server);
  round.visit_fullest_first([&](Shard& shard) {
    Shard* const shards[] = {&shard};
    const HeldShards held(server, shards, &me);
    if (held.entered()) round.evict_from(shard);
    return held.entered();
  });
  // If no key may go, those that wait are refused.
  if (!round.may_free_more() || growth_above_limit(server) <= growth_tolerated(server) / 2) {
    let_writers_go_on(server);
  } else if (growth_above_limit(server) > growth_tolerated(server)) {
    server.holds.begin(Hold::kEvictionBehind);
  }
  return round.may_free_more() && round.excess() > 0;
}

bool evict_maps_in_background(Server& server, LoopPort& me, int64_t budget_us) {
  if (!server.maps.any_limit() || server.replication.is_replica.load() ||
      server.lifecycle.phase() != Phase::kServing)
    return false;
  const MapTablePointer table = server.maps.table();
  bool more = false;
  for_maps(table->sets().evicted_last, [&](MapNumber map) {
    if (server.loops[map % server.loops.size()] != &me) return;  // two loops would evict too much
    MapRound round(server, *table, map, {}, budget_us);
    const bool may_free_more = round.run([&](Shard& shard, const auto& work) {
      Shard* const shards[] = {&shard};
      const HeldShards held(server, shards, &me);
      const bool is_current = held.entered() && &server.maps.in_force() == table.get();
      if (is_current) work(shard);
      return is_current;
    });
    more |= may_free_more && !has_room(*table, map, {});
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
  EvictionRound round(server, budget_us);
  if (own_limit(server) > 0 && evicts_at_maxmemory(server) && !round.done()) {
    round.visit_fullest_first(
        [&](Shard& shard) { return enter(shard, [&](Shard&) { round.evict_from(shard); }); });
  }
  if (!server.maps.any_limit() || server.replication.is_replica.load()) return;
  const MapTable& table = server.maps.in_force();
  for_maps(table.sets().evicted_last, [&](MapNumber map) {
    comes_first = true;
    MapRound(server, table, map, {}, budget_us).run(enter);
  });
}

}  // namespace cobnut
