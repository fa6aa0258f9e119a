// migrate() moves keys to another server, for MIGRATE. No shard and no loop waits for the network:
//
//   1. It connects and logs in.
//   2. It closes the slots of the keys, so commands that could change them wait (I23).
//   3. It serializes a batch of keys with their shard held, sends RESTORE for each, and reads the
//      replies. It repeats that until all are sent. Cold values are loaded before their batch.
//   4. It removes the keys for which the target has said OK. All others stay.
//   5. It opens the slots.
//
// It runs on the thread of KeyMigrator.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "io/connect.h"
#include "peer/login.h"

namespace cobnut {

class BlockingLink;
struct Server;

struct KeyMigration {
  enum class IfExists : uint8_t {  // what happens if the target already has the key
    kFails,
    kReplaces,
    kKeepsTarget,  // the target's key is newer, so it stays and the local one is removed
  };

  ConnectOptions to;
  Login login;
  int db = 0;
  int64_t target_db = 0;
  std::vector<std::string> keys;
  bool copies = false;  // the keys also stay here
  IfExists if_exists = IfExists::kFails;
  uint64_t role_epoch = 0;  // ReplicationState::role_epoch when it was requested
};

struct KeyMigrationResult {
  bool had_keys = true;
  std::string error;  // the first error as the text of a reply, or empty after a success
};

// REQUIRES: the calling thread is not an event loop, and no other key migration runs.
KeyMigrationResult migrate(Server& server, const KeyMigration& migration, BlockingLink& link);

}  // namespace cobnut
