// Runs the protocol by which a failover loses no acknowledged write (README.md), on the messages
// and ticks of BusState. A backup is a synchronous replica: it has each write before the client
// gets the reply. Owner: the bus thread.
#pragma once

#include "cluster/backups/campaign.h"
#include "cluster/backups/own_copy.h"
#include "cluster/state/manual_failover.h"

namespace cobnut::cluster {

class Backups {
 public:
  // Call this once the node has loaded its data. `is_snapshot` means that the data come from a
  // snapshot of the log. They may then lack acknowledged writes, so elections treat them as empty.
  void start(BusContext& bus, bool is_snapshot);
  void take(BusContext& bus, const NodeId& sender, const BackupMessage& message);
  // Runs the rules after each tick and each change, once the role of this node is settled.
  void advance(BusContext& bus, Election& election, const ManualFailover& manual);
  // Replaces advance() while the node loads its data.
  void stand_by(BusContext& bus);

  // Returns true if this node may ask for votes only after enough nodes of its replica set, and
  // enough witnesses, have promised to stop supporting the old master. CLUSTER FAILOVER FORCE skips
  // that step.
  static bool rules_election(const BusContext& bus, const ManualFailover& manual);
  // Returns the nodes without whose answers this node's campaign cannot end.
  const NodeIds& waits_for() const { return campaign_.waits_for(); }
  bool forces_votes() const { return campaign_.is_forced(); }

 private:
  void follow_role(BusContext& bus);
  void take_own_messages(BusContext& bus);
  void tell_of_floor(BusContext& bus);
  void report(BusContext& bus);

  OwnCopy own_;
  Leader leader_;
  Campaign campaign_;
  bool was_master_ = true;
  BackupStats reported_;
  bool lacks_floor_ = false;  // The log has said that this master may go on alone.
};

}  // namespace cobnut::cluster
