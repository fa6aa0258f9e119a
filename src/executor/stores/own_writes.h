// Limits how long a client's write stays in a map that follows changes in its store, because the
// store may never report a change that corrects it. In a map that loads missing keys, a written key
// without an outbox entry is removed when its request ends (rule F6 of src/store/FOLLOW.md). A
// mirror undoes the write instead (F16). In a map that the application fills, the key is reported
// to the store's follower (F5).
//
// It uses the keys that a command names, and needs no record of changes. So cache hits in a
// read-only map do not pay for recording. Owner: the thread that holds the shards of the request.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "command_api/request.h"
#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut {

class OwnWrites {
 public:
  OwnWrites(Server& server, Keys& keys) : server_(server), keys_(keys) {}

  void begin_command(const Request& request);
  // `is_inner` is true if EXEC or a script called the command. The written keys then stay until
  // that EXEC or script ends.
  void end_command(const Request& request, bool is_inner);

 private:
  struct Target {
    Key key;
    uint64_t shard_changes_before;
    std::optional<StoreRow> row_before;  // only in a mirror
    bool was_stored = false;             // The store had that row.
  };

  void expect_removals(bool expects);
  void remove_ttl(const Store& store, const Key& key);
  void drop_written(Shard& shard);

  Server& server_;
  Keys& keys_;
  std::vector<Target> targets_;
};

}  // namespace cobnut
