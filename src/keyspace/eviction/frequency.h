// How often a key is used, as Redis counts it for its LFU policies: OBJECT FREQ shows it, and
// `redis-cli --hotkeys` sorts by it. The 24 bits in which an entry otherwise keeps the time of its
// last use hold 16 bits of minutes and 8 bits of a counter then. The counter is logarithmic: the
// higher it is, the less likely a use raises it. It sinks by one for each period without a use.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cobnut {

struct FrequencyRule {
  uint32_t log_factor = 10;    // lfu-log-factor
  uint32_t decay_minutes = 1;  // lfu-decay-time; 0: the counter never sinks

  static constexpr uint32_t kOfNewKey = 5;  // Redis's LFU_INIT_VAL
  static constexpr uint32_t kMost = 255;
  static constexpr uint32_t kIdleMinutesMost = 0xffff;  // what a word can tell

  static uint32_t word(uint32_t minutes, uint32_t count) { return (minutes & 0xffff) << 8 | count; }
  // For a key of which only the time of its last use is known: it counts as new at that time.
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
