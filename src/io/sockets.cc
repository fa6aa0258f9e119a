#include "io/sockets.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <grp.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/format.h"
#include "base/log.h"
#include "io/stream.h"

namespace cobnut {
namespace {

Error socket_error(const std::string& what, int fd, int error) {
  if (fd >= 0) ::close(fd);
  return Error{what + ": " + strerror(error)};
}

// What to do, where the error does not say so.
const char* advice(int error, int64_t port) {
  if (error == EADDRINUSE) return "; is another server running there? Choose another port";
  if (error == EACCES && port < 1024)
    return "; ports below 1024 need root or CAP_NET_BIND_SERVICE: choose another port";
  if (error == EADDRNOTAVAIL) return "; bind takes addresses of this machine, or * for all of them";
  return "";
}

void set_option(int fd, int level, int name, int value) {
  setsockopt(fd, level, name, &value, sizeof value);
}

std::string socket_address_text(const sockaddr_storage& address) {
  char host[INET6_ADDRSTRLEN] = "?";
  if (address.ss_family == AF_INET) {
    const auto& in = reinterpret_cast<const sockaddr_in&>(address);
    inet_ntop(AF_INET, &in.sin_addr, host, sizeof host);
    return formatted("{}:{}", host, ntohs(in.sin_port));
  }
  const auto& in6 = reinterpret_cast<const sockaddr_in6&>(address);
  inet_ntop(AF_INET6, &in6.sin6_addr, host, sizeof host);
  return formatted("[{}]:{}", host, ntohs(in6.sin6_port));
}

// Returns the size of the address; 0: the text is none.
socklen_t read_address(const std::string& text, int64_t port, sockaddr_storage& storage) {
  auto& in = reinterpret_cast<sockaddr_in&>(storage);
  auto& in6 = reinterpret_cast<sockaddr_in6&>(storage);
  if (inet_pton(AF_INET, text == "*" ? "0.0.0.0" : text.c_str(), &in.sin_addr) == 1) {
    in.sin_family = AF_INET;
    in.sin_port = htons(static_cast<uint16_t>(port));
    return sizeof in;
  }
  if (inet_pton(AF_INET6, text == "::*" ? "::" : text.c_str(), &in6.sin6_addr) != 1) return 0;
  in6.sin6_family = AF_INET6;
  in6.sin6_port = htons(static_cast<uint16_t>(port));
  return sizeof in6;
}

// The error of socket() when the kernel was built or started without IPv6.
bool lacks_protocol(int error) {
  return error == EAFNOSUPPORT || error == EPFNOSUPPORT || error == EPROTONOSUPPORT ||
         error == ESOCKTNOSUPPORT || error == ENOPROTOOPT;
}

// Removes the file of a socket that nobody listens on any more. `fd` is a new non-blocking socket.
// Returns why the path can't be used, or nothing.
std::string remove_stale_socket(int fd, const sockaddr_un& address) {
  const char* path = address.sun_path;
  struct stat status;
  if (stat(path, &status) != 0) return {};  // bind() tells what is wrong with the path
  if (!S_ISSOCK(status.st_mode)) return "the file exists and is not a socket";
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 ||
      errno == EAGAIN) {  // its queue of connections is full
    return "a server listens there";
  }
  if (errno != ECONNREFUSED)
    return std::string("cannot find out whether a server listens there: ") + strerror(errno);
  unlink(path);
  return {};
}

// Returns why that failed, or nothing.
std::string give_to_group(const std::string& path, const std::string& group) {
  if (group.empty()) return {};
  const ::group* found = getgrnam(group.c_str());
  if (found == nullptr) return "there is no group " + group;
  if (chown(path.c_str(), static_cast<uid_t>(-1), found->gr_gid) == 0) return {};
  const int error = errno;
  return "cannot give it to the group " + group + ": " + strerror(error) +
         (error == EPERM ? "; the server's user must be a member of it" : "");
}

bool is_loopback(const sockaddr_storage& address) {
  if (address.ss_family == AF_INET) {
    return ntohl(reinterpret_cast<const sockaddr_in&>(address).sin_addr.s_addr) >> 24 == 127;
  }
  if (address.ss_family != AF_INET6) return false;
  const in6_addr& in6 = reinterpret_cast<const sockaddr_in6&>(address).sin6_addr;
  if (IN6_IS_ADDR_V4MAPPED(&in6)) return in6.s6_addr[12] == 127;
  return IN6_IS_ADDR_LOOPBACK(&in6);
}

}  // namespace

Result<std::optional<int>> listen_tcp(const std::string& address, int64_t port, int64_t backlog) {
  const bool may_be_missing = address.starts_with('-');
  const std::string host = may_be_missing ? address.substr(1) : address;
  const std::string what = formatted("cannot listen on {} port {}", host, port);
  sockaddr_storage storage{};
  const socklen_t size = read_address(host, port, storage);
  if (size == 0) return Error{what + ": not an IPv4 or IPv6 address"};
  const int fd = socket(storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0 && lacks_protocol(errno)) {
    if (!may_be_missing)
      log::warning("net", "{}: {}; this address is skipped", what, strerror(errno));
    return std::optional<int>();
  }
  if (fd < 0) return socket_error(what, fd, errno);
  set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  if (storage.ss_family == AF_INET6) set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1);
  if (bind(fd, reinterpret_cast<sockaddr*>(&storage), size) == 0 &&
      listen(fd, static_cast<int>(std::min<int64_t>(backlog, INT32_MAX))) == 0) {
    return std::optional<int>(fd);
  }
  const int error = errno;
  const Error refusal = socket_error(what, fd, error);
  if (error == EADDRNOTAVAIL && may_be_missing) return std::optional<int>();
  return Error{refusal.message + advice(error, port)};
}

Result<int> listen_unix(const std::string& path, int64_t mode, const std::string& group,
                        int64_t backlog) {
  const std::string what = "cannot listen on the unix socket " + path;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) return Error{what + ": the path is too long"};
  memcpy(address.sun_path, path.data(), path.size());
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return socket_error(what, fd, errno);
  if (const std::string taken = remove_stale_socket(fd, address); !taken.empty()) {
    ::close(fd);
    return Error{what + ": " + taken};
  }
  if (bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    const int error = errno;
    return Error{socket_error(what, fd, error).message +
                 (error == ENOENT ? "; create its directory first" : "")};
  }
  if (const std::string wrong = give_to_group(path, group); !wrong.empty()) {
    ::close(fd);
    return Error{what + ": " + wrong};
  }
  if (mode != 0 && chmod(path.c_str(), static_cast<mode_t>(mode)) != 0)
    return socket_error(what, fd, errno);
  if (listen(fd, static_cast<int>(std::min<int64_t>(backlog, INT32_MAX))) != 0)
    return socket_error(what, fd, errno);
  return fd;
}

void accept_waiting(int listener, std::vector<int>& connections) {
  constexpr int kFailuresMax = 1000;  // so that an error that stays ends the loop
  for (int failures = 0; failures < kFailuresMax;) {
    const int fd = accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0) {
      connections.push_back(fd);
    } else if (concerns_one_connection(errno)) {
      failures++;
    } else {
      return;  // EAGAIN: no more
    }
  }
}

SocketAddresses peer_of(int fd, bool unix_socket) {
  sockaddr_storage local{}, remote{};
  socklen_t local_size = sizeof local, remote_size = sizeof remote;
  getsockname(fd, reinterpret_cast<sockaddr*>(&local), &local_size);
  if (unix_socket) {
    const std::string path = reinterpret_cast<sockaddr_un&>(local).sun_path;
    return {path + ":0", path + ":0", true};
  }
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&remote), &remote_size) != 0)
    return {"?:0", socket_address_text(local), false};
  return {socket_address_text(remote), socket_address_text(local), is_loopback(remote)};
}

void tune_tcp(int fd, int64_t keepalive_seconds) {
  set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  if (keepalive_seconds <= 0) return;
  const int interval = static_cast<int>(std::max<int64_t>(keepalive_seconds / 3, 1));
  set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, static_cast<int>(keepalive_seconds));
  set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, interval);
  set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, 3);
}

void delay_small_packets(int fd) { set_option(fd, IPPROTO_TCP, TCP_NODELAY, 0); }

}  // namespace cobnut
