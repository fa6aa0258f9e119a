// Decides which of two eviction rules serves a domain of keys better: recency (LRU) or probation
// (probation.h). The idea is like set dueling in CPU caches. Probation wins on most traffic. But it
// is much worse for keys that are written once and read a little later, as sessions are. So recency
// is used until it has clearly lost.
//
// The requests for a sample of the keys, chosen by their hash, are replayed in a small model of
// each rule. A model holds the same fraction of the sample as the cache holds of all keys. A read
// that is a hit in only one model scores a point for that rule. Both models see the same requests,
// so a few points are enough to decide, and the spread of keys over shards does not matter. The
// models count keys, not bytes.
//
// Any thread may use a Duel, and none waits. A request is left out if its part of the models is
// busy.
// Cost: 8 KiB. Nothing is sampled before the first eviction. From then on the models hold an
// eighth of the keys, but at least 64 and at most 1,024.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/hash.h"

namespace cobnut {

enum class KeyEvent : uint8_t {
  kRead,
  kWritten,  // an existing key was written
  kMissed,
  kInserted,
  kReadAfterLoad,  // the read for which the key was just loaded from its map's backing store
  kDeleted,        // the key was deleted or has expired
};

class Duel {
 public:
  // A domain with at most this many keys always uses recency.
  static constexpr uint64_t kFewKeys = 128;

  // `count_keys` returns the number of the domain's keys in all shards. Any thread may call it.
  explicit Duel(std::function<uint64_t()> count_keys) : count_keys_(std::move(count_keys)) {}

  bool favours_probation() const { return favours_probation_.load(std::memory_order_relaxed); }
  bool samples(Position position) const {
    return static_cast<uint32_t>(position) < sampled_below_.load(std::memory_order_relaxed);
  }
  void note(KeyEvent event, Position position) {
    if (samples(position)) [[unlikely]]
      play(event, position);
  }
  // Counts the domain's keys, and adapts the sampling rate to that number.
  // REQUIRES: the domain has to evict, so that its key count is its capacity.
  void fit_sample();
  bool is_fitted() const { return keys_.load(std::memory_order_relaxed) != 0; }
  // Stops sampling until the next fit_sample(). Call it when the memory limit may have changed.
  void pause();
  // Pauses, and returns to recency. Call it when the domain has had room for a while. Its keys may
  // then have fallen idle, and probation would keep them at the cost of new ones.
  void start_over();

 private:
  static constexpr uint32_t kWays = 64, kSetsMax = 16;
  using Tag = uint16_t;  // 16 bits of a key's hash, or 0 for an empty way
  using Tags = std::array<Tag, kWays>;

  // Each model is a small cache with kWays places, called ways. In both models, find() returns the
  // way that holds the key, or kWays if the key is absent.
  class RecencyModel {
   public:
    uint32_t find(Tag tag) const { return find_in(tags_, tag); }
    void use(Tag tag, uint32_t way);
    void remove(uint32_t way);

   private:
    Tags tags_{};  // ordered from most to least recently used
  };

  class ProbationModel {
   public:
    uint32_t find(Tag tag) const { return find_in(tags_, tag); }
    // Counts a hit, and returns false if the key's count was at its maximum already.
    bool hit(uint32_t way);
    void insert(Tag tag);
    void remove(uint32_t way);

   private:
    static constexpr uint8_t kRingWays = kWays / 10;
    uint32_t free_way() const;
    void settle(Tag tag);

    Tags tags_{};  // kRingWays keys on probation, then the keys that have passed it
    Tags ghosts_{};
    std::array<uint8_t, kWays> hits_{};
    uint8_t oldest_ = 0, hand_ = kRingWays, oldest_ghost_ = 0;
  };

  // One independent pair of models. Each sampled key belongs to one set, chosen by its hash.
  struct alignas(64) Set {
    // Replays one event. Returns 1 if probation scores a point, -1 if recency does, and otherwise
    // 0.
    int play(KeyEvent event, Tag tag);

    std::atomic<Tag> hottest{0};       // a key for which another hit would change nothing
    std::atomic<Tag> absent{0};        // a key for which another miss would change nothing
    std::atomic<bool> is_busy{false};  // a try-lock for the fields below
    Tag last_inserted = 0;
    int point_of_last_inserted = 0;
    RecencyModel recency;
    ProbationModel probation;
  };

  static uint32_t find_in(const Tags& tags, Tag tag);
  void play(KeyEvent event, Position position);
  void add_point(int point);

  // Every request reads the following fields, so they share a cache line that seldom changes.
  std::atomic<uint32_t> sampled_below_{0}, set_count_{1};
  std::atomic<bool> favours_probation_{false};
  std::atomic<uint64_t> keys_{0};  // the key count that fit_sample() last used, or 0
  const std::function<uint64_t()> count_keys_;

  alignas(64) std::atomic<int> lead_{0};  // points by which probation leads recency
  std::array<Set, kSetsMax> sets_;
};

}  // namespace cobnut
