// Maps without persistence, as the log sees them. The log has none of their changes, so it must not
// keep an older value either: that would come back when persistence is turned on again.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "command_api/changes/record_content.h"
#include "server_state/server.h"

namespace cobnut::aof {

// Whether `after` may leave out some key that `before` logs.
bool leaves_out_more(const MapTable& before, const MapTable& after);

// One record "clear" for each map without persistence.
std::string clear_records(const MapTable& maps);
// Replays such a record, and returns how many keys have gone. REQUIRES: the shards are held.
uint64_t apply_clear(std::span<Shard* const> shards, uint16_t db, const ClearContent& content);

// At the start: removes the keys that the log has from a time when their map had persistence. True:
// there were some. REQUIRES: all shards are held.
bool drop_unlogged_keys(Server& server);

}  // namespace cobnut::aof
