#include "main/trial_node.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <utility>

#include "base/numbers.h"
#include "base/quoting.h"
#include "io/connect.h"
#include "main/child_server.h"

namespace cobnut {
namespace {

constexpr int kReplyMsMax = 20'000;
constexpr size_t kReplyBytesMax = 1 << 20;  // CLUSTER NODES of 100 nodes has about 15 KB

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
  std::error_code error;
  std::filesystem::create_directories(directory_, error);
  if (error)
    return Error{"cannot create the directory " + directory_.string() + ": " + error.message()};
  std::vector<std::string> all = {"--bind", kHost, "--port", to_text(port_), "--dir", directory_};
  if (!password_.empty()) all.insert(all.end(), {"--masterauth", password_});
  all.insert(all.end(), flags.begin(), flags.end());
  Result<pid_t> started = start_child_server(all, directory_ / kLogName);
  RETURN_IF_ERROR(started);
  pid_ = *started;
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

std::string TrialNode::end_of_log() const { return end_of_server_log(directory_ / kLogName); }

}  // namespace cobnut
