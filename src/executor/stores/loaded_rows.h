// Inserts rows loaded from a store into the keyspace, and invalidates them. A load is recorded as a
// change, so that replicas can apply the changes that follow.
// All functions REQUIRE that the shards of the keys are held.
#pragma once

#include <forward_list>
#include <span>

#include "executor/admission/admission_request.h"
#include "server_state/store.h"
#include "shard/store_row.h"

namespace cobnut {

// Makes room for these keys as a write would, and evicts none of them. Returns the error that would
// refuse such a write, or an empty string if it would run. `session` may be nullptr.
Bytes admit_rows(Server& server, Session* session, Keys& keys, std::span<const Key> names);

// Converts a key's value to the row that its store would get.
// REQUIRES: the value is not cold, and has a type that stores support.
StoreRow store_row_of(const Entry& entry, int64_t now_ms);

// Returns the unsent change that answers a miss by itself, or nullptr (O2, F10).
const RowChange* change_for_miss(const Outbox& outbox, Bytes key, int64_t now_ms);
// Lets a new fetch collect the changes that the store lacks (F10).
void prepare_reload(const Store& store, Shard& shard, const Key& key, Fetch& fetch);
// Returns the answer of a fetch with these changes laid over it. `rows` keeps the result alive.
const StoreRow& row_with_pending(const Store& store, const Fetch& fetch,
                                 std::forward_list<StoreRow>& rows);
bool equals_row(Server& server, const Store& store, const Key& key, const StoreRow& row);
// Invalidates a key unless it equals this row, which is nullptr if there is none. In a mirror, the
// caller then inserts the row, or reports that it lacks it.
void remove_unless_equal(Server& server, const Store& store, const Key& key, const StoreRow* row);

// Inserts the row as a key, which expires at the earlier of the row's expiry and the TTL of its
// map. Returns false if memory is lacking.
// REQUIRES: the key is absent, and row.makes_key(keys.now_ms()) is true. The call is not between
// Effects::begin_command() and end_command(), because it records a command of its own.
bool keep_row(Server& server, Keys& keys, const Key& key, const StoreRow& row, int64_t expiry_ms);

// Like keep_row(), but inserts the key only temporarily, for use while writes are paused or
// refused. No listener is notified. The caller removes the key with remove_temporary_row() before
// it unlocks the shard.
bool insert_temporary_row(Server& server, Keys& keys, const Key& key, const StoreRow& row,
                          int64_t expiry_ms);
void remove_temporary_row(Keys& keys, const Key& key);

// Removes a key whose value a request has just seen but which must not stay cached. The clients
// that track or watch the key are notified, even if it is absent (F2).
void invalidate_key(Server& server, const Key& key);
// Invalidates a key because its row has changed, and marks any load of it as outdated (F1). Returns
// false if the key was absent.
bool drop_row(Shard& shard, const Key& key, Event event = Event::kInvalidated);
// Like drop_row(), but a mirror keeps the key, and loads it again (F11).
void report_row(Store& store, Shard& shard, const Key& key);
// Marks the key's outbox entry, if any, as stale. The parts of the row that no client has changed
// must then be loaded again.
void mark_entry_stale(Shard& shard, const Key& key);

}  // namespace cobnut
