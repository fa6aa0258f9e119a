// The clock by which the keys of one domain age (ages.h), shared by all shards (R1). It ticks in
// two ways:
//
//   while keys are evicted  when the hands have taken about an eighth of the keys (sweep.h)
//   while there is room     when an eighth of the keys is new, and no key was evicted meanwhile
//
// Time alone causes no tick, so a quiet night does not use up the few ages that a byte can hold.
// With room, ticks are at least kGenerationMsLeast apart. No key of so short a burst is idle, and
// a strict order among them would cost a loop over too many keys all of its hits.
//
// The keys of one tick are a "generation". The clock knows the second in which each of the last
// generations began. So a key's time of last use tells its age too (entry_ages.h).
//
// No hand moves while there is room, so ages may then wrap around. Each such tick therefore asks
// for a "review", in which the hands check all ages against the entries (R6).
//
// Any thread may use a clock, and none waits. All times are monotonic.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

namespace cobnut {

class AgeClock {
 public:
  static constexpr uint32_t kTicksKnown = 31;
  static constexpr int64_t kGenerationMsLeast = 100;

  AgeClock();

  uint32_t now() const { return now_.load(kRelaxed); }
  void tick(int64_t clock_s);
  // Call it when ages begin to count. It makes up a past in which each generation is twice as long
  // as the next. That past gives ages to the keys that exist already, or that a file brings.
  void start(int64_t clock_s);

  // Returns how many ticks came in later seconds than `used_s`. The result is at least `least`, and
  // the count stops at kTicksKnown.
  uint32_t ticks_since(int64_t used_s, uint32_t least = 0) const {
    uint32_t ticks = least;
    while (ticks < kTicksKnown && began_s(ticks) > used_s) ticks++;
    return ticks;
  }
  // Returns true if the keys of this age may differ by more than a quarter in their idle times, or
  // came in a burst.
  // REQUIRES: age <= kTicksKnown
  bool is_generation_long(uint32_t age, int64_t clock_s) const;

  // -- Room
  // Counts a shard's new keys, and by how many keys the shard has grown since its last call.
  // Returns true if the clock has ticked.
  bool add_new_keys(uint32_t new_keys, int64_t growth, int64_t clock_ms);
  void note_victims() { new_keys_.store(0, kRelaxed); }

  // -- Reviews
  void ask_for_review() { reviews_.fetch_add(1, kRelaxed); }
  uint32_t reviews() const { return reviews_.load(kRelaxed); }

 private:
  static constexpr auto kRelaxed = std::memory_order_relaxed;
  static constexpr uint32_t kGenerations = kTicksKnown + 1;

  int64_t began_s(uint32_t age) const {
    return began_s_[(now() - age) % kGenerations].load(kRelaxed);
  }

  // Each hit reads this cache line, which changes only with a tick or a review.
  alignas(64) std::atomic<uint32_t> now_{0};
  std::atomic<uint32_t> reviews_{0};
  std::array<std::atomic<int64_t>, kGenerations> began_s_;
  // Set for a generation that has outgrown its eighth of the keys, because its tick had to wait.
  std::array<std::atomic<bool>, kGenerations> is_crowded_{};

  alignas(64) std::atomic<int64_t> new_keys_{0};  // New keys since the last tick or victim.
  std::atomic<int64_t> keys_{0};                  // The domain's size, as the shards have told it.
  std::atomic<int64_t> next_ms_{0};               // Earliest time of the next tick with room.
};

}  // namespace cobnut
