// Judges the state of a failover group as this member sees it, and makes the GroupView that the
// rest of the server reads. Nothing here changes the group. Owner: the bus thread.
#pragma once

#include <string>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns true if this node has been a member, and the newest lists do without it.
bool is_removed(const BusContext& bus);

// Returns true if this server has failover-peers, but has not joined a group yet or was removed.
bool is_outside_its_group(const BusContext& bus);

// Returns the other members that have not answered this node for a node timeout.
NodeIds silent_members(const BusContext& bus);

// Returns true if no majority of the members has answered this node for a node timeout.
bool lacks_majority(const BusContext& bus);

// Returns the epoch that this node has promised as a witness of its group, or 0.
uint64_t promise_as_witness(const BusContext& bus);

// Returns true if a majority of the members have reported since `since_ms` that they have promised
// no epoch after this master's term. Then no successor had been elected, because each needs the
// promises of a majority. In a cluster it returns false.
bool do_members_vouch(const BusContext& bus, int64_t since_ms);

struct GroupStatus {
  GroupView::State state = GroupView::State::kForming;
  NodeId master;  // It is set only in the state kOk.
  NodeReadiness readiness = NodeReadiness::kJoining;
  bool has_blocked_port = false;  // as in GroupView
  // It says why the group cannot lose a member now, and is empty if it can.
  std::string risk = "This member knows no master";

  bool operator==(const GroupStatus&) const = default;
};

// Judges the group. `has_begun_term` means that this node is the master, and that its shards know
// that.
GroupStatus judge_group(const BusContext& bus, bool has_begun_term);

// Returns a sentence that says why a formed group has no master. `unheard` are the nodes without
// which this node's election cannot end.
std::string explain_wait(const BusContext& bus, const GroupStatus& status, const NodeIds& unheard);

// Returns a sentence about the members that call this node but do not answer it, or an empty text.
// They are alive, so the fault is likely in this node's options.
std::string unanswering_callers(const BusContext& bus);

// Returns the names of the settings in which a peer differs from this node.
std::vector<std::string> differences_of(const BusContext& bus, const Peer& peer);

// Makes the view. `own` is this node's current report, which is newer than the one at its entry.
GroupView group_view_of(const BusContext& bus, const GroupStatus& status, const PeerReport& own);

}  // namespace cobnut::cluster
