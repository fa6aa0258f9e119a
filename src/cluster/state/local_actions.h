// Tells replication and the shards what the tables mean for them. It remembers what it has told,
// so the actions hold only differences. The bus thread.
#pragma once

#include <optional>
#include <vector>

#include "cluster/state/context.h"

namespace cobnut::cluster {

class LocalActions {
 public:
  // After each change. True: this node has another master than before, or none any more.
  bool update_role(BusContext& bus);
  void update_slots(BusContext& bus);  // after that

 private:
  std::string master_id_;  // empty: this node is a master
  NodeAddress master_address_;
  std::optional<NodeId> data_replica_set_;  // whose data this node has, if that is certain
  std::vector<SlotState> states_ = std::vector<SlotState>(kSlots, SlotState::kElsewhere);
  uint64_t slots_version_ = 0, record_version_ = 0;
  bool has_new_role_ = false;
};

}  // namespace cobnut::cluster
