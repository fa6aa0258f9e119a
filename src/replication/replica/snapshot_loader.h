// Replaces all keys with the snapshot that a master has sent. It runs these steps on its own
// thread:
//
//   1. It reads the file without storing anything. If the file is damaged or has data that this
//      server does not support, the old keys stay, and clients notice nothing.
//   2. It locks all shards. From here on clients get -LOADING.
//   3. It drops the old keys, and loads the new ones. Expired keys are kept, because only the
//      master deletes keys.
//   4. It starts a new AOF, and adopts the snapshot's replication id. So no command sees the new
//      keys with the old id. If there are save points, the file becomes dump.rdb.
//   5. It notifies the clients that track keys, and unlocks the shards.
//
// Owner: the replication thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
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
    kRefused,      // the snapshot was rejected, and the old keys are intact
    kUnsupported,  // as kRefused, but only because of keys that skip-unsupported-keys leaves out
    kHalf,         // the old keys were dropped, but the new ones could not be loaded
    kAbandoned,    // cancelled by stop() or a role change, with the old keys intact
  };
  // Called on the thread of `home` with the outcome of the load and the reason for a failure.
  using Done = std::function<void(uint64_t role_epoch, Outcome, const std::string& why)>;
  // Called on the loader's thread after the keys were replaced, while all shards are held. The
  // argument has the new replication id and offset. The id is empty if the load failed.
  using Replaced = std::function<void(const ReplicationCheckpoint&)>;

  SnapshotLoader(Server& server, DumpSaver& saver, Mailbox& home, Replaced replaced, Done done)
      : server_(server),
        saver_(saver),
        home_(home),
        replaced_(std::move(replaced)),
        done_(std::move(done)) {}
  ~SnapshotLoader() { end(); }

  bool runs() const { return thread_.joinable(); }
  // Starts to load `file`, and takes ownership of it. The file is a snapshot of replication id `id`
  // at `offset`. The load stops if the role epoch changes. Without `has_consent`, it refuses a
  // master that has lost its keys.
  // REQUIRES: !runs().
  Status begin(int file, const std::string& id, int64_t offset, uint64_t role_epoch,
               bool has_consent);
  // Whether the last snapshot was refused because its master has lost its keys. Any thread.
  bool refuses_master() const { return refuses_master_.load(); }
  // Asks the load to stop as soon as it can, with outcome kAbandoned or kHalf. Any thread may call
  // it.
  void stop() { stops_.store(true); }
  void end();  // stops the load, and joins its thread

 private:
  struct End {
    Outcome outcome;
    std::string why;
  };
  void run(int file, uint64_t role_epoch);
  End load(int file, uint64_t role_epoch);
  std::optional<End> refusal_of(int file, const std::function<bool()>& goes_on);
  Status refuse_empty_master(uint64_t its_keys);
  bool has_more_lasting_keys_than(uint64_t keys);
  std::unique_ptr<StagedDump> stage_dump(int file);
  End replace_all(int file, StagedDump* dump);
  Status load_keys(int file);
  void drop_all();

  Server& server_;
  DumpSaver& saver_;
  Mailbox& home_;
  const Replaced replaced_;
  const Done done_;
  // The snapshot's replication id and offset. The loader's thread adds the selected database.
  ReplicationCheckpoint checkpoint_;
  std::string refused_id_;  // the history that replica-refuses-empty-master has last refused
  bool has_consent_ = false;
  std::atomic<bool> refuses_master_{false};
  Thread thread_;
  std::atomic<bool> stops_{false};
};

}  // namespace cobnut::replication
