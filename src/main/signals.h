// The signals that operators send: SIGTERM and SIGINT stop the server, SIGHUP opens the log file
// again. All threads block them, and one at a time waits for them.
#pragma once

#include <csignal>
#include <functional>

#include "base/thread.h"
#include "server_state/lifecycle.h"

namespace cobnut {

// The next signal that asks for a stop; 0: there was none within that time.
// It calls `on_hangup` after a SIGHUP has reopened the log file.
int next_stop(const sigset_t& signals, int64_t within_ns, const std::function<void()>& on_hangup);

// While it exists, Ctrl-C calls Lifecycle::hurry(). With nullptr, Ctrl-C ends the process at once,
// which the default action would not do for process 1 of a container. Main thread.
class InterruptHandler {
 public:
  explicit InterruptHandler(Lifecycle* hurried);
  ~InterruptHandler();  // It restores the previous handling.
  InterruptHandler(const InterruptHandler&) = delete;
  InterruptHandler& operator=(const InterruptHandler&) = delete;

 private:
  Lifecycle* const before_;
  sigset_t mask_before_;
};

// While it exists, a stop signal ends the process at once, with status 0. The server is loading, so
// it has nothing to save. Main thread.
class LoadingSignalHandler {
 public:
  // `clean_up` runs on another thread than the one that loads.
  LoadingSignalHandler(const sigset_t& signals, std::function<void()> clean_up);
  ~LoadingSignalHandler();
  LoadingSignalHandler(const LoadingSignalHandler&) = delete;
  LoadingSignalHandler& operator=(const LoadingSignalHandler&) = delete;

 private:
  void run();

  sigset_t signals_;  // They include a signal that marks the end of the load.
  const std::function<void()> clean_up_;
  Thread thread_;
};

}  // namespace cobnut
