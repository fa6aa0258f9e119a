// While import-mode is on, a client that has sent CLIENT IMPORT-SOURCE ON repeats the writes of
// another server. These writes arrive late, so they run as a master's writes do on a replica: no
// key or member counts as expired, and no key gets the TTL of its map. Relative TTLs count from the
// present.
//
// Owner: the thread that holds the shards of the request.
#pragma once

#include <list>

#include "command_api/request.h"
#include "keyspace/scopes.h"

namespace cobnut {

// Suspends expiry and map TTLs for one command of an import client, until its changes are recorded.
// It has no effect on a replica, or if the command names a key that has a store.
class ImportScope {
 public:
  // REQUIRES: the request is admitted, and holds its shards exclusively.
  ImportScope(const Server& server, const Request& request, Keys& keys);

 private:
  void add(Keyspace& keyspace);

  std::list<IgnoreExpiry> stopped_clocks_;
  ModeScope without_map_ttl_{Keyspace::kWithoutMapTtl};
};

}  // namespace cobnut
