#include "net/master_port/forwarded_clients.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/text.h"
#include "net/master_port/preface.h"

namespace cobnut::master_port {

void ForwardedClients::add(std::string route, const std::shared_ptr<ClientInfo>& client) {
  if (entries_.size() > 2 * pruned_size_) {
    std::erase_if(entries_, [](const Entry& each) { return each.client.expired(); });
    pruned_size_ = entries_.size();
  }
  entries_.push_back({std::move(route), client});
}

bool ForwardedClients::dismiss_routes(Bytes prefix) {
  bool has_dismissed = false;
  for (const Entry& each : entries_) {
    if (!each.route.starts_with(prefix)) continue;
    const std::shared_ptr<ClientInfo> client = each.client.lock();
    if (client == nullptr) continue;
    client->dismiss();
    has_dismissed = true;
  }
  return has_dismissed;
}

bool ForwardedClients::dismiss_lost(const GroupView& before, const GroupView& after) {
  bool has_dismissed = false;
  for (const PeerView& peer : before.peers) {
    const auto is_still_there = [&](const PeerView& now) {
      return now.is_reachable && now.token == peer.token;
    };
    if (!peer.is_reachable || std::ranges::any_of(after.peers, is_still_there)) continue;
    if (!dismiss_routes(route_prefix(peer.token))) continue;
    log::info("net", "the member {} port {} is gone, so the clients that it forwarded are closed",
              printable(peer.host), peer.port_for(false));
    has_dismissed = true;
  }
  return has_dismissed;
}

}  // namespace cobnut::master_port
