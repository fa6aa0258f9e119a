#include "cluster/state/links.h"

#include "cluster/state/sending.h"

namespace cobnut::cluster {
namespace {

constexpr size_t kDialsPerTickMin = 32;
constexpr int64_t kRedialMsMax = 1000;
constexpr int kRandomPingChoices = 5;
constexpr size_t kFewVoters = 32;  // so many can afford to ping each other twice as often
// A silence counts from the first unanswered ping, so this is added to each failover of a group.
constexpr int64_t kMasterPingMs = 250;

// The longer a node is silent, the rarer are the attempts.
bool is_time_to_dial(const BusContext& bus, const Node& node) {
  const int64_t silent_ms = bus.since(std::max(node.heard_ms, node.awaited_ms));
  const int64_t pause_ms = std::min({silent_ms / 4, bus.timeout_ms() / 4, kRedialMsMax});
  return !node.has(node_flag::kNoAddress) &&
         bus.since(node.dialed_ms) >= std::max(pause_ms, bus.tick_ms());
}

void dial(BusContext& bus, Node& node) {
  node.outbound = ++bus.last_link;
  node.dialed_ms = bus.now_ms;
  bus.links[node.outbound].node = &node;
  action::Connect to = {node.outbound, node.address.ip, node.address.bus_port};
  if (std::string ip = bus.failover.ip_of(node.address); !ip.empty())
    to.seed_host = std::exchange(to.ip, std::move(ip));
  bus.actions->connects.push_back(std::move(to));
}

// The fault may be the link's, so a new link gets its chance before the node is suspected.
bool is_stuck(const BusContext& bus, const Node& node) {
  const int64_t asked_ms = node.is_connected ? node.ping_ms : node.dialed_ms;
  if (asked_ms == kNever) return false;
  const int64_t patience_ms = bus.handshake_timeout_ms();
  return bus.since(std::max(asked_ms, node.heard_ms)) > patience_ms / 2 ||
         bus.since(asked_ms) > patience_ms;
}

bool is_time_to_ping(const BusContext& bus, const Node& node) {
  const int64_t half_ms = bus.timeout_ms() / 2;
  const int64_t chosen_ms = bus.settings.ping_interval_ms;
  if (bus.since(node.pong_ms) > (chosen_ms > 0 ? chosen_ms : half_ms)) return true;
  if (bus.replication.wants_master_pinged && &node == bus.myself().master) return true;

  // Gossip does not tell a replica its rank, and does not renew a master's lease.
  const Node& myself = bus.myself();
  const int64_t age_ms = bus.since(node.answered_ping_ms);
  if (bus.rules.members_vote && &node == myself.master && age_ms >= kMasterPingMs) return true;
  if (&node.head() == &myself.head() || !node.knows_us || bus.rules.members_vote)
    return age_ms >= half_ms / 2;
  if (!node.has_slots() || !myself.has_slots()) return false;
  return age_ms >= (bus.slots.owners() <= kFewVoters ? half_ms / 2 : half_ms - bus.tick_ms());
}

}  // namespace

void link_connected(BusContext& bus, LinkId link) {
  const auto found = bus.links.find(link);
  if (found == bus.links.end()) return;
  Node& node = *found->second.node;
  node.is_connected = true;
  ping(bus, node);
}

void link_closed(BusContext& bus, LinkId link) {
  const auto closed = bus.links.extract(link);
  Node* node = closed ? closed.mapped().node : nullptr;
  if (node == nullptr) return;
  if (node->inbound == link) {
    node->inbound = 0;
    return;
  }
  node->outbound = 0;
  node->is_connected = false;
  node->ping_ms = kNever;
  if (node->awaited_ms == kNever) node->awaited_ms = bus.now_ms;
}

void close_link(BusContext& bus, LinkId link) {
  if (link == 0) return;
  link_closed(bus, link);
  bus.actions->closes.push_back(link);
}

void adopt_link(BusContext& bus, LinkId link, Node& node) {
  close_link(bus, node.inbound);
  bus.links.at(link).node = &node;
  node.inbound = link;
  node.called_ms = bus.now_ms;
  node.knows_us = true;
  if (node.outbound == 0) bus.tick_at(bus.now_ms + 1);
}

void hear(const BusContext& bus, Node& node, LinkId link) {
  node.heard_ms = bus.now_ms;
  if (link != node.outbound) node.heard_inbound_ms = bus.now_ms;
}

void maintain_links(BusContext& bus) {
  if (bus.failover.identity.is_hidden()) return;
  // Many links are opened over half of the node timeout, not at once.
  size_t dials = kDialsPerTickMin + bus.members.all().size() * 2 * bus.tick_ms() / bus.timeout_ms();
  for (const auto& entry : bus.members.others()) {
    Node& node = *entry;
    if (node.outbound != 0 && is_stuck(bus, node)) close_link(bus, node.outbound);
    if (node.outbound != 0) {
      if (is_time_to_ping(bus, node)) ping(bus, node);
      continue;
    }
    if (node.awaited_ms == kNever) node.awaited_ms = bus.now_ms;
    if (dials == 0 || !is_time_to_dial(bus, node)) continue;
    dials--;
    dial(bus, node);
  }
}

void ping_at_random(BusContext& bus) {
  const Members::Nodes others = bus.members.others();
  if (others.empty() || !bus.settings.pings_at_random) return;
  Node* oldest = nullptr;
  for (int i = 0; i < kRandomPingChoices; i++) {
    Node& node = *others[bus.random_below(others.size())];
    if (!node.is_connected || node.ping_ms != kNever) continue;
    if (oldest == nullptr || node.pong_ms < oldest->pong_ms) oldest = &node;
  }
  if (oldest != nullptr) ping(bus, *oldest);
}

}  // namespace cobnut::cluster
