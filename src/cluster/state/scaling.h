// Combines the rules by which a cluster runs itself: seeds, joining, balance, leaving, and the
// handover before a stop. This class hands them the inputs, and keeps the scaling flags that this
// node shows. Owner: the bus thread.
#pragma once

#include "cluster/state/balance.h"
#include "cluster/state/joining.h"
#include "cluster/state/leaving.h"
#include "cluster/state/seed_search.h"
#include "cluster/state/stopping.h"

namespace cobnut::cluster {

class Scaling {
 public:
  // Takes each input, after the other rules have had it. Returns an admin request that this node
  // sends to itself.
  std::optional<AdminRequest> take(BusContext& bus, const Input& input);
  NodeReadiness readiness(const BusContext& bus) const;

 private:
  std::optional<AdminRequest> receive(BusContext& bus, const input::Received& received);
  std::optional<AdminRequest> tick(BusContext& bus);
  void show_migrations(BusContext& bus) const;
  void warn_of_one_zone(const BusContext& bus);
  bool balances(const BusContext& bus) const;

  SeedSearch search_;
  Joining joining_;
  Balance balance_;
  Leaving leaving_;
  Handover handover_;
  Stopping stopping_;
  int64_t met_ms_ = kNever;  // The last CLUSTER MEET came at this time.
  // This node has left its cluster, and has met no node and got no slot since.
  bool has_left_ = false;
  bool was_confined_ = false;
};

}  // namespace cobnut::cluster
