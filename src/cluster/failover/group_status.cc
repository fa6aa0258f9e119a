#include "cluster/failover/group_status.h"

#include <algorithm>

#include "base/text.h"
#include "cluster/backups/floor.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/failover/founder.h"
#include "cluster/failover/link_gaps.h"
#include "cluster/failover/member_changes.h"
#include "cluster/failover/peer_links.h"
#include "cluster/failover/ports.h"
#include "cluster/failover/refusals.h"
#include "cluster/failover/twins.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

using GroupState = GroupView::State;

// A master is deposed if it says so, or if this node has promised a later epoch than the master's.
bool may_serve(const BusContext& bus, const Node& master) {
  const BackupMessage* const status = fresh_status(bus, master.id);
  const Node* const owner = bus.slots.owner(0);
  return status != nullptr && status->role == BackupMessage::Role::kLeader && status->is_heard &&
         !status->is_relay && status->epoch >= bus.copy.promise.epoch() &&
         (owner == nullptr || owner == &master);
}

GroupState state_of(const BusContext& bus, bool has_begun_term) {
  const Node& myself = bus.myself();
  if (!bus.failover.is_formed())
    return bus.failover.is_plain_replica() ? GroupState::kPlainReplica : GroupState::kForming;
  if (is_removed(bus)) return GroupState::kRemoved;
  if (lacks_majority(bus)) return GroupState::kNoMajority;
  const bool has_master = myself.is_master() ? has_begun_term : may_serve(bus, *myself.master);
  return has_master && peer_with(bus, myself.head().id) != nullptr ? GroupState::kOk
                                                                   : GroupState::kElecting;
}

// Returns true if another member uses a master that this one has long missed. After a real failure,
// all members miss it at about the same time.
bool is_cut_from_master(const BusContext& bus) {
  constexpr int64_t kSpreadMsMax = 800;
  const Node* const master = bus.myself().master;
  const int64_t long_ms = bus.timeout_ms() + std::min(bus.timeout_ms() / 2, kSpreadMsMax);
  if (master == nullptr || since_last_call(bus, *master) < long_ms) return false;
  return std::ranges::any_of(bus.failover.peers, [&](const Peer& peer) {
    return peer.answers && peer.report.knows_master && is_in_own_group(bus, peer);
  });
}

// A replica stays ready through an election, because its master-port is still of use then.
NodeReadiness readiness_in_group(const BusContext& bus, GroupState state) {
  if (state == GroupState::kRemoved) return NodeReadiness::kLeft;
  if (!bus.settings.keeps(Safeguard::kReadyInRoster)) return NodeReadiness::kReady;
  if (!bus.failover.membership.members.all_name(bus.myself().id)) return NodeReadiness::kJoining;
  if (state == GroupState::kNoMajority || bus.is_loading || is_cut_from_master(bus))
    return NodeReadiness::kSyncing;
  if (!bus.myself().is_master() && has_unsteady_link(bus)) return NodeReadiness::kSyncing;
  const bool counts = bus.myself().is_master()
                          ? state == GroupState::kOk && bus.copy.has_settled
                          : bus.settings.failover.only_votes || counts_as_copy(bus);
  return counts ? NodeReadiness::kReady : NodeReadiness::kSyncing;
}

// Returns the addresses of some nodes, and their ids where another server has taken the address.
std::string describe_nodes(const BusContext& bus, const NodeIds& ids) {
  return join(ids, ", ", [&](const NodeId& id) {
    const Node* const node = bus.members.find(id.bytes());
    const std::string place = labels_of(
        bus, [&](const Peer& peer) { return node != nullptr && peer.is_at(node->address); });
    if (place.empty()) return "node " + id.text();
    return node->has(node_flag::kNoAddress) ? "the lost data of " + place : place;
  });
}

PeerView view_of_peer(const BusContext& bus, const Peer& peer, const PeerReport& report) {
  const bool is_myself = peer.id == bus.myself().id;
  NodeAddress address = peer.address;
  if (peer.heard_ms == kNever) address.set_ports(bus.settings.has_tls, peer.entry.port, 0);
  const bool is_current = is_myself || (peer.answers && is_in_own_group(bus, peer));
  return {.host = peer.entry.host,
          .port = address.port,
          .tls_port = address.tls_port,
          .sentinel_port = report.sentinel_port,
          .master_port = report.master_port,
          .id = peer.heard_ms == kNever ? "" : peer.id.text(),
          .token = report.token,
          .is_myself = is_myself,
          .is_reachable = is_myself || is_reachable(bus, peer),
          .is_member = bus.failover.membership.members.all_name(peer.id),
          .only_votes = report.only_votes,
          .implies_master_port = report.implies_master_port,
          .is_in_sync = is_current && report.is_ready && !report.only_votes,
          .has_link = is_current && report.has_link,
          .needs_plain_password =
              !is_myself && peer.answers && is_reachable(bus, peer) && !report.takes_proofs,
          .offset = report.offset,
          .silent_ms = is_myself ? 0 : bus.since(std::max(peer.heard_ms, bus.myself().added_ms)),
          .differences = differences_of(bus, peer),
          .refusal = peer.login_refusal,
          .announced = report.announced,
          .ip = peer.ip,
          .bus_port = peer.entry.bus_port};
}

// ---- whether the group would serve, with every acknowledged write, if any one member failed now

constexpr char kNeedsAll[] =
    "Writes need every member with data, by min-backup-count or min-replicas-to-write";

// Returns a member that answers this node, but not the peer. The two could not elect together.
const Peer* hidden_from(const BusContext& bus, const Peer& peer) {
  for (const NodeId& id : peer.report.unreached) {
    const Peer* const other = id != bus.myself().head().id ? peer_with(bus, id) : nullptr;
    if (other != nullptr && other->answers) return other;
  }
  return nullptr;
}

// Returns why a member would be of no help in a failover, or an empty text. A master's own
// readiness does not matter, because its replicas decide it.
std::string flaw_of_member(const BusContext& bus, const NodeId& id) {
  const bool is_myself = id == bus.myself().id;
  const Peer* const peer = peer_with(bus, id);
  const std::string name = peer != nullptr ? peer->label() : "Node " + id.text();
  const BackupMessage* const status = fresh_status(bus, id);
  const Fitness fitness = is_myself           ? own_fitness(bus)
                          : status != nullptr ? status->fitness
                                              : Fitness::kUnknown;
  if (is_impaired(fitness)) return name + " " + std::string(describe_impairment(fitness));
  if (is_myself) return {};
  if (peer == nullptr || !peer->answers) return name + " does not answer";
  if (id == bus.myself().head().id) return {};
  if (!peer->report.is_ready) return name + " is not in sync";
  // A master that cannot be dialed judges by the last statuses whether it may give way.
  if (bus.myself().is_master() && last_status(bus, id) == nullptr)
    return name + " has not reported to this master yet";
  const Peer* const hidden = hidden_from(bus, *peer);
  return hidden != nullptr ? name + " cannot reach " + hidden->label() : "";
}

// A master needs so many replicas for a write.
size_t replicas_needed(const BusContext& bus, const CopyList& list) {
  return std::max(floor_of(bus, list), static_cast<size_t>(bus.settings.min_replicas_to_write));
}

// Without any one member, the others must be a majority, enough copies for an election, and enough
// for the floor.
std::string risk_of_list(const BusContext& bus, const CopyList& list) {
  NodeIds sound;
  std::string flaws;
  for (const NodeId& member : list.witnesses) {
    const std::string flaw = flaw_of_member(bus, member);
    if (flaw.empty()) {
      sound.push_back(member);
    } else {
      flaws += (flaws.empty() ? "" : ". ") + flaw;
    }
  }
  const auto count_sound = [&](const NodeIds& ids) {
    return static_cast<size_t>(
        std::ranges::count_if(ids, [&](const NodeId& id) { return contains(sound, id); }));
  };
  const NodeIds with_data = members_with_data(bus, list);
  const bool keeps_floor = count_sound(with_data) > replicas_needed(bus, list) + 1;
  const bool can_elect = sound.size() > majority_of(list.witnesses.size()) &&
                         count_sound(list.copies) > list.copies.size() - list.backups();
  const bool has_successor = std::ranges::any_of(with_data, [&](const NodeId& id) {
    return id != bus.myself().head().id && contains(sound, id) && may_lead(bus, id);
  });
  if (can_elect && keeps_floor && has_successor) return {};
  if (!flaws.empty()) return flaws;
  if (!can_elect) return "Too few members are in the in-sync replica set";
  if (!keeps_floor) return kNeedsAll;
  return "No replica may become the master, because each has replica-priority 0";
}

std::string risk_of_roster(const BusContext& bus) {
  if (bus.copy.roster == nullptr) return {};
  for (const CopyList& list : bus.copy.roster->lists)
    if (std::string risk = risk_of_list(bus, list); !risk.empty()) return risk;
  return {};
}

// Returns true if the options of this replica would let it take no write as the master's successor.
bool would_need_all(const BusContext& bus) {
  if (bus.copy.roster == nullptr || bus.settings.failover.only_votes) return false;
  const CopyList& list = bus.copy.roster->lists.back();
  return members_with_data(bus, list).size() <= replicas_needed(bus, list) + 1;
}

// Returns a sentence that says why the group cannot lose a member, or an empty text if it can.
// The master decides, because it has the newest roster. A replica adds what it knows of itself, and
// names the reason as it sees the members.
// REQUIRES: this member knows a master that may serve.
std::string risk_of_group(const BusContext& bus, bool is_ready) {
  if (own_fitness(bus) == Fitness::kCannotSave) return flaw_of_member(bus, bus.myself().id);
  if (std::string twins = describe_twins(bus); !twins.empty()) return twins;
  if (std::string logins = login_risk(bus); !logins.empty()) return logins;
  if (bus.myself().is_master()) return risk_of_roster(bus);
  if (!is_ready) return "This member is not in sync";
  if (would_need_all(bus)) return kNeedsAll;
  const Peer& master = *peer_with(bus, bus.myself().head().id);
  if (master.answers && master.report.can_lose_one) return {};
  std::string risk = risk_of_roster(bus);
  return risk.empty() ? "The master reports a risk, which its INFO failover names" : risk;
}

}  // namespace

bool is_removed(const BusContext& bus) {
  const Node& myself = bus.myself();
  return bus.failover.was_member && !myself.is_master() &&
         !bus.failover.membership.members.any_names(myself.id);
}

bool is_outside_its_group(const BusContext& bus) {
  return bus.is_failover_group() && (!bus.failover.is_formed() || is_removed(bus));
}

NodeIds silent_members(const BusContext& bus) {
  NodeIds silent;
  for (const auto& node : bus.members.others()) {
    if (bus.failover.membership.members.any_names(node->id) &&
        bus.since(node->answered_ping_ms) >= bus.timeout_ms())
      silent.push_back(node->id);
  }
  return silent;
}

bool lacks_majority(const BusContext& bus) {
  return bus.since(std::max(confirmed_at_ms(bus), bus.failover.formed_ms)) >= bus.timeout_ms();
}

uint64_t promise_as_witness(const BusContext& bus) {
  const auto own = bus.witnessed.find(bus.failover.membership.group);
  return own == bus.witnessed.end() ? 0 : own->second.witness.promise.epoch();
}

bool do_members_vouch(const BusContext& bus, int64_t since_ms) {
  return bus.rules.members_vote && is_majority(bus, [&](const Node& member) {
           if (&member == &bus.myself()) return promise_as_witness(bus) <= bus.copy.term;
           const Peer* const peer = peer_with(bus, member.id);
           return peer != nullptr && peer->heard_ms >= since_ms &&
                  peer->report.promise <= bus.copy.term;
         });
}

GroupStatus judge_group(const BusContext& bus, bool has_begun_term) {
  GroupStatus status = {.state = state_of(bus, has_begun_term)};
  status.readiness = readiness_in_group(bus, status.state);
  status.has_blocked_port = is_of_no_use_to_clients(bus);
  if (status.state != GroupState::kOk) return status;
  status.master = bus.myself().head().id;
  status.risk = risk_of_group(bus, status.readiness == NodeReadiness::kReady);
  return status;
}

std::string unanswering_callers(const BusContext& bus) {
  NodeIds callers = silent_members(bus);
  std::erase_if(callers, [&](const NodeId& id) {
    return bus.since(bus.members.find(id.bytes())->heard_ms) >= bus.timeout_ms();
  });
  if (callers.empty()) return {};
  return "This member cannot reach " + describe_nodes(bus, callers) +
         ", although they reach it. Check its masterauth, its failover-peers and the firewall";
}

std::string explain_wait(const BusContext& bus, const GroupStatus& status, const NodeIds& unheard) {
  if (status.state == GroupState::kOk) return {};
  if (status.state == GroupState::kRemoved) return "This server was removed from its group";
  if (std::string refusals = describe_refusals(bus); !refusals.empty()) return refusals;
  const std::string advice = ". " + takeover_advice(bus);
  if (status.state == GroupState::kNoMajority) {
    if (std::string callers = unanswering_callers(bus); !callers.empty()) return callers;
    return "This member reaches no majority of its group, and waits for " +
           describe_nodes(bus, silent_members(bus)) + advice;
  }
  if (!bus.failover.membership.members.any_names(bus.myself().id))
    return "This server waits to be taken in. All members must list it in failover-peers";
  const auto is_only_slow = [&](const NodeId& id) {
    const Peer* const peer = peer_with(bus, id);
    return peer != nullptr && is_reachable(bus, *peer) && id != bus.myself().head().id;
  };
  if (std::ranges::all_of(unheard, is_only_slow)) return "The group is electing a master";
  return "The election must not lose a write, so it waits for " + describe_nodes(bus, unheard) +
         advice;
}

std::vector<std::string> differences_of(const BusContext& bus, const Peer& peer) {
  std::vector<std::string> names;
  if (!peer.answers || peer.id == bus.myself().id) return names;
  if (bus.failover.is_formed() && peer.report.membership.is_formed() && !is_in_own_group(bus, peer))
    names.emplace_back("group");
  if (peer.report.peers != bus.failover.peers_text) names.emplace_back("failover-peers");
  if (bus.replication.fingerprints == nullptr) return names;
  for (const auto& [name, checksum] : *bus.replication.fingerprints) {
    const auto theirs = peer.report.fingerprints.find(name);
    if (theirs != peer.report.fingerprints.end() && theirs->second != checksum)
      names.push_back(name);
  }
  return names;
}

GroupView group_view_of(const BusContext& bus, const GroupStatus& status, const PeerReport& own) {
  const FailoverState& state = bus.failover;
  GroupView view = {.state = status.state,
                    .epoch = bus.myself().head().config_epoch,
                    .can_lose_one = status.risk.empty(),
                    .risk = status.risk,
                    .has_blocked_port = status.has_blocked_port};
  for (const Peer& peer : state.peers)
    view.peers.push_back(view_of_peer(bus, peer, peer.id == bus.myself().id ? own : peer.report));
  if (status.state == GroupState::kOk)
    view.master = peer_with(bus, status.master) - state.peers.data();
  view.members = state.is_formed() ? state.membership.members.lists.back().size() : 0;
  view.majority = majority_of(state.is_formed() ? view.members : state.peers.size());
  return view;
}

}  // namespace cobnut::cluster
