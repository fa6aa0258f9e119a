// A thread whose start may fail, as it does when the system allows no more of them. std::thread
// would end the process then.
#pragma once

#include <pthread.h>
#include <sched.h>

#include <functional>
#include <optional>
#include <utility>

#include "base/result.h"

namespace cobnut {

// The least stack of a thread. The system's default follows `ulimit -s`, and is 128 KiB with musl.
// lzf_compress() alone needs 256 KiB.
constexpr size_t kThreadStackBytes = 8 << 20;

// The kernel's number of the calling thread. A signal handler may call it.
pid_t thread_id();

// Decides on which CPUs a thread runs. Each kind has an option (main/cpu_lists.h).
enum class ThreadKind { kServer, kBackground, kSave, kCompaction, kCount };

// Threads of this kind will run on `cpus`. REQUIRES: no thread has been started
void set_thread_cpus(ThreadKind kind, const cpu_set_t& cpus);

class Thread {
 public:
  Thread() = default;  // none
  Thread(Thread&& other) noexcept : handle_(std::exchange(other.handle_, std::nullopt)) {}
  Thread& operator=(Thread&& other) noexcept;  // REQUIRES: !joinable()
  ~Thread() { ASSERT(!joinable()); }

  bool joinable() const { return handle_.has_value(); }
  void join();                                   // REQUIRES: joinable()
  void detach();                                 // REQUIRES: joinable(). It ends by itself
  pthread_t handle() const { return *handle_; }  // REQUIRES: joinable()

 private:
  friend Result<Thread> start_thread(const char* name, std::function<void()> body, ThreadKind kind);
  std::optional<pthread_t> handle_;
};

// `name` has up to 15 characters, as tools show it. An error is the text of the system.
Result<Thread> start_thread(const char* name, std::function<void()> body,
                            ThreadKind kind = ThreadKind::kServer);

// For main(), whose stack follows `ulimit -s`. If that is small, `body` runs on another thread,
// which also gets the signals. `body` returns the exit status.
int run_with_enough_stack(const std::function<int()>& body);

}  // namespace cobnut
