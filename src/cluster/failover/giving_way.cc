#include "cluster/failover/giving_way.h"

#include "base/format.h"
#include "cluster/backups/floor.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/failover/group_status.h"
#include "cluster/failover/link_gaps.h"
#include "cluster/failover/peer_links.h"
#include "cluster/failover/ports.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

// A fault that comes this soon after an election may have come with the role.
constexpr int64_t kShortTermMs = 60'000;
constexpr int64_t kShortTermsMax = 4;  // The patience grows fourfold with each.
constexpr int64_t kHandoverMs = 400;
constexpr int64_t kStandAgainTurns = 3;
constexpr int64_t kOrderAgainMs = 100;
constexpr int64_t kDeafMsMin = 400;
constexpr Bytes kOutOfReach = "cannot be reached by most members";
constexpr Bytes kUnsteady = "loses its link to most members again and again";

struct Impairment {
  Bytes why;  // It is empty if the master can serve.
  int64_t patience_ms = 0;
  bool lacks_lease = false;  // It serves nobody, and gets no status of its replicas.
};

// Returns the status of another member that still follows this master, or nullptr. A member that
// cannot dial this one sends no new status. The last one counts, unless its logins fail.
const BackupMessage* status_of_follower(const BusContext& bus, const NodeId& id) {
  const Peer* const peer = id != bus.myself().id ? peer_with(bus, id) : nullptr;
  const bool is_sound = peer != nullptr && peer->answers && !peer->report.lacks_login;
  const BackupMessage* const status = is_sound ? last_status(bus, id) : fresh_status(bus, id);
  const bool follows = status != nullptr && status->role == BackupMessage::Role::kReplica &&
                       status->promise <= bus.copy.term;
  return follows ? status : nullptr;
}

NodeIds fit_replicas(const BusContext& bus) {
  NodeIds replicas = members_with_data(bus, bus.copy.roster->lists.back());
  std::erase_if(replicas, [&](const NodeId& id) {
    const BackupMessage* const status = status_of_follower(bus, id);
    return status == nullptr || status->fitness != Fitness::kFit || has_silent_port(bus, id);
  });
  return replicas;
}

// The replicas use the port of clients, and send an ACK each second. This also finds a fault behind
// a proxy, which answers the probes of the port. A replica that is silent on the bus too is slow.
// A member that only votes sends no ACK, so it does not count.
bool are_most_replicas_silent(const BusContext& bus) {
  const size_t majority = majority_of(members_with_data(bus, bus.copy.roster->lists.back()).size());
  const auto talks_on_bus = [&](const NodeId& id) {
    return bus.since(bus.copy.statuses.at(id).heard_ms) < kReplicaSilenceMs / 2;
  };
  return static_cast<size_t>(std::ranges::count_if(fit_replicas(bus), talks_on_bus)) >=
         bus.replication.replicas_heard + majority;
}

// The small ACKs of the replicas arrive, but no message of the bus does, as when large packets are
// lost. The others may still hear this master, and then they do not replace it.
bool is_deaf_on_bus(const BusContext& bus) {
  const size_t majority = majority_of(bus.copy.roster->lists.back().witnesses.size());
  return bus.settings.keeps(Safeguard::kDeafMaster) &&
         bus.replication.replicas_heard + 1 >= majority && lacks_majority(bus);
}

// The runtime has already waited before it reports a disk that hangs, or a busy shard.
Impairment impairment_of(const BusContext& bus) {
  const Fitness fitness = bus.replication.fitness;
  if (fitness == Fitness::kRefusesWrites || fitness == Fitness::kLacksDescriptors)
    return {describe_impairment(fitness), bus.timeout_ms()};
  if (is_impaired(fitness)) return {describe_impairment(fitness), 0};
  if (is_out_of_reach(bus)) return {kOutOfReach, 0};
  if (has_unsteady_link(bus)) return {kUnsteady, 0, true};
  if (is_deaf_on_bus(bus)) {  // It waits until replicas that have stopped count as silent.
    return {"hears its replicas, but no majority on the bus",
            kDeafMsMin + std::max<int64_t>(kReplicaSilenceMs - bus.timeout_ms() * 3 / 4, 0), true};
  }
  if (fitness != Fitness::kFit) return {};
  if (has_blocked_port(bus)) return {describe_impairment(Fitness::kBlockedPort), 0};
  if (are_most_replicas_silent(bus)) {
    return {"hears no replica on its port for clients",
            std::max(bus.timeout_ms() - kReplicaSilenceMs, kReplicaSilenceMs)};
  }
  return {};
}

bool can_elect_without_master(const BusContext& bus, const CopyList& list) {
  NodeIds voters = list.witnesses;
  std::erase_if(voters, [&](const NodeId& id) {
    const BackupMessage* const status = status_of_follower(bus, id);
    return status == nullptr || status->fitness == Fitness::kCannotSave;
  });
  const auto whole = static_cast<size_t>(std::ranges::count_if(voters, [&](const NodeId& id) {
    return contains(list.copies, id) && status_of_follower(bus, id)->data_version.is_whole;
  }));
  return list.are_most_witnesses(voters) && whole >= list.copies.size() - list.backups();
}

// The successor must be fit, and so must the backups without which it acknowledges nothing.
bool can_be_replaced(const BusContext& bus) {
  const std::vector<CopyList>& lists = bus.copy.roster->lists;
  const NodeIds fit = fit_replicas(bus);
  const auto can_elect = [&](const CopyList& list) { return can_elect_without_master(bus, list); };
  return fit.size() > floor_of(bus, lists.back()) && std::ranges::all_of(lists, can_elect) &&
         std::ranges::any_of(fit, [&](const NodeId& id) { return may_lead(bus, id); });
}

// Judges by the last statuses, because none may arrive any more. A replica with an earlier roster
// might need this master's own answer, and so does each list without backups.
bool may_replica_lead(const BusContext& bus) {
  const Roster& roster = *bus.copy.roster;
  const auto could_win = [&](const NodeId& id) {
    const BackupMessage* const status = id != bus.myself().id ? last_status(bus, id) : nullptr;
    return status != nullptr && may_lead(bus, id) && !is_impaired(status->fitness) &&
           status->data_version.is_whole &&
           (status->data_version.roster >= roster.version ||
            floor_of(bus, roster.lists.back()) > 0);
  };
  const auto has_backups = [](const CopyList& list) { return list.backups() > 0; };
  return std::ranges::all_of(roster.lists, has_backups) &&
         std::ranges::any_of(members_with_data(bus, roster.lists.back()), could_win);
}

// Only a replica in the roster can succeed this master. In a gap no status says whether it is fit.
bool may_give_way_soon(const BusContext& bus) {
  if (may_have_unsteady_link(bus) && may_replica_lead(bus)) return true;
  return (may_have_blocked_port(bus) || may_be_out_of_reach(bus)) && can_be_replaced(bus);
}

// Returns the best replica that has caught up and could serve, or nullptr.
const Peer* fit_successor(const BusContext& bus, const NodeId& left_out) {
  const Peer* best = nullptr;
  for (const PeerInfo& replica : bus.replication.copy.peers) {
    const Peer* const peer = peer_with(bus, replica.id);
    const BackupMessage* const status = fresh_status(bus, replica.id);
    if (!replica.is_caught_up || replica.id == left_out || !may_lead(bus, replica.id)) continue;
    if (peer == nullptr || !peer->answers || !peer->report.is_ready) continue;
    if (status == nullptr || is_impaired(status->fitness)) continue;
    if (best == nullptr || preference_of(bus, peer->id) < preference_of(bus, best->id)) best = peer;
  }
  return best;
}

// Returns why a deposed master should not stand for election, or an empty text. The answers to a
// candidate come on the links of the others, so it cannot win if they cannot dial it.
Bytes reason_not_to_stand(const BusContext& bus) {
  if (is_out_of_reach(bus)) return kOutOfReach;
  const bool is_unsteady = bus.settings.failover.gives_way && bus.copy.roster != nullptr &&
                           has_unsteady_link(bus) && may_replica_lead(bus);
  return is_unsteady ? kUnsteady : Bytes();
}

void tick_deposed(BusContext& bus) {
  CopyState& copy = bus.copy;
  if (const Bytes why = reason_not_to_stand(bus); !why.empty()) {
    if (!std::exchange(copy.has_resigned, true))
      bus.warn("This master " + std::string(why) + ", so it leaves the election to them");
  } else if (copy.has_resigned && is_heard_by_most(bus) &&
             bus.since(copy.deposed_ms) >= kStandAgainTurns * turn_ms(bus)) {
    bus.warn("No replica has taken over, so this master stands for election again");
    copy.has_resigned = false;
  }
}

}  // namespace

const Peer* GivingWay::tick(BusContext& bus) {
  CopyState& copy = bus.copy;
  if (std::exchange(term_, copy.term) != copy.term) {
    term_began_ms_ = bus.now_ms;
    impaired_ms_ = began_ms_ = kForever;
    has_told_of_delay_ = false;
    if (std::exchange(gives_way_early_, false))
      short_terms_ = std::min(short_terms_ + 1, kShortTermsMax);
  }
  if (copy.is_deposed()) tick_deposed(bus);
  copy.keeps_roster = false;
  if (copy.is_relay()) return tick_relay(bus);
  const bool leads = bus.myself().has_slots() && copy.term != 0 && !copy.is_deposed();
  const bool is_on = bus.settings.failover.gives_way && bus.settings.keeps(Safeguard::kGivingWay);
  if (!leads || !is_on) return nullptr;
  copy.keeps_roster = may_give_way_soon(bus) && bus.settings.keeps(Safeguard::kKeepsRoster);
  return tick_impaired(bus);
}

const Peer* GivingWay::tick_relay(BusContext& bus) {
  if (!bus.settings.replica_no_failover) {  // The operator now lets it lead.
    bus.copy.relays_since_ms = kNever;
    return nullptr;
  }
  if (bus.paused_offset || bus.since(bus.copy.relay_ordered_ms) < kOrderAgainMs) return nullptr;
  // A master that has just resigned may look fit, as when its port is blocked.
  const bool is_early = bus.since(bus.copy.relays_since_ms) < bus.timeout_ms();
  // A handover freezes the roster. During a change, the successor might need the failed master.
  if (is_early && bus.copy.roster->lists.size() > 1) return nullptr;
  const Peer* const successor = fit_successor(bus, is_early ? bus.copy.resigned_master : NodeId());
  if (successor != nullptr) bus.copy.relay_ordered_ms = bus.now_ms;
  return successor;
}

const Peer* GivingWay::tick_impaired(BusContext& bus) {
  const Impairment impairment = impairment_of(bus);
  if (impairment.why.empty()) {
    impaired_ms_ = began_ms_ = kForever;
    return nullptr;
  }
  if (impaired_ms_ == kForever) impaired_ms_ = bus.now_ms;
  if (impaired_ms_ - term_began_ms_ >= kShortTermMs) short_terms_ = 0;
  if (began_ms_ == kForever) {
    if (bus.since(impaired_ms_) < impairment.patience_ms) return nullptr;
    if (!(impairment.lacks_lease ? may_replica_lead(bus) : can_be_replaced(bus))) return nullptr;
    if (must_back_off(bus, impairment.why)) return nullptr;
    bus.warn("This master " + std::string(impairment.why) + ", so it gives way to a replica");
    began_ms_ = bus.now_ms;
    gives_way_early_ = impaired_ms_ - term_began_ms_ < kShortTermMs;
    // A handover needs the shards, the stream, the bus and a promise on disk.
    const Fitness fitness = bus.replication.fitness;
    const bool can_hand_over = bus.can_save && !impairment.lacks_lease &&
                               (fitness == Fitness::kRefusesWrites || fitness == Fitness::kFit);
    if (const Peer* const successor = can_hand_over ? fit_successor(bus, {}) : nullptr)
      return successor;
  } else if (!bus.is_due(began_ms_ + kHandoverMs)) {
    return nullptr;
  }
  depose(bus, "it gives way");
  bus.copy.has_resigned = true;
  return nullptr;
}

bool GivingWay::must_back_off(BusContext& bus, Bytes why) {
  if (short_terms_ == 0 || !bus.settings.keeps(Safeguard::kBackOff)) return false;
  const int64_t delay_ms = bus.timeout_ms() << (2 * short_terms_);
  if (!std::exchange(has_told_of_delay_, true)) {
    bus.warn(
        formatted("This master {}. It has also given way early in its last term, so the fault may "
                  "follow the role. It waits {} s before it gives way again",
                  why, delay_ms / 1000));
  }
  return bus.since(impaired_ms_) < delay_ms;
}

}  // namespace cobnut::cluster
