#include "cluster/state/sending.h"

#include <map>
#include <memory>

namespace cobnut::cluster {
namespace {

using Frame = std::shared_ptr<const std::string>;

// A heartbeat gossips about a tenth of all nodes, but at least about this many.
constexpr size_t kGossipMin = 3;
// A PONG to all nodes gossips about more, so that the nodes of a new cluster find each other in one
// round.
constexpr size_t kNewsGossipMin = 32;

Frame frame_of(const BusMessage& message) {
  return std::make_shared<const std::string>(write_message(message));
}

bool is_publication(MessageType type) {
  return type == MessageType::kPublish || type == MessageType::kPublishShard;
}

void post(BusContext& bus, LinkId link, MessageType type, Frame frame) {
  bus.sent[static_cast<size_t>(type)]++;
  bus.actions->sends.push_back({link, std::move(frame), is_publication(type)});
}

// Nobody repeats a publication. So it waits in a link that is still opening, as in Redis.
bool takes_publications(const Node& node) {
  return node.outbound != 0 && !node.has(node_flag::kHandshake);
}

bool is_listening(const Node& node) {
  return node.is_connected && !node.has(node_flag::kHandshake);
}

Gossip gossip_about(const BusContext& bus, const Node& node) {
  return {.id = node.id.bytes(),
          .ping_sent_s = static_cast<uint32_t>(bus.to_unix_ms(node.awaited_ms) / 1000),
          .pong_received_s = static_cast<uint32_t>(bus.to_unix_ms(node.pong_ms) / 1000),
          .ip = node.address.ip,
          .port = node.address.first_port(bus.settings.has_tls),
          .bus_port = node.address.bus_port,
          .flags = node.flags,
          .other_port = node.address.other_port(bus.settings.has_tls)};
}

// Takes a run of nodes from a random place in the table, and all that are failing.
std::vector<Gossip> choose_gossip(BusContext& bus, size_t at_least) {
  const Members::Nodes others = bus.members.others();
  const size_t wanted = std::max(at_least, others.size() / 10);
  std::vector<Gossip> gossip;
  gossip.reserve(wanted + bus.members.failing().size());
  const size_t first = bus.random_below(UINT32_MAX);
  for (size_t i = 0; i < others.size() && gossip.size() < wanted; i++) {
    const Node& node = *others[(first + i) % others.size()];
    if (node.is_failing() || node.has(node_flag::kHandshake | node_flag::kNoAddress)) continue;
    if (node.is_connected || node.has_slots()) gossip.push_back(gossip_about(bus, node));
  }
  for (const Node* node : bus.members.failing()) gossip.push_back(gossip_about(bus, *node));
  return gossip;
}

Bytes with_zero(const std::string& text) { return {text.c_str(), text.size() + 1}; }

Frame heartbeat(BusContext& bus, MessageType type, Extensions known, size_t gossip_min,
                bool disowns = false) {
  const Node& myself = bus.myself();
  BusMessage message = own_message(bus, type);
  message.disowns = disowns;
  message.gossip = choose_gossip(bus, gossip_min);
  std::vector<Extension>& extensions = message.extensions;
  if (!myself.hostname.empty())
    extensions.push_back({ExtensionType::kHostname, with_zero(myself.hostname)});
  if (known == Extensions::kOfRedis7) return frame_of(message);

  if (!myself.name.empty())
    extensions.push_back({ExtensionType::kNodeName, with_zero(myself.name)});
  std::vector<std::string> bans;
  for (const auto& [id, until_ms] : bus.members.bans()) {
    const int64_t seconds = (until_ms - bus.now_ms) / 1000;
    if (seconds > 0) bans.push_back(write_forgotten({id.bytes(), static_cast<uint64_t>(seconds)}));
  }
  for (const std::string& ban : bans) extensions.push_back({ExtensionType::kForgotten, ban});
  extensions.push_back({ExtensionType::kReplicaSetId, myself.head().replica_set.bytes()});
  const std::string maps = write_followed_maps(myself.followed_maps);
  if (known == Extensions::kOfCobnut && !maps.empty())
    extensions.push_back({ExtensionType::kFollowedMaps, maps});
  return frame_of(message);
}

}  // namespace

BusMessage own_message(BusContext& bus, MessageType type, Bytes data) {
  const Node& myself = bus.myself();
  return {
      .type = type,
      .sender = myself.id.bytes(),
      .master = myself.master != nullptr ? myself.master->id.bytes() : Bytes(),
      .ip = bus.settings.announced_ip,
      .port = myself.address.first_port(bus.settings.has_tls),
      .bus_port = myself.address.bus_port,
      .other_port = myself.address.other_port(bus.settings.has_tls),
      .current_epoch = bus.current_epoch,
      .config_epoch = myself.head().config_epoch,
      .offset = bus.paused_offset.value_or(bus.replication.offset),
      .slots = bus.slots.claim_of(myself.head()),
      .flags = myself.flags,
      .message_flags = static_cast<uint8_t>((bus.paused_offset ? message_flag::kPaused : 0) |
                                            (is_heartbeat(type) ? message_flag::kExtensions : 0)),
      .is_down = bus.is_down,
      .lacks_data = myself.is_master() ? myself.lacks_data : !bus.replication.has_keys,
      .syncs = bus.replication.syncs,
      .scaling_flags = myself.scaling_flags,
      .backup_count = myself.backup_count,
      .zone = myself.zone,
      .data = data};
}

void send(BusContext& bus, LinkId link, const BusMessage& message) {
  post(bus, link, message.type, frame_of(message));
}

void send(BusContext& bus, const Node& to, const BusMessage& message) {
  if (to.is_connected) send(bus, to.outbound, message);
}

void broadcast(BusContext& bus, const BusMessage& message) {
  Frame frame;
  for (const auto& node : bus.members.others()) {
    if (!(is_publication(message.type) ? takes_publications(*node) : is_listening(*node))) continue;
    if (message.type == MessageType::kPublishShard && &node->head() != &bus.myself().head())
      continue;
    if (!frame) frame = frame_of(message);
    post(bus, node->outbound, message.type, frame);
  }
}

void ping(BusContext& bus, Node& node) {
  if (!node.is_connected || node.ping_ms != kNever) return;
  node.ping_ms = bus.now_ms;
  if (node.awaited_ms == kNever) node.awaited_ms = bus.now_ms;
  // A node that answers but never calls has missed its side of the handshake.
  const bool has_missed_us =
      !node.knows_us && node.answered_ping_ms - node.added_ms > bus.handshake_timeout_ms();
  const MessageType type =
      node.has(node_flag::kToBeMet) || has_missed_us ? MessageType::kMeet : MessageType::kPing;
  post(bus, node.outbound, type, heartbeat(bus, type, extensions_for(node), kGossipMin));
}

void pong(BusContext& bus, LinkId link, Extensions known, bool disowns) {
  post(bus, link, MessageType::kPong,
       heartbeat(bus, MessageType::kPong, known, kGossipMin, disowns));
}

void pong_to_all(BusContext& bus) {
  std::map<Extensions, Frame> frames;
  for (const auto& node : bus.members.others()) {
    if (!is_listening(*node)) continue;
    // Without such maps, Cobnut nodes get the same frame as the others.
    const Extensions known = bus.myself().followed_maps.empty()
                                 ? extensions_for(node->takes_extensions, false)
                                 : extensions_for(*node);
    Frame& frame = frames[known];
    if (!frame) frame = heartbeat(bus, MessageType::kPong, known, kNewsGossipMin);
    post(bus, node->outbound, MessageType::kPong, frame);
  }
}

}  // namespace cobnut::cluster
