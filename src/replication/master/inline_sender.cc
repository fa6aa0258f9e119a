#include "replication/master/inline_sender.h"

namespace cobnut::replication {

bool InlineSender::sleep(bool lends) {
  if (!prepare_sleep()) return false;
  if (!lends) return true;
  const MutexLock lock(mutex_);
  has_lent_ = is_lent_ = true;
  return true;
}

void InlineSender::take_back() {
  if (!std::exchange(has_lent_, false)) return;
  const MutexLock lock(mutex_);
  is_lent_ = false;
}

void InlineSender::begin_turn() {
  take_back();
  awake();
  deliver_all();
}

// A borrower follows the sleep protocol (I10) on behalf of the replication thread.
void InlineSender::wake() {
  const auto send = [this] {
    const bool has_news = deliver_all();
    return (!has_news || turn_()) && prepare_sleep();
  };
  if (!borrow(send)) wake_thread_();
}

// A mailbox that counts as awake is not woken by a post.
bool InlineSender::postpone() {
  if (is_postponed_.exchange(true)) return false;
  awake();
  return true;
}

void InlineSender::resume() {
  is_postponed_.store(false);
  wake();
}

bool InlineSender::borrow(const std::function<bool()>& work) {
  if (LockCount::of_this_thread() != 0 || !mutex_.try_lock()) return false;  // I2
  is_lent_ = is_lent_ && work();
  const bool is_done = is_lent_;
  mutex_.unlock();
  return is_done;
}

}  // namespace cobnut::replication
