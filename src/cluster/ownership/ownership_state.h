// What a master knows about the slots of its group, beyond the table. It is a part of BusContext,
// and the bus thread owns it. A replica has none of it.
#pragma once

#include <set>

#include "cluster/ownership/slot_record.h"

namespace cobnut::cluster {

struct OwnershipState {
  SlotRecord record;         // the newest; the data get it at the end of the step
  uint64_t version = 0;      // rises with each change of `record`
  bool needs_write = false;  // also if it has not changed: then the write proves that it leads
  uint64_t writes = 0;       // the number of the last action::WriteSlots

  std::set<NodeId> rivals;   // masters of other groups whose claims would take held slots
  bool wants_epoch = false;  // this master takes a new epoch, once it has proved that it leads
  // Open slots of the record whose other group is not in the table. They are not served meanwhile.
  SlotsByPeer unknown_targets, unknown_sources;

  void changed() {
    version++;
    needs_write = true;
  }
};

}  // namespace cobnut::cluster
