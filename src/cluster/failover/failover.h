// The rules of a failover group as BusState sees them. README.md describes them. The bus thread.
#pragma once

#include <optional>
#include <string>

#include "cluster/failover/forming.h"
#include "cluster/failover/group_status.h"
#include "cluster/state/manual_failover.h"

namespace cobnut::cluster {

class Failover {
 public:
  // For each input, after the other rules have had it. Returns an admin request that this node
  // sends to itself.
  std::optional<AdminRequest> take(BusContext& bus, const Input& input);

  // Carries out an operator's request. A cluster's requests are refused, except for SaveConfig.
  action::Answer carry_out(BusContext& bus, ManualFailover& manual, const input::Admin& request);

  // After each tick and each change. The first comes before the role of this node is settled. The
  // second comes after the rules of backups, whose election waits for the nodes in `unheard`.
  void advance(BusContext& bus);
  void conclude(BusContext& bus, const NodeIds& unheard);

  NodeReadiness readiness() const { return status_.readiness; }

 private:
  void begin(BusContext& bus);
  std::optional<AdminRequest> receive(BusContext& bus, const input::Received& received);
  void tick(BusContext& bus);
  Status hand_over(BusContext& bus, const admin_request::HandOver& request);
  PeerReport own_report(const BusContext& bus) const;
  void tell_operator(BusContext& bus, const std::string& waits_for);

  Forming forming_;
  GroupStatus status_;
  bool has_news_ = false;    // An input has come that may concern forming or the table of nodes.
  uint64_t begun_term_ = 0;  // the last term of this master that its shards have followed

  // The last handover that this node has ordered, and the epoch of the master at that time.
  int64_t ordered_ms_ = kNever;
  uint64_t ordered_epoch_ = 0;

  bool was_failing_over_ = false;
  int64_t published_ms_ = kNever;

  // -- What the server log has said, or is about to say
  std::string wait_, differences_;
  int64_t wait_began_ms_ = kForever;
};

}  // namespace cobnut::cluster
