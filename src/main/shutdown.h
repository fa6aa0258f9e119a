// The part of a shutdown that can still fail or be aborted. It waits for scripts and transactions,
// syncs the AOF, and saves if there are save points (server_state/lifecycle.h). Commands without
// keys are served meanwhile. Main thread, except where it says otherwise.
#pragma once

#include <functional>
#include <vector>

#include "base/mutex.h"
#include "persist/aof/aof_manager.h"
#include "persist/snapshot/dump_saver.h"
#include "replication/replicator.h"
#include "server_state/server.h"

namespace cobnut {

class AllShardsLock;
namespace cluster {
class BusThread;
}

class Shutdown {
 public:
  Shutdown(Server& server, DumpSaver& saver, aof::AofManager& keeper,
           replication::Replicator& replicator, cluster::BusThread* bus);

  // -- any thread
  using Done = std::function<void(bool ends)>;
  void ask(const ShutdownFlags& flags, Done done);  // Server::shutdown
  bool abort();                                     // Server::abort_shutdown

  enum class Outcome : uint8_t {
    kGoesOn,  // The shutdown has failed or was aborted, and the server serves as before.
    kEnds,    // no command that needs a shard runs any more
    // The same, but scripts or transactions still run. What they have changed is in no file, and
    // nobody sees it, since they hold their shards. The process has to end without them.
    kEndsAmidScripts,
  };
  // Call it after a signal, which SHUTDOWN raises too. A second Ctrl-C cuts its waits short.
  Outcome attempt(int signal);
  // The process ends. Clients that sent SHUTDOWN get no reply, and the shards are free again.
  // REQUIRES: no loop begins commands any more.
  void finish();
  // Whether the next start finds all data as they are. REQUIRES: attempt() has ended the server.
  bool has_stored_all() const { return has_stored_all_; }

 private:
  Outcome try_to_end();
  ShutdownFlags flags();
  bool is_unsafe();
  void hand_over();
  Status await_log();
  void begin_drain();
  void await_stores();
  void await_outbox(int64_t most_ms, bool waits_for_absent_store);
  Status check_outbox();
  void await_replicas();
  Outcome await_shards();
  bool has_new_log();
  Status save();
  void release();
  void go_on();
  void answer(bool ends);

  bool has_stored_all_ = false;  // the main thread
  bool drains_ = false;          // the same: begin_drain() has run
  bool is_last_copy_ = false;    // the same: no other node of the cluster is known to have the keys
  Server& server_;
  DumpSaver& saver_;
  aof::AofManager& keeper_;
  replication::Replicator& replicator_;
  cluster::BusThread* const bus_;        // nullptr: cluster-enabled no
  AllShardsLock* all_shards_ = nullptr;  // deletes itself after it was let go

  Mutex mutex_;
  ShutdownFlags flags_ GUARDED_BY(mutex_);  // the union over all requests
  std::vector<Done> asked_ GUARDED_BY(mutex_);
  bool is_attempting_ GUARDED_BY(mutex_) = false;
  bool is_final_ GUARDED_BY(mutex_) = false;
};

}  // namespace cobnut
