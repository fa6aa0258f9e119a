// Tells replication and the shards what the tables mean for them. It remembers what it has told,
// so the actions hold only differences. Owner: the bus thread.
#pragma once

#include <optional>
#include <vector>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class LocalActions {
 public:
  // Tells replication whom this node follows. It is called after each change. Returns true if this
  // node has another master than before, or has become a master.
  bool update_role(BusContext& bus);
  // Tells the shards the new states of their slots. It is called after update_role().
  void update_slots(BusContext& bus);

 private:
  std::string master_id_;  // It is empty if this node is a master.
  NodeAddress master_address_;
  // This node's data belong to that replica set. It has no value if that is not certain.
  std::optional<NodeId> data_replica_set_;
  std::vector<SlotState> states_ = std::vector<SlotState>(kSlots, SlotState::kElsewhere);
  uint64_t slots_version_ = 0, record_version_ = 0;
  bool has_new_role_ = false;
};

}  // namespace cobnut::cluster
