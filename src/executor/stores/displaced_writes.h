// Keeps outdated writes when a client writes their key again (rule O29 of src/store/README.md).
// Clients do not see an outdated entry, so their change builds on the row, and takes the entry's
// place. The outdated steps are *displaced*: they wait beside the entry, and become the entry again
// when it has no other step left.
//
// All functions REQUIRE that the key's shard is held, and that the key has an outbox entry.
#pragma once

#include <memory>
#include <vector>

#include "command_api/changes/effects.h"
#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut {

// Returns all outdated steps of an entry that is outdated.
std::shared_ptr<const DisplacedSteps> displace_steps(Server& server, const Store& store,
                                                     const OutboxEntry& entry);

// The store has taken a later change, so the displaced steps lose what that has overwritten. Call
// it in one transaction with the removal of that change.
void note_overtaking(Server& server, const Store& store, const Key& key, const RowChange& stored,
                     Effects* effects);

// Removes an entry that the store has answered. Returns true if its displaced steps have become the
// entry, at their old places in the order.
bool finish_outbox_entry(Server& server, const Key& key, Effects* effects);

// Removes the displaced steps, and returns them as they must follow the pending ones. They have new
// orders.
std::vector<DisplacedSteps::Step> take_displaced_steps(Server& server, const Store& store,
                                                       const Key& key, Effects* effects);

}  // namespace cobnut
