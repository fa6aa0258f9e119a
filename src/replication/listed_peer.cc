#include "replication/listed_peer.h"

#include "base/clock.h"

namespace cobnut::replication {

ListedPeer::ListedPeer(Clients& clients, ClientInfo::Peer kind, const std::string& address)
    : clients_(clients), info_(std::make_shared<ClientInfo>()) {
  info_->id = clients.next_id();
  info_->address = address;
  info_->connected_ms = monotonic_clock_ms();
  info_->peer = kind;
  info_->last_active_ms.store(info_->connected_ms, std::memory_order_relaxed);
  clients.add(info_);
}

ListedPeer::~ListedPeer() { clients_.remove(info_->id); }

}  // namespace cobnut::replication
