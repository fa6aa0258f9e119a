// How other threads reach a loop: an inbox for messages, and a word that says whether the loop
// sleeps. Waking a sleeping loop costs the thread that does it 6 to 7 us, so it first looks at that
// word. The loop's own run queue is here too, since the loop may only sleep when both are empty.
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
  virtual void deliver() = 0;  // on the receiving loop
  // The loop has ended before it came. A message that is a member of something overrides this.
  virtual void discard() { delete this; }
};

// Work in a loop's run queue: a job that has got all its shards, or the rest of a shard's queue. It
// has left the run queue before run() is called, so run() may delete it or enqueue it again.
class Mailbox;
class Runnable {
 public:
  virtual ~Runnable() = default;
  virtual void run(Mailbox& me) = 0;
  Runnable* next_runnable = nullptr;  // link of the run queue
};

class Mailbox {
 public:
  Mailbox() = default;
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;
  virtual ~Mailbox() = default;

  // -- any thread
  // Publishes the message, then wakes the loop if it sleeps. Waking is a system call, so a thread
  // that holds a shard only remembers it, and wakes the loop when it has unlocked its last shard
  // (I2).
  void post(Message* message);
  // The same for a function that the loop is to call.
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

  // -- the owning loop only
  // deliver_all() and run_all() stop after a limited number of pieces, in the order of arrival, so
  // that the loop always gets back to its sockets. If something is left, idle() is false, and so is
  // prepare_sleep(). True: there was something. REQUIRES: the thread holds no shard.
  //
  // deliver_all() takes at most kDeliverMax messages of the inbox. It misses none that was posted
  // before, so it may wait for a thread that is posting, for two instructions.
  bool deliver_all();
  bool run_all();                // at most kRunMax pieces of the run queue
  void discard_all();            // deletes the messages of the inbox: after the loop has ended
  void enqueue(Runnable* work);  // appended to the run queue; also from inside run() and deliver()
  bool idle() const { return run_head_ == nullptr && inbox_.empty(); }
  // The sleep protocol (I10). prepare_sleep() announces that the loop sleeps, then looks for work
  // again. True: the loop may block in poll, and must call awake() afterwards. False: there is
  // work, and the loop counts as awake.
  bool prepare_sleep();
  void awake();

  // How many a call takes. A message takes 0.1 to 1 us, a piece of work up to 64 commands. So it
  // takes about a millisecond for each of the two until the sockets have their turn again.
  static constexpr int kDeliverMax = 1024;
  static constexpr int kRunMax = 64;

 protected:
  virtual void wake() = 0;  // makes a blocked poll return; any thread; may be a syscall

 private:
  friend class LockCount;
  void wake_if_sleeping();

  MpscQueue inbox_;                    // any thread pushes
  std::atomic<uint32_t> sleeping_{0};  // any thread
  Runnable* run_head_ = nullptr;       // owning loop
  Runnable* run_tail_ = nullptr;       // owning loop
};

// How many shards this thread holds, and which loops it must wake when it has unlocked the last one
// (I2). ShardLock counts here whenever it is locked or unlocked, for one instruction each.
class LockCount {
 public:
  static uint32_t of_this_thread() { return state_.locks; }
  static const void* this_thread() { return &state_; }  // tells threads apart
  static void increment() { state_.locks++; }
  static void decrement() {
    if (--state_.locks == 0 && state_.wakes != 0) send_wakes();
  }

 private:
  friend class Mailbox;
  // How many loops a thread can remember to wake. If there are more, it wakes them while it holds
  // the shard, which is slower.
  static constexpr uint32_t kWakesMax = 256;

  static void owe_wake(Mailbox* mailbox);
  static void send_wakes();

  struct State {
    uint32_t locks = 0;
    uint32_t wakes = 0;  // in use of owed_
  };
  static constinit thread_local State state_;
  static constinit thread_local Mailbox* owed_[kWakesMax];
};

}  // namespace cobnut
