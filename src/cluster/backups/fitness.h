// Says whether a member of a failover group could serve as its master. Plain data.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace cobnut::cluster {

// The numbers travel on the bus. A reader takes a higher one for kUnknown.
enum class Fitness : uint8_t {
  kUnknown,  // The node is in a cluster, or runs version 0.6.0.
  kFit,
  kStalls,         // Its replication has not run for a moment, so its silence means nothing.
  kCannotSave,     // It cannot save nodes.conf, so it cannot vote.
  kRefusesWrites,  // Its disk is full or broken, or a save has failed.
  kDiskHangs,
  kBusy,         // A command or a script has held a shard for longer than failover-on-busy.
  kBlockedPort,  // Most members cannot reach its `port` or its master-port.
  kLacksDescriptors,
};

// A disk counts as hanging when it has made no progress for so long.
constexpr int64_t kDiskHangsMs = 10'000;

inline bool is_impaired(Fitness fitness) { return fitness >= Fitness::kCannotSave; }

// Returns the predicate of a sentence about the member. REQUIRES: is_impaired(fitness)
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
