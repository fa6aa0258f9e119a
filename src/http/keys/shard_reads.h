// How the console reaches keys without any effect on them. It gives up on a busy shard, also on one
// with a slow reader, because the same thread answers the probes.
// Owner: the thread of the HTTP port.
#pragma once

#include <cstdint>
#include <functional>

#include "keyspace/keyspace.h"
#include "server_state/server.h"
#include "server_state/slot_migrations.h"

namespace cobnut::http {

enum class ShardRead : uint8_t { kDone, kBusy, kLoading };
const char* state_text(ShardRead result);

// `read` must skip the hidden keys, which a slot migration is still importing.
ShardRead try_read_shard(Server& server, size_t index,
                         const std::function<void(Keyspace&, const HiddenSlots&)>& read);
// Does not call `read` if the key is absent, expired or hidden.
ShardRead try_read_key(Server& server, int db, Bytes name,
                       const std::function<void(const Keyspace&, Found)>& read);

}  // namespace cobnut::http
