// Puts the answers of stores into the keyspace. A load is recorded as a change, so that replicas
// can apply the changes that follow. REQUIRES (all): the shards of the keys are held.
#pragma once

#include <span>

#include "executor/admission/admission_request.h"
#include "shard/row.h"

namespace cobnut {

// Makes room for these keys as for a write, and evicts none of them. Returns the error with which
// such a write would be refused; empty: it would run. `session` may be nullptr.
Bytes admit_rows(Server& server, Session* session, Keys& keys, std::span<const Key> names);

// The key expires at the earlier of the row's expiry and the TTL of its map. False: no memory.
// REQUIRES: the key is absent, row.makes_key(), and no command is between its begin and its end.
bool keep_row(Server& server, Keys& keys, const Key& key, const Row& row, int64_t expiry_ms);

// The same while writes are paused or refused. Nobody hears of the key, and the caller takes it
// back before it leaves the shard.
bool lend_row(Server& server, Keys& keys, const Key& key, const Row& row, int64_t expiry_ms);
void take_row_back(Keys& keys, const Key& key);

// MAP.EVICT has outdated the answer that a request has just used. So the key leaves memory as if
// that command came now, and the clients that track or watch it hear of that.
void drop_outdated_row(Server& server, Keys& keys, const Key& key);
// What MAP.EVICT does to one key, inside a command. False: it was not in memory.
bool evict_row(Context& cx, const Key& key);

}  // namespace cobnut
