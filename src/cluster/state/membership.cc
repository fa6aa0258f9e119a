#include "cluster/state/membership.h"

#include "base/format.h"
#include "cluster/nodes_text.h"
#include "cluster/state/failure_detector.h"
#include "cluster/state/links.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kClockSkewMsMax = 500;
constexpr uint64_t kBanSecondsMax = INT32_MAX;

bool is_usable(const NodeAddress& address) {
  return !address.ip.empty() && is_host_text(address.ip) && address.bus_port != 0;
}

std::string text_of(const NodeAddress& address) {
  return formatted("{}:{}", address.ip, client_port(address.port, address.tls_port, false));
}

NodeAddress address_of(const BusContext& bus, const Gossip& entry) {
  return bus.address_of(entry.ip, entry.bus_port, entry.port, entry.other_port);
}

// Gives a node in a handshake its real id. Returns nullptr if the table already has that id.
Node* finish_handshake(BusContext& bus, Node& node, const BusMessage& message) {
  if (bus.members.find_any(message.sender) != nullptr) {
    Node* known = bus.members.find(message.sender);
    if (known != nullptr && known != &bus.myself())
      move_node(bus, *known, address_of_sender(bus, message, node.address.ip));
    remove_node(bus, node);
    return nullptr;
  }
  bus.members.rename(node, message.sender);
  node.flags = 0;
  node.address.set_ports(bus.settings.has_tls, message.port, message.other_port);
  bus.note("Met node " + node.label() + " at " + text_of(node.address));
  bus.changed();
  bus.announces = true;
  return &node;
}

Node* identify_callee(BusContext& bus, Node& node, const BusMessage& message) {
  if (node.has(node_flag::kHandshake))
    return message.type == MessageType::kPong ? finish_handshake(bus, node, message) : nullptr;
  if (node.id.bytes() == message.sender) return &node;
  bus.warn("PONG contains mismatching sender ID: " + text_of(node.address) +
           " no longer belongs to node " + node.label());
  // A member keeps its address, so that the master can tell whom the newcomer there replaces.
  if (bus.rules.admits_by_gossip) node.address = {};
  node.set(node_flag::kNoAddress, true);
  close_link(bus, node.outbound);
  bus.changed();
  return nullptr;
}

void learn_own_ip(BusContext& bus, const std::string& ip) {
  if (!bus.rules.admits_by_gossip || !bus.settings.announced_ip.empty() || ip.empty() ||
      !is_host_text(ip))
    return;
  bus.has_learned_ip = true;
  if (std::exchange(bus.myself().address.ip, ip) != ip) bus.changed();
}

Node* identify_caller(BusContext& bus, LinkId link, const BusMessage& message) {
  const LinkEnds& ends = bus.links.at(link);
  Node* sender = bus.members.find(message.sender);
  if (ends.node != nullptr && ends.node != sender) {
    close_link(bus, link);
    return nullptr;
  }
  const bool is_meet = message.type == MessageType::kMeet;
  if (is_meet || !bus.has_learned_ip) learn_own_ip(bus, ends.own_ip);
  if (sender == &bus.myself()) return nullptr;
  const NodeAddress address = address_of_sender(bus, message, ends.peer_ip);
  if (sender != nullptr) {
    if (ends.node == nullptr) adopt_link(bus, link, *sender);
    if (is_heartbeat(message.type)) move_node(bus, *sender, address);
  } else if (is_meet && bus.rules.admits_by_gossip && is_usable(address) &&
             begin_handshake(bus, address, false)) {
    take_gossip(bus, nullptr, message);
  }
  return sender;
}

void add_by_gossip(BusContext& bus, const Gossip& entry) {
  const NodeAddress address = address_of(bus, entry);
  if ((entry.flags & node_flag::kNoAddress) != 0 || !is_usable(address) ||
      bus.members.is_banned(entry.id))
    return;
  const bool is_replica = (entry.flags & node_flag::kReplica) != 0;
  Node* node =
      bus.members.add(entry.id, is_replica ? node_flag::kReplica : node_flag::kMaster, bus.now_ms);
  if (node == nullptr) return;
  node->address = address;
  bus.changed();
}

void update_by_gossip(BusContext& bus, const Node& sender, Node& node, const Gossip& entry) {
  const bool is_failing = (entry.flags & (node_flag::kSuspected | node_flag::kFailed)) != 0;
  take_report(bus, sender, node, is_failing);
  if (is_failing || (entry.flags & node_flag::kNoAddress) != 0) return;
  if (node.is_failing()) {
    move_node(bus, node, address_of(bus, entry));
  } else if (node.awaited_ms == kNever && node.reports.empty() && entry.pong_received_s != 0) {
    const int64_t age_ms = bus.unix_ms - int64_t{entry.pong_received_s} * 1000;
    if (age_ms >= -kClockSkewMsMax) node.pong_ms = std::max(node.pong_ms, bus.now_ms - age_ms);
  }
}

// Returns the text of an extension, or an empty text if the message has no such extension.
Bytes extension_text(const BusMessage& message, ExtensionType type) {
  for (const Extension& extension : message.extensions)
    if (extension.type == type) return before_zero(extension.data);
  return {};
}

void update_text(BusContext& bus, std::string& field, Bytes text) {
  if (field == text) return;
  field = text;
  bus.changed();
}

void take_ban(BusContext& bus, const Node& sender, Bytes data) {
  const std::optional<Forgotten> forgotten = read_forgotten(data);
  Node* node = forgotten ? bus.members.find(forgotten->id) : nullptr;
  if (node == nullptr || node == &sender || node == &bus.myself() || node == bus.myself().master)
    return;
  forget_node(bus, *node, forgotten->seconds);
}

}  // namespace

NodeAddress address_of_sender(const BusContext& bus, const BusMessage& message, Bytes socket_ip) {
  return bus.address_of(message.ip.empty() ? socket_ip : message.ip, message.bus_port, message.port,
                        message.other_port);
}

void move_node(BusContext& bus, Node& node, const NodeAddress& address) {
  if (!bus.rules.admits_by_gossip || address == node.address || !is_usable(address)) return;
  bus.note("Node " + node.label() + " has the new address " + text_of(address));
  node.address = address;
  node.set(node_flag::kNoAddress, false);
  close_link(bus, node.outbound);
  bus.changed();
}

bool begin_handshake(BusContext& bus, const NodeAddress& address, bool sends_meet) {
  for (const auto& node : bus.members.others())
    if (node->has(node_flag::kHandshake) && node->address == address) return true;
  Node* node = bus.members.add(bus.random_id(), node_flag::kHandshake, bus.now_ms);
  if (node == nullptr) return false;
  node->set(node_flag::kToBeMet, sends_meet);
  node->address = address;
  bus.changed_view();
  bus.tick_at(bus.now_ms);
  return true;
}

void drop_old_handshakes(BusContext& bus) {
  for (size_t i = bus.members.others().size(); i-- > 0;) {
    Node& node = *bus.members.others()[i];
    if (!node.has(node_flag::kHandshake) || bus.since(node.added_ms) <= bus.handshake_timeout_ms())
      continue;
    bus.warn(formatted("The handshake with {} timed out: no node answers on bus port {}",
                       text_of(node.address), node.address.bus_port));
    remove_node(bus, node);
  }
}

void remove_node(BusContext& bus, Node& node) {
  close_link(bus, node.outbound);
  close_link(bus, node.inbound);
  // With backups an open slot stays open, because the node's replica set has the keys that were
  // sent.
  for (const auto& other : bus.members.others()) {
    if (bus.copy.is_ruled && other.get() != &node && other->head().replica_set == node.replica_set)
      bus.slots.redirect_open_slots(node, other.get());
  }
  bus.slots.hand_over(node, nullptr);
  bus.members.remove(node);
  bus.changed();
}

void forget_node(BusContext& bus, Node& node, uint64_t seconds) {
  bus.note("Forgetting node " + node.label());
  bus.members.ban(node.id,
                  bus.now_ms + static_cast<int64_t>(std::min(seconds, kBanSecondsMax)) * 1000);
  remove_node(bus, node);
}

Node* identify_sender(BusContext& bus, LinkId link, const BusMessage& message) {
  Node* node = bus.links.at(link).node;
  return node != nullptr && node->outbound == link ? identify_callee(bus, *node, message)
                                                   : identify_caller(bus, link, message);
}

void take_gossip(BusContext& bus, const Node* sender, const BusMessage& message) {
  for (const Gossip& entry : message.gossip) {
    Node* node = bus.members.find(entry.id);
    if (node == nullptr) {
      if (bus.rules.admits_by_gossip) add_by_gossip(bus, entry);
    } else if (sender != nullptr && node != sender && node != &bus.myself()) {
      update_by_gossip(bus, *sender, *node, entry);
    }
  }
}

void take_extensions(BusContext& bus, Node& sender, const BusMessage& message) {
  sender.takes_extensions = sender_takes_extensions(message);
  // A node that sets the flag and sends nothing does not know yet what this node can read.
  if (message.extensions.empty() && (message.message_flags & message_flag::kExtensions) != 0)
    return;
  const Bytes hostname = extension_text(message, ExtensionType::kHostname);
  if (is_host_text(hostname)) update_text(bus, sender.hostname, hostname);

  const Bytes replica_set = extension_text(message, ExtensionType::kReplicaSetId);
  if (!is_node_id(replica_set)) return;
  if (sender.master == nullptr && sender.replica_set.bytes() != replica_set) bus.changed();
  sender.replica_set = NodeId(replica_set);
  const Bytes name = extension_text(message, ExtensionType::kNodeName);
  if (is_name_text(name)) update_text(bus, sender.name, name);
  for (const Extension& extension : message.extensions)
    if (extension.type == ExtensionType::kForgotten) take_ban(bus, sender, extension.data);
}

// A node announces each change on its own link, and a PONG on the other link may be older. So that
// one counts only until the node's own link has brought the maps.
void take_followed_maps(BusContext& bus, Node& sender, LinkId link, const BusMessage& message) {
  if (extension_text(message, ExtensionType::kReplicaSetId).empty()) return;
  if (link == sender.inbound) sender.maps_link = link;
  if (link != sender.inbound && sender.inbound != 0 && sender.maps_link == sender.inbound) return;
  std::vector<FollowedMap> maps;
  for (const Extension& extension : message.extensions) {
    if (extension.type == ExtensionType::kFollowedMaps) maps = read_followed_maps(extension.data);
  }
  if (std::exchange(sender.followed_maps, maps) != maps) bus.changed_view();
}

bool lacks_followed_maps(const BusContext& bus) {
  const auto is_lacked = [&](const FollowedMap& map) {
    return !map.is_among(bus.myself().followed_maps);
  };
  return std::ranges::any_of(bus.members.others(), [&](const auto& node) {
    return node->has_slots() && std::ranges::any_of(node->followed_maps, is_lacked);
  });
}

// Redis 7.0 sets the flag only together with a hostname, and never sends a replica set's id.
bool sender_takes_extensions(const BusMessage& message) {
  if (message.is_cobnut || !extension_text(message, ExtensionType::kReplicaSetId).empty())
    return true;
  return (message.message_flags & message_flag::kExtensions) != 0 &&
         extension_text(message, ExtensionType::kHostname).empty();
}

}  // namespace cobnut::cluster
