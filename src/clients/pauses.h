// The states of the server that keep requests from running. All of them share one atomic word, so a
// request checks for all with one load. executor/waits/pause_reason.h says which requests wait for
// each, and executor/admission/ which are refused.
//
// A thread that ends a pause for which requests wait calls Server::resume_clients() afterwards. Any
// thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <initializer_list>

namespace cobnut {

enum class PauseReason : uint8_t {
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
  kFormerStores,       // a master has yet to drop the keys of a store that was replaced
  kSubscribersBehind,  // never in the word: Channels::is_full() tells it
  // -- most requests are refused
  kSlowScript,     // slow_scripts.h sets it
  kReplacingKeys,  // a replica loads the keys of its master
  // A replica has lost its master, and replica-serve-stale-data is no. Or a member of a failover
  // group is down, or only votes.
  kStaleData,
};
constexpr size_t kPostponingReasons = static_cast<size_t>(PauseReason::kSlowScript);
constexpr size_t kPauseReasons = static_cast<size_t>(PauseReason::kStaleData) + 1;

class PauseSet {
 public:
  static constexpr uint64_t bit_of(PauseReason reason) {
    return uint64_t{1} << static_cast<int>(reason);
  }

  constexpr PauseSet(std::initializer_list<PauseReason> pauses = {}) {
    for (const PauseReason reason : pauses) add(reason);
  }
  constexpr bool empty() const { return bits_ == 0; }
  constexpr bool has(PauseReason reason) const { return (bits_ & bit_of(reason)) != 0; }
  constexpr bool has_any_of(PauseSet others) const { return (bits_ & others.bits_) != 0; }
  constexpr bool has_all_of(PauseSet others) const { return (others.bits_ & ~bits_) == 0; }
  constexpr void add(PauseReason reason) { bits_ |= bit_of(reason); }

 private:
  friend class Pauses;
  uint64_t bits_ = 0;
};

constexpr PauseSet kMemoryPauses = {PauseReason::kEvictionBehind, PauseReason::kMapBehind};

class Pauses {
 public:
  // A client pause counts until somebody notices that its time is over.
  bool any() const { return word_.load(std::memory_order_relaxed) != 0; }
  PauseSet now() const {
    PauseSet pauses;
    pauses.bits_ = word_.load();
    return pauses;
  }
  bool has(PauseReason reason) const { return now().has(reason); }
  // kFormerStores refuses them only while the cluster is down.
  bool refuse_requests() const {
    return now().has_any_of({PauseReason::kFormerStores, PauseReason::kSlowScript,
                             PauseReason::kReplacingKeys, PauseReason::kStaleData});
  }

  void begin(PauseReason reason) { word_.fetch_or(PauseSet::bit_of(reason)); }
  void end(PauseReason reason) { word_.fetch_and(~PauseSet::bit_of(reason)); }
  void set(PauseReason reason, bool on) { on ? begin(reason) : end(reason); }

 private:
  friend class ClientPause;
  // One bit for each PauseReason. The bits above them belong to ClientPause, and are 0 without a
  // pause.
  std::atomic<uint64_t> word_{0};
};

}  // namespace cobnut
