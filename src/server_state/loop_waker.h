// How other threads wake the clients of one loop. The loop's executor implements it. Each function
// posts a message and returns at once. Any thread.
#pragma once

namespace cobnut {

class LoopWaker {
 public:
  // A reason to wait may have ended. Requests and replies that wait are checked again.
  virtual void resume_clients() = 0;
  // The disk, the backups or the replicas have more changes, or nobody has to wait for them now.
  virtual void positions_moved() = 0;
  // A script is slow, or all keys are being replaced. Commands that wait for a shard are refused.
  virtual void refuse_queued() = 0;

 protected:
  ~LoopWaker() = default;
};

}  // namespace cobnut
