#include "executor/tier/loading.h"

#include <algorithm>
#include <atomic>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "executor/eviction/demotion_round.h"
#include "executor/tier/tier_collector.h"
#include "keyspace/cold/cold_values.h"
#include "keyspace/upkeep.h"
#include "shard/lock_checks.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

using End = DemotionRound::End;

// kDiskBusy if any round ends so, else kExhausted if any does.
End demote_to_limits(Server& server, std::span<Shard* const> held, int64_t budget_us) {
  End end = End::kGoesOn;
  const auto run = [&](DemotionRound round) {
    const End its = round.run_in_held(held);
    if (its != End::kGoesOn && end != End::kDiskBusy) end = its;
  };
  const MapTable& table = server.maps.in_force();
  for_maps(table.sets().tiered, [&](MapNumber map) {
    if (table[map].max_bytes > 0) run(DemotionRound(server, table, map, budget_us));
  });
  if (table.sets().tiered == 0 || server.options.current().maxmemory == 0) return end;
  run(DemotionRound(server, budget_us));
  return end;
}

// The keys that a full sync has flushed keep their segments until they are freed.
bool free_flushed(std::span<Shard* const> held) {
  bool has_freed = false;
  for (Shard* shard : held) {
    while (shard->keyspace.upkeep().free_piece()) has_freed = true;
    shard->publish_memory();
  }
  return has_freed;
}

void warn_of_full_tier() {
  constexpr int64_t kPeriodMs = 60'000;
  static std::atomic<int64_t> next_ms{0};
  if (monotonic_clock_ms() < next_ms.load()) return;
  next_ms.store(monotonic_clock_ms() + kPeriodMs);
  log::warning("tier", "the tier is full or failing, so loading continues above the memory limit");
}

}  // namespace

void demote_loaded(Server& server, std::span<Shard* const> held) {
  DEBUG_ASSERT(are_held(held));
  if (server.tier == nullptr) return;
  for (Shard* shard : held) shard->publish_memory();
  demote_published(server, held);
}

void demote_published(Server& server, std::span<Shard* const> held) {
  if (server.tier == nullptr || held.empty()) return;
  for (;;) {
    help_collector(server, held);
    const End end = demote_to_limits(server, held, INT64_MAX / 2);
    if (end == End::kGoesOn) return;
    if (free_flushed(held)) continue;
    if (end == End::kExhausted) break;
    server.tier->writer.await_write(1);
  }
  if (server.tier->writer.room() == tier::Room::kNo) warn_of_full_tier();
}

bool demote_applied(Server& server, std::span<Shard* const> held) {
  constexpr int64_t kBudgetUs = 2000;  // longer than the slice that has stored the values
  return server.tier == nullptr || held.empty() ||
         demote_to_limits(server, held, kBudgetUs) != End::kDiskBusy;
}

void help_collector(Server& server, std::span<Shard* const> held) {
  if (server.tier_collector != nullptr) server.tier_collector->help(held);
}

void demote_if_forced(Keyspace& keyspace, int db, const Key& key) {
  if (keyspace.tier() != nullptr && keyspace.tier()->forced() != tier::Forced::kNo)
    keyspace.cold_values().demote_anyway(db, key);
}

}  // namespace cobnut
