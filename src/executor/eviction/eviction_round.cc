#include "executor/eviction/eviction_round.h"

#include "base/clock.h"
#include "base/numbers.h"
#include "executor/eviction/fullest_first.h"
#include "keyspace/eviction/eviction.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/upkeep.h"
#include "shard/lock_checks.h"

namespace cobnut {
namespace {

uint64_t excess_of_map(const MapTable& table, MapNumber map) {
  const int64_t bytes = table.load(map).bytes.load(std::memory_order_relaxed);
  return static_cast<uint64_t>(
      std::max<int64_t>(bytes - static_cast<int64_t>(table[map].max_bytes), 0));
}

uint64_t excess_of_maps(const Server& server) {
  const MapTablePointer shared = holds_no_shard() ? server.maps.table() : nullptr;
  const MapTable& table = shared != nullptr ? *shared : server.maps.in_force();
  uint64_t excess = 0;
  for_maps(table.sets().limited, [&](MapNumber map) { excess += excess_of_map(table, map); });
  return excess;
}

uint64_t overdraft_max(const Server& server) {
  return beyond(server.machine_bytes, server.options.current().maxmemory) / 4;
}

}  // namespace

uint64_t overdraft_of_maps(const Server& server) {
  if (!server.maps.any_limit() || own_limit(server) == 0) return 0;
  return std::min(excess_of_maps(server), overdraft_max(server));
}

bool map_may_overdraw(const Server& server, MapNumber map) {
  return excess_of_map(server.maps.in_force(), map) < overdraft_max(server) / 2 ||
         server.budget.used() < own_limit(server) / 4 * 3;
}

EvictionRound::EvictionRound(Server& server, int64_t budget_us, std::span<const Position> spared)
    : server_(server),
      options_(server.options.current()),
      spared_(spared),
      limit_(static_cast<int64_t>(data_limit(server))),
      budget_us_(budget_us),
      settings_(server.maps.eviction()) {}

uint64_t EvictionRound::candidates_of(const Shard& shard) const {
  return takes_limited_maps_ ? shard.keyspace.maps().evicted_last.get()
                             : shard.keyspace.evictor().candidates(settings_);
}

bool EvictionRound::look_at_clock() {
  const int64_t now_us = monotonic_clock_us();
  if (deadline_us_ == 0) deadline_us_ = now_us + budget_us_;
  time_is_up_ = now_us >= deadline_us_;
  return time_is_up_;
}

// CONFIG SET does not wait for rounds. It may also have come after the caller looked at the limit.
bool EvictionRound::is_outdated() const {
  return &server_.options.current() != &options_ || options_.maxmemory == 0;
}

// kYes: the shard has given all that was asked of it. REQUIRES: it is held.
template <typename Evict>
EvictResult EvictionRound::evict_from(Shard& shard, uint64_t victims_most, const Evict& evict) {
  Keyspace& keyspace = shard.keyspace;
  if (keyspace.expiry_paused() || is_outdated()) {  // both hold for all shards, so the round ends
    may_free_more_ = true;
    time_is_up_ = true;
    return EvictResult::kNotYet;
  }
  const auto used = [&] { return static_cast<int64_t>(keyspace.used_bytes()); };
  if (shard.unpublished_bytes.get() > 0) shard.publish_all_memory();  // it adds to the excess
  int64_t target = used() - excess();
  keyspace.upkeep().remove_expired_keys(budget_us_ / 4);
  auto evicted = EvictResult::kYes;
  for (uint64_t victims = 0; used() > target && victims < victims_most; victims++) {
    evicted = evict(keyspace.evictor());
    if (evicted != EvictResult::kYes) break;
    if (++victims_ % kVictimsPerLook != 0) continue;
    if (look_at_clock()) break;
    shard.publish_all_memory();  // others evict for the same excess
    target = used() - excess();
  }
  // What large victims had goes back to the system now, since something else comes in its place.
  for (size_t pieces = 0; pieces < kPiecesFreed && keyspace.upkeep().free_piece();) pieces++;
  shard.publish_all_memory();
  return evicted;
}

bool EvictionRound::is_urgent() const {
  return excess() > static_cast<int64_t>(growth_tolerated(server_) / 2);
}

bool EvictionRound::has_backlog() const {
  const uint64_t tolerated = growth_tolerated(server_);
  const uint64_t limit = server_.options.current().maxmemory + overdraft_of_maps(server_);
  return server_.budget.used() > limit + tolerated && growth_above_limit(server_) <= tolerated / 2;
}

// It returns for each survey. Where several domains give, it also returns to compare them again.
bool EvictionRound::take_at_bar(Shard& shard, Domain domain) {
  const uint64_t victims = victims_;
  const Sweep& sweep = sweeps_of(shard).of(domain);
  const uint64_t victims_most = server_.maps.any_evicts() ? kVictimsPerLook : UINT64_MAX;
  const EvictResult evicted = evict_from(shard, victims_most, [&](Evictor& evictor) {
    if (victims_ > victims && sweep.needs_survey()) return EvictResult::kNotYet;
    const MapTable::Sets& sets = shard.keyspace.map_table().sets();
    const MapSet giving =
        takes_limited_maps_ ? sets.evicted_last : sets.evicted_first | map_bit(kNoMap);
    if ((giving & map_bit(domain.map)) == 0) return EvictResult::kNone;  // the maps have changed
    return evictor.evict_at_bar(domain.map, spared_);
  });
  if (victims_ > victims || evicted == EvictResult::kYes) return true;
  const bool was_long = domain.map == kNoMap && evicted == EvictResult::kNotYet;
  if (!time_is_up_ && (was_long || ++searches_ % kVictimsPerLook == 0)) look_at_clock();
  return false;
}

// The keys under the server's policy are one domain, and each map with an eviction of its own is
// another. The largest domain gives, so a flood evicts itself before it empties the others.
std::optional<MapNumber> EvictionRound::giving_domain() const {
  if (!server_.maps.any_evicts()) return takes_limited_maps_ ? std::nullopt : std::optional(kNoMap);
  const Sweeps& sweeps = sweeps_of(*server_.shards[0]).all();
  const MapSet domains = takes_limited_maps_ ? sweeps.evicted_last.load()
                                             : sweeps.evicted_first.load() |
                                                   (settings_.evicts() ? map_bit(kNoMap) : 0);
  if (domains == 0) return std::nullopt;
  const auto weigh = [&](const Shard& shard, MapNumber map) -> uint64_t {
    const ShardMaps& maps = shard.keyspace.maps();
    if (map != kNoMap)
      return maps.stats(map).candidates.get() > 0 ? maps.stats(map).bytes.get() : 0;
    if (shard.keyspace.evictor().candidates_of_server(settings_) == 0) return 0;
    uint64_t rest = shard.entry_bytes.get() + shard.keyspace.stats().keys.get() * kPlaceBytes;
    for_maps(sweeps.own_hand.load(),
             [&](MapNumber other) { rest -= std::min(rest, maps.stats(other).bytes.get()); });
    return rest;
  };
  EvictionHints& hints = server_.eviction_hints;
  return largest_domain(server_, domains, false,
                        takes_limited_maps_ ? hints.largest_limited : hints.largest_unlimited,
                        weigh);
}

void EvictionRound::run(Shard* written, const WithShardLock& with_lock) {
  run_pass(written, with_lock);
  if (done() || may_free_more_) return;
  takes_limited_maps_ = server_.maps.any_limit();
  if (takes_limited_maps_) run_pass(written, with_lock);
  if (!done() && !may_free_more_) drop_probation(with_lock);
}

// No key is left to evict, but the ghosts of the evicted keys still take memory in each shard.
void EvictionRound::drop_probation(const WithShardLock& with_lock) {
  for (Shard* shard : server_.shards) {
    if (!shard->keyspace.evictor().may_have_probation()) continue;
    may_free_more_ |= !with_lock(*shard, [](Shard& held) {
      held.keyspace.evictor().drop_probation();
      held.publish_all_memory();
    });
  }
}

void EvictionRound::run_pass(Shard* written, const WithShardLock& with_lock) {
  auto end = Sweeper::End::kTaken;
  while (end == Sweeper::End::kTaken && !done()) {
    const std::optional<MapNumber> domain = giving_domain();
    end = domain ? Sweeper(server_, {*domain}, *this, with_lock).take(written)
                 : Sweeper::End::kNothing;
  }
  if (end == Sweeper::End::kNothing) return evict_from_fullest(with_lock);
  may_free_more_ = true;
}

// Each shard chooses alone (R5). Of many shards one gives at most an eighth of its keys at a time,
// so that a large excess costs no shard its hot keys.
void EvictionRound::evict_from_fullest(const WithShardLock& with_lock) {
  const auto weigh = [this](const Shard& shard) { return candidates_of(shard); };
  FullestFirst shards(server_.shards.all(), weigh);
  while (!done() && !shards.empty()) {
    const auto [keys, shard] = shards.take();
    const uint64_t victims_most =
        server_.shards.size() > kSampledShards ? keys / 8 + 1 : UINT64_MAX;
    auto evicted = EvictResult::kNotYet;
    with_lock(*shard, [&](Shard& held) {
      const MapSet limited = held.keyspace.map_table().sets().evicted_last;
      evicted = evict_from(held, victims_most, [&](Evictor& evictor) {
        return takes_limited_maps_ ? evictor.evict_from_maps(limited, spared_)
                                   : evictor.evict(spared_);
      });
    });
    const bool has_more = evicted == EvictResult::kYes && !done();
    may_free_more_ |= has_more ? weigh(*shard) > 0 : evicted != EvictResult::kNone;
    if (has_more) shards.put_back(*shard, weigh(*shard));
  }
}

EvictionSpike::EvictionSpike(Server& server)
    : server_(server),
      threshold_ms_(server.options.current().latency_monitor_threshold),
      begin_ms_(threshold_ms_ > 0 ? monotonic_clock_ms() : 0) {}

EvictionSpike::~EvictionSpike() {
  if (threshold_ms_ <= 0) return;
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms - begin_ms_ >= threshold_ms_)
    server_.latency.add("eviction-cycle", timestamp_at(now_ms), now_ms - begin_ms_);
}

}  // namespace cobnut
