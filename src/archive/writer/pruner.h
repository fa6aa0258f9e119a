// Pruner deletes old objects and verifies others, as long as a history lasts. It has its own thread
// and its own child process for the bucket, since a long listing must not hold up the stream.
#pragma once

#include <memory>
#include <string>

#include "archive/writer/history_writer.h"
#include "archive/writer/live_history.h"
#include "archive/writer/pruning.h"
#include "archive/writer/pruning_clock.h"
#include "base/worker.h"

namespace cobnut::archive {

class Pruner {
 public:
  Pruner(std::unique_ptr<Bucket> bucket, LiveHistory& live, Health& health, Schedule& schedule)
      : bucket_(std::move(bucket)), live_(live), health_(health), schedule_(schedule) {}
  ~Pruner();

  Status start();
  // Fails if the last pass has found that this history's newest point cannot be restored. Any
  // thread.
  Status check_own_objects() const;

 private:
  void run();
  Status pass(const Retention& retention);
  void note_own_damage(const std::string& problem);

  const std::unique_ptr<Bucket> bucket_;
  LiveHistory& live_;
  Health& health_;
  Schedule& schedule_;
  PruningClock clock_{PruningClock::Reading::now()};
  int64_t scrubbed_ms_ = 0;  // The pieces whose turn came up to this Unix time are verified.
  mutable Mutex mutex_;
  std::string own_damage_ GUARDED_BY(mutex_);
  Worker thread_;
};

}  // namespace cobnut::archive
