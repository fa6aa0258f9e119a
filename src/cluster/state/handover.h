// A master that stops or leaves asks one of its replicas to begin a manual failover. The request is
// a pause request in the other direction, which only Cobnut understands. Owner: the bus thread.
#pragma once

#include <optional>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns the replica with the highest offset that can take over from this master now, or nullptr.
const Node* best_successor(const BusContext& bus);

class Handover {
 public:
  // Asks a replica to take over. A master calls it at each tick while it wants to hand over.
  // Returns false if no replica can take over.
  bool pursue(BusContext& bus);
  // Returns true if the message asks this replica to begin a manual failover, and it should do so.
  // It is called for each message.
  bool accepts(const BusContext& bus, const BusMessage& message);

 private:
  // -- A master uses these fields.
  std::optional<NodeId> successor_;
  int64_t chosen_ms_ = kNever, asked_ms_ = kNever;

  // -- A replica uses these fields.
  uint64_t accepted_epoch_ = 0;  // The master had this epoch when it last asked.
  int64_t accepted_ms_ = kNever;
};

}  // namespace cobnut::cluster
