// The states of the server that keep requests from running. All of them share one atomic word, so a
// request checks for all with one load. executor/waits/pause_reason.h says which requests wait for
// each, and executor/admission/ which are refused.
//
// Who ends a hold for which requests wait calls Server::resume_clients() afterwards. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <initializer_list>

namespace cobnut {

enum class Hold : uint8_t {
  // -- requests wait
  kClientPause,        // client_pause.h sets it
  kLogBehind,          // too many changes wait for the disk
  kReplicasBehind,     // too many changes wait for the thread that sends them to replicas
  kSaverBehind,        // too many old values wait for the disk during BGSAVE or a full sync
  kFailover,           // a replica catches up before FAILOVER ends, or before this server stops
  kClusterFailover,    // a replica catches up before CLUSTER FAILOVER ends
  kEvictionBehind,     // clients write faster than eviction or the tier frees memory
  kMapBehind,          // a map has outgrown its max-size, since the tier is too slow
  kIndexBehind,        // too many changes wait in the queue of a search index
  kTargetBehind,       // clients write to migrating slots faster than the target stores
  kClosedSlots,        // MIGRATE or a slot migration has closed slots
  kLeaseLapsed,        // the lease of this master has run out (I24)
  kSubscribersBehind,  // never in the word: Channels::is_full() tells it
  // -- most requests are refused
  kSlowScript,     // slow_scripts.h sets it
  kReplacingKeys,  // a replica loads the keys of its master
  kStaleData,      // a replica has lost its master, and replica-serve-stale-data is no
};
constexpr size_t kWaitReasons = static_cast<size_t>(Hold::kSlowScript);
constexpr size_t kHolds = static_cast<size_t>(Hold::kStaleData) + 1;

class HoldSet {
 public:
  static constexpr uint64_t bit_of(Hold hold) { return uint64_t{1} << static_cast<int>(hold); }

  constexpr HoldSet(std::initializer_list<Hold> holds = {}) {
    for (const Hold hold : holds) add(hold);
  }
  constexpr bool empty() const { return bits_ == 0; }
  constexpr bool has(Hold hold) const { return (bits_ & bit_of(hold)) != 0; }
  constexpr bool has_any_of(HoldSet others) const { return (bits_ & others.bits_) != 0; }
  constexpr bool has_all_of(HoldSet others) const { return (others.bits_ & ~bits_) == 0; }
  constexpr void add(Hold hold) { bits_ |= bit_of(hold); }

 private:
  friend class Holds;
  uint64_t bits_ = 0;
};

constexpr HoldSet kHoldsForMemory = {Hold::kEvictionBehind, Hold::kMapBehind};

class Holds {
 public:
  // A client pause counts until somebody notices that its time is over.
  bool any() const { return word_.load(std::memory_order_relaxed) != 0; }
  HoldSet now() const {
    HoldSet holds;
    holds.bits_ = word_.load();
    return holds;
  }
  bool has(Hold hold) const { return now().has(hold); }
  bool refuse_requests() const {
    return now().has_any_of({Hold::kSlowScript, Hold::kReplacingKeys, Hold::kStaleData});
  }

  void begin(Hold hold) { word_.fetch_or(HoldSet::bit_of(hold)); }
  void end(Hold hold) { word_.fetch_and(~HoldSet::bit_of(hold)); }
  void set(Hold hold, bool on) { on ? begin(hold) : end(hold); }

 private:
  friend class ClientPause;
  // One bit for each Hold. The bits above them belong to ClientPause, and are 0 without a pause.
  std::atomic<uint64_t> word_{0};
};

}  // namespace cobnut
