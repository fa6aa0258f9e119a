// Moves some keys to another server, while no shard and no loop waits for the network:
//
//   1. It connects and logs in.
//   2. It closes the slots of the keys, so that nobody changes them (I23).
//   3. It serializes a batch of keys with their shard held, sends RESTORE for each, and reads the
//      replies. It repeats that until all are sent. Cold values are loaded before their batch.
//   4. It removes the keys for which the target has said OK. All others stay.
//   5. It opens the slots.
//
// Owner: the migrator's thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "io/connect.h"

namespace cobnut {

class MigrateLink;
struct Server;

struct KeyMigration {
  enum class IfExists : uint8_t {  // the target has such a key already
    kFails,
    kReplaces,
    kKeepsTarget,  // the target's is newer, so ours is removed
  };

  ConnectOptions to;
  std::vector<std::string> login;  // the arguments after AUTH; empty: none is sent
  int db = 0;
  int64_t target_db = 0;
  std::vector<std::string> keys;
  bool copies = false;  // the keys also stay here
  IfExists if_exists = IfExists::kFails;
  uint64_t role_epoch = 0;  // ReplicationState::role_epoch when it was requested
};

struct KeyMigrationResult {
  bool had_keys = true;
  std::string error;  // the first one, as a reply; empty: none
};

// REQUIRES: the thread is no loop, and no other migration runs.
KeyMigrationResult migrate(Server& server, const KeyMigration& migration, MigrateLink& link);

}  // namespace cobnut
