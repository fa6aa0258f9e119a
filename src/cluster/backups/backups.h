// Connects BusState to the rules of backups, which are the replicas that have a write before its
// reply leaves. README.md describes those rules. The bus thread.
#pragma once

#include "cluster/backups/campaign.h"
#include "cluster/backups/own_copy.h"
#include "cluster/state/manual_failover.h"

namespace cobnut::cluster {

class Backups {
 public:
  // Begins when the data are loaded. `is_snapshot` means that they are from a snapshot of the log,
  // and may be of any age.
  void start(BusContext& bus, bool is_snapshot);
  void take(BusContext& bus, const NodeId& sender, const BackupMessage& message);
  // Runs the rules after each tick and each change, once the role of this node is settled.
  void advance(BusContext& bus, Election& election, const ManualFailover& manual);
  // Replaces advance() while the node loads its data.
  void stand_by(BusContext& bus);

  // Returns true if this node needs the promises of copies and witnesses before it asks for votes.
  // CLUSTER FAILOVER FORCE needs none.
  static bool rules_election(const BusContext& bus, const ManualFailover& manual);
  // Returns the nodes without whose answers this node's campaign cannot end.
  const NodeIds& waits_for() const { return campaign_.waits_for(); }
  bool forces_votes() const { return campaign_.is_forced(); }

 private:
  void follow_role(BusContext& bus);
  void take_own_messages(BusContext& bus);
  void report(BusContext& bus);

  OwnCopy own_;
  Leader leader_;
  Campaign campaign_;
  bool was_master_ = true;
  BackupStats reported_;
};

}  // namespace cobnut::cluster
