// These functions tell the loops which slots they serve, and for how long.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "shard/slot_states.h"

namespace cobnut {

class Cluster;
class Effects;
struct Server;

// All slots are kElsewhere at first, and the cluster is down. REQUIRES: the shards are built, and
// no loop runs yet.
void enable_cluster(Server& server, Cluster& cluster);

struct SlotChange {
  uint16_t slot;
  SlotState state;
  // Another master has taken the slot. Its keys are dropped in slices. If it was kMigrating, they
  // are sent to the new owner instead (I25).
  bool drops_keys = false;
};
// In a failover group only the states change, and a lost lease is counted. In a cluster,
// clients that wait for keys of a slot that has left get MOVED, and its shard channels lose their
// subscribers. REQUIRES: all shards are held, `effects` records their changes (nullptr: nobody
// listens), and Cluster::view() names the new owners already.
void change_slots(Server& server, std::span<const SlotChange> changes, Effects* effects);

// From `until_ms` on (monotonic; INT64_MAX: never), commands on data and their replies wait,
// unless the cluster is down. Any thread. REQUIRES: change_slots() was called for the slots that
// were lost.
void set_serving(Server& server, bool is_down, int64_t until_ms);

// Whether no key may move to another node yet. A batch of a predecessor could land after
// the writes of that node, or the keys may be older than their rows. Any thread.
bool awaits_stores(const Server& server);

// For the loops: drops keys of the shard's lost slots for about `budget_us`. True: more are left.
// REQUIRES: the shard is held, and `effects` records its changes.
bool drop_lost_keys(Server& server, size_t shard, Effects* effects, int64_t budget_us);

}  // namespace cobnut
