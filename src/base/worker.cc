#include "base/worker.h"

#include <utility>

namespace cobnut {

void WakeEvent::wake() {
  {
    const std::lock_guard lock(mutex_);
    is_set_ = true;
  }
  changed_.notify_one();
}

void WakeEvent::close() {
  {
    const std::lock_guard lock(mutex_);
    is_closed_.store(true);
  }
  changed_.notify_all();
}

// Neither wait loops until `is_set_`. If they did, two quick wakes would end only one sleep.
void WakeEvent::wait() {
  std::unique_lock lock(mutex_);
  if (!is_set_ && !is_closed()) changed_.wait(lock);
  is_set_ = false;
}

bool WakeEvent::wait_for(std::chrono::microseconds timeout) {
  std::unique_lock lock(mutex_);
  const bool is_woken =
      is_set_ || is_closed() || changed_.wait_for(lock, timeout) == std::cv_status::no_timeout;
  is_set_ = false;
  return is_woken;
}

Status Worker::start(const char* name, std::function<void()> body, ThreadKind kind) {
  auto counted_body = [this, body = std::move(body)] {
    body();
    running_threads_--;
  };
  running_threads_++;
  Result<Thread> started = start_thread(name, std::move(counted_body), kind);
  if (!started.ok()) {
    running_threads_--;
    return Error{started.error()};
  }
  threads_.push_back(std::move(*started));
  return Ok{};
}

void Worker::stop() {
  request_stop();
  for (Thread& thread : std::exchange(threads_, {})) thread.join();
}

bool Worker::wait_for_work(const std::function<bool()>& has_work) {
  for (; !is_stopping(); wait()) {
    if (has_work()) return true;
  }
  return false;
}

}  // namespace cobnut
