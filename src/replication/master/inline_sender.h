// The mailbox through which the change feed wakes the replication thread. While that thread sleeps,
// it may lend its turn: then the thread that has made a change sends it to the replicas by itself,
// once it has unlocked its shards. That saves a wake-up, which takes longer than the sending.
//
// The replication thread and a borrower never work at the same time, and each sees all that the
// other has done. A borrower never waits: if another one is at work, it wakes the thread.
#pragma once

#include <functional>
#include <utility>

#include "base/mutex.h"
#include "shard/mailbox.h"

namespace cobnut::replication {

class InlineSender final : public Mailbox {
 public:
  // A borrower calls `turn`, which returns false if it leaves work for the replication thread.
  // `wake_thread` makes that thread's poll return. Any thread calls it.
  InlineSender(std::function<bool()> turn, std::function<void()> wake_thread)
      : turn_(std::move(turn)), wake_thread_(std::move(wake_thread)) {}

  // -- the replication thread
  // The last step before its poll. False: there are changes, so the poll must not block.
  bool sleep(bool lends);
  // Before it touches anything that `turn` touches. It waits for a borrower that is at work.
  void take_back();
  // After its poll. The thread must then read the feed.
  void begin_turn();

  // -- any other thread
  // Does `work` in the lent turn. False: the turn is not free, or `work` has returned false. Then
  // the caller must wake the replication thread.
  bool borrow(const std::function<bool()>& work);

 private:
  void wake() override;

  const std::function<bool()> turn_;
  const std::function<void()> wake_thread_;
  bool has_lent_ = false;  // the replication thread
  Mutex mutex_;            // a borrower holds it for its turn
  bool is_lent_ GUARDED_BY(mutex_) = false;
};

}  // namespace cobnut::replication
