// The state machine of FAILOVER, in which a master swaps roles with a replica that has caught up.
// Write commands are paused meanwhile, so no write is lost.
//
//   kWaits      The master waits until a replica has all changes. It sends nothing but changes
//               (no PINGs), so that the offsets can become equal.
//   kHandsOver  This server follows that replica and asks it to become the master. If that fails,
//               this server becomes the master again.
//
// This class only decides, and Replicator acts. The mutex of Replicator guards it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server_state/replication.h"

namespace cobnut::replication {

class FailoverCommand {
 public:
  enum class State : uint8_t { kNone, kWaits, kHandsOver };
  State state() const { return state_; }

  // Returns the error that prevents this failover, or an empty string if it may begin.
  static Bytes refusal(const FailoverRequest& failover, const std::vector<ReplicaStats>& replicas);
  void begin(FailoverRequest failover, int64_t now_ms);
  void end() { state_ = State::kNone; }

  // Returns the replica to promote, as soon as one has reached the master's `offset` or FORCE has
  // timed out. It returns a replica only once for each failover.
  std::optional<ReplicaStats> choose(const std::vector<ReplicaStats>& replicas, int64_t offset,
                                     int64_t now_ms);
  // Returns whether the timeout has passed before a replica was chosen.
  bool is_late(int64_t now_ms) const { return state_ == State::kWaits && now_ms >= until_ms_; }

 private:
  static bool is_meant(const FailoverRequest& failover, const ReplicaStats& replica);

  State state_ = State::kNone;
  FailoverRequest request_;
  int64_t until_ms_ = 0;  // monotonic time at which the failover times out
};

}  // namespace cobnut::replication
