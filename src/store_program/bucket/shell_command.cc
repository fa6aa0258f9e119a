#include "store_program/bucket/shell_command.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "base/clock.h"
#include "base/descriptor.h"
#include "base/format.h"
#include "base/numbers.h"

namespace cobnut::store_program::bucket {
namespace {

constexpr int kCannotRun = 127;  // A shell also exits with this if it cannot find the program.

// This runs between fork() and exec(), so it makes only system calls. Unlike posix_spawn(), that
// lets the shell die with this process, which the server may kill at any time.
[[noreturn]] void become_shell(const char* command, int output, pid_t parent) {
  constexpr int kDescriptorsMax = 1024;  // This process has only a few, so their numbers are low.
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  signal(SIGPIPE, SIG_DFL);
  signal(SIGXFSZ, SIG_DFL);
  output = fcntl(output, F_DUPFD, STDERR_FILENO + 1);
  const int null = open("/dev/null", O_RDWR);
  if (getppid() != parent || dup2(null, STDIN_FILENO) < 0 || dup2(null, STDERR_FILENO) < 0 ||
      dup2(output, STDOUT_FILENO) < 0)
    _exit(kCannotRun);
  for (int number = STDERR_FILENO + 1; number < kDescriptorsMax; number++) close(number);
  execl("/bin/sh", "sh", "-c", command, nullptr);
  _exit(kCannotRun);
}

// Appends what the pipe holds now, and closes it at its end.
void drain_pipe(Descriptor& pipe, size_t bytes_max, std::string& output) {
  char buffer[4096];
  while (pipe.is_open() && output.size() <= bytes_max) {
    const ssize_t size = read(pipe.get(), buffer, sizeof buffer);
    if (size < 0) return;
    if (size == 0) pipe.reset();
    output.append(buffer, static_cast<size_t>(size));
  }
}

Error error_of_exit(int status) {
  if (WIFSIGNALED(status)) return {"it has ended by signal " + to_text(WTERMSIG(status))};
  return {formatted("it has ended with status {}; run it by hand to see its messages",
                    WEXITSTATUS(status))};
}

// It waits for the exit and not for the pipe's end, because a daemon may have inherited the pipe.
Result<std::string> await_output(pid_t shell, Descriptor pipe, const Heartbeat& heartbeat,
                                 CommandLimits limits) {
  constexpr int kPollMs = 10;
  const int64_t deadline_ms = monotonic_clock_ms() + limits.time_ms;
  std::string output;
  for (int status = 0;; heartbeat()) {
    const pid_t ended = waitpid(shell, &status, WNOHANG);
    if (ended < 0) return Error{std::string("cannot wait for it: ") + strerror(errno)};
    drain_pipe(pipe, limits.output_bytes, output);
    const bool is_too_long = output.size() > limits.output_bytes;
    if (ended == shell && !is_too_long) {
      if (status != 0) return error_of_exit(status);
      return output;
    }
    if (is_too_long || monotonic_clock_ms() >= deadline_ms) {
      if (ended != shell && kill(-shell, SIGKILL) == 0) waitpid(shell, &status, 0);
      return Error{is_too_long ? formatted("it has printed more than {} bytes", limits.output_bytes)
                               : formatted("it has not ended within {} s", limits.time_ms / 1000)};
    }
    pollfd watched{.fd = pipe.get(), .events = POLLIN};
    poll(&watched, 1, kPollMs);
  }
}

}  // namespace

Result<std::string> output_of_command(const std::string& command, const Heartbeat& heartbeat,
                                      CommandLimits limits) {
  const auto cannot_start = [] {
    return Error{std::string("cannot start it: ") + strerror(errno)};
  };
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return cannot_start();
  Descriptor ours(ends[0]), theirs(ends[1]);
  fcntl(ours.get(), F_SETFL, O_NONBLOCK);
  const pid_t parent = getpid(), shell = fork();
  if (shell < 0) return cannot_start();
  if (shell == 0) become_shell(command.c_str(), theirs.get(), parent);
  setpgid(shell, shell);  // Both sides do this, so the group exists before either goes on.
  theirs.reset();
  return await_output(shell, std::move(ours), heartbeat, limits);
}

}  // namespace cobnut::store_program::bucket
