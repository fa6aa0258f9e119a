#include "executor/eviction/eviction_round.h"

#include "base/clock.h"
#include "executor/eviction/fullest_first.h"
#include "keyspace/eviction/eviction.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/upkeep.h"

namespace cobnut {

EvictionRound::EvictionRound(Server& server, int64_t budget_us, std::span<const Position> spared)
    : server_(server),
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

void EvictionRound::evict_from(Shard& shard) {
  Keyspace& keyspace = shard.keyspace;
  if (keyspace.expiry_paused()) {  // CLIENT PAUSE holds for all shards, so the round ends
    may_free_more_ = true;
    time_is_up_ = true;
    return;
  }
  const size_t count = server_.shards.size();
  const auto used = [&] { return static_cast<int64_t>(keyspace.used_bytes()); };
  if (shard.unpublished_bytes.get() > 0) shard.publish_all_memory();  // it adds to the excess
  int64_t target = used() - excess();
  keyspace.upkeep().remove_expired_keys(budget_us_ / 4);
  const uint64_t victims_most = count > kSampledShards ? candidates_of(shard) / 8 + 1 : UINT64_MAX;
  uint64_t victims = 0;
  auto evicted = EvictResult::kYes;
  while (used() > target && victims < victims_most) {
    evicted = takes_limited_maps_ ? keyspace.evictor().evict_from_maps(
                                        keyspace.map_table().sets().evicted_last, spared_)
                                  : keyspace.evictor().evict(spared_);
    if (evicted != EvictResult::kYes) break;
    victims++;
    if (++victims_ % kVictimsPerLook != 0) continue;
    if (look_at_clock()) break;
    shard.publish_all_memory();  // others evict for the same excess
    target = used() - excess();
  }
  has_more_ = victims == victims_most && used() > target;
  may_free_more_ |= has_more_ ? candidates_of(shard) > 0 : evicted != EvictResult::kNone;
  // What large victims had goes back to the system now, since something else comes in its place.
  for (size_t pieces = 0; pieces < kPiecesFreed && keyspace.upkeep().free_piece();) pieces++;
  shard.publish_all_memory();
}

void EvictionRound::visit_fullest_first(const std::function<bool(Shard&)>& visit) {
  visit_once(visit);
  if (done() || may_free_more_ || !server_.maps.any_limit()) return;
  takes_limited_maps_ = true;
  visit_once(visit);
}

// The samples together read an eighth of the shards at most. A larger excess is worth a walk.
//
// No shard has_enough() if indexes or tables take most of the memory. Then the last walk tells what
// a full shard is. It is repeated at random, so that the walks cost as much as the samples.
void EvictionRound::visit_samples(const std::function<bool(Shard&)>& visit) {
  const auto weigh = [this](const Shard& shard) { return candidates_of(shard); };
  const size_t count = server_.shards.size();
  const auto is_among_fullest = [&](const Shard& shard) {
    return !takes_limited_maps_ && fast_random() % count >= kSampledShards &&
           weigh(shard) > server_.eviction_hints.candidates_of_fullest.load() / 2;
  };
  for (size_t read = 0; read < count / 8 && !done(); read += kSampledShards) {
    Shard& shard = fullest_of_sample(server_.shards, weigh);
    if (weigh(shard) == 0 || !(has_enough(shard.entry_bytes.get()) || is_among_fullest(shard)))
      return;
    visit(shard);
  }
}

void EvictionRound::visit_once(const std::function<bool(Shard&)>& visit) {
  const bool samples = server_.shards.size() > kSampledShards;
  if (samples) visit_samples(visit);
  if (done()) return;
  const auto weigh = [this](const Shard& shard) { return candidates_of(shard); };
  FullestFirst shards(server_.shards.all(), weigh);
  if (samples && !takes_limited_maps_ && !shards.empty())
    server_.eviction_hints.candidates_of_fullest.store(shards.weight_of_fullest());
  while (!done() && !shards.empty()) {
    Shard& shard = *shards.take().second;
    has_more_ = false;
    if (!visit(shard)) may_free_more_ = true;
    if (has_more_) shards.put_back(shard, weigh(shard));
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
