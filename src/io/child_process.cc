#include "io/child_process.h"

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <filesystem>

#include "base/own_program.h"
#include "io/child_descriptors.h"

namespace cobnut {

Status ChildProcess::start(std::vector<std::string> argv, int input, int errors, int listener) {
  ASSERT(!exists());
  signal(SIGCHLD, SIG_DFL);  // if our parent ignores it, waitpid never learns how a child has ended
  Result<std::string> server = own_program_path();
  if (!server) return Error{"cannot start cobnut-store: " + server.error()};
  const std::string path = std::filesystem::path(*server).replace_filename("cobnut-store");
  argv.insert(argv.begin(), path);
  std::vector<char*> arguments;
  arguments.reserve(argv.size() + 1);
  for (std::string& arg : argv) arguments.push_back(arg.data());
  arguments.push_back(nullptr);

  ChildDescriptors descriptors;
  int error = descriptors.pass(input, STDIN_FILENO);
  if (error == 0) error = descriptors.pass(errors, STDERR_FILENO);
  if (error == 0 && listener >= 0) error = descriptors.pass(listener, kListenFd);
  descriptors.close_from((listener >= 0 ? kListenFd : STDERR_FILENO) + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP);
  pid_t pid = 0;
  if (error == 0)
    error = posix_spawn(&pid, path.c_str(), descriptors.actions(), &attributes, arguments.data(),
                        environ);
  posix_spawnattr_destroy(&attributes);
  if (error != 0) return errno_error("cannot start " + path, error);
  pid_ = pid;
  return Ok{};
}

std::optional<int> ChildProcess::wait(int timeout_ms) {
  if (!exists()) return std::nullopt;
  int status = 255 << 8;  // If waitpid() fails, the child counts as having exited with 255.
  for (int waited_ms = 0; waitpid(pid_, &status, WNOHANG) == 0; waited_ms++) {
    if (waited_ms == timeout_ms) return std::nullopt;
    poll(nullptr, 0, 1);
  }
  pid_ = 0;
  return status;
}

std::optional<int> ChildProcess::kill() {
  constexpr int kKillWaitMs = 1'000;
  if (exists()) ::kill(pid_, SIGKILL);
  return wait(kKillWaitMs);
}

std::string describe_child_end(int status) {
  return WIFSIGNALED(status)
             ? "cobnut-store has ended by signal " + std::to_string(WTERMSIG(status))
             : "cobnut-store has ended with status " + std::to_string(WEXITSTATUS(status));
}

Error errno_error(const std::string& what, int error) {
  return Error{what + ": " + strerror(error)};
}

}  // namespace cobnut
