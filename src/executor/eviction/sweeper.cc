#include "executor/eviction/sweeper.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "keyspace/maps/shard_maps.h"

namespace cobnut {
namespace {

constexpr auto kRelaxed = std::memory_order_relaxed;

// So many of a domain's keys are at its bar. The hand of a map reads entries, so it has to find
// more victims among the keys that it passes. A small domain gets a larger share, to save surveys.
uint64_t keys_at_bar(Domain domain, uint64_t keys) {
  constexpr uint64_t kFewKeys = 32, kManyKeys = 8192;
  const uint64_t share = domain.map == kNoMap ? keys / 16 : keys / (keys < kManyKeys ? 10 : 6);
  return std::max({share, std::min(keys / 8, kFewKeys), uint64_t{1}});
}

uint64_t sample_size(uint64_t keys) {
  constexpr uint64_t kLeast = 256, kMost = 1024;
  return std::min(keys, std::clamp(keys / 32, kLeast, kMost));
}

// The rank that `at_bar` of all `keys` reach, as the sample tells.
int64_t bar_in(std::vector<int64_t>& ranks, uint64_t at_bar, uint64_t keys) {
  const uint64_t place = std::clamp<uint64_t>(ranks.size() * at_bar / keys, 1, ranks.size());
  const auto at = ranks.begin() + static_cast<ptrdiff_t>(place - 1);
  std::nth_element(ranks.begin(), at, ranks.end(), std::greater());
  return *at;
}

}  // namespace

// A shard counts its tierable keys only for all maps together.
uint64_t Sweeper::keys_in(const Shard& shard) const {
  if (domain_.map == kNoMap)
    return shard.keyspace.evictor().candidates_of_server(server_.maps.eviction());
  const ShardMaps& maps = shard.keyspace.maps();
  if (!domain_.demotes) return maps.stats(domain_.map).candidates.get();
  const uint64_t bytes = maps.stats(domain_.map).tierable_bytes.get();
  const uint64_t bytes_each =
      maps.tierable_bytes.get() / std::max<uint64_t>(maps.tierable_keys.get(), 1) + 1;
  return (bytes + bytes_each - 1) / bytes_each;
}

// It gives up on a long run of warm keys, since other shards may have cold ones at hand.
bool Sweeper::take_from(Shard& shard) {
  met_busy_ |= !with_lock_(shard, [this](Shard& held) {
    constexpr int kSearchesMax = 8;
    for (int searches = 0; searches < kSearchesMax; searches++) {
      searches_++;
      has_taken_ = round_.take_at_bar(held, domain_) || round_.is_over();
      if (has_taken_ || sweeps_of(held).is_swept(domain_)) return;
    }
  });
  return has_taken_;
}

bool Sweeper::take_from_lagging() {
  const uint32_t first = sweep_.next_lagging.load(kRelaxed);
  if (first >= server_.shards.size()) return false;
  uint32_t index = first;
  for (; index < server_.shards.size(); index++) {
    Shard& shard = *server_.shards[index];
    if (!sweeps_of(shard).lags(domain_) || keys_in(shard) == 0) continue;
    met_busy_ = false;
    take_from(shard);
    if (!met_busy_ && (has_taken_ || sweeps_of(shard).lags(domain_))) break;
  }
  if (index != first) sweep_.next_lagging.store(index, kRelaxed);
  return has_taken_;
}

// The turn stays with a shard for as long as that gives keys.
bool Sweeper::take_in_turn() {
  const uint32_t first = sweep_.next_shard.load(kRelaxed);
  const size_t count = server_.shards.size();
  for (uint32_t passed = 0; passed < count; passed++) {
    Shard& shard = *server_.shards[(first + passed) & (count - 1)];
    if (sweeps_of(shard).is_swept(domain_) || keys_in(shard) == 0 || !take_from(shard)) continue;
    if (passed > 0) sweep_.next_shard.store(first + passed, kRelaxed);
    return true;
  }
  return false;
}

Ranking Sweeper::ranking_of(const Shard& held, uint64_t keys, uint64_t keys_in_rings) const {
  if (!held.keyspace.evictor().favours_probation(domain_)) return Ranking::kRecency;
  return keys_in_rings > keys / 2 ? Ranking::kBesideRing : Ranking::kWithoutRing;
}

// Each shard is sampled by its share of `size`, in draws of up to a line. Busy shards are left out.
Sweeper::Sampled Sweeper::sample_shards(uint64_t keys, uint64_t keys_in_rings, uint64_t size) {
  constexpr uint64_t kKeysPerDrawMax = 8;
  constexpr uint64_t kWorkOfShard = 1024, kWorkOfAll = 32 << 10;  // as RankSample counts it
  const uint64_t per_draw =
      std::clamp<uint64_t>(keys / server_.shards.size() / 8, 1, kKeysPerDrawMax);
  Sampled found{.sample = {.bar = sweep_.bar()}};
  RankSample& sample = found.sample;
  sample.ranks.reserve(sample_size(keys) + per_draw);
  uint64_t credit = fast_random() % (keys * per_draw);
  for (Shard* shard : server_.shards) {
    const uint64_t here = keys_in(*shard);
    credit += here * size;
    const uint64_t wanted = size == keys ? here : credit / (keys * per_draw) * per_draw;
    credit %= keys * per_draw;
    if (wanted == 0) continue;
    const bool is_free = with_lock_(*shard, [&](Shard& held) {
      if (!domain_.demotes && held.keyspace.expiry_paused()) {
        round_.take_at_bar(held, domain_);  // which ends the round
        return;
      }
      if (found.asked == 0) sample.bar.ranking = ranking_of(held, keys, keys_in_rings);
      found.asked += wanted;
      sample.size_max = sample.ranks.size() + wanted;
      sample.work_max = kWorkOfShard + kWorkOfAll * wanted / size;
      held.keyspace.evictor().add_ranks(domain_, sample);
    });
    if (!is_free) found.keys_in_busy += keys * wanted / size;
    if ((is_free && found.asked == 0) || found.asked > 2 * sample_size(keys)) break;
  }
  return found;
}

// If shards are busy, the epoch is shorter by their share. But a backlog would then empty the free
// shards, epoch after epoch. So its epoch lasts until all shards are swept, and the free shards
// give a whole sample for it. False: no key was found.
bool Sweeper::survey(uint64_t widening) {
  constexpr uint64_t kRanksLeast = 8;
  uint64_t keys = 0, keys_in_rings = 0;
  for (const Shard* shard : server_.shards) {
    const uint64_t here = keys_in(*shard);
    keys += here;
    if (here >= Probation::kKeysForRingMin) keys_in_rings += here;
  }
  if (keys == 0) {
    sweep_.ask_for_survey();
    return false;
  }

  const size_t count = server_.shards.size();
  Sampled found = sample_shards(keys, keys_in_rings, sample_size(keys));
  const uint64_t keys_in_free = keys - std::min(keys, found.keys_in_busy);
  const bool awaits_busy = keys_in_free < keys && round_.has_backlog();
  if (awaits_busy && keys_in_free < keys / 2) {
    const uint64_t factor = std::min<uint64_t>(keys / (keys_in_free + 1), count);
    found = sample_shards(keys, keys_in_rings, std::min(keys, factor * sample_size(keys)));
  }
  if (found.asked == 0) {
    sweep_.ask_for_survey();
    return true;
  }

  std::vector<int64_t>& ranks = found.sample.ranks;
  const uint64_t at_bar = keys_at_bar(domain_, keys) << widening;
  const bool has_bar = ranks.size() >= std::min(found.asked, kRanksLeast);
  const uint64_t victims =
      std::clamp<uint64_t>(keys_at_bar(domain_, keys_in_free) / 2, 1, keys / 32 + 16);
  const bool lasts = awaits_busy && has_bar && widening == 0;  // A wide bar lets warm keys go.
  sweep_.begin_epoch({.bar = has_bar ? bar_in(ranks, at_bar, keys) : Bar::kNone,
                      .ranking = found.sample.bar.ranking,
                      .keys = keys,
                      .victims = lasts ? keys : victims,
                      .shards = count});
  return !ranks.empty() || keys_in_free < keys;
}

// When all shards are swept, a new survey lowers the bar. The keys at that bar may all be named by
// the request, so two more surveys lower it further.
Sweeper::End Sweeper::take(Shard* written) {
  constexpr uint64_t kWideningMax = 4, kSearchesMax = 4096;  // beside one for each shard and survey
  has_taken_ = false;
  searches_ = 0;
  if (sweep_.claim_survey() && !survey(0)) return End::kNothing;
  for (uint64_t widening = 0; searches_ < kSearchesMax + kWideningMax * server_.shards.size();) {
    if (round_.is_over() || take_from_lagging() || (written != nullptr && take_from(*written)))
      return End::kTaken;
    const uint64_t searches = searches_;
    met_busy_ = false;
    if (take_in_turn()) return End::kTaken;
    if (searches_ > searches) continue;
    if (met_busy_ && (!round_.is_urgent() || round_.has_backlog())) return End::kBusy;
    if (widening > kWideningMax || !survey(widening)) break;
    widening += 2;
  }
  return End::kNothing;
}

}  // namespace cobnut
