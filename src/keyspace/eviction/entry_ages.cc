#include "keyspace/eviction/entry_ages.h"

#include <algorithm>

namespace cobnut {

uint8_t EntryAges::first_byte(const Entry& entry, uint8_t byte) const {
  if (entries_.counts_uses(entry)) return ages_.of_frequency(entries_.frequency(entry), byte);
  const uint32_t ticks = clock_.ticks_since(last_use_s(entries_, entry));
  return ages_.of_age(ages_.age(ages_.of_new_key()) + ticks, byte);
}

// An age under LFU that has wrapped belongs to a key that was not used for kTicksKnown ticks.
static_assert(Ages::kOldestByFrequency + AgeClock::kTicksKnown <= Ages::kMost);

// A key whose count has decayed below that of a new key goes before new keys, as in Redis. Each
// count decays when a minute begins, so that says nothing of a key that was used just before.
uint32_t EntryAges::least_age_by_frequency(const Entry& entry) const {
  constexpr uint32_t kMinuteS = 60;
  if (clock_.ticks_since(last_use_s(entries_, entry)) == AgeClock::kTicksKnown)
    return Ages::kOldestByFrequency;
  if (!entries_.counts_uses(entry) || entries_.idle_seconds(entry) < kMinuteS) return 0;
  const uint32_t frequency = entries_.frequency(entry);
  return frequency < FrequencyRule::kOfNewKey ? ages_.age(ages_.of_frequency(frequency, 0)) : 0;
}

uint8_t EntryAges::reviewed_byte(const Entry& entry, uint8_t byte) const {
  const uint32_t age = ages_.age(byte);
  const uint32_t reviewed = ages_.favour() == Favour::kRecency
                                ? clock_.ticks_since(last_use_s(entries_, entry), age)
                                : std::max(age, least_age_by_frequency(entry));
  if (reviewed == age && age <= ages_.oldest()) return byte;
  return ages_.of_age(reviewed, byte);
}

// A time of use may lie up to 2^24 seconds before the clock's 0.
int64_t EntryAges::coldness_by_time(const Entry& entry, uint8_t byte) const {
  constexpr int64_t kLatestS = (Ages::kTimeMask >> usage::kUsesBits) - (int64_t{1} << 24);
  const int64_t earliness = kLatestS - last_use_s(entries_, entry);
  const uint32_t lacking_uses =
      ages_.favour() == Favour::kRecency ? ages_.distance(byte) & usage::kUsesMask : 0;
  return (earliness << usage::kUsesBits) + lacking_uses;
}

// An age under LFU stands for no single generation, because a hit only halves it.
bool EntryAges::needs_time(uint8_t byte) const {
  const uint32_t age = ages_.age(byte);
  if (age >= ages_.oldest()) return true;
  return ages_.favour() == Favour::kRecency && clock_.is_generation_long(age, entries_.clock_s());
}

}  // namespace cobnut
