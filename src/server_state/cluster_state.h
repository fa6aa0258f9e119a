// The state of the cluster that the command path reads. The bus thread changes it through
// slot_control.h.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "server_state/key_moves.h"
#include "shard/slot_states.h"

namespace cobnut {

class Cluster;
class FailoverGroup;
class KeyMigrator;

// Whether a node is ready, as /health/ready tells it. cluster/state/scaling.cc decides that.
enum class NodeReadiness : uint8_t {
  kReady,     // it serves, or counts as a copy, or waits to be given its first role
  kJoining,   // it has seeds, and has neither slots nor a master yet
  kSyncing,   // it does not count as a copy yet, or it must be elected again
  kStranded,  // one of the two above, and it waits for nodes that are failing
  kLeft,      // CLUSTER LEAVE has ended
};

// What the commands of one slot have used (CLUSTER SLOT-STATS).
struct SlotUse {
  std::atomic<uint64_t> cpu_ns{0}, bytes_in{0}, bytes_out{0};
};

struct ClusterState {
  // -- fixed before the loops start
  Cluster* cluster = nullptr;       // nullptr unless there is a cluster or a failover group
  FailoverGroup* group = nullptr;   // nullptr unless there is a failover group
  KeyMigrator* migrator = nullptr;  // also outside of cluster mode
  // Whether the bus decides who leads, as in a cluster and in a failover group.
  bool has_bus() const { return cluster != nullptr; }

  // Whether clients see hash slots. To its clients, a member of a failover group is standalone.
  bool shows_slots() const { return cluster != nullptr && group == nullptr; }

  // -- any thread
  // A member of a failover group is down in the states kForming, kNoMajority and kRemoved.
  std::atomic<bool> is_down{true};
  // While there is a doubt, no request takes the fast path of the slot check. kDown copies is_down.
  enum Doubt : uint8_t { kDown = 1, kLacksMaps = 2 };
  std::atomic<uint8_t> doubts{kDown};
  bool has_doubt(Doubt doubt) const { return (doubts.load() & doubt) != 0; }
  void set_doubt(Doubt doubt, bool on) {
    on ? doubts.fetch_or(doubt) : doubts.fetch_and(static_cast<uint8_t>(~doubt));
  }
  std::atomic<NodeReadiness> readiness{NodeReadiness::kJoining};
  // The lease: until this time no other node can have taken over this master's slots (I24).
  std::atomic<int64_t> serves_until_ms{INT64_MAX};  // monotonic
  // How often a slot was lost, or the cluster went down, after the lease had run out.
  std::atomic<uint32_t> lease_losses{0};
  std::atomic<uint32_t> key_losses{0};  // how often a slot has left while it had keys here
  KeyMoves key_moves;
  SlotStates slots;
  std::vector<SlotUse> use;  // by slot

  // -- by shard, for the thread that holds it: lost slots whose keys are still to be dropped
  std::vector<std::vector<uint16_t>> lost;
};

}  // namespace cobnut
