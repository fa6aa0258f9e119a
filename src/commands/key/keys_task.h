// KEYS over a large database. It runs in slices, between which other clients read and write, and
// yet returns the keys of one instant.
//
// At that instant it holds all shards, and adds a listener to each. Then it walks over one shard
// after another. If a matching key is about to change before the walk has come to it, the listener
// lists it at once. The walk passes over such keys, and over new ones.
#pragma once

#include "command_api/command.h"

namespace cobnut {

// REQUIRES: `session` has sent the command, outside of a transaction or a script.
void start_keys_task(const Context& cx, Args args, Session& session);

}  // namespace cobnut
