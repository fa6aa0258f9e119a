// These functions tell the event loops which slots they serve, and for how long.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "shard/slot_states.h"

namespace cobnut {

class Cluster;
class Effects;
struct Server;

// Puts the server into cluster mode. At first all slots are kElsewhere, and the cluster is down.
// REQUIRES: the shards are built, and no loop runs yet.
void enable_cluster(Server& server, Cluster& cluster);

struct SlotChange {
  uint16_t slot;
  SlotState state;
  // Another master has taken the slot, so its keys are dropped, a few at a time. If the slot was
  // kMigrating, they are sent to the new owner instead (I25).
  bool drops_keys = false;
};
// Changes the states of slots. In a cluster, clients that are blocked on keys of a lost slot get
// MOVED, and its shard channels lose their subscribers. In a failover group only the states change,
// and a lost lease is counted.
// REQUIRES: all shards are held, `effects` records their changes (or is nullptr if nobody listens),
// and Cluster::view() already names the new owners.
void change_slots(Server& server, std::span<const SlotChange> changes, Effects* effects);

// Sets whether the cluster is down, and when the master's lease ends (monotonic time, or INT64_MAX
// for never). From then on, commands on data and their replies wait, unless the cluster is down.
// Any thread may call it.
// REQUIRES: change_slots() was called for the slots that were lost.
void set_serving(Server& server, bool is_down, int64_t until_ms);

// Returns true while no key may move to another node because of the stores (external databases). A
// batch of the previous master could still reach a store after that node's writes, or the keys here
// may be older than their rows. Any thread may call it.
bool awaits_stores(const Server& server);

// Drops keys of the shard's lost slots for about `budget_us`. Returns true if it should be called
// again soon. The loops call it.
// REQUIRES: the shard is held, and `effects` records its changes.
bool drop_lost_keys(Server& server, size_t shard, Effects* effects, int64_t budget_us);

}  // namespace cobnut
