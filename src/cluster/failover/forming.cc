#include "cluster/failover/forming.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/failover/founder.h"
#include "cluster/failover/group_status.h"
#include "cluster/failover/member_changes.h"
#include "cluster/failover/peer_links.h"
#include "cluster/state/membership.h"
#include "cluster/state/roles.h"

namespace cobnut::cluster {
namespace {

using FormingStage = MembershipRecord::Stage;

constexpr int64_t kStartOverTimeouts = 2;  // An election that is possible has ended by then.

void set_stage(BusContext& bus, FormingStage stage, const NodeId& group = {}) {
  MembershipRecord& own = bus.failover.membership;
  if (own.stage == stage && own.group == group) return;
  own.stage = stage;
  own.group = group;
  bus.changed();
}

// A report leaves only when nodes.conf has all that it shows (I26), also one to this node itself.
bool is_stage_on_disk(const BusContext& bus) {
  const Peer* const own = peer_with(bus, bus.myself().id);
  return own != nullptr && own->report.membership == bus.failover.membership;
}

void enter_group(BusContext& bus, MembershipRecord membership) {
  FailoverState& state = bus.failover;
  ASSERT(!state.is_formed() && membership.is_formed());  // An id belongs to one group for ever.
  state.membership = std::move(membership);
  state.formed_ms = bus.now_ms;
  state.was_member = state.wants_to_found = false;
  state.replicaof.reset();
  bus.myself().replica_set = state.membership.group;
  bus.changed();
}

// The rules of backups write the first roster in the same step.
void found_group(BusContext& bus, const NodeId& group, NodeIds members, NodeIds replaced) {
  ASSERT(contains(members, bus.myself().id));  // The founder is a member (rules 5 and 10).
  std::sort(members.begin(), members.end());
  bus.note("This node founds failover group " + group.text() + " with " + joined(members));
  enter_group(
      bus, {FormingStage::kFounded, group, {.lists = {std::move(members)}}, std::move(replaced)});
  Node& myself = bus.myself();
  myself.config_epoch = ++bus.current_epoch;
  for (uint32_t slot = 0; slot < kSlots; slot++) bus.slots.assign(slot, &myself);
}

// The gate stays closed until the master has told its epoch.
void join_group(BusContext& bus, const Peer& member) {
  // A server gives up its keys only for a group that it has accepted on disk (rule 5).
  const MembershipRecord& own = bus.failover.membership;
  ASSERT(own.stage == FormingStage::kAccepts && member.report.membership.is_in(own.group));
  ASSERT(is_stage_on_disk(bus));
  bus.note("This node joins the failover group of " + member.label());
  enter_group(bus, member.report.membership);
  bus.failover.membership.stage = FormingStage::kFormed;
  bus.copy.is_ruled = true;
  Node& master = node_of_group(bus, member.master);
  make_master(bus, master);
  follow(bus, master);
}

// The node keeps its data. Under its new id it is a stranger to the old members, so none of its
// answers counts for them any more.
void leave_group(BusContext& bus) {
  ASSERT(bus.failover.is_formed());
  Node& myself = bus.myself();
  make_master(bus, myself);
  bus.slots.hand_over(myself, nullptr);
  while (!bus.members.others().empty()) remove_node(bus, *bus.members.others().back());
  bus.members.rename(myself, bus.random_id());
  bus.witnessed.clear();
  bus.copy.is_ruled = bus.copy.is_outdated = bus.copy.has_settled = false;
  bus.copy.deposed_ms = kNever;
  bus.copy.own_messages.clear();
  bus.failover.membership = {.replaced = {bus.failover.membership.group}};
  bus.note("This node has left its failover group. Its id is " + myself.id.text());
  bus.changed();
}

// Returns a peer whose group has replaced the one that this node is in or has accepted.
const Peer* peer_of_successor_group(const BusContext& bus) {
  const MembershipRecord& own = bus.failover.membership;
  for (const Peer& peer : bus.failover.peers) {
    const MembershipRecord& theirs = peer.report.membership;
    if (peer.answers && theirs.is_formed() && contains(theirs.replaced, own.group)) return &peer;
  }
  return nullptr;
}

// A wrong name may lead to another group for a moment, and joining that would last. So a group that
// lists none of this node's entries counts only if a majority of these entries lead to it.
bool may_be_foreign(const BusContext& bus, const Peer& member) {
  const std::vector<Seed>& listed = bus.settings.failover.peers;
  const std::string theirs = "," + member.report.peers;
  const auto is_shared = [&](const Seed& entry) {
    return theirs.find("," + entry_text(entry) + ",") != std::string::npos;
  };
  const auto leads_there = [&](const Peer& peer) {
    return peer.answers && peer.report.membership.is_in(member.report.membership.group);
  };
  const auto leading = static_cast<size_t>(std::ranges::count_if(bus.failover.peers, leads_there));
  return std::ranges::none_of(listed, is_shared) && leading < majority_of(listed.size());
}

// Returns the peer through which this node would join a group, or nullptr if none is in a group.
const Peer* peer_in_group(const BusContext& bus) {
  const auto rank = [&](const Peer& peer) {
    const MembershipRecord& theirs = peer.report.membership;
    return std::tuple(theirs.group == bus.failover.membership.group, peer.report.knows_master,
                      theirs.members.version);
  };
  const Peer* best = nullptr;
  for (const Peer& peer : bus.failover.peers) {
    // A report of this node itself may be older than its leaving.
    const bool is_other = !peer.is_at(bus.myself().address) && peer.id != bus.myself().id;
    if (!is_other || !peer.answers || !peer.report.membership.is_formed()) continue;
    if (may_be_foreign(bus, peer)) continue;
    if (best == nullptr || rank(peer) > rank(*best)) best = &peer;
  }
  return best;
}

// A proposal that its founder has given up never returns, because each one has a new id.
bool is_proposal_alive(const BusContext& bus) {
  return std::ranges::any_of(bus.failover.peers, [&](const Peer& peer) {
    const MembershipRecord& theirs = peer.report.membership;
    return !peer.answers || (theirs.group == bus.failover.membership.group &&
                             theirs.stage != FormingStage::kAccepts);
  });
}

}  // namespace

// Data that nodes.conf trusts have a roster, unless an operator has replaced them.
std::string reason_to_refuse_data(const BusContext& bus, bool is_snapshot) {
  if (bus.settings.failover.only_votes && bus.replication.has_keys)
    return "this server has keys, but failover-vote-only is yes. Set it to no, or empty `dir`";
  const bool is_foreign = bus.replication.has_keys && bus.copy.trust != Trust::kNone &&
                          bus.replication.copy.roster == nullptr;
  if ((is_snapshot || is_foreign) && bus.failover.is_formed() &&
      bus.settings.keeps(Safeguard::kRestoredStops)) {
    return "the data were restored, but the cluster-config-file names a failover group, which "
           "would replace them. To restore a group, stop all members, empty their directories "
           "including that file, and restore one member";
  }
  return {};
}

Status take_replicaof(BusContext& bus, const admin_request::ReplicaOf& request) {
  FailoverState& state = bus.failover;
  if (state.is_formed()) {
    return Error{
        "REPLICAOF is not allowed in a failover group. Use FAILOVER to change the master, "
        "failover-peers to change the members, or FAILOVER TAKEOVER if most members are lost. "
        "That loses the writes that only they have"};
  }
  if (request.host.empty()) {
    state.wants_to_found = state.replicaof.has_value();
    return Ok{};
  }
  if (bus.settings.failover.only_votes) return Error{"This member only votes, and holds no keys"};
  state.replicaof = {.ip = request.host, .port = static_cast<uint16_t>(request.port)};
  state.wants_to_found = false;
  return Ok{};
}

Status found_group_alone(BusContext& bus) {
  ASSERT(bus.failover.is_formed());
  if (bus.settings.failover.only_votes) return Error{"This member only votes, and holds no keys"};
  if (bus.failover.membership.members.lists.back() == NodeIds{bus.myself().id} &&
      bus.myself().has_slots())
    return Error{"This member has founded a new group already"};
  if (bus.replication.syncs) return Error{"This member is loading its data"};
  if (!bus.can_save) return Error{"This member cannot save its cluster-config-file"};
  for (const Peer& peer : bus.failover.peers) {
    if (!peer.answers || !is_in_own_group(bus, peer) || peer.id == bus.myself().id) continue;
    if (bus.copy.term != 0 && peer.master == bus.myself().id) continue;  // Its data are from here.
    const BackupMessage* const status = fresh_status(bus, peer.id);
    const bool has_more =
        peer.report.has_keys &&
        (!bus.replication.has_keys ||
         (status != nullptr && status->data_version.is_newer_than(own_data_version(bus))));
    if (peer.report.loads) return Error{peer.label() + " is loading data that may be newer"};
    if (has_more) return Error{peer.label() + " has newer data: send FAILOVER TAKEOVER there"};
  }
  bus.warn("FAILOVER TAKEOVER ends this group. Writes that only other members have are lost");
  NodeIds replaced = bus.failover.membership.replaced;
  if (replaced.size() == MembershipRecord::kReplacedMax) replaced.erase(replaced.begin());
  replaced.push_back(bus.failover.membership.group);
  leave_group(bus);
  found_group(bus, NodeId(bus.random_id()), {bus.myself().id}, std::move(replaced));
  return Ok{};
}

// The rules of backups stop trusting the data, because the replica set changes.
void take_new_id(BusContext& bus) {
  ASSERT(!bus.is_loading);
  Node& myself = bus.myself();
  if (bus.failover.is_formed()) {
    leave_group(bus);
  } else {
    bus.members.rename(myself, bus.random_id());
    set_stage(bus, FormingStage::kSeeks);
    bus.note("The id of this node is " + myself.id.text());
  }
  myself.address.ip.clear();
  myself.replica_set = NodeId(bus.random_id());
  bus.copy.promise = Promise();
  bus.changed();
}

void Forming::advance(BusContext& bus) {
  ASSERT(!bus.is_loading);  // Rules 6, 7 and 9 need to know whether this server has keys.
  if (!bus.can_save) {
    obstacle_ = "This server cannot save its cluster-config-file";
    return;
  }
  if (const Peer* const successor = peer_of_successor_group(bus)) {
    bus.warn("FAILOVER TAKEOVER has replaced the group of this node, as " + successor->label() +
             " reports. This node joins the new group, and gives up its own data");
    if (bus.failover.is_formed()) leave_group(bus);
    set_stage(bus, FormingStage::kAccepts, successor->report.membership.group);
  }
  const MembershipRecord& own = bus.failover.membership;
  if (bus.failover.is_untried() && (bus.copy.has_settled || !bus.myself().is_master()))
    set_stage(bus, FormingStage::kFormed, own.group);
  if (should_start_over(bus)) {
    ASSERT(!bus.replication.has_keys || bus.failover.is_untried());  // No write is lost (rule 9).
    bus.warn("The group has no master, and no write to lose. So the peers form a new group");
    leave_group(bus);
  }
  if (bus.failover.is_formed()) return;
  update_peers(bus);
  seek_group(bus);
}

// A founder that has served nothing keeps its keys, and founds the next group too.
bool Forming::should_start_over(const BusContext& bus) {
  const auto is_void = [&](const Peer& peer) {
    const PeerReport& report = peer.report;
    const bool has_keys = report.has_keys && report.membership.stage != FormingStage::kFounded;
    return peer.answers && is_reachable(bus, peer) && !has_keys && !report.loads &&
           !report.knows_master;
  };
  const bool has_keys = bus.replication.has_keys && !bus.failover.is_untried();
  const bool has_nothing = bus.failover.is_formed() && !has_keys && !bus.replication.syncs &&
                           bus.settings.keeps(Safeguard::kStartOver) &&
                           std::ranges::all_of(bus.failover.peers, is_void);
  void_since_ms_ = has_nothing ? std::min(void_since_ms_, bus.now_ms) : kForever;
  return has_nothing && bus.since(void_since_ms_) >= kStartOverTimeouts * bus.timeout_ms();
}

void Forming::seek_group(BusContext& bus) {
  FailoverState& state = bus.failover;
  const Peer* const member = peer_in_group(bus);
  // The group that this node has accepted may have ended while another one has begun.
  if (state.membership.stage == FormingStage::kAccepts && !is_proposal_alive(bus))
    set_stage(bus, FormingStage::kSeeks);
  if (member != nullptr) return approach(bus, *member);
  state.obeys_replicaof |= std::ranges::all_of(state.peers, &Peer::was_tried);
  agree_on_founder(bus);
}

// A group without a master gets no new nodes. So the peers can leave it one after the other.
void Forming::approach(BusContext& bus, const Peer& member) {
  const FailoverState& state = bus.failover;
  const NodeId& group = member.report.membership.group;
  obstacle_ = "This server is joining the group of " + member.label();
  if (state.membership.stage == FormingStage::kAccepts && state.membership.group == group) {
    if (peer_with(bus, bus.myself().id) == nullptr) obstacle_ = kNotAmongPeers;
    if (is_stage_on_disk(bus)) join_group(bus, member);
    return;
  }
  const bool has_own_keys = bus.replication.has_keys && (!state.replicaof || state.is_restored) &&
                            !contains(state.membership.replaced, group);
  if (has_own_keys && bus.settings.keeps(Safeguard::kRestoredStops)) {
    obstacle_ = "This server has keys of its own, but " + member.label() +
                " is in a failover group, which would replace them. To join that group, empty "
                "`dir`. To restore a group, stop all members, empty their directories, and "
                "restore one member";
    bus.actions->refusal = obstacle_;
  } else if (bus.replication.has_keys && member.report.peers != state.peers_text) {
    obstacle_ = member.label() + " is in a group that has other failover-peers";
  } else if (member.report.knows_master) {
    set_stage(bus, FormingStage::kAccepts, group);
  } else {
    obstacle_ = "The group of " + member.label() + " has no master";
  }
}

void Forming::agree_on_founder(BusContext& bus) {
  const FailoverState& state = bus.failover;
  const FormingStage stage = state.membership.stage;
  Result<const Peer*> chosen = choose_founder(bus);
  const Peer* const founder = chosen.ok() ? *chosen : nullptr;
  obstacle_ = chosen.ok() ? "The group is forming around " + founder->label() : chosen.error();
  if (founder == nullptr || founder->id != bus.myself().id) {
    if (stage == FormingStage::kProposes) set_stage(bus, FormingStage::kSeeks);
    if (founder != nullptr && stage == FormingStage::kSeeks &&
        founder->report.membership.stage == FormingStage::kProposes)
      set_stage(bus, FormingStage::kAccepts, founder->report.membership.group);
    return;
  }
  if (stage == FormingStage::kSeeks)
    return set_stage(bus, FormingStage::kProposes, NodeId(bus.random_id()));
  const NodeId group = state.membership.group;
  NodeIds members;
  for (const Peer& peer : state.peers)
    if (peer.report.membership.group == group) members.push_back(peer.id);
  if (stage == FormingStage::kProposes && members.size() == state.peers.size())
    found_group(bus, group, std::move(members), {});
}

}  // namespace cobnut::cluster
