// FAILOVER: a master gives its role to a replica that has everything. Commands that write wait
// meanwhile, so no write is lost.
//
//   kWaits      for a replica that has all changes. Nothing is sent to replicas but changes, so
//               that the offsets can become equal
//   kHandsOver  this server follows that replica, which takes over as it is asked to. If it can't,
//               this server is the master again
//
// The class decides, and changes nothing itself. The mutex of Replicator guards it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server_state/replication.h"

namespace cobnut::replication {

class FailoverState {
 public:
  enum class State : uint8_t { kNone, kWaits, kHandsOver };
  State state() const { return state_; }

  // Why it can't begin; empty: it can.
  static Bytes refusal(const FailoverRequest& failover, const std::vector<ReplicaStats>& replicas);
  void begin(FailoverRequest failover, int64_t now_ms);
  void end() { state_ = State::kNone; }

  // Returns the replica that takes over now, and does so only once. `offset` is the master's.
  std::optional<ReplicaStats> choose(const std::vector<ReplicaStats>& replicas, int64_t offset,
                                     int64_t now_ms);
  // Its time is over, and it has to end.
  bool is_late(int64_t now_ms) const { return state_ == State::kWaits && now_ms >= until_ms_; }

 private:
  static bool is_meant(const FailoverRequest& failover, const ReplicaStats& replica);

  State state_ = State::kNone;
  FailoverRequest request_;
  int64_t until_ms_ = 0;  // monotonic
};

}  // namespace cobnut::replication
