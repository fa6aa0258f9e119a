// Starts and ends a cobnut-store. No wait for it is unbounded, because a hung device can delay even
// SIGKILL. The owner decides when to start it again. One thread at a time.
#pragma once

#include <sys/types.h>

#include <cerrno>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace cobnut {

class ChildProcess {
 public:
  static constexpr int kListenFd = 3;  // the number under which the child gets a listener

  ChildProcess() = default;
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;
  ~ChildProcess() { kill(); }

  // `input` becomes its stdin, and `errors` its stderr. It gets a process group of its own, so that
  // Ctrl-C does not end it before the server has drained its writes. REQUIRES: !exists()
  Status start(std::vector<std::string> argv, int input, int errors, int listener = -1);
  bool exists() const { return pid_ != 0; }  // It has started, and no wait has seen its end.

  // These two return the status of waitpid(), or nothing if no child has ended in time.
  std::optional<int> wait(int timeout_ms);
  std::optional<int> kill();  // It sends SIGKILL, and waits for up to a second.

 private:
  pid_t pid_ = 0;
};

std::string describe_child_end(int status);  // `status` comes from waitpid().
Error errno_error(const std::string& what, int error = errno);

}  // namespace cobnut
