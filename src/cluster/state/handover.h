// A master that stops or leaves asks one of its replicas to begin a manual failover. The request is
// a pause request in the other direction, which only Cobnut understands. The bus thread.
#pragma once

#include <optional>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// The best replica that can take over from this master now. nullptr: there is none.
const Node* best_successor(const BusContext& bus);

class Handover {
 public:
  // The master, at each tick while it wants to hand over. False: no replica can take over.
  bool pursue(BusContext& bus);
  // The replica, for each message. True: it has to begin a manual failover.
  bool accepts(const BusContext& bus, const BusMessage& message);

 private:
  // -- the master
  std::optional<NodeId> successor_;
  int64_t chosen_ms_ = kNever, asked_ms_ = kNever;

  // -- the replica
  uint64_t accepted_epoch_ = 0;  // the master had this epoch when it asked
  int64_t accepted_ms_ = kNever;
};

}  // namespace cobnut::cluster
