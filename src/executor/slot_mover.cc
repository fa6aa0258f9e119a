#include "executor/slot_mover.h"

#include "executor/cluster.h"
#include "executor/server.h"

namespace cobnut {

HiddenSlots::HiddenSlots(const Server& server) {
  const SlotMover* mover = server.cluster.enabled() ? server.cluster.cluster->mover() : nullptr;
  if (mover != nullptr) slots_ = mover->hidden_slots();
}

size_t HiddenSlots::shown_keys(const Keyspace& keyspace, int db) const {
  size_t keys = keyspace.size(db);
  for (uint32_t i = 0; slots_ && i < keyspace.slot_count(); i++) {
    const uint32_t slot = keyspace.first_slot() + i;
    if ((*slots_)[slot]) keys -= keyspace.keys_in_slot(db, slot);
  }
  return keys;
}

}  // namespace cobnut
