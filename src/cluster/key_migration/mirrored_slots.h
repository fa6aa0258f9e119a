// Tells the mirrors of this node about slots that come and go (F19, F20).
#pragma once

#include <cstdint>
#include <span>

#include "cluster/key_migration/slot_control.h"

namespace cobnut {

// Call it before the slots get their new states. REQUIRES: all shards are held.
void prepare_mirrors(Server& server, std::span<const SlotChange> changes);

// A tool is emptying this slot. If it is open, the mirrors load no more rows into it (F20). Returns
// whether a mirror has held it until now. REQUIRES: its shard is held.
bool give_up_mirrored_slot(const Server& server, uint32_t slot);

// Sleeps until the queries of mirrors that run now have ended, or until this monotonic time.
void await_mirror_queries(Server& server, int64_t until_ms);

}  // namespace cobnut
