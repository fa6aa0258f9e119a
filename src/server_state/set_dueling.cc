#include "server_state/set_dueling.h"

#include <algorithm>
#include <utility>

namespace cobnut {

Favour SetDueling::favour_of(size_t index, size_t count) const {
  if (!takes_part(index, count)) return winner_.load(std::memory_order_relaxed);
  return index == 0 ? Favour::kRecency : Favour::kFrequency;
}

void SetDueling::count(size_t index, uint64_t victims, const Side (&sides)[2]) {
  MutexLock guard(mutex_);
  Favour winner = winner_.load(std::memory_order_relaxed);
  victims_[index == 0 ? 0 : 1] += victims;
  victims_since_decision_ += victims;
  const uint64_t keys = sides[0].keys + sides[1].keys;
  if (sides[0].keys == 0 || sides[1].keys == 0) winner = Favour::kRecency;  // no comparison
  if (victims_since_decision_ >= std::max(keys / 8, kVictimsLeast)) {
    for (const int i : {0, 1}) {
      const uint64_t before = std::exchange(misses_before_[i], sides[i].misses);
      if (sides[i].misses >= before) misses_[i] += sides[i].misses - before;  // no CONFIG RESETSTAT
    }
    const uint64_t percent = winner == Favour::kFrequency ? 100 : 95;  // not back and forth
    const auto is_less = [&](const uint64_t(&counts)[2]) {
      return counts[1] * 100 < counts[0] * percent;
    };
    winner = is_less(victims_) && is_less(misses_) ? Favour::kFrequency : Favour::kRecency;
    for (uint64_t& count : victims_) count /= 2;
    for (uint64_t& count : misses_) count /= 2;
    victims_since_decision_ = 0;
  }
  if (winner != winner_.load(std::memory_order_relaxed))
    winner_.store(winner, std::memory_order_relaxed);
}

}  // namespace cobnut
