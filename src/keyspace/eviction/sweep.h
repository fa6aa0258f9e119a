// Holds the state that all shards share to evict from one domain of keys. That is a clock for the
// ages, the bar (bar.h), and the pace of the hands. keyspace/README.md describes the surveys and
// the choice of a shard.
//
//   R1  The rank of a key does not depend on its shard. Ages tick by one clock for the server, and
//       by one for each map. It follows the victims of all hands, or else the new keys.
//   R2  A hand takes only keys at the bar, which a sample of all shards has set. So no shard gives
//       a warm key because it is written or full.
//   R3  A hand that has passed all keys in an epoch rests until the next one. A hand that has not
//       ended a round for three periods gives first. So no cold key stays because nobody writes to
//       its shard, and no age wraps around.
//   R4  A shard's ring and ghosts follow its share of the new keys (probation.h). So probation
//       lasts equally long everywhere.
//   R5  All of this is only a hint. If no key is found at a bar, each shard chooses alone, and only
//       that search can refuse a write.
//   R6  After a time with room, no age is trusted before the key's entry has confirmed it. The
//       server's hand reviews all ages in its next round, and a map's hand always reads the entry.
//       So an age that has wrapped around keeps no idle key.
//
// Any thread may use this state. Nothing blocks, and the stores of two threads may interleave. It
// takes 24 KiB for each server.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "keyspace/eviction/age_clock.h"
#include "keyspace/eviction/bar.h"
#include "keyspace/values/entry.h"

namespace cobnut {

// Identifies the keys among which one hand chooses. A map with a hand of its own is one domain, and
// kNoMap stands for all other keys. The values that a tiered map could demote are a further domain.
struct Domain {
  MapNumber map = kNoMap;
  bool demotes = false;

  static constexpr size_t kCount = 2 * size_t{kMapNumbers};
  size_t index() const { return 2 * size_t{map} + demotes; }
};

class alignas(64) Sweep {
 public:
  // -- An epoch begins with a survey, which samples all shards and sets the bar.
  struct Survey {
    int64_t bar = Bar::kNone;
    Ranking ranking = Ranking::kRecency;
    uint64_t keys = 0;     // Number of keys in the domain.
    uint64_t victims = 0;  // Number of victims after which the next survey is due.
    size_t shards = 1;
  };
  bool needs_survey() const { return needs_survey_.load(kRelaxed); }
  bool claim_survey() { return needs_survey() && needs_survey_.exchange(false); }
  void ask_for_survey() { needs_survey_.store(true); }
  void begin_epoch(const Survey& survey);
  void forget_bar();  // Call it when the policy may have changed.

  uint32_t epoch() const { return epoch_.load(kRelaxed); }
  uint64_t keys() const { return keys_.load(kRelaxed); }  // The domain's size at the last survey.
  Bar bar() const { return {bar_.load(kRelaxed), ranking_.load(kRelaxed), salt()}; }
  uint8_t salt() const { return static_cast<uint8_t>(period() * 0x9e3779b9 >> 24); }

  // -- A period ends when the hands have evicted about an eighth of the domain's keys.
  uint32_t period() const { return period_.load(kRelaxed); }
  // A shard reports its victims and its new keys in batches of this size.
  uint32_t batch() const { return batch_.load(kRelaxed); }
  // Counts victims, and returns true if that ends a period. `of_hands` of them were chosen by a
  // hand. `keys_least` is a lower bound for the domain's size, in case no survey has counted it.
  bool add_victims(uint32_t victims, uint32_t of_hands, uint64_t keys_least);
  // Notes that a victim is needed now. If none was needed for kRestMs, `clock` ticks, at most
  // `rests_per_tick` times between two regular ticks. After kLongRestMs, the counts of LFU may have
  // decayed, so the ages are reviewed.
  void end_rest(AgeClock& clock, int64_t clock_ms, uint32_t rests_per_tick);
  void note_tick() { rests_.store(0, kRelaxed); }
  static constexpr int64_t kRestMs = 10'000, kLongRestMs = 60'000;

  void add_new_keys(uint32_t keys) { new_keys_.fetch_add(keys, kRelaxed); }
  // Counts only while probation wins.
  uint64_t new_keys() const { return new_keys_.load(kRelaxed); }

  // The shards at which the next searches for a victim and for a lagging hand begin.
  std::atomic<uint32_t> next_shard{0}, next_lagging{0};
  // Some key may exceed the limit of its map by itself.
  std::atomic<bool> may_have_oversized{false};

 private:
  static constexpr auto kRelaxed = std::memory_order_relaxed;
  static constexpr uint8_t kPeriodsPerTurnover = 8;

  // Each eviction reads this cache line, which seldom changes.
  alignas(64) std::atomic<int64_t> bar_{Bar::kNone};
  std::atomic<uint64_t> keys_{0};
  std::atomic<uint32_t> epoch_{1}, period_{0}, batch_{1};
  std::atomic<Ranking> ranking_{Ranking::kRecency};
  std::atomic<bool> needs_survey_{true};
  std::atomic<uint8_t> periods_per_turnover_{kPeriodsPerTurnover};

  alignas(64) std::atomic<int64_t> victims_left_{0};  // Victims until the epoch ends.
  std::atomic<uint64_t> victims_of_period_{0}, new_keys_{0};
  // Approximate monotonic time at which a victim was last needed.
  std::atomic<int64_t> needed_ms_{INT64_MIN / 2};
  std::atomic<uint32_t> rests_{0};  // Ticks by end_rest() since the last regular tick.
};

struct Sweeps {
  std::array<Sweep, Domain::kCount> of_domains;
  // The clock of each map's ages. Each hit reads one (R1).
  std::array<AgeClock, kMapNumbers> clocks;
  // These copy the fields of MapTable::Sets, for threads that hold no shard.
  std::atomic<MapSet> own_hand{0}, evicted_first{0}, evicted_last{0};

  // The current round of reads from the tier, and their number in it (cold/cold_values.h).
  alignas(64) std::atomic<uint8_t> cold_round{0};
  std::atomic<uint64_t> cold_reads{0};
};

}  // namespace cobnut
