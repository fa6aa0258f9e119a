#include "cluster/state/stopping.h"

#include "cluster/backups/own_replica_set.h"
#include "cluster/failover/group_status.h"
#include "cluster/state/sending.h"

namespace cobnut::cluster {
namespace {

// A node that has just started has opened its links after this time.
constexpr int64_t kReconnectMs = 1000;
constexpr int64_t kPongMs = 5;  // The node looks this often for the answers to its pings.
// Nodes that stop together have all got their signals after this time.
constexpr int64_t kStayMs = 1000;
// A master gets this long to change its roster, which normally takes far less.
constexpr int64_t kReleaseMs = 1000;

bool is_other_copy(const BusContext& bus, const Node& node) {
  return is_in_own_replica_set(bus, node) && !node.has(node_flag::kHandshake) && !node.only_votes &&
         !(bus.copy.is_ruled && node.make == Node::Make::kOther);
}

// A status from before the node opened its link may be that of an earlier process.
bool has_all_keys(const BusContext& bus, const Node& node) {
  if (!node.is_connected || node.inbound == 0 || node.syncs) return false;
  if (!bus.copy.is_ruled) return !node.lacks_data;
  const auto status = bus.copy.statuses.find(node.id);
  if (status == bus.copy.statuses.end() || status->second.heard_ms < node.called_ms) return false;
  const DataVersion& data_version = status->second.message.data_version;
  const Roster* const roster = bus.copy.roster.get();
  const bool is_listed = roster == nullptr || data_version.roster > roster->version ||
                         contains(roster->lists.front().copies, node.id);
  return data_version.is_whole && is_listed;
}

// Returns true if this node has keys that no other copy has. Another copy counts only if it has
// answered a ping that left at `since_ms` or later.
bool is_last_copy(const BusContext& bus, int64_t since_ms = kNever) {
  return (bus.replication.has_keys || bus.replication.replaces_keys) &&
         std::ranges::none_of(bus.members.others(), [&](const auto& node) {
           return is_other_copy(bus, *node) && has_all_keys(bus, *node) &&
                  node->answered_ping_ms >= since_ms;
         });
}

// The other copy may have ended a moment ago, and its links may still look open.
void ask_copies(BusContext& bus) {
  for (const auto& node : bus.members.others())
    if (is_other_copy(bus, *node)) ping(bus, *node);
  bus.tick_at(bus.now_ms + kPongMs);
}

// Returns true if the replies of this replica's master would wait without it, until the witnesses
// let the master drop it.
bool holds_up_replies(const BusContext& bus) {
  const Node& myself = bus.myself();
  if (myself.master == nullptr || !myself.master->is_connected || bus.copy.roster == nullptr)
    return false;
  return std::ranges::any_of(bus.copy.roster->lists, [&](const CopyList& list) {
    return list.has_witnesses() && contains(list.copies, myself.id) &&
           list.copies.size() == list.backups() + 1;
  });
}

}  // namespace

void Stopping::begin(BusContext& bus, Handover& handover, const input::Stop& stop) {
  *this = {};
  const bool stops_gracefully =
      stop.fails_over || !bus.settings.seeds.empty() || bus.settings.backup_count != 0;
  if (!stops_gracefully || is_outside_its_group(bus)) {
    bus.actions->may_stop = true;
    return;
  }
  was_master_ = bus.myself().has_slots();
  began_ms_ = copied_ms_ = handed_ms_ = bus.now_ms;
  advance(bus, handover);
}

// A replica that still syncs could not take over, and the master's pause would be in vain.
void Stopping::advance(BusContext& bus, Handover& handover) {
  if (awaits_copy(bus)) {
    if (!is_last_copy(bus)) {
      ask_copies(bus);
    } else if (!std::exchange(has_told_, true)) {
      bus.note("This node has the only copy of its keys, so the shutdown waits for another node");
    }
    copied_ms_ = handed_ms_ = bus.now_ms;
  } else if (bus.since(copied_ms_) < bus.settings.manual_failover_timeout_ms &&
             handover.pursue(bus)) {
    handed_ms_ = bus.now_ms;
  } else if (!awaits_release(bus) && !awaits_link(bus)) {
    end(bus);
  }
}

// Without a log, the keys are worth a short wait for a node that may be starting.
bool Stopping::awaits_copy(const BusContext& bus) const {
  if (bus.since(began_ms_) >= bus.settings.shutdown_timeout_ms || !is_last_copy(bus, began_ms_) ||
      !bus.settings.keeps(Safeguard::kLastCopy))
    return false;
  const bool awaits_links =
      bus.replication.copy.offered == Trust::kNone && bus.since(began_ms_) < kReconnectMs;
  return std::ranges::any_of(bus.members.others(), [&](const auto& node) {
    return is_other_copy(bus, *node) && (awaits_links || bus.since(node->heard_ms) < kReconnectMs ||
                                         (node->is_connected && !node->is_failing()));
  });
}

// A backup acknowledges writes until its master does without it, so no reply waits. But a replica
// set that stops as a whole keeps its roster. Either copy can then be elected after the restart.
bool Stopping::awaits_release(BusContext& bus) const {
  if (master_goes_too_ || !holds_up_replies(bus) || is_last_copy(bus)) return false;
  const int64_t waited_ms = bus.since(handed_ms_);
  return waited_ms < kStayMs || (waited_ms < kStayMs + kReleaseMs && !may_leave_replica_set(bus));
}

// A master that has handed over learns its successor's replication id from the first link. Without
// that, its next start would need a full sync.
bool Stopping::awaits_link(const BusContext& bus) const {
  return bus.rules.protects_partial_resync && was_master_ && !bus.myself().is_master() &&
         bus.replication.link_down_ms != 0 && bus.since(handed_ms_) < kReconnectMs;
}

void Stopping::end(BusContext& bus) {
  if (bus.myself().has_slots() && bus.since(began_ms_) > 0)
    bus.note("No replica has taken over, so this node stops as a master");
  bus.actions->may_stop = true;
  bus.actions->is_last_copy = is_last_copy(bus);
  *this = {};
}

}  // namespace cobnut::cluster
