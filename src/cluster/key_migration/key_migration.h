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

struct Migration {
  enum class IfThere : uint8_t {  // the target has such a key already
    kFails,
    kReplaces,
    kYields,  // the target's is newer, so ours is removed
  };

  ConnectTo to;
  std::vector<std::string> login;  // the words after AUTH; empty: none is sent
  int db = 0;
  int64_t target_db = 0;
  std::vector<std::string> keys;
  bool copies = false;  // the keys also stay here
  IfThere if_there = IfThere::kFails;
  uint64_t role = 0;  // ReplicationState::epoch when it was ordered
};

struct MigrationEnd {
  bool had_keys = true;
  std::string error;  // the first one, as a reply; empty: none
};

// REQUIRES: the thread is no loop, and no other migration runs.
MigrationEnd migrate(Server& server, const Migration& migration, MigrateLink& link);

}  // namespace cobnut
