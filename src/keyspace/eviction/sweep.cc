#include "keyspace/eviction/sweep.h"

namespace cobnut {

// The shards together hold back at most a quarter of the epoch's victims. Beside the rings of small
// shards, longer periods keep more hits.
void Sweep::begin_epoch(const Survey& survey) {
  constexpr uint64_t kBatchMax = 64;
  const uint64_t batch = std::clamp<uint64_t>(survey.victims / survey.shards / 4, 1, kBatchMax);
  constexpr uint64_t kKeysOfShardPerPeriod = 56, kPeriodsLeast = 3;
  const uint64_t periods =
      survey.ranking != Ranking::kBesideRing
          ? kPeriodsPerTurnover
          : std::clamp<uint64_t>(survey.keys / survey.shards / kKeysOfShardPerPeriod, kPeriodsLeast,
                                 kPeriodsPerTurnover);
  periods_per_turnover_.store(static_cast<uint8_t>(periods), kRelaxed);
  bar_.store(survey.bar, kRelaxed);
  ranking_.store(survey.ranking, kRelaxed);
  keys_.store(survey.keys, kRelaxed);
  batch_.store(static_cast<uint32_t>(batch), kRelaxed);
  victims_left_.store(static_cast<int64_t>(survey.victims), kRelaxed);
  next_lagging.store(0, kRelaxed);
  epoch_.fetch_add(1, kRelaxed);
}

void Sweep::forget_bar() {
  begin_epoch({.keys = keys()});
  ask_for_survey();
}

bool Sweep::add_victims(uint32_t victims, uint32_t of_hands, uint64_t keys_least) {
  const int64_t left = victims_left_.fetch_sub(victims, kRelaxed);
  if (left > 0 && left <= victims) ask_for_survey();
  uint64_t taken = victims_of_period_.fetch_add(of_hands, kRelaxed) + of_hands;
  if (taken * periods_per_turnover_.load(kRelaxed) < std::max(keys(), keys_least) ||
      !victims_of_period_.compare_exchange_strong(taken, 0, kRelaxed))
    return false;
  period_.fetch_add(1, kRelaxed);
  ask_for_survey();
  return true;
}

void Sweep::end_rest(AgeClock& clock, int64_t clock_ms, uint32_t rests_per_tick) {
  int64_t before_ms = needed_ms_.load(kRelaxed);
  if (clock_ms <= before_ms || !needed_ms_.compare_exchange_strong(before_ms, clock_ms, kRelaxed))
    return;
  const int64_t rest_ms = clock_ms - before_ms;
  const bool ticks = rest_ms > kRestMs && rests_.load(kRelaxed) < rests_per_tick;
  if (ticks) {
    rests_.fetch_add(1, kRelaxed);
    clock.tick(clock_ms / 1000);
  }
  if (rest_ms > kLongRestMs) clock.ask_for_review();
  if (ticks || rest_ms > kLongRestMs) ask_for_survey();
}

}  // namespace cobnut
