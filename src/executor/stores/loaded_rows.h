// Inserts loaded rows into the keyspace, and invalidates them. A load is recorded as a change,
// so that replicas can apply the changes that follow.
// REQUIRES (all): the shards of the keys are held.
#pragma once

#include <span>

#include "executor/admission/admission_request.h"
#include "shard/store_row.h"

namespace cobnut {

// Makes room for these keys as for a write, and evicts none of them. Returns the error with which
// such a write would be refused; empty: it would run. `session` may be nullptr.
Bytes admit_rows(Server& server, Session* session, Keys& keys, std::span<const Key> names);

// The value of a key as its store would get it. REQUIRES: it is not cold, and of a store's type.
StoreRow store_row_of(const Entry& entry, int64_t now_ms);
// Whether the key has the value that this row would give it. REQUIRES: it is no stub.
bool has_value_of(const Entry& entry, const StoreRow& row, int64_t now_ms);

// The key expires at the earlier of the row's expiry and the TTL of its map. False: no memory.
// REQUIRES: the key is absent, row.makes_key(), and no command is between its begin and its end.
bool keep_row(Server& server, Keys& keys, const Key& key, const StoreRow& row, int64_t expiry_ms);

// The same while writes are paused or refused. No listener is notified, and the caller removes the
// key again before it unlocks the shard.
bool lend_row(Server& server, Keys& keys, const Key& key, const StoreRow& row, int64_t expiry_ms);
void take_row_back(Keys& keys, const Key& key);

// Removes a key whose value, as a request has just seen it, may not last. The clients that track or
// watch the key are notified, even if it is absent (F2).
void invalidate_key(Server& server, const Key& key);
// Invalidates a key because its row has changed, and outdates its load (F1). False: it was absent.
bool drop_row(Shard& shard, const Key& key, Event event = Event::kInvalidated);
// Marks the key's outbox entry, if any: the parts that no client has changed must be loaded again.
void mark_entry_stale(Shard& shard, const Key& key);

}  // namespace cobnut
