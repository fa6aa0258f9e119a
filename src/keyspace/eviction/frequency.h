// Redis's LFU counter, which says how often a key is used. OBJECT FREQ shows it, and `redis-cli
// --hotkeys` sorts by it. Under LFU, the entry's 24-bit access field holds a "word" of 16 bits for
// the minute of the last use and 8 bits for the counter. The counter is logarithmic, so the higher
// it is, the less likely a use raises it. It drops by one for each decay period without a use.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cobnut {

struct FrequencyRule {
  uint32_t log_factor = 10;    // the option lfu-log-factor
  uint32_t decay_minutes = 1;  // the option lfu-decay-time; 0 means no decay

  static constexpr uint32_t kOfNewKey = 5;  // Redis's LFU_INIT_VAL
  static constexpr uint32_t kMost = 255;
  static constexpr uint32_t kIdleMinutesMost = 0xffff;  // longest idle time that a word can hold

  static uint32_t word(uint32_t minutes, uint32_t count) { return (minutes & 0xffff) << 8 | count; }
  // Returns the word for a key that has only an idle time and no counter. The key counts as if it
  // had been created at its last use.
  static uint32_t word_after_idling(uint32_t minutes, uint32_t idle_minutes) {
    return word(minutes - std::min(idle_minutes, kIdleMinutesMost), kOfNewKey);
  }
  static uint32_t minutes_since(uint32_t word, uint32_t minutes) {
    return (minutes - (word >> 8)) & 0xffff;
  }
  uint32_t count(uint32_t word, uint32_t minutes) const {
    const uint32_t periods = decay_minutes == 0 ? 0 : minutes_since(word, minutes) / decay_minutes;
    const uint32_t before = word & kMost;
    return before - std::min(before, periods);
  }
  uint32_t after_use(uint32_t word_before, uint32_t minutes, uint64_t random) const {
    const uint32_t before = count(word_before, minutes);
    const uint64_t above = before - std::min(before, kOfNewKey);
    const bool rises = before < kMost && random % (above * log_factor + 1) == 0;
    return word(minutes, before + rises);
  }
};

}  // namespace cobnut
