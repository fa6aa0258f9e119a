// Whose keys a full tier evicts. The maps have equal shares of the file, and any may use what is
// free. So of the maps that have a key to give, the one with the most cold bytes gives.
//
// Any thread. It reads the counters of all shards.
#pragma once

#include "server_state/server.h"
#include "tier/segments.h"

namespace cobnut {

// Whether more than 80 % of the file are in use, apart from flushed keys.
bool needs_sweep(const Server& server);

struct SweepPlan {
  tier::Pin segment;    // the oldest with such keys; nothing: no cold key may go
  tier::Tags tags = 0;  // of the keys that go (keyspace/cold/cold_values.h)
};
SweepPlan plan_sweep(const Server& server);

}  // namespace cobnut
