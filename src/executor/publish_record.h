// Lets a master set a replica set record outside of a command. Any thread that holds no shard.
#pragma once

#include "base/clock.h"
#include "executor/locks/shard_guard.h"

namespace cobnut {

inline bool may_publish(Server& server) {
  const int64_t now_ms = monotonic_clock_ms();
  return server.leads(now_ms) && !server.pauses_writes(now_ms);
}

// A pause of writes leaves the record as it is until the next call. So does a busy shard, unless
// the caller `waits`, which a loop must not.
inline void publish_record(Server& server, Bytes name, Bytes value, bool waits = false) {
  const auto set = [&](Effects* effects) {  // I20
    if (may_publish(server)) server.replica_set_records.set(effects, name, value);
  };
  waits ? with_shard(server, 0, set) : static_cast<void>(try_with_shard(server, 0, set));
}

}  // namespace cobnut
