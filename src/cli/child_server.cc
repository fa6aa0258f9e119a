#include "cli/child_server.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <deque>
#include <fstream>

#include "base/descriptor.h"
#include "base/own_program.h"

namespace cobnut::cli {
namespace {

constexpr size_t kLogLinesShown = 10;

// Runs in the child. A process group of its own keeps the terminal's Ctrl-C from it: together with
// the parent's SIGTERM that would make it hurry.
[[noreturn]] void become_server(std::vector<std::string>& arguments, int log_fd, pid_t parent) {
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  if (getppid() != parent) _exit(1);
  dup2(log_fd, STDOUT_FILENO);
  dup2(log_fd, STDERR_FILENO);
  std::vector<char*> argv(arguments.size() + 1, nullptr);
  for (size_t i = 0; i < arguments.size(); i++) argv[i] = arguments[i].data();
  execve(arguments[0].c_str(), argv.data(), environ);
  perror(arguments[0].c_str());
  _exit(1);
}

}  // namespace

Result<pid_t> start_child_server(const std::vector<std::string>& flags, const std::string& log) {
  Result<std::string> program = own_program_path();
  RETURN_IF_ERROR(program);
  const Descriptor file(open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
  if (!file.is_open()) return Error{"cannot write " + log + ": " + strerror(errno)};
  std::vector<std::string> arguments = {*program};
  arguments.insert(arguments.end(), flags.begin(), flags.end());
  const pid_t parent = getpid(), pid = fork();
  if (pid == 0) become_server(arguments, file.get(), parent);
  if (pid < 0) return Error{std::string("cannot start a process: ") + strerror(errno)};
  return pid;
}

std::string end_of_server_log(const std::string& log) {
  std::ifstream file(log);
  std::deque<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    lines.push_back(line);
    if (lines.size() > kLogLinesShown) lines.pop_front();
  }
  std::string text;
  for (const std::string& line : lines) text.append("\n  ").append(line);
  return text;
}

}  // namespace cobnut::cli
