// Rejects the answers of an attempt during which MIGRATE has moved a key (X14).
//
// Each master ends its answer by saying for how long no key has moved there. That span must be
// longer than the whole attempt. A request that keeps failing asks the masters to pause MIGRATE.
// Both numbers travel in `hashes`, where a master of 0.7.0 ignores them. Owner: the task.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/result.h"
#include "search_service/cluster/messages.h"
#include "server_state/key_moves.h"

namespace cobnut::search_service {

class MoveCheck {
 public:
  void begin_attempt(NodeRequest& request);  // Call it just before each sending.
  Status check(const NodeRequest& request, const std::vector<NodeAnswer>& answers);

 private:
  int64_t sent_us_ = 0;
  std::optional<int64_t> disturbed_since_us_;  // when the first rejected attempt of a series began
};

// A master calls these two before and after it has made its answer.
void pause_moves(KeyMoves& moves, const NodeRequest& request);
void add_quiet_time(const KeyMoves& moves, const NodeRequest& request, NodeAnswer& answer);

}  // namespace cobnut::search_service
