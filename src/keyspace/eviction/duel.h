// Decides whether recency or probation (probation.h) serves a group of keys better. Probation wins
// on most traffic. But it is much worse for keys that are written once and read a little later, as
// sessions are. So recency leads until it has lost.
//
// A sample of the keys, chosen by their hash, is played through a small model of each rule. The
// models stand to the sample as the cache stands to all keys. A read that only one model serves is
// a point for its rule. Both see the same requests, so few points decide, and the shards do not
// matter. The models count keys, not bytes.
//
// Any thread. None waits: a request that finds its part of the models busy is left out.
// Cost: 8 KiB. Nothing is sampled before the first eviction. Then the models hold an eighth of the
// keys, but at least 64 and at most 1,024.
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
  kWritten,  // the key was there before
  kMissed,
  kInserted,
  kReadAfterLoad,  // it was inserted for this read, from the store of its map
  kDeleted,        // or it has expired
};

class Duel {
 public:
  static constexpr uint64_t kFewKeys = 128;  // so small a group keeps to recency

  // `count_keys` tells how many keys the group has in all shards. Any thread may call it.
  explicit Duel(std::function<uint64_t()> count_keys) : count_keys_(std::move(count_keys)) {}

  bool favours_probation() const { return favours_probation_.load(std::memory_order_relaxed); }
  bool samples(Position position) const {
    return static_cast<uint32_t>(position) < sampled_below_.load(std::memory_order_relaxed);
  }
  void note(KeyEvent event, Position position) {
    if (samples(position)) [[unlikely]]
      play(event, position);
  }
  // Counts the keys. REQUIRES: the group has to evict, so they are as many as fit.
  void fit_sample();
  bool is_fitted() const { return keys_.load(std::memory_order_relaxed) != 0; }
  void pause();  // until the next fit_sample(), since the limit may have changed

 private:
  static constexpr uint32_t kWays = 64, kSetsMax = 16;
  using Tag = uint16_t;  // some bits of a key's hash; 0: no key
  using Tags = std::array<Tag, kWays>;

  // In both models, find() returns the way of the key, or kWays.
  class RecencyModel {
   public:
    uint32_t find(Tag tag) const { return find_in(tags_, tag); }
    void use(Tag tag, uint32_t way);
    void remove(uint32_t way);

   private:
    Tags tags_{};  // the last used comes first
  };

  class ProbationModel {
   public:
    uint32_t find(Tag tag) const { return find_in(tags_, tag); }
    bool hit(uint32_t way);  // False: the key had the highest count already
    void insert(Tag tag);
    void remove(uint32_t way);

   private:
    static constexpr uint8_t kRingWays = kWays / 10;
    uint32_t free_way() const;
    void settle(Tag tag);

    Tags tags_{};  // the ring, and then the settled keys
    Tags ghosts_{};
    std::array<uint8_t, kWays> hits_{};
    uint8_t oldest_ = 0, hand_ = kRingWays, oldest_ghost_ = 0;
  };

  // Each sampled key belongs to one set.
  struct alignas(64) Set {
    int play(KeyEvent event, Tag tag);  // returns the point: 1 for probation, -1 for recency, or 0

    std::atomic<Tag> hottest{0};       // a further hit of this key would change nothing
    std::atomic<Tag> absent{0};        // nor would a further miss of this one
    std::atomic<bool> is_busy{false};  // it guards the fields below
    Tag last_inserted = 0;
    int point_of_last_inserted = 0;
    RecencyModel recency;
    ProbationModel probation;
  };

  static uint32_t find_in(const Tags& tags, Tag tag);
  void play(KeyEvent event, Position position);
  void add_point(int point);

  // Every request reads this cache line, which seldom changes.
  std::atomic<uint32_t> sampled_below_{0}, set_count_{1};
  std::atomic<bool> favours_probation_{false};
  std::atomic<uint64_t> keys_{0};  // for which the sample was fitted
  const std::function<uint64_t()> count_keys_;

  alignas(64) std::atomic<int> lead_{0};  // of probation, in points
  std::array<Set, kSetsMax> sets_;
};

}  // namespace cobnut
