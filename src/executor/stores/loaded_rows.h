// Puts the answers of stores into the keyspace, and takes them out. A load is recorded as a change,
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

// The same while writes are paused or refused. Nobody hears of the key, and the caller takes it
// back before it unlocks the shard.
bool lend_row(Server& server, Keys& keys, const Key& key, const StoreRow& row, int64_t expiry_ms);
void take_row_back(Keys& keys, const Key& key);

// What a request has just seen of this key may not last. So the key leaves memory, and the clients
// that track or watch it hear of that, also if it is absent (F2).
void invalidate_key(Server& server, const Key& key);
// The same because the row has changed, so its load is outdated too (F1). False: it was absent.
bool drop_row(Shard& shard, const Key& key, Event event = Event::kInvalidated);
// If the key has an outbox entry, that no longer stands for the parts that no client has changed.
void mark_entry_stale(Shard& shard, const Key& key);

}  // namespace cobnut
