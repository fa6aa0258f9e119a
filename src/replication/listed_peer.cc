#include "replication/listed_peer.h"

#include <utility>

#include "base/clock.h"
#include "command_api/table.h"
#include "io/sockets.h"

namespace cobnut::replication {

ListedPeer::ListedPeer(Clients& clients, ClientInfo::Peer kind, int fd)
    : clients_(clients), info_(std::make_shared<ClientInfo>()) {
  info_->id = clients.next_id();
  SocketAddresses ends = peer_of(fd, false);
  info_->address = std::move(ends.address);
  info_->local_address = std::move(ends.local_address);
  info_->fd = fd;
  info_->connected_ms = monotonic_clock_ms();
  info_->peer = kind;
  show_activity(info_->connected_ms);
  clients.add(info_);
}

ListedPeer::~ListedPeer() { clients_.remove(info_->id); }

void ListedPeer::show_activity(int64_t heard_ms) {
  info_->last_active_ms.store(heard_ms, std::memory_order_relaxed);
}

void ListedPeer::show_command(Bytes name) {
  info_->last_command.store(command_table().find_by_either_name(name), std::memory_order_relaxed);
}

}  // namespace cobnut::replication
