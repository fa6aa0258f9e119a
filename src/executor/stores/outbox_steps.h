// Decides whether a change merges into the last step of its key, or begins a new one.
// src/store/WRITES.md has the rules.
#pragma once

#include "command_api/changes/effects.h"
#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut {

// `change` names only its own parts. `step` has its number, and describes its request.
// REQUIRES: the key's shard is held.
void add_outbox_change(Server& server, Store& store, const Key& key, RowChange change,
                       OutboxStep step, Effects* effects);
// Adds the entry's displaced steps behind its pending ones (O29).
// REQUIRES: the same, and the entry is not set aside.
void retry_displaced_steps(Server& server, Store& store, const Key& key, Effects* effects);
// Steps that come from records have raised none of the store's marks. This raises them all, so that
// no later change merges past such a step. Call it before the map takes writes in a new role.
void note_inherited_steps(const Server& server, Store& store);

}  // namespace cobnut
