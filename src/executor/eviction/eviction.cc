#include "executor/eviction/eviction.h"

#include <algorithm>
#include <cmath>

#include "executor/eviction/demotion_round.h"
#include "executor/eviction/eviction_round.h"
#include "executor/eviction/request_shards.h"
#include "keyspace/upkeep.h"

namespace cobnut {

// As Redis: up to 10 it grows by 50 us a step, above by 15 %, and 100 means without end.
int64_t eviction_budget_us(const Options& options) {
  const int64_t tenacity = options.maxmemory_eviction_tenacity;
  if (tenacity <= 10) return 50 * tenacity;
  if (tenacity >= 100) return INT64_MAX / 2;
  return static_cast<int64_t>(500 * std::pow(1.15, static_cast<double>(tenacity - 10)));
}

namespace {

// False: no key may go.
bool evict_for(const Request& request, const ShardsOfRequest& held, Shard* written,
               Server& server) {
  const EvictionSpike spike(server);
  const Options& options = server.options.current();
  const NamedKeys named(request);
  EvictionRound round(server, eviction_budget_us(options), named.positions());
  round.run(written, [&](Shard& shard, const auto& work) { return held.try_with(shard, work); });
  // Other threads may have taken at once what was given.
  return round.done() || round.may_free_more();
}

// False: nothing can be freed.
bool make_room(const Request& request, const ShardsOfRequest& held, Shard* written,
               Server& server) {
  const auto evict = [&] {
    return evicts_at_maxmemory(server) && evict_for(request, held, written, server);
  };
  if (server.maps.tiered() == 0) return evict();
  const auto with_lock = [&](Shard& shard, const auto& work) { return held.try_with(shard, work); };
  return DemotionRound(server, eviction_budget_us(server.options.current()))
      .run(written, with_lock, std::cref(evict));
}

// Frees at least as much of what was flushed or deleted as the request may bring.
void free_for(const Args& args, Keyspace& keyspace) {
  constexpr size_t kPieceBytes = 32 << 10;  // One piece of a table of small values frees this.
  constexpr size_t kPiecesMost = 16;
  if (!keyspace.upkeep().free_piece()) return;
  size_t pieces = std::min(arg_bytes(args) / kPieceBytes, kPiecesMost);
  while (pieces > 0 && keyspace.upkeep().free_piece()) pieces--;
}

// A value is stored before keys are evicted for it, and the buffer of its request is freed later
// still. The overhead of the process has no room for both if they are long. So the data leave that
// room while such values keep coming, and main/memory_trimmer.h gives it back. The room grows in
// steps, so that a single value evicts little more than its size.
void withhold_for_long_write(size_t bytes, size_t maxmemory, MemoryBudget& budget) {
  if (bytes <= overhead_most(maxmemory) / 8) return;
  const size_t wanted = std::min(2 * bytes, withheld_most(maxmemory));
  const size_t withheld = budget.withheld();
  if (withheld < wanted) budget.withhold(std::min(withheld + bytes / 4, wanted));
}

}  // namespace

bool memory_admits(const Request& request, Keys* keys, Server& server) {
  const Options& options = server.options.current();
  if (own_limit(server) == 0) return true;
  if (request.session == nullptr || request.session->input.has_big_args()) {
    const size_t bytes = arg_bytes(request.args);
    if (bytes > options.maxmemory) return false;
    withhold_for_long_write(bytes, options.maxmemory, server.budget);
  }
  const uint64_t limit = data_limit_without_overdraft(server);
  const size_t key_count = keys == nullptr ? 0 : request.args.key_count();
  if (key_count > 0) free_for(request.args, keys->at(request.args.key()));
  for (size_t i = 0; i < key_count; i++)
    keys->shards()[keys->shard_index(request.args.key(i).position)]->publish_memory();
  if (server.budget.used() <= limit) return true;
  const ShardsOfRequest held(request, keys, server);
  held.each([](Shard& shard) { shard.publish_memory(); });
  if (server.budget.used() <= limit + overdraft_of_maps(server)) return true;
  Shard* const written = key_count > 0 ? &server.shards.of(request.args.key().position) : nullptr;
  if (!make_room(request, held, written, server))  // Nothing is refused for what is withheld.
    return server.budget.used() <= options.maxmemory + overdraft_of_maps(server);
  if (growth_above_limit(server) > growth_tolerated(server))
    server.pauses.begin(PauseReason::kEvictionBehind);
  return true;
}

}  // namespace cobnut
