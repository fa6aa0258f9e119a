// A map is a key prefix with its own settings. If its persistence is turned off, the keys that the
// AOF already has must be deleted there. Otherwise turning it on again would bring old values back.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "command_api/changes/record_content.h"
#include "server_state/server.h"

namespace cobnut::aof {

// Whether changing the maps from `before` to `after` may turn persistence off for some key.
bool leaves_out_more(const MapTable& before, const MapTable& after);

// Returns an AOF record for each map without persistence. Its replay deletes that map's keys.
std::string clear_records(const MapTable& maps);
// Replays a record of clear_records(). Returns the number of deleted keys. REQUIRES: shard locks.
uint64_t apply_clear(std::span<Shard* const> shards, uint16_t db, const ClearContent& content);

// Removes the keys that were loaded at startup although their map no longer has persistence.
// Returns whether there were any. REQUIRES: all shards are held.
bool drop_unlogged_keys(Server& server);

}  // namespace cobnut::aof
