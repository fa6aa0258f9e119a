// CLIENT PAUSE: for some time all commands, or those that write, wait in the input of their
// connections. Keys do not expire meanwhile (Keyspace::pause_expiry).
//
// CLIENT PAUSE holds every shard while the pause begins, and each command looks for a pause after
// it has entered its shards. So a command has either ended before the pause, or waits. One
// exception: a command that was already waiting for a busy shard may still run just after the pause
// has begun. A script that declares that it does not write counts as a command that reads.
//
// The data log stops commands that write in the same way while too much waits to be written, and so
// does the thread that sends changes to replicas. Eviction stops those that may need memory until
// it has caught up (eviction.h).
//
// As in Redis 7.0, another CLIENT PAUSE can only make a pause longer or wider. A request that is an
// error anyway (unknown, wrong number of words, no password) gets its reply at once. Times are
// monotonic ms. Any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "command/command.h"

namespace cobnut {

class Pause {
 public:
  enum class Kind : uint8_t { kNone, kWrites, kAll };

  bool any() const { return word_.load(std::memory_order_relaxed) != 0; }  // or one just over

  // While a script runs for longer than busy-reply-threshold, most commands get -BUSY. This stands
  // here because every command looks at this word already.
  bool is_busy() const { return busy_scripts_.load(std::memory_order_relaxed) != 0; }
  // On a replica most commands get an error as well while all keys are replaced, and perhaps while
  // its master is away.
  void set_replacing(bool replaces) { set(kReplacing, replaces); }
  void set_stale(bool stale) { set(kStaleData, stale); }
  // Whether most commands get an error now, for any of these reasons.
  bool refuses() const {
    constexpr uint64_t kReasons = kBusy | kReplacing | kStaleData;
    return (word_.load(std::memory_order_relaxed) & kReasons) != 0;
  }
  bool busy_with_function() const { return busy_functions_.load(std::memory_order_relaxed) != 0; }
  void begin_busy(bool function) {
    if (function) busy_functions_.fetch_add(1);
    if (busy_scripts_.fetch_add(1) == 0) word_.fetch_or(kBusy);
  }
  void end_busy(bool function) {
    if (function) busy_functions_.fetch_sub(1);
    if (busy_scripts_.fetch_sub(1) != 1) return;
    word_.fetch_and(~kBusy);
    if (busy_scripts_.load() != 0) word_.fetch_or(kBusy);  // another one has become slow meanwhile
  }
  // While somebody can't keep up with what commands change: the disk of the data log, or the thread
  // that sends the changes to replicas. The caller of end_behind() wakes the clients that wait.
  // Or a replica is to have everything before this server hands over its role, or stops.
  // kFailover is the same for CLUSTER FAILOVER.
  enum class Behind : uint8_t { kLog, kReplicas, kHandover, kFailover };
  void begin_behind(Behind who) { word_.fetch_or(bit_of(who)); }
  void end_behind(Behind who) { word_.fetch_and(~bit_of(who)); }
  bool is_behind(Behind who) const {
    return (word_.load(std::memory_order_relaxed) & bit_of(who)) != 0;
  }
  // While eviction can't keep up with what clients write. The caller of end_full() wakes the
  // clients that wait.
  void begin_full() { word_.fetch_or(kFull); }
  void end_full() { word_.fetch_and(~kFull); }
  bool is_full() const { return (word_.load(std::memory_order_relaxed) & kFull) != 0; }
  // Some commands wait while MIGRATE has closed slots, and while a master's lease has run out.
  // executor/waits/slot_waits.h says which. Who ends one of both wakes the clients that wait.
  void set_migrating(bool migrating) { set(kMigrating, migrating); }
  bool is_migrating() const { return (word_.load() & kMigrating) != 0; }
  void set_lapsed(bool lapsed) { set(kLapsed, lapsed); }
  bool is_lapsed() const { return (word_.load() & kLapsed) != 0; }

  // Whether a command with these flags waits now. Forgets a pause whose time has come.
  bool stops(uint32_t flags, int64_t now_ms) {
    uint64_t word = word_.load();
    if (pauses(word) && now_ms >= until_of(word)) {
      word_.compare_exchange_strong(word, word & kOthers);  // else it was made longer meanwhile
      word = word_.load();
    }
    if (kind_of(word) == Kind::kAll) return true;
    if (pauses(word) || (word & kBehind) != 0) return (flags & (kWrite | kMayReplicate)) != 0;
    return (word & kFull) != 0 && may_need_memory(flags);
  }
  // When it ends; 0: there is none; INT64_MAX: nobody knows.
  int64_t until_ms() const {
    const uint64_t word = word_.load();
    return !pauses(word) && (word & kOpenEnded) != 0 ? INT64_MAX : until_of(word);
  }
  // What waits now, and for how long still.
  struct State {
    Kind kind = Kind::kNone;
    int64_t left_ms = 0;
  };
  State state(int64_t now_ms) const {
    const uint64_t word = word_.load();
    if (!pauses(word) || now_ms >= until_of(word)) return {};
    return {kind_of(word), until_of(word) - now_ms};
  }

  // REQUIRES: the caller holds all shards, so that two never run at once.
  void begin(Kind kind, int64_t until_ms, int64_t now_ms) {
    uint64_t word = word_.load();
    const bool goes_on = pauses(word) && now_ms < until_of(word);
    if (goes_on) {
      kind = std::max(kind, kind_of(word));
      until_ms = std::max(until_ms, until_of(word));
    }
    const uint64_t begun =
        static_cast<uint64_t>(std::min(until_ms, kForever)) << 2 | static_cast<uint64_t>(kind);
    while (!word_.compare_exchange_weak(word, begun | (word & kOthers))) {
    }
  }
  void end() { word_.fetch_and(kOthers); }

 private:
  static constexpr int64_t kForever = INT64_MAX >> 11;
  static constexpr uint64_t kBusy = uint64_t{1} << 63;
  static constexpr uint64_t kLogBehind = uint64_t{1} << 62;
  static constexpr uint64_t kFull = uint64_t{1} << 61;
  static constexpr uint64_t kReplicasBehind = uint64_t{1} << 60;
  static constexpr uint64_t kReplacing = uint64_t{1} << 59;
  static constexpr uint64_t kStaleData = uint64_t{1} << 58;
  static constexpr uint64_t kHandsOver = uint64_t{1} << 57;
  static constexpr uint64_t kFailsOver = uint64_t{1} << 56;
  static constexpr uint64_t kMigrating = uint64_t{1} << 55;
  static constexpr uint64_t kLapsed = uint64_t{1} << 54;
  static constexpr uint64_t kBehind = kLogBehind | kReplicasBehind | kHandsOver | kFailsOver;
  static constexpr uint64_t kOpenEnded = kBehind | kFull | kMigrating | kLapsed;
  static constexpr uint64_t kOthers = kBusy | kOpenEnded | kReplacing | kStaleData;
  static uint64_t bit_of(Behind who) {
    return who == Behind::kLog        ? kLogBehind
           : who == Behind::kReplicas ? kReplicasBehind
           : who == Behind::kHandover ? kHandsOver
                                      : kFailsOver;
  }
  void set(uint64_t bit, bool on) { on ? word_.fetch_or(bit) : word_.fetch_and(~bit); }
  static bool pauses(uint64_t word) { return (word & ~kOthers) != 0; }
  static Kind kind_of(uint64_t word) { return static_cast<Kind>(word & 3); }
  static int64_t until_of(uint64_t word) { return static_cast<int64_t>((word & ~kOthers) >> 2); }
  static bool may_need_memory(uint32_t flags) {
    constexpr uint32_t kWritingScript = kRests | kMayReplicate;
    return (flags & kDenyOom) != 0 || (flags & kWritingScript) == kWritingScript;
  }

  std::atomic<uint64_t> word_{0};  // until_ms << 2 | kind, and kOthers; 0: none
  std::atomic<int> busy_scripts_{0}, busy_functions_{0};
};

}  // namespace cobnut
