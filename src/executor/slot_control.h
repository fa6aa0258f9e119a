// How the bus thread tells the loops which slots they serve, and for how long. It enters no shard
// and waits for nothing: the loops do the work, in the order of the calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "shard/slot_states.h"

namespace cobnut {

class Cluster;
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
// Clients that wait for keys of a slot that has left get MOVED, and its shard channels lose their
// subscribers. `done` is called once, on a loop, when all shards know. REQUIRES: Cluster::view()
// names the new owners already.
void change_slots(Server& server, std::vector<SlotChange> changes, std::function<void()> done);

// From `until_ms` on (monotonic; INT64_MAX: never), commands with keys and their replies wait,
// unless the cluster is down. REQUIRES: change_slots() is done for the slots that were lost.
void set_serving(Server& server, bool is_down, int64_t until_ms);

// For the loops: drops keys of the shard's lost slots for about `budget_us`. True: more are left.
// REQUIRES: the shard is held, and its changes are recorded (I19).
bool drop_lost_keys(Server& server, size_t shard, int64_t budget_us);

}  // namespace cobnut
