// Demotes values to the tier for threads that store keys without admission checks: startup loading,
// a replica, and the target of a slot migration. Without a tier, each call only tests one pointer.
//
// All functions REQUIRE that the thread may read options (I21), and holds the shards in `held`,
// which is in ascending order.
#pragma once

#include <span>

#include "server_state/server.h"

namespace cobnut {

// Demotes values of these shards until maxmemory and the limits of maps are met. It waits for write
// buffers and for the collector. If the tier is full, the data stay in memory, and a warning is
// logged. It invalidates every Found.
// REQUIRES: no client is being served, so that the wait delays nobody.
void demote_loaded(Server& server, std::span<Shard* const> held);
// Like demote_loaded(), for a caller that has published the memory usage of each shard that it
// changed. Below the limits it reads no shard, so it is cheap enough to call after each key.
void demote_published(Server& server, std::span<Shard* const> held);

// Like demote_published(), but never waits. Returns false if the disk cannot keep up. The caller
// must then unlock its shards, and call server.tier->writer.await_room() before it stores more.
bool demote_applied(Server& server, std::span<Shard* const> held);

// Does the tier collector's work on these shards, because the collector cannot lock shards that a
// loader holds. demote_loaded() includes this. A loader that waits for another loader calls it
// every few ms.
void help_collector(Server& server, std::span<Shard* const> held);

// Demotes the key's value if DEBUG TIER forces demotion. Call it after a key was stored without a
// command.
void demote_if_forced(Keyspace& keyspace, int db, const Key& key);

}  // namespace cobnut
