#include "loop/connect.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <memory>

#include "base/clock.h"
#include "loop/descriptor_budget.h"

namespace cobnut {
namespace {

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
  if (address.ai_family == family) return bind(socket, address.ai_addr, address.ai_addrlen) == 0;
  errno = EAFNOSUPPORT;
  return false;
}

// A socket that has begun to connect, or -1 with errno.
int connecting_socket(const addrinfo& to, const std::string& from) {
  const int fd = socket(to.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return -1;
  errno = EMFILE;  // if it does not fit
  if (fits_descriptor_budget(fd) && bind_to(fd, from, to.ai_family) &&
      (connect(fd, to.ai_addr, to.ai_addrlen) == 0 || errno == EINPROGRESS))
    return fd;
  const int error = errno;
  close(fd);
  errno = error;
  return -1;
}

// 0, or the error of the connection that has begun.
int await_connected(int socket, int64_t until_ms) {
  pollfd look{.fd = socket, .events = POLLOUT};
  for (;;) {
    const int64_t left_ms = std::clamp<int64_t>(until_ms - monotonic_clock_ms(), 0, INT_MAX);
    const int ready = poll(&look, 1, static_cast<int>(left_ms));
    if (ready == 0) return ETIMEDOUT;
    if (ready > 0) break;
    if (errno != EINTR) return errno;
  }
  int error = 0;
  socklen_t size = sizeof error;
  return getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

}  // namespace

Result<int> connect_tcp(const ConnectTo& to) {
  auto addresses = look_up(to.host, std::to_string(to.port), 0);
  if (!addresses.ok()) return Error{addresses.error()};
  const int64_t until_ms = monotonic_clock_ms() + to.timeout_ms;
  int error = EADDRNOTAVAIL;
  for (const addrinfo* at = addresses->get(); at != nullptr; at = at->ai_next) {
    const int connecting = connecting_socket(*at, to.from);
    if (connecting < 0) {
      error = errno;
      continue;
    }
    error = await_connected(connecting, until_ms);
    if (error == 0) return connecting;
    close(connecting);
  }
  return Error{"cannot connect: " + std::string(strerror(error))};
}

Result<int> begin_connecting(const ConnectTo& to) {
  auto addresses = look_up(to.host, std::to_string(to.port), AI_NUMERICHOST);
  if (!addresses.ok()) return Error{addresses.error()};
  const int connecting = connecting_socket(**addresses, to.from);
  if (connecting < 0) return Error{"cannot connect: " + std::string(strerror(errno))};
  return connecting;
}

bool is_address(const std::string& host) { return look_up(host, "0", AI_NUMERICHOST).ok(); }

Result<std::vector<std::string>> addresses_of(const std::string& host) {
  auto addresses = look_up(host, "0", 0);
  if (!addresses.ok()) return Error{addresses.error()};
  std::vector<std::string> texts;
  for (const addrinfo* at = addresses->get(); at != nullptr; at = at->ai_next) {
    char text[NI_MAXHOST];
    if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST) ==
        0)
      texts.emplace_back(text);
  }
  return texts;
}

}  // namespace cobnut
