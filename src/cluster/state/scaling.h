// The rules by which a cluster runs itself: seeds, joining, balance, leaving, and the handover
// before a stop. This class hands them the inputs, and keeps the flags that this node shows. The
// bus thread.
#pragma once

#include "cluster/state/balance.h"
#include "cluster/state/handover.h"
#include "cluster/state/joining.h"
#include "cluster/state/leaving.h"
#include "cluster/state/seed_search.h"

namespace cobnut::cluster {

class Scaling {
 public:
  // For each input, after the other rules have had it. Returns an order that this node gives
  // itself.
  std::optional<ClusterOrder> take(BusContext& bus, const Input& input);

 private:
  std::optional<ClusterOrder> receive(BusContext& bus, const input::Received& received);
  std::optional<ClusterOrder> tick(BusContext& bus);
  void begin_stop(BusContext& bus);
  void advance_stop(BusContext& bus);
  bool balances(const BusContext& bus) const;

  SeedSearch search_;
  Joining joining_;
  Balance balance_;
  Leaving leaving_;
  Handover handover_;
  int64_t met_ms_ = kNever;                // the last CLUSTER MEET
  std::optional<int64_t> stops_until_ms_;  // so long a stop waits for the handover
};

}  // namespace cobnut::cluster
