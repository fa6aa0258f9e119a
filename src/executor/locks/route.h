// Finds the shards that a request needs.
#pragma once

#include <span>
#include <vector>

#include "command_api/request.h"
#include "server_state/server.h"

namespace cobnut {

// Computes the list of shards for a request. It reuses its buffers from one request to the next.
class WantedShards {
 public:
  explicit WantedShards(const Server& server);
  // Returns the request's shards in slot order, without duplicates. The result is valid until the
  // next call. REQUIRES: the request is routable(), and its keys are set.
  std::span<Shard* const> of(const Request& request);
  std::span<Shard* const> in_script(const Request& request);  // like of(), for a script's command

 private:
  std::span<Shard* const> find(const Request& request, bool is_inner);

  const Server& server_;
  ShardSet set_;
  std::vector<Shard*> shards_;
};

}  // namespace cobnut
