#include "io/connect.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <memory>
#include <optional>

#include "base/clock.h"
#include "io/descriptor_budget.h"

namespace cobnut {
namespace {

// How long one address is tried alone before the next one is tried too.
constexpr int64_t kHeadStartMs = 250;

using Addresses = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

Result<Addresses> look_up(const std::string& host, const std::string& port, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* found = nullptr;
  const int failed = getaddrinfo(host.c_str(), port.c_str(), &hints, &found);
  if (failed != 0) return Error{"cannot look up " + host + ": " + gai_strerror(failed)};
  return Addresses(found, freeaddrinfo);
}

bool bind_to(int socket, const std::string& from, int family) {
  if (from.empty()) return true;
  auto addresses = look_up(from, "0", AI_NUMERICHOST);
  if (!addresses.ok()) {
    errno = EINVAL;
    return false;
  }
  const addrinfo& address = **addresses;
  // connect() then chooses the port. A port that bind() has chosen is lost for all other targets.
  const int on = 1;
  setsockopt(socket, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on);
  if (address.ai_family == family) return bind(socket, address.ai_addr, address.ai_addrlen) == 0;
  errno = EAFNOSUPPORT;
  return false;
}

// The socket then delays the last packet of its handshake, and ends with a reset.
void prepare_knock(int socket) {
  const int off = 0;
  const linger at_once = {.l_onoff = 1, .l_linger = 0};
  setsockopt(socket, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof off);
  setsockopt(socket, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

// A socket that has begun to connect, or -1 with errno.
int connecting_socket(const addrinfo& to, const std::string& from, bool only_knocks = false) {
  const int fd = socket(to.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return -1;
  if (only_knocks) prepare_knock(fd);
  errno = EMFILE;  // if it does not fit
  if (fits_descriptor_budget(fd) && bind_to(fd, from, to.ai_family) &&
      (connect(fd, to.ai_addr, to.ai_addrlen) == 0 || errno == EINPROGRESS))
    return fd;
  const int error = errno;
  close(fd);
  errno = error;
  return -1;
}

std::string cannot_connect(int error) { return "cannot connect: " + std::string(strerror(error)); }

// 0: the socket is connected.
int error_of_connecting(int socket) {
  int error = 0;
  socklen_t size = sizeof error;
  return getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

// Connections to the addresses of one name that have begun. All but the winner are closed.
class Attempts {
 public:
  Attempts() = default;
  ~Attempts() {
    for (const pollfd& attempt : open_) close(attempt.fd);
  }
  Attempts(const Attempts&) = delete;
  Attempts& operator=(const Attempts&) = delete;

  bool begin(const std::string& address, const ConnectOptions& to) {
    Result<int> socket = begin_connecting({.host = address, .port = to.port, .from = to.from});
    if (socket.ok()) open_.push_back({.fd = *socket, .events = POLLOUT});
    if (!socket.ok()) error_ = socket.error();
    return socket.ok();
  }

  // The first socket that connects. Nothing: the time is over, or all attempts have failed.
  std::optional<int> await(int64_t until_ms) {
    while (!open_.empty()) {
      const int64_t left_ms = std::clamp<int64_t>(until_ms - monotonic_clock_ms(), 0, INT_MAX);
      const int ready = poll(open_.data(), open_.size(), static_cast<int>(left_ms));
      if (ready < 0 && errno == EINTR) continue;
      if (ready <= 0) {
        error_ = cannot_connect(ready == 0 ? ETIMEDOUT : errno);
        break;
      }
      const auto ended =
          std::ranges::find_if(open_, [](const pollfd& each) { return each.revents != 0; });
      const int socket = ended->fd;
      open_.erase(ended);
      const int error = error_of_connecting(socket);
      if (error == 0) return socket;
      error_ = cannot_connect(error);
      close(socket);
    }
    return std::nullopt;
  }

  const std::string& error() const { return error_; }  // the last one

 private:
  std::vector<pollfd> open_;
  std::string error_ = cannot_connect(EADDRNOTAVAIL);
};

}  // namespace

Result<int> connect_tcp(const ConnectOptions& to) {
  auto addresses = addresses_of(to.host);
  return addresses.ok() ? connect_to_any(*addresses, to) : Error{addresses.error()};
}

// An address that drops packets must not use up the time of the others (RFC 8305).
Result<int> connect_to_any(std::span<const std::string> addresses, const ConnectOptions& to) {
  const int64_t until_ms = monotonic_clock_ms() + to.timeout_ms;
  const int64_t head_start_ms =
      std::min(kHeadStartMs, to.timeout_ms / std::max<int64_t>(std::ssize(addresses), 1));
  Attempts attempts;
  for (const std::string& address : addresses) {
    if (!attempts.begin(address, to)) continue;
    if (const auto socket = attempts.await(monotonic_clock_ms() + head_start_ms)) return *socket;
  }
  if (const auto socket = attempts.await(until_ms)) return *socket;
  return Error{attempts.error()};
}

Result<int> begin_connecting(const ConnectOptions& to) {
  auto addresses = look_up(to.host, std::to_string(to.port), AI_NUMERICHOST);
  RETURN_IF_ERROR(addresses);
  const int connecting = connecting_socket(**addresses, to.from);
  if (connecting < 0) return Error{cannot_connect(errno)};
  return connecting;
}

bool is_address(const std::string& host) { return look_up(host, "0", AI_NUMERICHOST).ok(); }

Result<std::vector<std::string>> addresses_of(const std::string& host) {
  auto addresses = look_up(host, "0", 0);
  RETURN_IF_ERROR(addresses);
  std::vector<std::string> texts;
  for (const addrinfo* at = addresses->get(); at != nullptr; at = at->ai_next) {
    char text[NI_MAXHOST];
    if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST) ==
        0)
      texts.emplace_back(text);
  }
  return texts;
}

Knock::Knock(const ConnectOptions& to) {
  auto addresses = look_up(to.host, std::to_string(to.port), AI_NUMERICHOST);
  if (addresses.ok()) socket_.reset(connecting_socket(**addresses, to.from, true));
}

bool Knock::is_answered() const {
  pollfd polled = {.fd = socket_.get(), .events = POLLOUT};
  return poll(&polled, 1, 0) == 1 && polled.revents == POLLOUT;
}

}  // namespace cobnut
