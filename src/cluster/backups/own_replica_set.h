// Provides what the rules of backups share: questions about this node and its replica set,
// promises, and the sending of messages. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// ---- This node

// Returns true if this replica set has backups, or will have them as soon as it has slots.
bool has_backup_option(const BusContext& bus);
DataVersion own_data_version(const BusContext& bus);
// Returns true if this master has just restarted, and lets its replicas elect without its data. Its
// log may be an earlier copy from the same term, and nothing in that log would show it.
bool doubts_own_log(const BusContext& bus);
Fitness own_fitness(const BusContext& bus);
// Returns true if replication has stopped for this node's promise, so that own_data_version() is
// final (I29).
bool stands_still(const BusContext& bus);
// Returns true if this replica has synced and, with backups, is caught up and in the roster.
bool counts_as_copy(const BusContext& bus);
// Promises an epoch to a candidate, which may be this node. Returns false if this node has already
// promised that epoch or a later one.
bool give_promise(BusContext& bus, uint64_t epoch);
// Makes this master serve nothing until it is elected again.
void depose(BusContext& bus, Bytes why);
// Makes sure that replication gets a new gate in this step. Returns the number of that gate.
uint64_t need_gate(BusContext& bus);
// Makes the next ticks come soon, because a change of the roster or an election is under way.
void tick_fast(BusContext& bus);
// Returns what a slow disk adds to each step of an election. It is 0 in a cluster.
int64_t step_ms(const BusContext& bus);
// Returns how long a candidate has for its election before other copies begin theirs.
int64_t turn_ms(const BusContext& bus);

// Returns true if this replica may follow another replica set or drop its keys. With backups, its
// master must first write a roster without it, and this call asks for that. Call it each second
// until it returns true.
bool may_leave_replica_set(BusContext& bus, Safeguard safeguard = Safeguard::kReleaseBeforeJoining);
// Returns true if this replica has lately asked to be taken off the roster.
bool wants_out(const BusContext& bus);

// ---- The other nodes

bool is_in_own_replica_set(const BusContext& bus, const Node& node);
// Returns true if this master was replaced, and its successors have given all slots away and left
// the replica set. Its data then count for nothing.
bool is_left_behind(const BusContext& bus);
// Returns the last status that the node has sent, or nullptr.
const BackupMessage* last_status(const BusContext& bus, const NodeId& id);
// Returns the node's last status if that is younger than the node timeout, or nullptr.
const BackupMessage* fresh_status(const BusContext& bus, const NodeId& id);
// Returns true if this node, or another one, holds data and may be elected without an order.
bool may_lead(const BusContext& bus, const NodeId& id);
// Among nodes that could take over equally well, the least by this order should.
std::pair<bool, uint32_t> preference_of(const BusContext& bus, const NodeId& id);
// Returns true if another replica reports that the master of `term` has resigned.
bool is_resignation_passed_on(const BusContext& bus, uint64_t term);
// Returns true if this replica's master has resigned from the term that these data belong to.
bool has_master_resigned(const BusContext& bus);
// Returns the nodes of the roster that CLUSTER FORGET has named. They will never return.
NodeIds forgotten_nodes(const BusContext& bus, const Roster& roster);
// Returns true if enough copies have said since `since_ms` that they still follow this master.
bool is_vouched_for(const BusContext& bus, int64_t since_ms);

// Sends a message to a node, which may be this one. The message is lost if the node is unknown, has
// no open link, or does not run Cobnut.
void send_backup_message(BusContext& bus, const NodeId& to, const BackupMessage& message);

}  // namespace cobnut::cluster
