#include "keyspace/eviction/age_clock.h"

#include <algorithm>

namespace cobnut {

AgeClock::AgeClock() {
  constexpr int64_t kLongAgoS = -(int64_t{1} << 40);  // precedes every use of a key
  for (std::atomic<int64_t>& began : began_s_) began.store(kLongAgoS, kRelaxed);
}

// Another thread may see the new tick with the time of an old one. It then counts too few ticks
// since a key's use, which leaves the key's age as it is.
void AgeClock::tick(int64_t clock_s) {
  const uint32_t begun = now_.fetch_add(1, kRelaxed) + 1;
  began_s_[begun % kGenerations].store(clock_s, kRelaxed);
  is_crowded_[begun % kGenerations].store(false, kRelaxed);
}

void AgeClock::start(int64_t clock_s) {
  for (uint32_t age = 0; age < kGenerations; age++)
    began_s_[(now() - age) % kGenerations].store(clock_s + 1 - (int64_t{1} << age), kRelaxed);
}

// The youngest generation has not ended, so it may still become long.
bool AgeClock::is_generation_long(uint32_t age, int64_t clock_s) const {
  if (age == 0 || is_crowded_[(now() - age) % kGenerations].load(kRelaxed)) return true;
  const int64_t ended_s = began_s(age - 1);
  return 4 * (ended_s - began_s(age)) > clock_s - ended_s;
}

bool AgeClock::add_new_keys(uint32_t new_keys, int64_t growth, int64_t clock_ms) {
  constexpr int64_t kTicksPerTurnover = 8, kNewKeysLeast = 64;
  const int64_t keys = keys_.fetch_add(growth, kRelaxed) + growth;
  int64_t counted = new_keys_.fetch_add(new_keys, kRelaxed) + new_keys;
  if (counted < std::max(keys / kTicksPerTurnover, kNewKeysLeast)) return false;
  if (clock_ms < next_ms_.load(kRelaxed)) {
    is_crowded_[now() % kGenerations].store(true, kRelaxed);
    return false;
  }
  if (!new_keys_.compare_exchange_strong(counted, 0, kRelaxed)) return false;
  next_ms_.store(clock_ms + kGenerationMsLeast, kRelaxed);
  tick(clock_ms / 1000);
  ask_for_review();
  return true;
}

}  // namespace cobnut
