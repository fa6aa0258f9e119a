// Provides the helpers that the classes of synchronous replication share: queries about this node
// and its replica set, accepting an epoch, and sending messages. Owner: the bus thread.
#pragma once

#include "cluster/state/context.h"

namespace cobnut::cluster {

// ---- This node

// Returns true if this replica set has synchronous replicas, or will once it has slots.
bool has_backup_option(const BusContext& bus);
// Returns the newest membership record in this node's data, or nullptr. It ignores a record of
// another replica set, such as one in data imported from another cluster.
std::shared_ptr<const Roster> own_roster_in_data(const BusContext& bus);
DataVersion own_data_version(const BusContext& bus);
// Returns true if this master has just restarted, and its data must not count in an election. It
// cannot tell whether someone has replaced its AOF with an older copy.
bool doubts_own_log(const BusContext& bus);
Fitness own_fitness(const BusContext& bus);
// Returns true if replication has stopped for an election, so that own_data_version() is final and
// may be shown to a candidate (I29).
bool stands_still(const BusContext& bus);
// Returns true if this replica has finished a full sync. With synchronous replication, it must also
// be in the in-sync set and have all the writes that it has acknowledged.
bool counts_as_copy(const BusContext& bus);
// Promises a candidate, which may be this node, to follow no master elected before `epoch`. Returns
// false if this node has already promised that epoch or a later one.
bool give_promise(BusContext& bus, uint64_t epoch);
// Makes this master serve nothing until it is elected again.
void depose(BusContext& bus, Bytes why);
// Makes the bus send replication a new Gate, even if nothing has changed. A Gate says which writes
// replication may apply and acknowledge. Returns the number that the new Gate will have.
uint64_t need_gate(BusContext& bus);
// Speeds up the bus timer for a while. Call it during an election or a membership change.
void tick_fast(BusContext& bus);
// Returns the extra time that an election in a failover group allows for each save of nodes.conf.
// Returns 0 in cluster mode, where election timeouts do not adapt to a slow disk.
int64_t step_ms(const BusContext& bus);
// Returns how long a candidate has for its election before other nodes begin theirs.
int64_t turn_ms(const BusContext& bus);

// Asks the master to remove this replica from the in-sync set, and returns true when that is done
// or not needed. Call it each second before the replica changes its replica set or drops its keys.
bool may_leave_replica_set(BusContext& bus, Safeguard safeguard = Safeguard::kReleaseBeforeJoining);
// Returns true if this replica has lately asked to be removed from the in-sync set.
bool wants_out(const BusContext& bus);

// ---- The other nodes

bool is_in_own_replica_set(const BusContext& bus, const Node& node);
// Returns true if this master has been replaced, and no other node is left in its replica set. The
// successor has then given all slots away and left the set, so this master's keys are obsolete.
bool is_left_behind(const BusContext& bus);
// Returns the last status that the node has sent, or nullptr.
const BackupMessage* last_status(const BusContext& bus, const NodeId& id);
// Returns the node's last status if that is younger than the node timeout, or nullptr.
const BackupMessage* fresh_status(const BusContext& bus, const NodeId& id);
// Returns true if the node is known, and lacks the nofailover flag. `id` may be this node.
bool may_lead(const BusContext& bus, const NodeId& id);
// Returns a sort key. Among nodes that could take over equally well, the one with the lowest key
// should do so.
std::pair<bool, uint32_t> preference_of(const BusContext& bus, const NodeId& id);
// Returns true if another replica reports that the master elected in epoch `term` has resigned.
bool is_resignation_passed_on(const BusContext& bus, uint64_t term);
// Returns true if this replica's master has stepped down, and leaves the election to its replicas.
bool has_master_resigned(const BusContext& bus);
// Returns the members in `roster` that CLUSTER FORGET has removed. They will never return.
NodeIds forgotten_nodes(const BusContext& bus, const Roster& roster);
// Returns true if a write quorum has confirmed since `since_ms` that it still follows this master.
bool is_vouched_for(const BusContext& bus, int64_t since_ms);

// Sends a message to a node, which may be this one. The message is lost if the node is unknown, has
// no open link, or does not run Cobnut.
void send_backup_message(BusContext& bus, const NodeId& to, const BackupMessage& message);

}  // namespace cobnut::cluster
