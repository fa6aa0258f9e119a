#include "shard/mailbox.h"

#include "base/assert.h"
#include "base/interleave.h"

namespace cobnut {

constinit thread_local LockCount::State LockCount::state_;
constinit thread_local Mailbox* LockCount::owed_[kWakesMax] = {};

void LockCount::owe_wake(Mailbox* mailbox) {
  for (uint32_t i = 0; i < state_.wakes; i++) {
    if (owed_[i] == mailbox) return;
  }
  if (state_.wakes == kWakesMax) {
    mailbox->wake_if_sleeping();
    return;
  }
  owed_[state_.wakes++] = mailbox;
}

void LockCount::send_wakes() {
  while (state_.wakes != 0) owed_[--state_.wakes]->wake_if_sleeping();
}

// This thread publishes the message and then reads sleeping_; the loop sets sleeping_ and then
// reads its inbox. All four are seq_cst, so at least one of the two sees the other (I10). A thread
// that sets sleeping_ to 0 also wakes the loop, so a thread that finds 0 has nothing to do.
void Mailbox::post(Message* message) {
  interleave();
  inbox_.push(message);
  interleave();
  if (sleeping_.load() == 0) return;
  if (LockCount::of_this_thread() == 0) {
    wake_if_sleeping();
  } else {
    LockCount::owe_wake(this);
  }
}

void Mailbox::wake_if_sleeping() {
  interleave();
  if (sleeping_.exchange(0) == 0) return;
  interleave();
  wake();
}

bool Mailbox::deliver_all() {
  ASSERT_EQ(LockCount::of_this_thread(), 0u);
  int delivered = 0;
  while (delivered < kDeliverMax) {
    MpscNode* node = inbox_.pop();
    if (node == nullptr) break;
    static_cast<Message*>(node)->deliver();
    delivered++;
  }
  return delivered != 0;
}

void Mailbox::discard_all() {
  while (MpscNode* node = inbox_.try_pop()) static_cast<Message*>(node)->discard();
}

void Mailbox::enqueue(Runnable* work) {
  work->next_runnable = nullptr;
  if (run_head_ == nullptr) {
    run_head_ = work;
  } else {
    run_tail_->next_runnable = work;
  }
  run_tail_ = work;
}

bool Mailbox::run_all() {
  ASSERT_EQ(LockCount::of_this_thread(), 0u);
  int ran = 0;
  for (; ran < kRunMax && run_head_ != nullptr; ran++) {
    Runnable* work = run_head_;
    run_head_ = work->next_runnable;
    work->run(*this);
  }
  return ran != 0;
}

bool Mailbox::prepare_sleep() {
  ASSERT_EQ(LockCount::of_this_thread(), 0u);
  sleeping_.store(1);
  interleave();
  if (idle()) return true;
  awake();
  return false;
}

// If another thread sees this store late, it only sends one needless wake-up.
void Mailbox::awake() { sleeping_.store(0, std::memory_order_release); }

}  // namespace cobnut
