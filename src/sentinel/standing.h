// Whether this member is outside of a working group, so that clients should ask another member. It
// also remembers the last master. Owner: the port's thread.
#pragma once

#include <cstdint>
#include <optional>

#include "server_state/failover_group.h"

namespace cobnut::sentinel {

class Standing {
 public:
  // An election that takes so many node timeouts is stuck, or the others have a master that this
  // member cannot reach.
  static constexpr int64_t kElectionTimeoutsMax = 2;

  void follow(const GroupView& view, int64_t now_ms, int64_t node_timeout_ms);

  bool is_outside() const { return is_outside_; }
  const std::optional<PeerView>& last_master() const { return last_master_; }

 private:
  bool is_outside_ = true;
  std::optional<int64_t> electing_since_ms_;  // monotonic
  std::optional<PeerView> last_master_;
};

}  // namespace cobnut::sentinel
