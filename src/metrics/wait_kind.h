// What a request waits for, if its client has not asked for the wait.
//
// The time of an answered request is split by these kinds (executor/stats/request_clock.h). To find
// the requests that still wait, each loop takes a census on its timer, and counts those that it has
// met several times in a row.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cobnut {

enum class WaitKind : uint8_t {
  kStripe,
  kExecution,  // Its own command is running. A census meets only scripts in this state.
  kThread,     // Its loop does other work. A census counts threads that stand still, not requests.
  kPause,
  kFailover,
  kLease,
  kDisk,
  kReplicas,
  kMemory,
  kIndex,
  kMigration,
  kSubscribers,
  kStore,
  kTier,
};
constexpr size_t kWaitKinds = static_cast<size_t>(WaitKind::kTier) + 1;

inline constexpr auto kWaitKindNames = std::to_array<std::string_view>(
    {"locked keys", "execution", "busy thread", "client pause", "failover", "lease", "disk",
     "replicas", "eviction", "search index", "slot migration", "subscribers", "store", "tier"});
static_assert(kWaitKindNames.size() == kWaitKinds);

using WaitCounts = std::array<uint64_t, kWaitKinds>;

constexpr int64_t kLongWaitMs = 1000;
constexpr int64_t kWaitCensusMs = 200;  // the least time between two censuses

// The age of one wait, in censuses.
class WaitAge {
 public:
  // Each census calls this once. True: the wait has lasted for kLongWaitMs or more.
  bool advance() {
    if (censuses_ == kLongWaitMs / kWaitCensusMs) return true;
    censuses_++;
    return false;
  }

 private:
  uint8_t censuses_ = 0;
};

}  // namespace cobnut
