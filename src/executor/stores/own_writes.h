// Limits the life of what clients write into followed maps, since no report of the store may come
// to correct it. In a map that loads, a written key without an outbox entry leaves when its request
// ends (rule F6 of src/store/FOLLOW.md). In a map that the application fills, the follower is told
// (F5).
//
// It goes by the keys that a command names, and needs no record of changes. So the hits of a map
// that only reads do not pay for one. Owner: the thread that holds the shards of the request.
#pragma once

#include <cstdint>
#include <vector>

#include "command_api/request.h"
#include "server_state/server.h"

namespace cobnut {

class OwnWrites {
 public:
  OwnWrites(Server& server, Keys& keys) : server_(server), keys_(keys) {}

  void begin_command(const Request& request);
  // `is_inner`: EXEC or a script has called it. Its keys then stay until that ends.
  void end_command(const Request& request, bool is_inner);

 private:
  struct Target {
    Key key;
    uint64_t shard_changes_before;
  };

  void drop_written(Shard& shard);

  Server& server_;
  Keys& keys_;
  std::vector<Target> targets_;
};

}  // namespace cobnut
