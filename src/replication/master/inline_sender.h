// The mailbox through which the change feed wakes the replication thread. While that thread sleeps,
// it may "lend its turn", which lets another thread (the "borrower") work in its place. A thread
// that has made a change then sends it to the replicas itself, after it has unlocked its shards.
// This saves a wake-up, which takes longer than the send.
//
// The replication thread and a borrower never work at the same time, and each sees all writes of
// the other. A borrower never waits. If another borrower is active, it wakes the replication thread
// instead.
#pragma once

#include <atomic>
#include <functional>
#include <utility>

#include "base/mutex.h"
#include "shard/mailbox.h"

namespace cobnut::replication {

class InlineSender final : public Mailbox {
 public:
  // A borrower calls `turn` to send the changes. `turn` returns false if it leaves work for the
  // replication thread. `wake_thread` interrupts that thread's poll, and is called from any thread.
  InlineSender(std::function<bool()> turn, std::function<void()> wake_thread)
      : turn_(std::move(turn)), wake_thread_(std::move(wake_thread)) {}

  // -- Called on the replication thread
  // Prepares to sleep, as the last step before the poll. With `lends`, other threads may then send
  // changes. Returns false if changes are pending, in which case the poll must not block.
  bool sleep(bool lends);
  // Stops other threads from sending, and waits for one that is still active. Call it before using
  // any state that `turn` uses.
  void take_back();
  // Takes over from any borrower, and delivers the pending messages. Call it after the poll, and
  // then read the change feed.
  void begin_turn();

  // -- Called on any other thread
  // Runs `work` in place of the sleeping replication thread. Returns false if that is not possible
  // now, or if `work` returns false. The caller must then wake the replication thread.
  bool borrow(const std::function<bool()>& work);
  // Holds back sends until resume(), or until the replication thread wakes up. Returns true if the
  // caller must call resume(), and false if an earlier caller will.
  [[nodiscard]] bool postpone();
  void resume();

 private:
  void wake() override;

  const std::function<bool()> turn_;
  const std::function<void()> wake_thread_;
  // The replication thread's private record that it has set `is_lent_`, so that take_back() can
  // otherwise skip the mutex.
  bool has_lent_ = false;
  std::atomic<bool> is_postponed_{false};
  Mutex mutex_;  // held by any thread that works in place of the replication thread
  bool is_lent_ GUARDED_BY(mutex_) = false;
};

}  // namespace cobnut::replication
