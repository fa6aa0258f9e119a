// CLIENT PAUSE: for some time all commands, or those that write, wait in the input of their
// connections. Keys do not expire meanwhile (Keyspace::pause_expiry).
//
// CLIENT PAUSE holds every shard while the pause begins, and each command looks for a pause after
// it has locked its shards. So a command has either ended before the pause, or waits. This holds
// also for a command that was already queued at a busy shard. A script that declares that it does
// not write counts as a command that reads.
//
// As in Redis 7.0, another CLIENT PAUSE can only make a pause longer or wider. The kind and the end
// of the pause share the word of Pauses, so that they change together with
// PauseReason::kClientPause. Times are monotonic ms. Any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "clients/pauses.h"

namespace cobnut {

class ClientPause {
 public:
  enum class Kind : uint8_t { kNone, kWrites, kAll };

  explicit ClientPause(Pauses& pauses) : word_(pauses.word_) {}

  // REQUIRES: the caller holds all shards, so that two never run at once.
  void begin(Kind kind, int64_t until_ms, int64_t now_ms) {
    uint64_t word = word_.load();
    if (now_ms < until_of(word)) {
      kind = std::max(kind, kind_of(word));
      until_ms = std::max(until_ms, until_of(word));
    }
    const uint64_t pause = kOn | (kind == Kind::kAll ? kStopsAll : 0) |
                           static_cast<uint64_t>(std::min(until_ms, kUntilMsMax)) << kUntilShift;
    while (!word_.compare_exchange_weak(word, pause | (word & kOtherPauses))) {
    }
  }
  void end() { word_.fetch_and(kOtherPauses); }

  // Which commands wait now. Ends a pause whose time is over.
  Kind kind_at(int64_t now_ms) {
    uint64_t word = word_.load();
    while ((word & kOn) != 0 && now_ms >= until_of(word)) {
      if (word_.compare_exchange_weak(word, word & kOtherPauses)) return Kind::kNone;
    }
    return kind_of(word);
  }
  int64_t until_ms() const { return until_of(word_.load()); }  // 0: there is no pause

  struct State {
    Kind kind = Kind::kNone;
    int64_t left_ms = 0;
  };
  State state(int64_t now_ms) const {
    const uint64_t word = word_.load();
    return now_ms < until_of(word) ? State{kind_of(word), until_of(word) - now_ms} : State{};
  }

 private:
  static constexpr uint64_t kOn = PauseSet::bit_of(PauseReason::kClientPause);
  static constexpr uint64_t kStopsAll = uint64_t{1} << kPauseReasons;
  static constexpr uint64_t kOtherPauses = (kStopsAll - 1) & ~kOn;
  static constexpr size_t kUntilShift = kPauseReasons + 1;
  static constexpr auto kUntilMsMax = static_cast<int64_t>(UINT64_MAX >> kUntilShift);
  static_assert(kUntilMsMax > int64_t{1} << 42, "a pause must be able to last a century");

  static int64_t until_of(uint64_t word) { return static_cast<int64_t>(word >> kUntilShift); }
  static Kind kind_of(uint64_t word) {
    return (word & kStopsAll) != 0 ? Kind::kAll : (word & kOn) != 0 ? Kind::kWrites : Kind::kNone;
  }

  std::atomic<uint64_t>& word_;
};

}  // namespace cobnut
