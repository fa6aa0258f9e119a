// SpareConnections keeps room for the replicas of a failover group when clients have used up
// maxclients. Clients reconnect just when replicas do, which is after a failover.
//
// A connection beyond the limit may show its first request. It stays only if that is the greeting
// of a node (server_state/node_login.h), and must then soon become a replication link. The greeting
// grants no permission. Any other connection gets the usual refusal, and none of its commands runs.
//
// Owner: the first loop's thread, which also serves these connections.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "clients/clients.h"

namespace cobnut {

class LoopThread;

class SpareConnections {
 public:
  // Returns how many of the loop's connections are spare ones.
  size_t count();
  // Turns the oldest one away if there are many. Returns false if no further one fits.
  bool make_room();
  void add(LoopThread& loop, std::shared_ptr<ClientInfo> client);  // takes client->fd
  void tick();

 private:
  std::vector<std::shared_ptr<ClientInfo>> clients_;  // the oldest first
};

}  // namespace cobnut
