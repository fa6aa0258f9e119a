#include "cluster/state/scaling.h"

#include "cluster/backups/own_replica_set.h"
#include "cluster/state/zones.h"

namespace cobnut::cluster {
namespace {

// `redis-cli --cluster` sends REPLICATE a few seconds after MEET. An operator gets the same time
// after REPLICATE NO ONE.
constexpr int64_t kOperatorsTurnMs = 10'000;

// ---- whether this node is ready. A rolling restart waits for that before it stops the next one.

bool awaits_failing_node(const BusContext& bus) {
  return !bus.replication.syncs &&
         std::ranges::any_of(bus.members.failing(), [&](const Node* node) {
           return bus.is_down || is_in_own_replica_set(bus, *node);
         });
}

// Tools give out slots and roles only to nodes that are ready. So a node that needs a tool for that
// counts as ready. `is_forming`: its seeds answer, and none of them has shown a cluster.
NodeReadiness readiness_of(const BusContext& bus, bool is_forming) {
  const Node& myself = bus.myself();
  const bool has_seeds = !bus.settings.seeds.empty();
  const bool is_empty = myself.is_master() && !myself.has_slots();
  if (is_empty && (!has_seeds || (is_forming && bus.slots.owners() == 0)))
    return NodeReadiness::kReady;
  if (!has_seeds && !has_backup_option(bus)) return NodeReadiness::kReady;
  const bool serves = myself.has_slots() && !myself.lacks_data && !bus.copy.is_deposed();
  if (serves || counts_as_copy(bus)) return NodeReadiness::kReady;
  if (awaits_failing_node(bus)) return NodeReadiness::kStranded;
  return is_empty ? NodeReadiness::kJoining : NodeReadiness::kSyncing;
}

}  // namespace

std::optional<AdminRequest> Scaling::take(BusContext& bus, const Input& input) {
  // A master that leaves does not follow the taker of its last slot.
  if (bus.myself().shows(scaling_flag::kLeaves)) bus.next_master.reset();
  if (const auto* received = std::get_if<input::Received>(&input)) return receive(bus, *received);
  if (std::holds_alternative<input::Tick>(input)) return tick(bus);
  if (const auto* found = std::get_if<input::LookedUp>(&input)) search_.take(bus, *found);
  if (const auto* connected = std::get_if<input::Connected>(&input)) search_.take(bus, *connected);
  if (const auto* closed = std::get_if<input::Closed>(&input)) search_.take(*closed);
  if (const auto* stop = std::get_if<input::Stop>(&input)) stopping_.begin(bus, handover_, *stop);
  const auto* request = std::get_if<input::Admin>(&input);
  if (request != nullptr && (std::holds_alternative<admin_request::Meet>(request->request) ||
                             std::holds_alternative<admin_request::Detach>(request->request)))
    met_ms_ = bus.now_ms;
  return std::nullopt;
}

NodeReadiness Scaling::readiness(const BusContext& bus) const {
  return has_left_ ? NodeReadiness::kLeft : readiness_of(bus, search_.finds_no_cluster());
}

std::optional<AdminRequest> Scaling::receive(BusContext& bus, const input::Received& received) {
  search_.take(bus, received);
  if (received.message == nullptr || !handover_.accepts(bus, *received.message))
    return std::nullopt;
  if (!stopping_.is_waiting())
    return admin_request::Failover{admin_request::Failover::How::kAgreed};
  stopping_.take_handover_request();
  return std::nullopt;
}

std::optional<AdminRequest> Scaling::tick(BusContext& bus) {
  const bool leaves = bus.myself().shows(scaling_flag::kLeaves);
  has_left_ &= bus.members.others().empty() && !bus.myself().has_slots();
  bus.show(scaling_flag::kBalances, balances(bus));
  show_migrations(bus);
  search_.tick(bus);
  warn_of_one_zone(bus);
  let_others_leave(bus);
  if (stopping_.is_waiting()) {
    stopping_.advance(bus, handover_);
  } else if (leaves && leaves_by_handover(bus)) {
    if (!balance_.is_moving(bus) && bus.members.failing().empty()) handover_.pursue(bus);
  } else {
    joining_.tick(bus);
    balance_.tick(bus);
  }
  show_migrations(bus);
  if (!leaves) leaving_ = {};
  if (!leaves || !leaving_.advance(bus)) return std::nullopt;
  bus.myself().scaling_flags = 0;
  search_.stay_alone();
  has_left_ = true;
  return admin_request::Reset{.is_hard = true};
}

// Other nodes need not hear of each slot that an operator moves between nodes without seeds.
void Scaling::show_migrations(BusContext& bus) const {
  const bool takes_part = bus.myself().shows(scaling_flag::kLeaves) || !bus.settings.seeds.empty();
  bus.show(scaling_flag::kMigrates, takes_part && balance_.is_moving(bus));
}

void Scaling::warn_of_one_zone(const BusContext& bus) {
  const bool is_confined = is_confined_to_zone(bus);
  if (!std::exchange(was_confined_, is_confined) && is_confined)
    bus.warn(
        "All replicas of this master are in its own zone. Exchange one for a replica of another "
        "shard with CLUSTER REPLICATE");
}

// An empty master offers itself as a replica or for slots. It cannot while it has stray keys,
// or waits for an election that its replica set can no longer hold.
bool Scaling::balances(const BusContext& bus) const {
  const Node& myself = bus.myself();
  if (bus.settings.seeds.empty() || myself.shows(scaling_flag::kLeaves)) return false;
  if (myself.has_slots() || !myself.is_master() || balance_.is_moving(bus)) return true;
  return !bus.replication.has_keys && !is_left_behind(bus) &&
         bus.since(met_ms_) >= kOperatorsTurnMs;
}

}  // namespace cobnut::cluster
