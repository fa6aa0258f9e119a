#include "cluster/state/seed_search.h"

#include "base/format.h"
#include "cluster/state/membership.h"
#include "cluster/state/sending.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kSearchRoundMs = 1000;
constexpr size_t kProbesMax = 64;     // So many probes may be open at once.
constexpr size_t kHostnamesMax = 16;  // One round looks up at most so many hostnames.

// The walk begins at a random place in the table, so that each node gets its turn.
std::vector<const Node*> lost_nodes(BusContext& bus) {
  std::vector<const Node*> lost;
  for (const auto& node : bus.members.others())
    if (!node->is_connected && !node->has(node_flag::kHandshake)) lost.push_back(node.get());
  if (!lost.empty())
    std::rotate(lost.begin(), lost.begin() + bus.random_below(lost.size()), lost.end());
  return lost;
}

// A node whose address was forgotten has lost its ports too. It likely has those of this node.
void look_up_hostnames(BusContext& bus, const std::vector<const Node*>& lost) {
  size_t count = 0;
  for (const Node* node : lost) {
    if (node->hostname.empty()) continue;
    const NodeAddress& ports = node->address.bus_port != 0 ? node->address : bus.myself().address;
    bus.actions->look_ups.push_back(
        {node->hostname, ports.first_port(bus.settings.has_tls), ports.bus_port});
    if (++count == kHostnamesMax) return;
  }
}

// A lone node with only some slots, such as a restored shard, still waits for a tool.
bool shows_formed_cluster(const BusMessage& pong) {
  const bool has_slots = pong.slots.find_first_not_of('\0') != Bytes::npos;
  const bool lacks_slots = pong.slots.find_first_not_of('\xff') != Bytes::npos;
  return has_slots && !(lacks_slots && pong.is_down && pong.gossip.empty());
}

}  // namespace

// A node with slots is a cluster of its own. If it met another one, one of them would lose keys.
bool SeedSearch::is_new(const BusContext& bus) const {
  return may_join_ && bus.members.others().empty() && !bus.myself().has_slots();
}

void SeedSearch::tick(BusContext& bus) {
  for (auto probe = probes_.begin(); probe != probes_.end();) {
    const bool is_late = bus.since(probe->second.began_ms) > bus.handshake_timeout_ms() / 2;
    if (is_late) bus.actions->closes.push_back(probe->first);
    probe = is_late ? probes_.erase(probe) : std::next(probe);
  }
  const auto is_met = [](const auto& node) { return !node->has(node_flag::kHandshake); };
  if (may_join_ && std::ranges::any_of(bus.members.others(), is_met)) stay_alone();
  if (bus.settings.seeds.empty() || bus.since(round_ms_) < kSearchRoundMs) return;
  if (std::exchange(round_ms_, bus.now_ms) == kNever && is_new(bus))
    bus.note(
        "This node waits for a seed whose cluster is up. To create a cluster, assign its slots "
        "with CLUSTER ADDSLOTSRANGE 0 16383 at one node");
  const std::vector<const Node*> lost = lost_nodes(bus);
  if (lost.empty() && !is_new(bus)) return;
  for (const Seed& seed : bus.settings.seeds) bus.actions->look_ups.push_back(seed);
  look_up_hostnames(bus, lost);
}

bool SeedSearch::needs_probe(const BusContext& bus, const NodeAddress& address) const {
  const auto is_probed = [&](const auto& probe) { return probe.second.address == address; };
  const auto is_linked = [&](const auto& node) {
    return node->is_connected && node->address.ip == address.ip &&
           node->address.bus_port == address.bus_port;
  };
  return std::ranges::none_of(probes_, is_probed) &&
         std::ranges::none_of(bus.members.others(), is_linked);
}

// A name may have more addresses than there may be probes, so each round begins at another one.
void SeedSearch::take(BusContext& bus, const input::LookedUp& found) {
  const size_t first = bus.random_below(UINT32_MAX);
  for (size_t i = 0; i < found.ips.size() && probes_.size() < kProbesMax; i++) {
    const NodeAddress address = bus.address_of(found.ips[(first + i) % found.ips.size()],
                                               found.seed.bus_port, found.seed.port);
    if (!needs_probe(bus, address)) continue;
    probes_[++bus.last_link] = {address, bus.now_ms};
    bus.actions->connects.push_back({bus.last_link, address.ip, address.bus_port, found.seed.host});
  }
}

void SeedSearch::take(BusContext& bus, const input::Connected& connected) const {
  if (!probes_.contains(connected.link)) return;
  const std::string stranger = bus.random_id();
  BusMessage probe = own_message(bus, MessageType::kPing);
  probe.sender = stranger;
  send(bus, connected.link, probe);
}

void SeedSearch::take(BusContext& bus, const input::Received& received) {
  if (received.message == nullptr || received.message->type != MessageType::kPong) return;
  const auto probe = probes_.extract(received.link);
  if (!probe) return;
  bus.actions->closes.push_back(received.link);
  const BusMessage& pong = *received.message;
  const NodeAddress& address = probe.mapped().address;
  has_answer_ = true;
  has_seen_cluster_ |= shows_formed_cluster(pong);
  if (Node* node = bus.members.find(pong.sender)) {
    if (node == &bus.myself() || node->is_connected) return;
    move_node(bus, *node, address_of_sender(bus, pong, address.ip));
  } else if (is_new(bus) && !pong.is_down) {
    bus.note(formatted("Joining the cluster of seed {}:{}", address.ip,
                       address.first_port(bus.settings.has_tls)));
    begin_handshake(bus, address, true);
  }
}

}  // namespace cobnut::cluster
