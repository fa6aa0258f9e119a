// Keeps an outdated write when a client writes its key again (rule O29 of src/store/README.md).
// Clients do not see an outdated entry, so their change builds on the row, and takes the entry's
// place. What it does not overwrite is *displaced*: it waits beside the entry, and becomes the
// entry again when the store has answered.
//
// All functions REQUIRE that the key's shard is held, and that the key has an outbox entry.
#pragma once

#include <memory>

#include "command_api/changes/effects.h"
#include "server_state/server.h"

namespace cobnut {

// Returns what `change` leaves of the entry's outdated writes, or nullptr. If it `edits` the values
// of its fields, as an increment does, it overwrites none of them.
std::shared_ptr<const DisplacedWrite> displaced_by(const OutboxEntry& entry,
                                                   const RowChange& change, bool edits);

// Removes an entry that the store has answered. Its displaced write becomes the entry.
void finish_outbox_entry(Server& server, const Key& key, Effects* effects);

// Makes the displaced write the last change of the entry, which must not be set aside.
void retry_displaced_write(Server& server, Store& store, const Key& key, Effects* effects);

}  // namespace cobnut
