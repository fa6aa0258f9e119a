// Keeps the order of a slot's write-behinds while it migrates key by key (rule O32 of
// src/store/README.md). Two outboxes have no common order. So once the slot is migrating, its
// source takes no write whose order matters. Such a write waits until the source's outbox has
// nothing of the slot. Its key then leaves memory, so that ASK sends it to the target.
//
// All functions REQUIRE that the key's shard is held.
#pragma once

#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut {

// Returns a store of the same writer that lacks a write to the key's slot, or nullptr.
Store* store_behind_slot(const Server& server, const Store& store, const Key& key);
// Returns true if a write of this key must not run here.
bool is_write_for_target(const Server& server, const Store& store, const Key& key);
// Returns true if a write of this key must not be redirected yet. It then waits in the StoreGate.
bool awaits_writes_of_source(const Server& server, const Store& store, const Key& key);

}  // namespace cobnut
