// Entering and unlocking shards without the duties of shard_guard.h. Threads that load data use
// these functions by themselves: what they store is no change, so nobody records it.
#pragma once

#include <cstdint>
#include <span>

#include "server_state/server.h"

namespace cobnut {

// Sets the time of these shards, and returns it. It is never before the time of any of them, so
// that time never runs backwards for a key. REQUIRES: they are held.
int64_t advance_clocks(std::span<Shard* const> shards);

// Locks all of these shards, or none if one is busy, and sets their time. A thread that has none
// and wants one waits for its readers to leave. So eviction inside a command only tries.
bool try_lock_shards(const Server& server, std::span<Shard* const> shards);
// Waits until all of them are free at once. Meanwhile it holds none: a command over several shards
// may have got one already, and wait for another one that this thread would hold (I3). REQUIRES:
// the thread holds no shard.
void lock_shards(const Server& server, std::span<Shard* const> shards);
// A loop soon serves the clients whose keys have changed, and runs the commands that wait.
void unlock_shards(const Server& server, std::span<Shard* const> shards);

}  // namespace cobnut
