#include "cluster/state/manual_failover.h"

#include "cluster/state/sending.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kCatchUpTickMs = 2;  // the clients of the master wait meanwhile

void tell_replicas(BusContext& bus) {
  for (const auto& node : bus.members.others())
    if (node->master == &bus.myself() && node->is_connected)
      pong(bus, node->outbound, extensions_for(*node));
}

}  // namespace

void ManualFailover::begin(BusContext& bus, bool asks_master) {
  bus.note(asks_master ? "Manual failover begins" : "Manual failover begins, without the master");
  is_agreed_ = asks_master;
  bus.has_caught_up = false;
  bus.wants_to_lead = true;
  stage_ = asks_master ? Stage::kAsked : Stage::kElects;
  deadline_ms_ = bus.now_ms + bus.settings.manual_failover_timeout_ms;
  if (asks_master) send(bus, *bus.myself().master, own_message(bus, MessageType::kPauseRequest));
  bus.tick_at(bus.now_ms);
}

void ManualFailover::take_final_offset(BusContext& bus, uint64_t offset) {
  if (stage_ != Stage::kAsked && stage_ != Stage::kCatchesUp) return;
  stage_ = Stage::kCatchesUp;
  final_offset_ = offset;
  bus.tick_at(bus.now_ms);
}

void ManualFailover::take_pause_request(BusContext& bus, const Node& replica) {
  if (replica.master != &bus.myself() || !bus.myself().is_master()) return;
  bus.note("Writes pause for the manual failover of replica " + replica.label());
  const int64_t timeout_ms = bus.settings.manual_failover_timeout_ms;
  stage_ = Stage::kPauses;
  deadline_ms_ = bus.now_ms + timeout_ms + timeout_ms / 4;  // the news of a late win needs time
  bus.actions->pause_writes_until_ms = bus.now_ms + 2 * timeout_ms;
  // With backups, the replica needs this master's promise, which ends the lease.
  if (bus.copy.is_ruled && replica.make == Node::Make::kCobnut) return;
  if (!doubt_) doubt_ = {bus.last_vote_epoch};
  doubt_->until_ms = deadline_ms_;
  doubt_->successors.insert(replica.id);
  bus.has_changed = true;
}

// A replica that still follows says so itself. Otherwise most masters must answer a node timeout
// later: by then one of them knows the winner, or the winner's lease has ended. Among one or two
// masters a winner has no lease, but it needs the vote of this one.
bool ManualFailover::knows_outcome(BusContext& bus) const {
  if (!bus.myself().has_slots()) return true;
  bool all_answer = true, all_follow = true;
  for (const NodeId& id : doubt_->successors) {
    Node* const successor = bus.members.find(id.bytes());
    all_follow &= successor != nullptr && successor->master == &bus.myself();
    if (successor == nullptr || successor->answered_ping_ms >= doubt_->until_ms) continue;
    all_answer = false;
    ping(bus, *successor);
  }
  if (all_answer && all_follow) return true;
  const bool has_voted = bus.last_vote_epoch != doubt_->vote_epoch;
  return (all_answer || !has_voted || bus.slots.owners() > 2) &&
         confirmed_at_ms(bus) >= doubt_->until_ms + bus.timeout_ms();
}

void ManualFailover::writes_paused(BusContext& bus, uint64_t offset) {
  if (stage_ != Stage::kPauses) return;
  bus.paused_offset = offset;
  tell_replicas(bus);
}

void ManualFailover::tick(BusContext& bus) {
  if (stage_ == Stage::kNone && doubt_ && knows_outcome(bus)) doubt_.reset();
  if (stage_ == Stage::kNone) return;
  if (bus.is_due(deadline_ms_)) {
    bus.warn("Manual failover timed out");
    return end(bus);
  }
  if (bus.paused_offset) tell_replicas(bus);
  if (stage_ != Stage::kCatchesUp) return;
  if (bus.replication.link_down_ms == 0 && bus.replication.offset >= final_offset_) {
    stage_ = Stage::kElects;
    bus.has_caught_up = true;
  } else {
    bus.tick_at(bus.now_ms + kCatchUpTickMs);
  }
}

void ManualFailover::end(BusContext& bus) {
  if (stage_ == Stage::kPauses) bus.actions->pause_writes_until_ms = 0;
  if (!bus.myself().is_master()) doubt_.reset();
  bus.paused_offset.reset();
  bus.wants_to_lead = false;
  if (!bus.myself().is_master()) bus.has_caught_up = false;
  stage_ = Stage::kNone;
}

}  // namespace cobnut::cluster
