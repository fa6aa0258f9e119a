// The keys with an expiry that clients have written to this replica (replica-read-only no). No
// master will remove them, so the replica does. A key is the master's again when the master changes
// it.
//
// Cost: a copy of the name of each such key, and about 150 bytes. A server that is no writable
// replica does not listen, and pays nothing.
//
// Owner of a part: the thread that holds its shard.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "command_api/changes/change_listeners.h"
#include "command_api/changes/effects.h"
#include "server_state/server.h"

namespace cobnut::replication {

class LocalExpiry final : private ChangeListener {
 public:
  explicit LocalExpiry(Server& server);  // REQUIRES: no loop runs yet

  void begin();  // clients may write to this replica from now on. Any thread
  void end();    // this server is a master, whose keys all expire. REQUIRES: all shards are held
  // Removes expired keys for at most kWorkUs. It skips busy shards. REQUIRES: the thread may read
  // the options, and holds no shard.
  void expire();

 private:
  static constexpr int64_t kWorkUs = 20'000;
  static constexpr size_t kKeysAtOnce = 128;  // while a shard is held

  // The keys of one database in one shard.
  struct Deadlines {
    void note(Bytes key, int64_t expiry_ms);
    void forget(Bytes key);

    std::map<std::string, int64_t, std::less<>> by_key;
    std::set<std::pair<int64_t, Bytes>> by_time;  // views of the names above
  };
  using Databases = std::map<int, Deadlines>;

  bool wants_records() const override { return false; }
  void on_changes(const Effects& effects) override;
  void hear_of_key(const Effects::Change& change, bool by_master);
  static void hear_of_whole(const Effects::Change& change, Databases& databases);
  bool expire_some(size_t shard);

  Server& server_;
  std::vector<Databases> shards_;
  std::vector<std::atomic<bool>> may_have_keys_;  // by shard. expire() locks no others
  std::atomic<bool> listens_{false};
};

}  // namespace cobnut::replication
