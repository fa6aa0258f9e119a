// Takes over all keys of a master from the file in which they have arrived, on a thread of its own:
//
//   1. The file is read without storing anything. If it is damaged, or holds what this server does
//      not have, the old keys stay, and clients notice nothing.
//   2. All shards are held. From here on clients get -LOADING.
//   3. The old keys are dropped, and the new ones loaded. Expired keys stay: only the master
//      deletes them.
//   4. The AOF begins anew, and the server takes the history of these keys. So no command
//      sees the new keys with the old id. With save points the file becomes dump.rdb.
//   5. Clients that track keys are told, and the shards are unlocked.
//
// Owner: the replication thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/thread.h"
#include "command_api/changes/record_content.h"
#include "persist/snapshot/dump_saver.h"
#include "server_state/server.h"

namespace cobnut::replication {

class SnapshotLoader {
 public:
  enum class Outcome : uint8_t {
    kLoaded,
    kRefused,    // the old keys are still there
    kHalf,       // they are gone, and the new ones are not there
    kAbandoned,  // by stop(), or because the role has changed: the old keys are still there
  };
  // Called on `home` with what has become of it, and why.
  using Done = std::function<void(uint64_t role_epoch, Outcome, const std::string& why)>;
  // Called on the thread of the load while all shards are held: the keys are now those of this
  // history. An empty id stands for none.
  using Replaced = std::function<void(const ReplicationCheckpoint&)>;

  SnapshotLoader(Server& server, DumpSaver& saver, Mailbox& home, Replaced replaced, Done done)
      : server_(server),
        saver_(saver),
        home_(home),
        replaced_(std::move(replaced)),
        done_(std::move(done)) {}
  ~SnapshotLoader() { end(); }

  bool runs() const { return thread_.joinable(); }
  // Takes over the file, which has the keys of history `id` at `offset`. The load stops if the role
  // epoch changes. REQUIRES: !runs().
  Status begin(int file, const std::string& id, int64_t offset, uint64_t role_epoch);
  // Any thread: it ends as soon as it can, in kAbandoned or kHalf.
  void stop() { stops_.store(true); }
  void end();  // stops it, and waits for its end

 private:
  struct End {
    Outcome outcome;
    std::string why;
  };
  void run(int file, uint64_t role_epoch);
  End load(int file, uint64_t role_epoch);
  Status check(int file, const std::function<bool()>& goes_on);
  std::unique_ptr<StagedDump> stage_dump(int file);
  End replace_all(int file, StagedDump* dump);
  Status load_keys(int file);
  void drop_all();

  Server& server_;
  DumpSaver& saver_;
  Mailbox& home_;
  const Replaced replaced_;
  const Done done_;
  ReplicationCheckpoint checkpoint_;  // the file's id and offset; the thread adds the database
  Thread thread_;
  std::atomic<bool> stops_{false};
};

}  // namespace cobnut::replication
