// A replica in a cluster takes data only from the node id that it follows. An address does not say
// who listens there: an empty node may take the address of a master that has just died, and a full
// sync from it would wipe the last copy of the keys.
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

constexpr Bytes kNodeIdOption = "cobnut-node-id";  // an option of REPLCONF

// `reached_id`: nothing while the replica does not know whom it has reached.
constexpr bool may_sync_from(Bytes followed_id, std::optional<Bytes> reached_id) {
  return !followed_id.empty() && reached_id == followed_id;
}

// The followed node has answered a ping on the cluster bus.
struct MasterAnswer {
  std::string id;
  std::string host;  // with the port: where the node serves replicas
  int64_t port = 0;
  int64_t pinged_ms = 0;  // when the ping left
  int64_t waited_ms = 0;  // for how long the bus had waited for an answer, over all of its links
};

// A server that has refused to tell its id, and whose connection is still open.
struct UnnamedServer {
  Bytes host;
  int64_t port = 0;
  int64_t refused_ms = 0;
};

// Only one process listens at an address. If a node answers from there to a ping that left after
// the refusal, then the server that refused is that node, or it has ended and sends no data.
inline std::optional<Bytes> id_by_bus(const UnnamedServer& server, const MasterAnswer& answer) {
  const bool is_there = answer.host == server.host && answer.port == server.port;
  if (!is_there || answer.pinged_ms <= server.refused_ms) return std::nullopt;
  return answer.id;
}

}  // namespace cobnut::replication
