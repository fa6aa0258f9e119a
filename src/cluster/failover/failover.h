// Connects BusState to the rules of a failover group, which README.md describes.
// Owner: the bus thread.
#pragma once

#include <optional>
#include <string>

#include "cluster/failover/forming.h"
#include "cluster/failover/giving_way.h"
#include "cluster/failover/group_status.h"
#include "cluster/state/manual_failover.h"

namespace cobnut::cluster {

// A state that the server log names as a notice, and again as a warning if it lasts.
struct LoggedState {
  std::string text;  // empty: there is nothing to log
  int64_t began_ms = 0;
  int times_logged = 0;
};

class Failover {
 public:
  // Takes each input, after the other rules have had it. Returns an admin request that this node
  // sends to itself.
  std::optional<AdminRequest> take(BusContext& bus, const Input& input);

  // Carries out an operator's request. A cluster's requests are refused, except for SaveConfig.
  action::Answer carry_out(BusContext& bus, ManualFailover& manual, const input::Admin& request);

  // Forms the group and updates its members. It runs after each tick and each change, before the
  // role of this node is settled.
  void advance(BusContext& bus);
  // Judges the group and publishes its view. It runs after the rules of backups, whose election
  // waits for the nodes in `unheard`.
  void conclude(BusContext& bus, const NodeIds& unheard);

  NodeReadiness readiness() const { return status_.readiness; }

 private:
  void begin(BusContext& bus);
  std::optional<AdminRequest> receive(BusContext& bus, const input::Received& received);
  void tick(BusContext& bus);
  Status hand_over(BusContext& bus, const admin_request::HandOver& request);
  void order_takeover(BusContext& bus, const Peer& successor);
  PeerReport own_report(const BusContext& bus) const;
  void tell_operator(BusContext& bus, const std::string& waits_for);

  Forming forming_;
  GivingWay giving_way_;
  GroupStatus status_;
  bool has_news_ = false;      // An input has come that may concern forming or the table of nodes.
  bool owes_reports_ = false;  // A save has failed, so questions may have got no answer.
  // This is the last term of this master that has taken effect in its shards.
  uint64_t begun_term_ = 0;

  // This node last ordered a handover at this time, when the master had `ordered_epoch_`.
  int64_t ordered_ms_ = kNever;
  uint64_t ordered_epoch_ = 0;

  bool was_failing_over_ = false;
  int64_t published_ms_ = kNever;

  LoggedState wait_, differences_;
};

}  // namespace cobnut::cluster
