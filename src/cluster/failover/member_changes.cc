#include "cluster/failover/member_changes.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "cluster/failover/peer_links.h"
#include "cluster/state/links.h"
#include "cluster/state/membership.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

// Returns true if another server answers at the entry of this node.
bool is_entry_taken(const BusContext& bus, const Node& node) {
  return std::ranges::any_of(bus.failover.peers, [&](const Peer& peer) {
    return peer.is_at(node.address) && peer.answers && peer.id != node.id;
  });
}

// A node keeps its address when another one takes its place there. So the master can tell whom the
// newcomer replaces. The flag kNoAddress only stops the attempts to connect.
void place_at(BusContext& bus, Node& node, const Peer& peer) {
  node.only_votes = peer.report.only_votes;
  if (node.is_connected && !peer.is_at(node.address) && !is_entry_taken(bus, node))
    return;  // Two entries lead to this node.
  if (node.address == peer.address && !node.has(node_flag::kNoAddress)) return;
  if (&node != &bus.myself()) {
    bus.note("Node " + node.label() + " is at " + peer.label());
    close_link(bus, node.outbound);
    node.dialed_ms = kNever;
    bus.tick_at(bus.now_ms);
  }
  node.address = peer.address;
  node.set(node_flag::kNoAddress, false);
  bus.changed();
}

// The option of this node may lack a member, so the address of that comes from another member.
void take_entries(BusContext& bus, const PeerReport& report) {
  for (const auto& [id, entry] : report.entries) {
    Node* const node = bus.members.find(id.bytes());
    if (node == nullptr || !node->address.ip.empty()) continue;
    node->address = bus.address_of(entry.host, entry.bus_port, entry.port);
    bus.changed();
  }
}

// Returns the nodes that the table must have.
NodeIds needed_nodes(const BusContext& bus) {
  NodeIds needed = {bus.myself().head().id};
  if (const Node* const owner = bus.slots.owner(0)) add_once(needed, owner->id);
  for (const NodeIds& list : bus.failover.membership.members.lists)
    for (const NodeId& id : list) add_once(needed, id);
  if (bus.copy.roster != nullptr && bus.copy.roster->replica_set == bus.failover.membership.group)
    for (const NodeId& id : bus.copy.roster->witnesses()) add_once(needed, id);
  for (const Peer& peer : bus.failover.peers) {
    if (!peer.is_listed || !is_reachable(bus, peer) || !is_in_own_group(bus, peer)) continue;
    add_once(needed, peer.id);
    add_once(needed, peer.master);
  }
  return needed;
}

// The lease goes on through a change if it can rest on the answers of this node.
bool has_answered_lately(const BusContext& bus, const NodeId& id) {
  const Node* const node = bus.members.find(id.bytes());
  return node == &bus.myself() ||
         (node != nullptr && bus.since(node->answered_ping_ms) < bus.timeout_ms() / 2);
}

bool has_address_of(const BusContext& bus, const NodeId& id, const Peer& peer) {
  const Node* const node = bus.members.find(id.bytes());
  return node != nullptr && peer.is_at(node->address);
}

// A newcomer takes the place of the member at its address. Without one, it is an addition.
void add_newcomers(const BusContext& bus, NodeIds& members) {
  for (const Peer& peer : bus.failover.peers) {
    if (!peer.answers || !is_in_own_group(bus, peer) || contains(members, peer.id) ||
        !has_answered_lately(bus, peer.id))
      continue;
    const auto is_replaced = [&](const NodeId& id) {
      return id != bus.myself().id && has_address_of(bus, id, peer);
    };
    if (!bus.settings.keeps(Safeguard::kReplacement) && std::ranges::any_of(members, is_replaced))
      continue;
    if (std::erase_if(members, is_replaced) > 0 || (peer.is_listed && peers_agree(bus)))
      members.push_back(peer.id);
  }
}

// Members go only when each entry has one. So those that come are in before the others are out.
void drop_unlisted(const BusContext& bus, NodeIds& members) {
  NodeIds listed = {bus.myself().id};
  for (const Peer& peer : bus.failover.peers) {
    if (!peer.is_listed) continue;
    const auto holder = std::ranges::find_if(members, [&](const NodeId& id) {
      return peer.answers ? peer.id == id : has_address_of(bus, id, peer);
    });
    if (holder == members.end() || !peer.was_tried) return;
    add_once(listed, *holder);
  }
  if (peers_agree(bus) && listed.size() >= kFailoverPeersMin) members = std::move(listed);
}

}  // namespace

bool is_in_own_group(const BusContext& bus, const Peer& peer) {
  return bus.failover.is_formed() && peer.report.membership.is_in(bus.failover.membership.group);
}

Node& node_of_group(BusContext& bus, const NodeId& id) {
  if (Node* const known = bus.members.find(id.bytes())) return *known;
  Node* const node =
      bus.members.add(id.bytes(), node_flag::kReplica | node_flag::kNoAddress, bus.now_ms);
  ASSERT(node != nullptr);  // The messages that name nodes are far too short to fill the table.
  node->replica_set = bus.failover.membership.group;
  node->make = Node::Make::kCobnut;
  bus.changed();
  return *node;
}

void adopt_member_lists(BusContext& bus) {
  ASSERT(bus.failover.is_formed());  // Only a formed group has lists.
  FailoverState& state = bus.failover;
  MemberLists& members = state.membership.members;
  const auto adopt = [&](const MemberLists& shown) {
    if (shown.version <= members.version) return;
    members = shown;
    bus.changed();
  };
  const Roster* const roster = bus.copy.roster.get();
  if (roster != nullptr && roster->replica_set == state.membership.group &&
      roster->version > members.version)
    adopt(MemberLists::of(*roster));
  for (const Peer& peer : state.peers)
    if (is_in_own_group(bus, peer) && bus.settings.keeps(Safeguard::kListsTravel))
      adopt(peer.report.membership.members);
  state.was_member |= members.any_names(bus.myself().id);
}

// A loading node knows no roster, so it cannot tell which nodes that needs.
void update_table(BusContext& bus) {
  ASSERT(bus.failover.is_formed());
  const NodeIds needed = needed_nodes(bus);
  for (const NodeId& id : needed) node_of_group(bus, id);
  for (const Peer& peer : bus.failover.peers) {
    Node* const node = bus.members.find(peer.id.bytes());
    if (!peer.answers || node == nullptr || !is_in_own_group(bus, peer)) continue;
    place_at(bus, *node, peer);
    take_entries(bus, peer.report);
  }
  for (size_t i = bus.members.others().size(); i-- > 0 && !bus.is_loading;) {
    Node& node = *bus.members.others()[i];
    if (contains(needed, node.id)) continue;
    bus.note("Node " + node.label() + " is no member, so this node forgets it");
    remove_node(bus, node);
  }
}

bool peers_agree(const BusContext& bus) {
  return std::ranges::all_of(bus.failover.peers, [&](const Peer& peer) {
    return !peer.is_listed || !peer.answers || peer.report.peers == bus.failover.peers_text;
  });
}

NodeIds wanted_members(const BusContext& bus) {
  const NodeIds& present = bus.failover.membership.members.lists.back();
  NodeIds wanted = present;
  add_once(wanted, bus.myself().id);
  const NodeIds unchanged = wanted;
  add_newcomers(bus, wanted);
  drop_unlisted(bus, wanted);
  const auto answers = [&](const NodeId& id) { return has_answered_lately(bus, id); };
  const auto answering = static_cast<size_t>(std::ranges::count_if(wanted, answers));
  const bool keeps_lease = answering >= majority_of(wanted.size());
  if (!keeps_lease || !is_heard_by_most(bus)) wanted = unchanged;
  ASSERT(contains(wanted, bus.myself().id));  // Only a successor removes a master (rule 8).
  std::sort(wanted.begin(), wanted.end());
  return wanted;
}

size_t backup_count_for(const FailoverSettings& settings, size_t members) {
  return settings.backup_count > 0 ? settings.backup_count : (std::max<size_t>(members, 3) - 1) / 2;
}

}  // namespace cobnut::cluster
