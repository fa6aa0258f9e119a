// What the rules of backups ask about this node's replica set, and how they send messages. The bus
// thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// ---- this node

// Whether its replica set has backups, or will have them as soon as it has slots.
bool has_backup_option(const BusContext& bus);
DataVersion own_data_version(const BusContext& bus);
// Whether the promise of this node holds in replication, so that own_data_version() is final (I29).
bool stands_still(const BusContext& bus);
// Returns true if this replica has synced and, with backups, is caught up and in the roster.
bool counts_as_copy(const BusContext& bus);
// Promises an epoch to a candidate, which may be this node. False: it has promised that before.
bool give_promise(BusContext& bus, uint64_t epoch);
// This master serves nothing until it is elected again.
void depose(BusContext& bus, Bytes why);
// Replication gets a new gate in this step. Returns its number.
uint64_t need_gate(BusContext& bus);
// A step of a roster or an election has begun, so the next ticks come soon.
void tick_fast(BusContext& bus);
// What a slow disk adds to each step of an election in a failover group.
int64_t step_ms(const BusContext& bus);
// So long a candidate has for its election before other copies begin theirs.
int64_t turn_ms(const BusContext& bus);

// Whether this replica may follow another replica set or drop its keys. If it is a copy, that takes
// a roster without it, and this call asks its master for one. Call it each second until it is true.
bool may_leave_replica_set(BusContext& bus, Safeguard safeguard = Safeguard::kReleaseBeforeJoining);
bool wants_out(const BusContext& bus);

// ---- the others

bool is_in_own_replica_set(const BusContext& bus, const Node& node);
// This master was replaced, and its successors have given all slots away and left the replica set.
// So its data count for nothing.
bool is_left_behind(const BusContext& bus);
const BackupMessage* last_status(const BusContext& bus,
                                 const NodeId& id);  // nullptr: there was none
const BackupMessage* fresh_status(const BusContext& bus,
                                  const NodeId& id);  // at most a node timeout old
// The nodes of the roster that CLUSTER FORGET has named. They will never return.
NodeIds forgotten_nodes(const BusContext& bus, const Roster& roster);
// Whether enough copies have said since then that they still follow this master.
bool is_vouched_for(const BusContext& bus, int64_t since_ms);

// It is lost if the node is unknown, has no open link, or is no Cobnut node.
void send_backup_message(BusContext& bus, const NodeId& to, const BackupMessage& message);

}  // namespace cobnut::cluster
