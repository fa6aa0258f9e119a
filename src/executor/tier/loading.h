// Demotion for threads that store keys without admission: a start, a replica, and the target of a
// slot migration. Without a tier each call tests one pointer.
//
// REQUIRES (all): the thread reads options (I21), and holds `held`, which is in ascending order.
#pragma once

#include <span>

#include "server_state/server.h"

namespace cobnut {

// Demotes values of these shards until maxmemory and the limits of maps hold. It waits for write
// buffers, and for the collector. With a full tier the data stay in memory, and the log says so. It
// invalidates each Found. REQUIRES: no client is served, so that the wait harms nobody.
void demote_loaded(Server& server, std::span<Shard* const> held);
// The same for a caller that has published the memory of each shard that it has changed. Below the
// limits it reads no shard, so it may follow each key.
void demote_published(Server& server, std::span<Shard* const> held);

// The same without a wait. False: the disk is behind. The caller then unlocks its shards, and calls
// server.tier->writer.await_room() before it stores more.
bool demote_applied(Server& server, std::span<Shard* const> held);

// The collector cannot lock the shards of a loader, so the loader does its part. demote_loaded()
// includes this. A loader that waits for another one calls it every few ms.
void help_collector(Server& server, std::span<Shard* const> held);

// For DEBUG TIER, after a key was stored without a command.
void demote_if_forced(Keyspace& keyspace, int db, const Key& key);

}  // namespace cobnut
