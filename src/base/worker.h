// A background thread that sleeps until it has work, or a pool of such threads. The owner keeps the
// work itself, in a queue or a flag. It publishes the work first, and then calls wake().
//
//   1. No wake is lost. If no thread sleeps, the next sleep returns at once. So a thread may look
//      for work and then sleep, without a lock across both. Several such wakes count as one.
//   2. Each wake ends the sleep of one thread. A sleep may also end early, so the thread always
//      looks for work again.
//   3. A stop is final. It ends the sleep of every thread, and each later sleep returns at once.
//      The body decides whether it finishes its queue before it returns.
//
// wake() and request_stop() may make a system call (I2). They take only a leaf mutex.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <vector>

#include "base/result.h"
#include "base/thread.h"

namespace cobnut {

// An auto-reset event: the three rules above, without a thread. Any thread.
class WakeEvent {
 public:
  void wake();
  void wake_if_sleeping() { changed_.notify_one(); }  // It is not kept for the next sleep.
  void close();                                       // rule 3
  bool is_closed() const { return is_closed_.load(); }

  void wait();
  bool wait_for(std::chrono::microseconds timeout);  // False: the timeout has passed.

 private:
  // It is no Mutex, because condition_variable_any would wake the thread into a locked mutex.
  std::mutex mutex_;
  std::condition_variable changed_;
  // Both change under the mutex.
  bool is_set_ = false;
  std::atomic<bool> is_closed_{false};
};

// The owner stops it in its destructor, or declares it after all members that the body uses.
class Worker {
 public:
  ~Worker() { stop(); }

  // -- one caller at a time, which is none of the worker's threads
  // Adds a thread that calls `body` once. The arguments and the error are those of start_thread().
  Status start(const char* name, std::function<void()> body, ThreadKind kind = ThreadKind::kServer);
  void stop();  // It requests the stop, and waits until every body has returned.

  // -- any thread
  void wake() { event_.wake(); }
  void request_stop() { event_.close(); }
  bool is_stopping() const { return event_.is_closed(); }
  size_t running_threads() const { return running_threads_.load(); }
  bool is_running() const { return running_threads() > 0; }

  // -- the worker's threads. They sleep in these three.
  void wait() { event_.wait(); }
  bool wait_for(std::chrono::microseconds timeout) { return event_.wait_for(timeout); }
  // False: the worker is stopping, and `has_work` was not called again.
  bool wait_for_work(const std::function<bool()>& has_work);
  // Asks a sleeping thread of the pool to help. wake() could keep the caller itself from sleeping.
  void wake_another() { event_.wake_if_sleeping(); }

 private:
  WakeEvent event_;
  std::atomic<size_t> running_threads_{0};
  std::vector<Thread> threads_;
};

}  // namespace cobnut
