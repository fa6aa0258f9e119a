// Walks over the keys of a database with a cursor, some at a time: SCAN and BLESS SCAN.
//
// A cursor (keyspace/table/scan.h) names its shard by its slot, and survives growth, another number
// of shards, and a restart with the same hash seed. 0 begins and 0 ends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "command_api/command.h"
#include "keyspace/keyspace.h"

namespace cobnut {

// For CommandSpec::shards: the shard of the cursor, which may be malformed.
void walk_shards(const Server& server, Bytes cursor, ShardSet& wanted);
// Returns true if the database has at most `count` keys. Scripts rely on getting them all at once.
bool covers_all_keys(const Server& server, int db, uint64_t count);
// For CommandSpec::useful_shards: all shards from that of the cursor on.
void walk_all_shards(const Server& server, Bytes cursor, ShardSet& wanted);
// For CommandSpec::useful_shards: the next shards with `count` keys. So a small database takes one
// call, however many shards there are, and in a large one nobody waits for a walk but in one or two
// of them. A transaction or a script also needs the empty shards between them (I53).
void walk_useful_shards(const Server& server, int db, bool is_inner, Bytes cursor, uint64_t count,
                        ShardSet& wanted);
// Walks on through the shards that are held, and skips empty ones where I53 allows it. Returns
// the next cursor. It stops after a millisecond, unless `count` covers all keys.
uint64_t walk_keys(Context& cx, uint64_t cursor, size_t count, const KeyReader::Visit& visit);
// Calls `read` for the shard of `*cursor`, after it has moved the cursor past empty shards. If the
// command does not hold that shard, it is locked only meanwhile. Returns false at the end of the
// keys, or if the shard cannot be locked now. `first_cursor` is the one of the request.
bool read_next_shard(Context& cx, uint64_t first_cursor, uint64_t* cursor,
                     const std::function<void(const Keyspace&)>& read);

}  // namespace cobnut
