#include "cluster/runtime/address_table.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "io/connect.h"

namespace cobnut::cluster {
namespace {

// These are the pauses between two look-ups of a name: usually, and while it is being dialed.
constexpr int64_t kNamePauseMs = 2000, kDialedNamePauseMs = 100;

// A socket shows its peer's address without the interface, which a link-local address needs.
bool lacks_interface(const std::string& ip) {
  return ip.starts_with("fe80:") && ip.find('%') == std::string::npos;
}

}  // namespace

std::vector<std::string> AddressTable::addresses_to_dial(const std::string& name) {
  const auto host = hosts_.find(name);
  if (host == hosts_.end()) return {};
  host->second.is_dialed = true;
  return host->second.ips;
}

// A link that has done its own look-up gives the name its first address.
void AddressTable::add_link(const action::Connect& to, const std::string& ip) {
  const auto host = hosts_.find(to.ip);
  if (host == hosts_.end() || !host->second.is_name || ip.empty() || lacks_interface(ip)) return;
  if (host->second.ips.empty()) host->second.ips = {ip};
  links_[to.link] = {to.ip, to.bus_port, ip};
}

std::string AddressTable::address_of(LinkId link) const {
  const auto found = links_.find(link);
  return found == links_.end() ? "" : found->second.ip;
}

std::vector<LinkId> AddressTable::follow(const GroupView& view, int64_t now_ms) {
  update_hosts(view, now_ms);
  const std::vector<const PeerView*> staying = peers_that_stay(view);
  std::vector<LinkId> leaving;
  for (auto& each : links_) {
    NamedLink& link = each.second;
    if (!hosts_.contains(link.name) || resolves_to(link.name, link.ip)) continue;
    const auto is_its_peer = [&](const PeerView* peer) {
      return peer->host == link.name && peer->bus_port == link.bus_port && peer->ip == link.ip;
    };
    if (std::ranges::none_of(staying, is_its_peer)) {
      log::info("failover", "the name {} no longer leads to {}, so the bus connects to it again",
                link.name, link.ip);
      leaving.push_back(each.first);
    } else if (!std::exchange(link.has_warned, true)) {
      log::warning("failover",
                   "the name {} no longer leads to {}, but a member still answers there. The bus "
                   "stays with that member until it stops. Check DNS",
                   link.name, link.ip);
    }
  }
  for (const LinkId link : leaving) links_.erase(link);
  return leaving;
}

void AddressTable::update_hosts(const GroupView& view, int64_t now_ms) {
  std::erase_if(hosts_, [&](const auto& each) {
    return std::ranges::count(view.peers, each.first, &PeerView::host) == 0;
  });
  for (const PeerView& peer : view.peers) {
    if (hosts_.contains(peer.host)) continue;
    hosts_[peer.host] = is_address(peer.host) ? Host{.ips = {peer.host}} : Host{.is_name = true};
  }
  for (input::LookedUp& found : lookups_.take_results()) {
    const auto host = hosts_.find(found.seed.host);
    if (host != hosts_.end() && !found.ips.empty()) host->second.ips = std::move(found.ips);
  }
  for (auto& [name, host] : hosts_) {
    const int64_t pause_ms = host.is_dialed ? kDialedNamePauseMs : kNamePauseMs;
    if (!host.is_name || now_ms - host.looked_up_ms < pause_ms) continue;
    host.looked_up_ms = now_ms;
    host.is_dialed = false;
    lookups_.begin({.host = name});
  }
}

bool AddressTable::resolves_to(const std::string& host, const std::string& ip) const {
  const auto found = hosts_.find(host);
  return found != hosts_.end() && std::ranges::count(found->second.ips, ip) > 0;
}

bool AddressTable::is_outdated(const PeerView& peer) const {
  return !peer.ip.empty() && !resolves_to(peer.host, peer.ip);
}

// Returns true if `other` leads to the server of `peer`, or does so once it follows its name.
bool AddressTable::stands_in_for(const PeerView& other, const PeerView& peer) const {
  if (other.bus_port == peer.bus_port && resolves_to(other.host, peer.ip)) return true;
  return other.id == peer.id && other.is_reachable && !is_outdated(other);
}

// A wrong record must not cut off a member that works. So an entry keeps its outdated address while
// it is the only way to a member. An entry that stays cannot stand in for another one, so the
// search repeats until it finds no more.
std::vector<const PeerView*> AddressTable::peers_that_stay(const GroupView& view) const {
  std::vector<const PeerView*> staying;
  const auto stays = [&](const PeerView& peer) { return std::ranges::count(staying, &peer) > 0; };
  const auto must_stay = [&](const PeerView& peer) {
    return !stays(peer) && is_outdated(peer) && peer.is_member && peer.is_reachable &&
           std::ranges::none_of(view.peers, [&](const PeerView& other) {
             return !stays(other) && stands_in_for(other, peer);
           });
  };
  while (true) {
    const auto found = std::ranges::find_if(view.peers, must_stay);
    if (found == view.peers.end()) return staying;
    staying.push_back(&*found);
  }
}

}  // namespace cobnut::cluster
