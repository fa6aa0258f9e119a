// The rules of backups as BusState sees them. README.md describes them. The bus thread.
#pragma once

#include "cluster/backups/campaign.h"
#include "cluster/backups/own_copy.h"
#include "cluster/state/manual_failover.h"

namespace cobnut::cluster {

class Backups {
 public:
  void start(BusContext& bus, bool is_snapshot);
  void take(BusContext& bus, const NodeId& sender, const BackupMessage& message);
  // After each tick and each change, when the role of this node is settled.
  void advance(BusContext& bus, Election& election, const ManualFailover& manual);
  void stand_by(BusContext& bus);  // in place of advance(), while the data are loaded

  // Whether this replica needs promises before it asks for votes. FORCE needs none.
  static bool rules_election(const BusContext& bus, const ManualFailover& manual);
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
