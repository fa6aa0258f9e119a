#include "cluster/state/handover.h"

#include "cluster/backups/own_replica_set.h"
#include "cluster/state/sending.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kAskSuccessorAgainMs = 200;

// Writes pause during an attempt. So a second one comes only after clients have had their turn.
int64_t between_attempts_ms(const BusContext& bus) {
  return 3 * bus.settings.manual_failover_timeout_ms;
}

bool can_inherit(const BusContext& bus, const Node& node) {
  const Roster* const roster = bus.copy.roster.get();
  if (bus.rules.roster_follows_members &&
      (roster == nullptr || !contains(roster->lists.back().copies, node.id)))
    return false;
  return node.master == &bus.myself() && node.make == Node::Make::kCobnut && node.is_connected &&
         !node.is_failing() && !node.has(node_flag::kNoFailover) &&
         !node.shows(scaling_flag::kLeaves);
}

// When all nodes stop at once, the votes cannot come.
bool can_elect(const BusContext& bus) {
  return is_majority(bus, [&](const Node& node) {
    return &node == &bus.myself() || (node.is_connected && !node.is_failing());
  });
}

}  // namespace

const Node* best_successor(const BusContext& bus) {
  const auto is_better = [&](const Node& one, const Node& other) {
    const auto ours = preference_of(bus, one.id), theirs = preference_of(bus, other.id);
    return ours != theirs ? ours < theirs : one.offset > other.offset;
  };
  const Node* best = nullptr;
  for (const auto& node : bus.members.others())
    if (can_inherit(bus, *node) && (best == nullptr || is_better(*node, *best))) best = node.get();
  return best;
}

// The master keeps to its choice, so that two replicas do not compete.
bool Handover::pursue(BusContext& bus) {
  if (!bus.myself().has_slots() || bus.myself().lacks_data || !can_elect(bus)) return false;
  const Node* successor = successor_ ? bus.members.find(successor_->bytes()) : nullptr;
  if (successor == nullptr || !can_inherit(bus, *successor) ||
      bus.since(chosen_ms_) >= between_attempts_ms(bus)) {
    successor = best_successor(bus);
    if (successor == nullptr) return false;
    bus.note("Asking replica " + successor->label() + " to take over");
    successor_ = successor->id;
    chosen_ms_ = bus.now_ms;
  }
  if (bus.since(asked_ms_) >= kAskSuccessorAgainMs) {
    asked_ms_ = bus.now_ms;
    send(bus, *successor, own_message(bus, MessageType::kPauseRequest));
  }
  return true;
}

// A replica without a link could not catch up, and the pause of the master would be in vain.
bool Handover::accepts(const BusContext& bus, const BusMessage& message) {
  const Node* master = bus.myself().master;
  if (message.type != MessageType::kPauseRequest || !message.master.empty() || master == nullptr ||
      master->id.bytes() != message.sender || !master->is_connected ||
      bus.replication.link_down_ms != 0)
    return false;
  if (message.config_epoch == accepted_epoch_ && bus.since(accepted_ms_) < between_attempts_ms(bus))
    return false;
  accepted_epoch_ = message.config_epoch;
  accepted_ms_ = bus.now_ms;
  return true;
}

}  // namespace cobnut::cluster
