// Expires the keys with a TTL that clients have written to a writable replica (replica-read-only
// no). The master does not know these keys, so it will never delete them. A key is no longer
// tracked here once the master changes it.
//
// Cost: a copy of each such key's name, plus about 150 bytes. A server that is not a writable
// replica does not listen for changes, and pays nothing.
//
// The entries for a shard belong to the thread that holds that shard.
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
  explicit LocalExpiry(Server& server);  // REQUIRES: no event loop runs yet

  // Starts tracking keys, because clients may now write to this replica. Any thread may call it.
  void begin();
  // Stops tracking keys, because this server is now a master and expires all keys itself.
  // REQUIRES: all shards are held.
  void end();
  // Removes expired keys for at most kWorkUs, and skips busy shards.
  // REQUIRES: the thread may read the options, and holds no shard.
  void expire();

 private:
  static constexpr int64_t kWorkUs = 20'000;
  static constexpr size_t kKeysAtOnce = 128;  // maximum keys removed each time a shard is locked

  // The expiry times of the tracked keys of one database in one shard.
  struct Deadlines {
    void note(Bytes key, int64_t expiry_ms);
    void forget(Bytes key);

    std::map<std::string, int64_t, std::less<>> by_key;
    std::set<std::pair<int64_t, Bytes>> by_time;  // the names are views into the keys of `by_key`
  };
  using Databases = std::map<int, Deadlines>;

  bool wants_records() const override { return false; }
  void on_changes(const Effects& effects) override;
  void hear_of_key(const Effects::Change& change, bool by_master);
  static void hear_of_whole(const Effects::Change& change, Databases& databases);
  bool expire_some(size_t shard);

  Server& server_;
  std::vector<Databases> shards_;
  // For each shard, whether it may have tracked keys. expire() locks only those shards.
  std::vector<std::atomic<bool>> may_have_keys_;
  std::atomic<bool> listens_{false};
};

}  // namespace cobnut::replication
