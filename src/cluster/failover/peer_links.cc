#include "cluster/failover/peer_links.h"

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/failover/link_gaps.h"
#include "cluster/state/links.h"
#include "cluster/state/sending.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kQuestionPauseMsMax = 250;
constexpr int64_t kGapMs = 1000;  // from one question to the answer to the next

Peer* peer_at(BusContext& bus, LinkId link) {
  const auto found = std::ranges::find(bus.failover.peers, link, &Peer::link);
  return found == bus.failover.peers.end() ? nullptr : &*found;
}

void ask_peer(BusContext& bus, Peer& peer) {
  peer.is_asked = true;
  peer.attempt_ms = bus.now_ms;
  send_peer_message(bus, peer.link, {PeerMessage::Kind::kQuestion});
}

void dial_peer(BusContext& bus, Peer& peer) {
  peer.link = ++bus.last_link;
  peer.attempt_ms = bus.now_ms;
  bus.actions->connects.push_back({peer.link, peer.entry.host, peer.entry.bus_port});
}

void close_peer_link(BusContext& bus, LinkId link) {
  bus.actions->closes.push_back(link);
  peer_link_closed(bus, link);
}

// The links to the nodes at an entry follow the link of the entry to its new address.
void take_link_address(BusContext& bus, Peer& peer) {
  if (peer.ip == peer.link_ip) return;
  bus.has_changed = true;
  if (std::exchange(peer.ip, peer.link_ip).empty()) return;
  for (const auto& node : bus.members.others()) {
    if (!peer.is_at(node->address)) continue;
    close_link(bus, node->outbound);
    node->dialed_ms = kNever;
    bus.tick_at(bus.now_ms);
  }
}

}  // namespace

Seed entry_of(const BusContext& bus, const NodeAddress& address) {
  return {address.ip, address.first_port(bus.settings.has_tls), address.bus_port};
}

void update_peers(BusContext& bus) {
  FailoverState& state = bus.failover;
  const std::vector<Seed>& listed = bus.settings.failover.peers;
  std::vector<Seed> entries = listed;
  for (const auto& node : bus.members.all()) {
    const auto leads_there = [&](const Seed& entry) {
      return entry.host == node->address.ip && entry.bus_port == node->address.bus_port;
    };
    if (state.is_formed() && !node->address.ip.empty() &&
        std::ranges::none_of(entries, leads_there))
      entries.push_back(entry_of(bus, node->address));
  }
  const auto is_listed = [](const Peer& peer) { return peer.is_listed; };
  if (std::ranges::equal(entries, state.peers, {}, {}, &Peer::entry) &&
      static_cast<size_t>(std::ranges::count_if(state.peers, is_listed)) == listed.size())
    return;

  std::vector<Peer> before = std::exchange(state.peers, {});
  for (const Seed& entry : entries) {
    const auto kept = std::ranges::find(before, entry, &Peer::entry);
    state.peers.push_back(kept != before.end() ? std::exchange(*kept, {}) : Peer{entry});
    state.peers.back().is_listed = state.peers.size() <= listed.size();
  }
  for (const Peer& dropped : before)
    if (dropped.link != 0) bus.actions->closes.push_back(dropped.link);
  std::set<std::string> sorted;
  for (const Seed& entry : listed) sorted.insert(entry_text(entry));
  state.peers_text.clear();
  for (const std::string& entry : sorted) state.peers_text += entry + ",";
}

void maintain_peer_links(BusContext& bus, bool is_urgent) {
  const int64_t usual_ms = std::min(bus.timeout_ms() / 4, kQuestionPauseMsMax);
  for (Peer& peer : bus.failover.peers) {
    const int64_t waited_ms = bus.since(peer.attempt_ms);
    if (peer.link == 0) {
      if (waited_ms >= bus.tick_ms()) dial_peer(bus, peer);
    } else if (peer.is_connected && !peer.is_asked) {
      if (waited_ms >= (is_urgent ? bus.tick_ms() / 2 : usual_ms)) ask_peer(bus, peer);
    } else if (waited_ms > bus.handshake_timeout_ms() / 2) {
      close_peer_link(bus, peer.link);
    }
  }
}

void close_peer_links(BusContext& bus) {
  for (const Peer& peer : bus.failover.peers)
    if (peer.link != 0) close_peer_link(bus, peer.link);
}

void close_links_of_askers(BusContext& bus) {
  std::vector<LinkId> links;
  for (const auto& [link, ends] : bus.links)
    if (ends.node == nullptr) links.push_back(link);
  for (const LinkId link : links) close_link(bus, link);
}

void peer_link_connected(BusContext& bus, const input::Connected& opened) {
  Peer* const peer = peer_at(bus, opened.link);
  if (peer == nullptr) return;
  peer->link_ip = opened.ip;
  peer->is_connected = true;
  ask_peer(bus, *peer);
}

void peer_link_closed(BusContext& bus, LinkId link) {
  Peer* const peer = peer_at(bus, link);
  if (peer == nullptr) return;
  bus.has_changed |= peer->answers;
  peer->link = 0;
  peer->twin.reset();
  peer->is_connected = peer->is_asked = peer->answers = false;
  peer->was_tried = true;
}

// The entry gives the port that is of the bus's kind, because a port may be mapped on the way.
void take_peer_report(BusContext& bus, LinkId link, const BusMessage& header, PeerReport report) {
  Peer* const peer = peer_at(bus, link);
  if (peer == nullptr || !std::exchange(peer->is_asked, false)) return;
  const NodeId id(header.sender), master(header.master.empty() ? header.sender : header.master);
  if (id == bus.myself().id && report.token != bus.settings.failover.token) {
    peer->twin = std::move(report);
    peer->answers = false;
    bus.has_changed = peer->was_tried = true;
    return;
  }
  peer->twin.reset();
  peer->report.offset = report.offset;  // It changes all the time, and can wait for the next tick.
  bus.has_changed |=
      !peer->answers || peer->id != id || peer->master != master || peer->report != report;
  peer->answers = peer->was_tried = true;
  if (bus.since(peer->heard_ms) > kGapMs) peer->steady_ms = bus.now_ms;
  note_gap(bus, *peer, report);
  peer->heard_ms = peer->attempt_ms;
  peer->id = id;
  peer->master = master;
  peer->address =
      bus.address_of(peer->entry.host, peer->entry.bus_port, peer->entry.port, header.other_port);
  peer->report = std::move(report);
  take_link_address(bus, *peer);
}

void send_peer_message(BusContext& bus, LinkId link, const PeerMessage& message) {
  send(bus, link, own_message(bus, MessageType::kModule, write_peer_message(message)));
}

bool is_reachable(const BusContext& bus, const Peer& peer) {
  return bus.since(peer.heard_ms) < bus.timeout_ms();
}

const Peer* peer_with(const BusContext& bus, const NodeId& id) {
  const Peer* newest = nullptr;
  for (const Peer& peer : bus.failover.peers)
    if (peer.id == id && (newest == nullptr || peer.heard_ms > newest->heard_ms)) newest = &peer;
  return newest;
}

}  // namespace cobnut::cluster
