#include "cluster/state/leaving.h"

#include "cluster/backups/own_replica_set.h"
#include "cluster/state/balance.h"
#include "cluster/state/handover.h"
#include "cluster/state/membership.h"
#include "cluster/state/replica_sets.h"
#include "cluster/state/roles.h"
#include "cluster/state/sending.h"

namespace cobnut::cluster {
namespace {

// The news of its last slots must reach all nodes before the first of them forgets the node.
constexpr int64_t kFarewellMs = 1000;
constexpr int64_t kLeftBanSecondsMin = 10;  // without a ban, gossip would bring the node back

// Returns why the others may not forget this node yet, or an empty text. A failing node would miss
// the news, and would bring the id back by gossip.
Bytes obstacle_to_leaving(BusContext& bus) {
  const Node& myself = bus.myself();
  const auto follows = [&](const auto& node) { return node->master == &myself; };
  if (!bus.members.failing().empty()) return "another node is failing";
  if (myself.has_slots() || myself.shows(scaling_flag::kMigrates)) return "it has slots";
  if (bus.wants_to_lead) return "its manual failover has not ended";
  if (myself.is_master() && bus.replication.has_keys && !is_left_behind(bus)) return "it has keys";
  if (myself.is_master() && !may_end_replica_set(bus)) return "slots may be migrating to it";
  if (std::ranges::any_of(bus.members.others(), follows)) return "it has replicas";
  if (!may_leave_replica_set(bus, Safeguard::kReleaseBeforeLeave))
    return "its master has not removed it from the in-sync replica set";
  return {};
}

void leave_empty_master(BusContext& bus) {
  const Node* master = bus.myself().master;
  if (master == nullptr || !master->is_master() || master->has_slots() ||
      !master->shows(scaling_flag::kLeaves) || master->shows(scaling_flag::kMigrates))
    return;
  std::vector<ReplicaSet> sets = staying_replica_sets(bus);
  std::erase_if(sets, [](const ReplicaSet& set) { return !set.master->has_slots(); });
  if (!sets.empty() && may_leave_replica_set(bus))
    follow(bus, *std::ranges::min_element(sets, {}, &ReplicaSet::copies)->master);
}

}  // namespace

Status begin_leaving(BusContext& bus) {
  Node& myself = bus.myself();
  if (myself.shows(scaling_flag::kLeaves)) return Ok{};
  const uint8_t before = myself.scaling_flags;
  myself.scaling_flags = (before & scaling_flag::kBacked) | scaling_flag::kLeaves;
  if (myself.has_slots() && takers_of_slots(bus).empty() && best_successor(bus) == nullptr) {
    myself.scaling_flags = before;
    return Error{"No other master or replica can take the slots of this node"};
  }
  bus.note("This node leaves its cluster");
  bus.announces = true;
  return Ok{};
}

Status call_off_leaving(BusContext& bus) {
  if (!bus.myself().shows(scaling_flag::kLeaves)) return Error{"This node is not leaving"};
  if (bus.myself().shows(scaling_flag::kHasLeft))
    return Error{"It is too late: the other nodes are forgetting this one"};
  bus.note("This node stays in its cluster");
  bus.show(scaling_flag::kLeaves, false);
  return Ok{};
}

bool leaves_by_handover(const BusContext& bus) {
  const auto votes = [](const ReplicaSet& set) { return set.master->has_slots(); };
  return best_successor(bus) != nullptr &&
         (std::ranges::count_if(staying_replica_sets(bus), votes) < kVotersToKeep ||
          takers_of_slots(bus).empty());
}

// A node that has forgotten this one still answers its pings, as those of a stranger.
bool Leaving::advance(BusContext& bus) {
  const Node& myself = bus.myself();
  if (!myself.shows(scaling_flag::kHasLeft) || myself.has_slots()) {
    const Bytes obstacle = obstacle_to_leaving(bus);
    if (std::exchange(obstacle_, obstacle) != obstacle && !obstacle.empty())
      bus.note("This node cannot leave yet, because " + std::string(obstacle));
    free_ms_ = obstacle.empty() ? std::min(free_ms_, bus.now_ms) : kForever;
    const bool has_left = obstacle.empty() && bus.since(free_ms_) >= kFarewellMs;
    bus.show(scaling_flag::kHasLeft, has_left);
    left_ms_ = bus.now_ms;
    return false;
  }
  may_leave_replica_set(
      bus, Safeguard::kReleaseBeforeLeave);  // so that its master does not take it back
  bool is_forgotten = true;
  for (const auto& node : bus.members.others()) {
    if (node->is_failing() || node->answered_ping_ms > left_ms_) continue;
    is_forgotten = false;
    ping(bus, *node);
  }
  if (is_forgotten) *this = {};
  return is_forgotten;
}

void let_others_leave(BusContext& bus) {
  leave_empty_master(bus);
  for (size_t i = bus.members.others().size(); i-- > 0;) {
    Node& node = *bus.members.others()[i];
    if (node.shows(scaling_flag::kHasLeft) && !node.has_slots() && &node != bus.myself().master)
      forget_node(bus, node, std::max(bus.settings.forget_s, kLeftBanSecondsMin));
  }
}

}  // namespace cobnut::cluster
