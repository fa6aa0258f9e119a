// Finds the shards that a request needs.
#pragma once

#include <span>
#include <vector>

#include "command_api/request.h"
#include "server_state/server.h"

namespace cobnut {

// It keeps its memory from one request to the next.
class WantedShards {
 public:
  explicit WantedShards(const Server& server);
  // In slot order, each once. Valid until the next call. REQUIRES: the request is routable, and has
  // its keys.
  std::span<Shard* const> of(const Request& request);
  std::span<Shard* const> in_script(const Request& request);  // the same for a script's command

 private:
  std::span<Shard* const> find(const Request& request, bool is_inner);

  const Server& server_;
  ShardSet set_;
  std::vector<Shard*> shards_;
};

}  // namespace cobnut
