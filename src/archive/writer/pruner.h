// Pruner deletes old objects from time to time, as long as a history lasts. It has its own thread
// and its own child process for the bucket, since a long listing must not hold up the stream.
#pragma once

#include <memory>
#include <string>

#include "archive/writer/history_writer.h"
#include "archive/writer/live_history.h"
#include "archive/writer/pruning.h"
#include "base/worker.h"

namespace cobnut::archive {

class Pruner {
 public:
  Pruner(std::unique_ptr<Bucket> bucket, LiveHistory& live, Health& health,
         const Schedule& schedule)
      : bucket_(std::move(bucket)), live_(live), health_(health), schedule_(schedule) {}
  ~Pruner();
  Pruner(const Pruner&) = delete;
  Pruner& operator=(const Pruner&) = delete;

  Status start();
  // Fails if the last pass has found that this history's newest point cannot be restored. Any
  // thread.
  Status check_own_objects() const;

 private:
  void run();
  Result<Pruned> prune_once(int64_t now_ms, int64_t keep_ms);
  void report(const Pruned& pruned);

  const std::unique_ptr<Bucket> bucket_;
  LiveHistory& live_;
  Health& health_;
  const Schedule& schedule_;
  mutable Mutex mutex_;
  std::string own_damage_ GUARDED_BY(mutex_);
  Worker thread_;
};

}  // namespace cobnut::archive
