#include "keyspace/eviction/shard_sweeps.h"

#include <algorithm>
#include <utility>

#include "keyspace/values/entry_store.h"

namespace cobnut {

uint64_t ShardSweeps::lines_to_sweep(Domain domain, uint64_t lines) {
  SweepPace& own = own_pace(domain);
  const uint32_t epoch = of(domain).epoch();
  if (std::exchange(own.epoch, epoch) != epoch) own.lines_of_epoch = 0;
  if (own.swept_in_epoch.load(kRelaxed) == epoch) return 0;
  return lines > own.lines_of_epoch ? lines - own.lines_of_epoch : 1;  // tables may have shrunk
}

void ShardSweeps::count_lines(Domain domain, uint64_t passed, uint64_t lines,
                              bool has_left_cold_keys) {
  SweepPace& own = own_pace(domain);
  own.lines_of_epoch = has_left_cold_keys ? 0 : own.lines_of_epoch + passed;
  own.lines_of_round += passed;
  const bool is_through = own.lines_of_epoch >= lines;
  if (is_through) own.swept_in_epoch.store(own.epoch, kRelaxed);
  if (!is_through && own.lines_of_round < lines) return;
  own.lines_of_round = 0;
  own.round_in_period.store(of(domain).period(), kRelaxed);
}

void ShardSweeps::end_round(Domain domain) {
  if (lines_to_sweep(domain, 0) > 0) count_lines(domain, 0, 0);
}

void ShardSweeps::count_victim(Domain domain, bool is_of_hand, uint64_t keys,
                               uint32_t periods_per_tick) {
  SweepPace& own = own_pace(domain);
  Sweep& sweep = of(domain);
  if (is_of_hand) own.unreported_of_hand++;
  if (++own.unreported_victims < sweep.batch()) return;
  clock_of(domain.map).note_victims();
  const bool has_period_ended =
      sweep.add_victims(std::exchange(own.unreported_victims, uint8_t{0}),
                        std::exchange(own.unreported_of_hand, uint8_t{0}), keys);
  if (!has_period_ended || sweep.period() % periods_per_tick != 0) return;
  clock_of(domain.map).tick(entries_.clock_s());
  sweep.note_tick();
}

void ShardSweeps::end_rest(Domain domain, int64_t clock_ms, uint32_t rests_per_tick) {
  of(domain).end_rest(clock_of(domain.map), clock_ms, rests_per_tick);
}

// Large shards together hold back at most an eighth of the keys that make a tick.
bool ShardSweeps::count_arrival(MapNumber domain, uint64_t keys, int64_t clock_ms) {
  constexpr uint32_t kBatchLeast = 4, kKeysPerHeldBack = 64;
  SweepPace& own = own_pace({domain});
  own.arrivals++;
  if (own.arrivals < kBatchLeast + keys / kKeysPerHeldBack) return false;
  const auto growth = static_cast<int64_t>(keys - std::exchange(own.keys_told, keys));
  if (!clock_of(domain).add_new_keys(std::exchange(own.arrivals, 0), growth, clock_ms))
    return false;
  of({domain, false}).ask_for_survey();
  of({domain, true}).ask_for_survey();
  return true;
}

void ShardSweeps::uncount_arrival(MapNumber domain) {
  SweepPace& own = own_pace({domain});
  if (own.arrivals > 0) own.arrivals--;
}

void ShardSweeps::count_new_key(Domain domain) {
  SweepPace& own = own_pace(domain);
  own.new_keys++;
  if (++own.unreported_new_keys >= of(domain).batch())
    of(domain).add_new_keys(std::exchange(own.unreported_new_keys, uint8_t{0}));
}

// The shard's share is measured over the last new keys of the domain, up to a quarter of all. It
// matters only if it is a quarter and four standard deviations from the shard's share of all keys.
uint64_t ShardSweeps::keys_for_ring(Domain domain, uint64_t keys) {
  SweepPace& own = own_pace(domain);
  const Sweep& sweep = of(domain);
  const uint64_t all_keys = sweep.keys();
  uint64_t all_new = sweep.new_keys() - own.domain_new_keys;
  for (; all_keys > 0 && all_new > all_keys / 4 + 1; all_new /= 2) {
    own.new_keys /= 2;
    own.domain_new_keys += all_new - all_new / 2;
  }
  if (all_keys == 0 || all_new < all_keys / 16 + 1) return keys;
  const uint64_t mine = std::min<uint64_t>(own.new_keys, all_new);
  const uint64_t expected = keys * all_new / all_keys;
  const uint64_t apart = std::max(mine, expected) - std::min(mine, expected);
  const bool is_noise = apart <= expected / 4 || apart * apart <= 16 * (expected + 1);
  own.keys_by_inflow.store(is_noise ? 0 : mine * all_keys / all_new + 1, kRelaxed);
  return is_noise ? keys : own.keys_by_inflow.load(kRelaxed);
}

void ShardSweeps::set_oversized(MapNumber map, bool has_one) {
  const MapSet others = oversized_.load() & ~map_bit(map);
  oversized_.store(has_one ? others | map_bit(map) : others);
  if (has_one) of({map}).may_have_oversized.store(true);
}

}  // namespace cobnut
