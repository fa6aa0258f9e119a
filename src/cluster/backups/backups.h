// Runs the protocol that keeps a failover from losing acknowledged writes (README.md). A backup is
// a synchronous replica: it has each write before the client gets the reply. BusState passes its
// messages and timer ticks to this class. Owner: the bus thread.
#pragma once

#include "cluster/backups/campaign.h"
#include "cluster/backups/own_copy.h"
#include "cluster/state/manual_failover.h"

namespace cobnut::cluster {

class Backups {
 public:
  // Call this after the node has loaded its data. `is_snapshot` means that it has loaded a saved
  // copy of the AOF. Such a copy may be of any age, so elections then treat this node as empty.
  void start(BusContext& bus, bool is_snapshot);
  void take(BusContext& bus, const NodeId& sender, const BackupMessage& message);
  // Runs the protocol after each tick and each state change, once this node's role is decided.
  void advance(BusContext& bus, Election& election, const ManualFailover& manual);
  // Call this instead of advance() while the node loads its data.
  void stand_by(BusContext& bus);

  // Returns true if this node's election must follow the rules for synchronous replicas: a quorum
  // must stop following the old master before the vote. CLUSTER FAILOVER FORCE skips those rules.
  static bool rules_election(const BusContext& bus, const ManualFailover& manual);
  // Returns the nodes whose answers this node still needs before it can be elected.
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
  bool lacks_floor_ = false;  // The warning that writes may lack a synchronous replica was logged.
};

}  // namespace cobnut::cluster
