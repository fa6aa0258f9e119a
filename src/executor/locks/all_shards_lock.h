// All shards, for a thread that is no loop and needs them for long: the last save, and a full sync.
// Clients that need a shard wait meanwhile, and the loops serve the others.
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

  bool wait(std::chrono::milliseconds most);  // true: they are held
  void unlock();                              // also fine while they are not held yet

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
