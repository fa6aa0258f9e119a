#include "executor/migrate_link.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/clock.h"
#include "loop/sockets.h"

namespace cobnut {
namespace {

constexpr int64_t kLookMs = 50;       // how often a wait asks whether to give up
constexpr int64_t kAttemptMs = 2000;  // of one attempt to connect, which nobody can interrupt
constexpr size_t kLineMax = 4096;     // bytes

}  // namespace

void MigrateLink::close() {
  if (is_open()) ::close(std::exchange(fd_, -1));
  in_.clear();
  db = 0;
}

bool MigrateLink::open(ConnectTo to) {
  timeout_ms_ = to.timeout_ms;
  // An idle link is readable only if the target has closed it, or has sent what nobody asked for.
  pollfd idle{.fd = fd_, .events = POLLIN};
  if (is_open() && in_.empty() && poll(&idle, 1, 0) == 0) return true;
  close();
  for (int64_t left_ms = timeout_ms_; left_ms > 0 && !gives_up_(); left_ms -= kAttemptMs) {
    to.timeout_ms = std::min(left_ms, kAttemptMs);
    const int64_t began_ms = monotonic_clock_ms();
    if (Result<int> connected = connect_tcp(to); connected.ok()) {
      fd_ = *connected;
      tune_tcp(fd_, 0);
      return true;
    }
    if (monotonic_clock_ms() - began_ms < to.timeout_ms) break;  // it was refused
  }
  return false;
}

bool MigrateLink::await(int16_t events) {
  const int64_t began_ms = monotonic_clock_ms();
  pollfd look{.fd = fd_, .events = events};
  for (int64_t left_ms = timeout_ms_; left_ms > 0 && !gives_up_();) {
    if (poll(&look, 1, static_cast<int>(std::min(left_ms, kLookMs))) > 0) return true;
    left_ms = timeout_ms_ - (monotonic_clock_ms() - began_ms);
  }
  return false;
}

void MigrateLink::add(std::span<const Bytes> words) {
  out_.append("*").append(std::to_string(words.size())).append("\r\n");
  for (const Bytes word : words)
    out_.append("$").append(std::to_string(word.size())).append("\r\n").append(word).append("\r\n");
}

bool MigrateLink::flush() {
  const std::string bytes = std::exchange(out_, {});
  for (Bytes left = bytes; !left.empty();) {
    const ssize_t sent = send(fd_, left.data(), left.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
      left.remove_prefix(static_cast<size_t>(sent));
    } else if (errno != EAGAIN || !await(POLLOUT)) {
      return close(), false;
    }
  }
  return true;
}

std::optional<std::string> MigrateLink::read_line() {
  size_t end = 0;
  while ((end = in_.find("\r\n")) == std::string::npos) {
    if (in_.size() > kLineMax || !await(POLLIN)) return close(), std::nullopt;
    char piece[kLineMax];
    const ssize_t got = recv(fd_, piece, sizeof piece, 0);
    if (got <= 0) return close(), std::nullopt;
    in_.append(piece, static_cast<size_t>(got));
  }
  std::string line = in_.substr(0, end);
  in_.erase(0, end + 2);
  // Something else than a Redis has answered, and must not be taken to have stored a key.
  if (line != "+OK" && !line.starts_with('-')) return close(), std::nullopt;
  return line;
}

}  // namespace cobnut
