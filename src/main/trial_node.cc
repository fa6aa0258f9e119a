#include "main/trial_node.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <deque>
#include <fstream>
#include <utility>

#include "base/numbers.h"
#include "base/own_program.h"
#include "base/quoting.h"
#include "io/connect.h"

namespace cobnut {
namespace {

constexpr int kReplyMsMax = 20'000;
constexpr size_t kReplyBytesMax = 1 << 20;  // CLUSTER NODES of 100 nodes has about 15 KB
constexpr size_t kLogLinesShown = 10;

// Runs in the child. A process group of its own keeps the terminal's Ctrl-C from it: together with
// the parent's SIGTERM that would make it hurry.
[[noreturn]] void become_node(std::vector<std::string>& arguments, int log_fd, pid_t parent) {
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

std::string read_until_closed(int fd) {
  std::string text;
  pollfd wanted{.fd = fd, .events = POLLIN};
  while (text.size() < kReplyBytesMax && poll(&wanted, 1, kReplyMsMax) > 0) {
    char room[4096];
    const ssize_t size = read(fd, room, sizeof room);
    if (size <= 0) break;
    text.append(room, static_cast<size_t>(size));
  }
  return text;
}

}  // namespace

TrialNode::TrialNode(int64_t port, const std::filesystem::path& parent_directory,
                     std::string password)
    : port_(port), directory_(parent_directory / to_text(port)), password_(std::move(password)) {}

Status TrialNode::start(const std::vector<std::string>& flags) {
  Result<std::string> program = own_program_path();
  RETURN_IF_ERROR(program);
  std::error_code error;
  std::filesystem::create_directories(directory_, error);
  if (error)
    return Error{"cannot create the directory " + directory_.string() + ": " + error.message()};
  const std::string log = directory_ / kLogName;
  const int log_fd = open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  if (log_fd < 0) return Error{"cannot write " + log + ": " + strerror(errno)};

  std::vector<std::string> arguments = {*program,       "--bind", kHost,     "--port",
                                        to_text(port_), "--dir",  directory_};
  if (!password_.empty()) arguments.insert(arguments.end(), {"--masterauth", password_});
  arguments.insert(arguments.end(), flags.begin(), flags.end());
  const pid_t parent = getpid();
  pid_ = fork();
  if (pid_ == 0) become_node(arguments, log_fd, parent);
  const int why = errno;
  close(log_fd);
  if (!runs()) return Error{std::string("cannot start a process: ") + strerror(why)};
  return Ok{};
}

void TrialNode::signal(int number) const {
  if (runs()) kill(pid_, number);
}

std::optional<int> TrialNode::reap() {
  int status = 0;
  if (!runs() || waitpid(pid_, &status, WNOHANG) != pid_) return std::nullopt;
  pid_ = 0;
  return status;
}

std::string TrialNode::ask(const std::string& command) const {
  Result<int> fd = connect_tcp({.host = kHost, .port = port_, .timeout_ms = kReplyMsMax});
  if (!fd) return "";
  const std::string login = password_.empty() ? "" : "AUTH " + in_quotes(password_) + "\r\n";
  // QUIT marks the end of the reply, so nothing has to parse it.
  const std::string request = login + command + "\r\nQUIT\r\n";
  const bool sent = send(*fd, request.data(), request.size(), MSG_NOSIGNAL) == std::ssize(request);
  std::string reply = sent ? read_until_closed(*fd) : "";
  close(*fd);
  constexpr Bytes kLoggedIn = "+OK\r\n";
  if (!login.empty() && reply.starts_with(kLoggedIn)) reply.erase(0, kLoggedIn.size());
  return reply;
}

std::string TrialNode::end_of_log() const {
  std::ifstream file(directory_ / kLogName);
  std::deque<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    lines.push_back(line);
    if (lines.size() > kLogLinesShown) lines.pop_front();
  }
  std::string text;
  for (const std::string& line : lines) text.append("\n  ").append(line);
  return text;
}

}  // namespace cobnut
