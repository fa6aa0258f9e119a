// All shards, for a thread that is no loop and needs them for long: the last save, and a full sync.
// Clients that need a shard wait meanwhile, and the loops serve the others.
//
//   auto* const hold = new ShardsHold(server);
//   server.loops[0]->post(hold);
//   while (!hold->wait(...)) { ... }   // or let_go(), to give up
//   ...                                // the shards are this thread's
//   hold->let_go();                    // the last call: it deletes itself
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "server_state/server.h"
#include "shard/shard_lock.h"

namespace cobnut {

class ShardsHold final : public MultiShardJob {
 public:
  explicit ShardsHold(Server& server);

  bool wait(std::chrono::milliseconds most);  // true: they are held
  void let_go();                              // also fine while they are not held yet

  void deliver() override { submit(this, *runs_on); }
  void execute(LoopPort& me) override;
  void finished(LoopPort&) override { delete this; }

 private:
  Server& server_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool held_ = false;
  bool over_ = false;
};

}  // namespace cobnut
