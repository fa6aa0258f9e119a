#include "cluster/state/serving.h"

#include <functional>

#include "cluster/backups/own_replica_set.h"
#include "cluster/failover/group_status.h"
#include "cluster/state/sending.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

// A master that starts, or returns from a minority, first listens for news of its slots.
constexpr int64_t kStartMs = 2000;
constexpr int64_t kRejoinMsMin = 500, kRejoinMsMax = 5000;
// A Redis replica waits for 1 s before its election, and 1 s more for each rank.
constexpr int64_t kYieldMsMin = 5000;
constexpr int64_t kYieldAgainMs = 500;

int64_t lease_length_ms(const BusContext& bus) { return bus.timeout_ms() * 3 / 4; }

bool could_take_over(const BusContext& bus, const Node& node) {
  return node.master == &bus.myself() && !node.is_failing() && !node.has(node_flag::kNoFailover);
}

bool is_long_deposed(const BusContext& bus) {
  return bus.copy.is_deposed() && bus.since(bus.copy.deposed_ms) >= bus.timeout_ms();
}

bool are_all_slots_covered(const BusContext& bus) {
  const auto is_failed_owner = [](const Node* node) {
    return node->has_slots() && node->is_failed();
  };
  return bus.slots.assigned() == kSlots &&
         std::ranges::none_of(bus.members.failing(), is_failed_owner);
}

bool is_member_down(const BusContext& bus) {
  if (!bus.failover.is_formed()) return !bus.failover.is_plain_replica();
  const bool is_in_minority = lacks_majority(bus) && bus.settings.keeps(Safeguard::kGroupLease);
  const bool lacks_successor =
      bus.copy.is_relay() && bus.since(bus.copy.relays_since_ms) >= bus.timeout_ms();
  return is_removed(bus) || is_in_minority || is_long_deposed(bus) || lacks_successor;
}

}  // namespace

// Among one or two masters of a cluster, no replica can win without the vote of its own master.
bool needs_lease(const BusContext& bus) {
  const bool always_needs_one =
      bus.rules.lease_is_per_term && bus.settings.keeps(Safeguard::kGroupLease);
  return bus.myself().has_slots() && (always_needs_one || bus.slots.owners() > 2);
}

// The master of a failover group starts deposed, so it needs none of these precautions.
void Serving::start(BusContext& bus) {
  Node& myself = bus.myself();
  if (!myself.has_slots() || bus.members.others().empty() || bus.rules.lease_is_per_term) return;
  down_until_ms_ = bus.now_ms + kStartMs;
  had_lease_ = true;
  lapsed_ms_ = bus.now_ms;
  myself.lacks_data = !bus.replication.has_keys;
  if (myself.lacks_data) yield_to_replicas(bus);
}

void Serving::tick(BusContext& bus) {
  if (bus.myself().lacks_data) yield_to_replicas(bus);
  const bool awaits_term = bus.rules.lease_is_per_term && bus.copy.is_deposed();
  if (had_lease_ && needs_lease(bus) && !awaits_term) renew_lease(bus);
}

void Serving::renew_lease(BusContext& bus) {
  const int64_t confirmed_ms = confirmed_at_ms(bus);
  if (lapsed_ms_ == kNever && bus.now_ms >= lease_ms_) {
    bus.warn(std::string("Most ") + voters_name(bus) +
             " have not answered in time, so commands with keys wait");
    lapsed_ms_ = bus.now_ms;
  }
  if (lapsed_ms_ != kNever) recover_lease(bus, confirmed_ms);
  if (lapsed_ms_ == kNever) lease_ms_ = std::max(lease_ms_, confirmed_ms + lease_length_ms(bus));
}

// Votes that were given before the masters answered anew count for T/4. The news of a winner must
// have that long to arrive, so this node keeps asking.
void Serving::recover_lease(BusContext& bus, int64_t confirmed_ms) {
  for (const auto& node : bus.members.others()) {
    const bool is_needed = is_voter(bus, *node) && node->answered_ping_ms < lapsed_ms_;
    if (is_needed || node->master == &bus.myself()) ping(bus, *node);
  }
  if (confirmed_ms < lapsed_ms_ || bus.since(confirmed_ms) >= lease_length_ms(bus) ||
      !(is_vouched_for(bus, lapsed_ms_) || do_members_vouch(bus, lapsed_ms_))) {
    resumes_ms_ = kForever;
    return;
  }
  resumes_ms_ = std::min(resumes_ms_, bus.now_ms + bus.timeout_ms() / 4);
  if (!bus.is_due(resumes_ms_)) return;
  bus.note(std::string("Most ") + voters_name(bus) +
           " are reachable, so this master serves commands");
  lapsed_ms_ = kNever;
  resumes_ms_ = kForever;
}

// This master has started without keys. If a replica has some, the master declares itself failed.
// Replicas of every make then hold an election.
void Serving::yield_to_replicas(BusContext& bus) {
  Node& myself = bus.myself();
  bool is_unsure = false, has_successor = false;
  for (const auto& node : bus.members.others()) {
    if (!could_take_over(bus, *node)) continue;
    is_unsure |=
        node->heard_ms == kNever || (node->syncs && bus.settings.keeps(Safeguard::kLastCopy));
    has_successor |= node->offset > 0 && !node->lacks_data;
  }
  if (has_successor && yielded_ms_ == kNever) {
    bus.warn("This master has started without keys, so it asks its replicas to take over");
    yielded_ms_ = bus.now_ms;
  }
  const bool waits = yielded_ms_ == kNever
                         ? is_unsure
                         : bus.since(yielded_ms_) < std::max(2 * bus.timeout_ms(), kYieldMsMin);
  if (!waits || !myself.has_slots()) {
    myself.lacks_data = false;
    bus.announces = true;
  } else if (has_successor && bus.since(yielded_last_ms_) >= kYieldAgainMs) {
    yielded_last_ms_ = bus.now_ms;
    broadcast(bus, own_message(bus, MessageType::kFail, myself.id.bytes()));
  }
}

Bytes Serving::reason_to_be_down(const BusContext& bus) {
  if (!bus.myself().is_master()) down_until_ms_ = kNever;  // it has had the news
  if (bus.slots.owners() == 0) return "No node has a slot";
  if (!are_most_masters_left(bus, &Node::is_failing)) {
    if (bus.myself().is_master())
      down_until_ms_ = bus.now_ms + std::clamp(bus.timeout_ms(), kRejoinMsMin, kRejoinMsMax);
    return "This node is in a minority partition";
  }
  if (!are_all_slots_covered(bus) && bus.settings.requires_full_coverage)
    return "At least one hash slot is not served by any available node";
  if (bus.myself().lacks_data) return "This master has no keys, and waits for its replicas";
  if (is_long_deposed(bus))
    return "This master may lack acknowledged writes, and waits for an election";
  if (bus.now_ms < down_until_ms_)
    return "This master is waiting to learn whether it still owns its slots";
  return {};
}

action::Serve Serving::judge_cluster_node(BusContext& bus) {
  const Bytes reason = reason_to_be_down(bus);
  if (std::exchange(reason_, reason) != reason) {
    if (reason.empty())
      bus.note("Cluster state changed: ok");
    else
      bus.note("Cluster state changed: fail. " + std::string(reason),
               bus.is_down ? log::Level::kNotice : log::Level::kWarning);
  }
  return judge(bus, !reason.empty());
}

// A member logs nothing here, because failover/ logs what its group waits for.
action::Serve Serving::judge_member(BusContext& bus) { return judge(bus, is_member_down(bus)); }

action::Serve Serving::judge(BusContext& bus, bool is_down) {
  if (std::exchange(bus.is_down, is_down) != is_down) bus.changed_view();
  bound_lease(bus);
  if (bus.copy.is_deposed()) return {.is_down = is_down, .until_ms = 0, .refuses_replicas = true};
  if (bus.failover.is_untried() || bus.copy.is_relay()) return {.is_down = is_down, .until_ms = 0};
  return {.is_down = is_down,
          .until_ms = had_lease_ ? lease_ms_ : kForever,
          .refuses_replicas = bus.myself().lacks_data};
}

// Begins the first lease of a new master, and shortens a lease that its grounds no longer support.
void Serving::bound_lease(const BusContext& bus) {
  const int64_t longest_ms = bus.now_ms + lease_length_ms(bus);
  const bool had_lease = std::exchange(had_lease_, needs_lease(bus));
  const bool has_new_term = std::exchange(term_, bus.copy.term) != bus.copy.term;
  const bool is_per_term = bus.rules.lease_is_per_term;

  // A node that has just got its slots, or has just begun its term, cannot have been replaced yet.
  if (!had_lease || (is_per_term && has_new_term)) {
    lease_ms_ = first_lease_ms_ = longest_ms;
    lapsed_ms_ = kNever;
    resumes_ms_ = kForever;
  }
  lease_ms_ = std::min(lease_ms_, longest_ms);  // The node timeout may have been lowered.
  if (is_per_term && had_lease_) {
    // The members may have changed, and only the answers of the present ones count.
    const int64_t confirmed_until_ms = confirmed_at_ms(bus) + lease_length_ms(bus);
    lease_ms_ = std::min(lease_ms_, std::max(first_lease_ms_, confirmed_until_ms));
  }
}

}  // namespace cobnut::cluster
