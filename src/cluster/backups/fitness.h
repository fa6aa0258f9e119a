// Says whether a member of a failover group could serve as its master. Plain data.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace cobnut::cluster {

// The values are sent on the cluster bus. A receiver treats an unknown value as kUnknown.
enum class Fitness : uint8_t {
  kUnknown,  // Cluster mode always reports this. Only a failover group checks its nodes' health.
  kFit,
  kStalls,         // The node is healthy, but its replication has paused, so its ACKs are late.
  kCannotSave,     // The node cannot save nodes.conf, so it cannot vote.
  kRefusesWrites,  // The node's disk is full or broken, or a save has failed.
  kDiskHangs,
  kBusy,         // A command or a script has held a shard for longer than failover-on-busy.
  kBlockedPort,  // Most other nodes cannot reach the node's `port` or `master-port`.
  kLacksDescriptors,
};

// A disk counts as hanging when it has made no progress for this long.
constexpr int64_t kDiskHangsMs = 10'000;

inline bool is_impaired(Fitness fitness) { return fitness >= Fitness::kCannotSave; }

// Returns the fault as the rest of a sentence that begins with the node's name.
// REQUIRES: is_impaired(fitness)
inline Bytes describe_impairment(Fitness fitness) {
  switch (fitness) {
    case Fitness::kCannotSave:
      return "cannot save its cluster-config-file";
    case Fitness::kRefusesWrites:
      return "refuses writes because of its disk or a failed save";
    case Fitness::kDiskHangs:
      return "completes no write because its disk hangs";
    case Fitness::kBlockedPort:
      return "has a port or a master-port that most members cannot reach";
    case Fitness::kLacksDescriptors:
      return "cannot open a file or a connection for lack of file descriptors";
    default:
      return "is held up by a command or a script";
  }
}

}  // namespace cobnut::cluster
