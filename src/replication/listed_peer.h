// Registers a replica or the master as a client, so that CLIENT LIST shows the connection and
// CLIENT KILL can close it. Owner: the replication thread.
#pragma once

#include <cstdint>
#include <memory>

#include "clients/clients.h"
#include "server_state/users.h"

namespace cobnut::replication {

class ListedPeer {
 public:
  ListedPeer(Clients& clients, ClientInfo::Peer kind, int fd);  // it does not own the socket
  ~ListedPeer();
  ListedPeer(const ListedPeer&) = delete;
  ListedPeer& operator=(const ListedPeer&) = delete;

  std::shared_ptr<const ClientInfo> info() const { return info_; }
  bool is_killed() const { return info_->is_killed(); }
  void belongs_to(Users& users, Bytes user) { users.adopt(*info_, user); }
  void show_activity(int64_t heard_ms);  // the monotonic time at which the peer last sent something
  void show_command(Bytes name);

 private:
  Clients& clients_;
  const std::shared_ptr<ClientInfo> info_;
};

}  // namespace cobnut::replication
