// Verifies the master's node id. A replica in a cluster accepts data only from the node that it
// follows. The address is not enough, because an empty node may take the address of a master that
// has just died. A full sync from that node would wipe the last copy of the keys.
//
// So the replica learns the id on each replication connection, before PSYNC:
//
//   1. REPLCONF cobnut-node-id ?   Cobnut answers it to every user that may replicate.
//   2. CLUSTER MYID                Other servers answer it if the user has that permission.
//   3. The cluster bus             See id_by_bus().
//
// The functions are pure. Times are monotonic ms.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::replication {

// The REPLCONF option that asks a server for its node id.
constexpr Bytes kNodeIdOption = "cobnut-node-id";

// Returns whether the connected server is the followed node. `reached_id` is that server's node id,
// or nullopt while it is unknown.
constexpr bool may_sync_from(Bytes followed_id, std::optional<Bytes> reached_id) {
  return !followed_id.empty() && reached_id == followed_id;
}

// A reply of the followed master to a ping on the cluster bus.
struct MasterAnswer {
  std::string id;
  std::string host;  // with `port`, the address at which the node serves replicas
  int64_t port = 0;
  int64_t pinged_ms = 0;  // time at which the ping was sent
  // How long the bus had been waiting for a reply from the node, across all of its connections.
  int64_t waited_ms = 0;
};

// A server that has refused to report its node id, and whose connection is still open.
struct UnnamedServer {
  Bytes host;
  int64_t port = 0;
  int64_t refused_ms = 0;
};

// Infers the node id of `server` from a reply on the cluster bus, or returns nullopt. Only one
// process listens at an address. So if a node at that address answers a ping sent after the
// refusal, then `server` is that node, or it has exited and will send no data.
inline std::optional<Bytes> id_by_bus(const UnnamedServer& server, const MasterAnswer& answer) {
  const bool is_there = answer.host == server.host && answer.port == server.port;
  if (!is_there || answer.pinged_ms <= server.refused_ms) return std::nullopt;
  return answer.id;
}

}  // namespace cobnut::replication
