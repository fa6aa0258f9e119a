// Lets other threads send messages to an event loop. A Mailbox has an inbox, and a flag that says
// whether the loop sleeps. Waking a loop costs the sender 6 to 7 us, so the sender checks the flag
// first. The loop's own run queue is here too, because the loop may sleep only when both queues are
// empty.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

#include "base/mpsc.h"

namespace cobnut {

// A message to a loop, such as the reply of a command that ran elsewhere, or a new connection.
// After post() the loop owns it, and deliver() deletes or reuses it.
class Message : public MpscNode {
 public:
  virtual ~Message() = default;
  virtual void deliver() = 0;  // handles the message on the receiving loop
  // Called instead of deliver() if the loop has already ended. A message that is a member of
  // another object must override this.
  virtual void discard() { delete this; }
};

// An item in a loop's run queue, such as a job that has got all its shards, or the rest of a
// shard's queue. It is removed from the run queue before run() is called, so run() may delete it or
// enqueue it again.
class Mailbox;
class Runnable {
 public:
  virtual ~Runnable() = default;
  virtual void run(Mailbox& me) = 0;
  Runnable* next_runnable = nullptr;  // next item in the run queue
};

class Mailbox {
 public:
  Mailbox() = default;
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;
  virtual ~Mailbox() = default;

  // -- Called on any thread
  // Publishes the message, then wakes the loop if it sleeps. Waking is a system call, so a thread
  // that holds a shard defers it until it has unlocked its last shard (I2).
  void post(Message* message);
  // Posts a message that calls `function` on the loop.
  template <typename Function>
  void post_call(Function function) {
    class CallMessage final : public Message {
     public:
      explicit CallMessage(Function function) : function_(std::move(function)) {}
      void deliver() override {
        function_();
        delete this;
      }

     private:
      Function function_;
    };
    post(new CallMessage(std::move(function)));
  }

  // -- Called only on the owning loop
  // deliver_all() and run_all() process items in FIFO order. They stop after a limited number, so
  // that the loop always gets back to its sockets. If items are left, idle() and prepare_sleep()
  // return false. Both return true if they processed anything.
  // REQUIRES: the thread holds no shard.
  //
  // deliver_all() delivers at most kDeliverMax messages. It never skips a message that was posted
  // before the call, so it may wait two instructions for a thread that is in the middle of post().
  bool deliver_all();
  bool run_all();      // runs at most kRunMax items of the run queue
  void discard_all();  // discards the inbox's messages after the loop has ended
  // Appends to the run queue. It may also be called from inside run() and deliver().
  void enqueue(Runnable* work);
  bool idle() const { return run_head_ == nullptr && inbox_.empty(); }
  // Announces that the loop will sleep, and then checks for work again (I10). If it returns true,
  // the loop may block in poll, and must call awake() afterwards. If it returns false, there is
  // work, and the loop counts as awake.
  bool prepare_sleep();
  void awake();

  // Limits for one call of deliver_all() and run_all(). A message takes 0.1 to 1 us, and a run
  // queue item runs up to 64 commands. So a full call delays the sockets by about a millisecond.
  static constexpr int kDeliverMax = 1024;
  static constexpr int kRunMax = 64;

 protected:
  // Interrupts the loop's poll. It is called from any thread, and may make a system call.
  virtual void wake() = 0;

 private:
  friend class LockCount;
  void wake_if_sleeping();

  MpscQueue inbox_;                    // posted messages, which any thread may push
  std::atomic<uint32_t> sleeping_{0};  // Nonzero while the loop sleeps. Any thread may access it.
  Runnable* run_head_ = nullptr;       // First item of the run queue. Only the owning loop uses it.
  Runnable* run_tail_ = nullptr;       // Last item of the run queue. Only the owning loop uses it.
};

// Counts the shards that this thread holds, and remembers the loops that it must wake after it
// unlocks the last one (I2). ShardLock updates the count on every lock and unlock, at the cost of
// one instruction.
class LockCount {
 public:
  static uint32_t of_this_thread() { return state_.locks; }
  // Returns an address that identifies the calling thread.
  static const void* this_thread() { return &state_; }
  static void increment() { state_.locks++; }
  static void decrement() {
    if (--state_.locks == 0 && state_.wakes != 0) send_wakes();
  }

 private:
  friend class Mailbox;
  // Maximum number of deferred wake-ups for one thread. Further loops are woken while the shard is
  // still held, which is slower.
  static constexpr uint32_t kWakesMax = 256;

  static void owe_wake(Mailbox* mailbox);
  static void send_wakes();

  struct State {
    uint32_t locks = 0;
    uint32_t wakes = 0;  // number of entries in use in `owed_`
  };
  static constinit thread_local State state_;
  static constinit thread_local Mailbox* owed_[kWakesMax];
};

}  // namespace cobnut
