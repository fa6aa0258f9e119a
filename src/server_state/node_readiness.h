// Whether a node is ready, as /health/ready tells it. cluster/state/readiness.h decides that.
#pragma once

#include <cstdint>

namespace cobnut {

enum class NodeReadiness : uint8_t {
  kReady,     // it serves, or counts as a copy, or waits to be given its first role
  kJoining,   // it has seeds, and has neither slots nor a master yet
  kSyncing,   // it does not count as a copy yet, or it must be elected again
  kStranded,  // one of the two above, and it waits for nodes that are failing
  kLeft,      // CLUSTER LEAVE has ended
};

}  // namespace cobnut
