// Locks all shards for a thread that is not an event loop and needs them for long, as the final
// save and a full sync do. Clients that need a shard wait meanwhile, and the loops serve the other
// clients.
//
//   auto* const lock = new AllShardsLock(server);
//   server.loops[0]->post(lock);
//   while (!lock->wait(...)) { ... }   // or unlock(), to give up
//   ...                                // the shards are this thread's
//   lock->unlock();                    // the last call: it deletes itself
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "server_state/server.h"
#include "shard/shard_lock.h"

namespace cobnut {

class AllShardsLock final : public MultiShardJob {
 public:
  explicit AllShardsLock(Server& server);

  bool wait(std::chrono::milliseconds most);  // returns true once the shards are locked
  void unlock();                              // may also be called before the shards are locked

  void deliver() override { submit(this, *runs_on); }
  void execute(Mailbox& me) override;
  void finished(Mailbox&) override { delete this; }

 private:
  Server& server_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool held_ = false;
  bool over_ = false;
};

}  // namespace cobnut
