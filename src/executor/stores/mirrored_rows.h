// Keeps the rows of a mirror in memory, where another followed map would drop them (F16).
// All functions REQUIRE that the key's shard is held.
#pragma once

#include <optional>

#include "executor/stores/loaded_rows.h"

namespace cobnut {

// Returns the key's value and expiry. The row is kAbsent if the key is absent, and the result is
// empty if the value is unreadable or has another type.
std::optional<StoreRow> copy_of_key(Server& server, const Store& store, const Key& key);

// Replaces the key by this row. Near caches and WATCH hear of that, even if the two are equal.
// REQUIRES: the same as keep_row(), except that the key may exist.
void put_back(Server& server, Keys& keys, const Key& key, const StoreRow& row);

// Makes the next read load the key, while queries still find it. Returns false if the caller must
// drop the key instead, as in a map that is no mirror.
bool distrust_row(const Store& store, Shard& shard, const Key& key);
// The same for a key whose outbox entry the store has not taken. The key gets its stored row back
// at once. If the entry does not have that, queries wait for the load.
bool disown_write(Server& server, const Store& store, const Key& key);

}  // namespace cobnut
