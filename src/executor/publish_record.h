// Lets a master set a replica set record outside of a command. Any thread that holds no shard.
#pragma once

#include "base/clock.h"
#include "executor/locks/shard_guard.h"

namespace cobnut {

// A pause of writes leaves the record as it is until the next call. So does a busy shard, unless
// the caller `waits`, which a loop must not.
inline void publish_record(Server& server, Bytes name, Bytes value, bool waits = false) {
  const auto set = [&](Effects* effects) {  // I20
    const int64_t now_ms = monotonic_clock_ms();
    if (server.leads(now_ms) && !server.pauses_writes(now_ms))
      server.replica_set_records.set(effects, name, value);
  };
  waits ? with_shard(server, 0, set) : static_cast<void>(try_with_shard(server, 0, set));
}

}  // namespace cobnut
