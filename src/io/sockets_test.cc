#include "io/sockets.h"

#include <doctest/doctest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <optional>
#include <string>
#include <vector>

#include "io/stream.h"

// The system calls of this program fail as a test wants.
namespace {
int missing_family = -1;  // an address family that the kernel pretends to lack
int accept_error = 0;     // if not 0, every second accept fails with this errno
int accept_turn = 0;
}  // namespace

// The names of the C library's parameters are reserved.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" int socket(int family, int type, int protocol) noexcept {
  if (family != missing_family)
    return static_cast<int>(syscall(SYS_socket, family, type, protocol));
  errno = EAFNOSUPPORT;
  return -1;
}

extern "C" int accept4(int fd, sockaddr* address, socklen_t* size, int flags) {
  const int accepted = static_cast<int>(syscall(SYS_accept4, fd, address, size, flags));
  if (accepted < 0 || accept_error == 0 || accept_turn++ % 2 == 1) return accepted;
  close(accepted);
  errno = accept_error;
  return -1;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

namespace cobnut {
namespace {

constexpr char kDocumentationAddress[] = "-192.0.2.1";  // no machine has it (RFC 5737)

int port_of(int fd) {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  REQUIRE(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  return ntohs(address.sin_port);
}

// Listens on a port that the kernel chooses.
int any_listener() {
  Result<std::optional<int>> fd = listen_tcp("127.0.0.1", 0, 16);
  REQUIRE(fd.ok());
  return fd->value();
}

int connect_to(int listener) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size);
  const int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (connect(fd, reinterpret_cast<sockaddr*>(&address), size) == 0 || errno == EINPROGRESS)
    return fd;
  close(fd);
  return -1;
}

}  // namespace

TEST_CASE("an optional address may be missing, but its port may not be taken") {
  Result<std::optional<int>> skipped = listen_tcp(kDocumentationAddress, 0, 16);
  REQUIRE(skipped.ok());
  CHECK_FALSE(skipped->has_value());
  CHECK_FALSE(listen_tcp(kDocumentationAddress + 1, 0, 16).ok());

  const int other = any_listener();
  const Result<std::optional<int>> taken = listen_tcp("-127.0.0.1", port_of(other), 16);
  REQUIRE_FALSE(taken.ok());
  CHECK(taken.error().find("in use") != std::string::npos);
  close(other);
}

TEST_CASE("an address is skipped if the kernel does not have its protocol") {
  missing_family = AF_INET6;
  for (const char* address : {"::1", "-::1", "::*"}) {
    CAPTURE(address);
    Result<std::optional<int>> skipped = listen_tcp(address, 0, 16);
    REQUIRE(skipped.ok());
    CHECK_FALSE(skipped->has_value());
  }
  missing_family = -1;
}

TEST_CASE("the path of a unix socket is taken over only if nobody listens there") {
  const std::string path = "/tmp/cobnut_sockets_" + std::to_string(getpid());
  Result<int> first = listen_unix(path, 0, "", 0);
  REQUIRE(first.ok());
  CHECK_FALSE(listen_unix(path, 0, "", 0).ok());
  // Once the queue of connections is full, connect() gives EAGAIN.
  std::vector<int> waiting;
  for (int fd = connect_to(*first); fd >= 0; fd = connect_to(*first)) waiting.push_back(fd);
  const Result<int> second = listen_unix(path, 0, "", 0);
  REQUIRE_FALSE(second.ok());
  CHECK(second.error() == "cannot listen on the unix socket " + path + ": a server listens there");
  CHECK(access(path.c_str(), F_OK) == 0);

  for (const int fd : waiting) close(fd);
  close(*first);
  Result<int> third = listen_unix(path, 0, "", 0);
  REQUIRE(third.ok());
  close(*third);
  unlink(path.c_str());
}

TEST_CASE("keepalive: the largest value of the option is one that Linux takes") {
  const int fd = any_listener();
  tune_tcp(fd, 32767);
  int seconds = 0;
  socklen_t size = sizeof seconds;
  REQUIRE(getsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, &size) == 0);
  CHECK(seconds == 32767);
  close(fd);
}

TEST_CASE("an error of one connection does not keep the next one waiting") {
  constexpr int kPairs = 5;
  for (const int error : {EINTR, ECONNABORTED, EPERM, EPROTO, ENETDOWN, EHOSTUNREACH, ETIMEDOUT}) {
    CAPTURE(strerror(error));
    const int listener = any_listener();
    std::vector<int> clients, accepted;
    for (int i = 0; i < 2 * kPairs; i++) clients.push_back(connect_to(listener));
    accept_error = error;
    accept_turn = 0;
    accept_waiting(listener, accepted);
    accept_error = 0;
    CHECK(accepted.size() == kPairs);
    for (const std::vector<int>& fds : {clients, accepted})
      for (const int fd : fds) close(fd);
    close(listener);
  }
  for (const int error : {EMFILE, ENFILE, ENOBUFS, ENOMEM, EAGAIN, EINVAL})
    CHECK_FALSE(concerns_one_connection(error));
}

namespace {

// A loop that accepts connections until all have come.
class Accepting final : public Loop::Hooks, public Listener::Owner {
 public:
  Accepting(int listener, int wanted) : loop_(*this), listener_(*this, listener), wanted_(wanted) {
    listener_.start(loop_);
    loop_.run();
  }
  int errors() const { return errors_; }

 private:
  bool before_poll() override {
    if (wanted_ > 0) return true;
    listener_.close();
    loop_.stop();
    return true;
  }
  void after_poll() override {}
  void on_timer() override {}
  void on_alarm() override {}
  void on_accept(int fd) override {
    close(fd);
    wanted_--;
  }
  void on_accept_error(int) override { errors_++; }

  Loop loop_;
  Listener listener_;
  int wanted_, errors_ = 0;
};

}  // namespace

TEST_CASE("a listener goes on after an error of one connection") {
  constexpr int kPairs = 5;
  const int listener = any_listener();
  std::vector<int> clients;
  for (int i = 0; i < 2 * kPairs; i++) clients.push_back(connect_to(listener));
  accept_error = EHOSTUNREACH;
  accept_turn = 0;
  const Accepting loop(listener, kPairs);
  accept_error = 0;
  CHECK(loop.errors() == 0);
  for (const int fd : clients) close(fd);
}

}  // namespace cobnut
