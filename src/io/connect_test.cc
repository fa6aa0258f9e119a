#include "io/connect.h"

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

namespace cobnut {
namespace {

constexpr int64_t kHourMs = 3'600'000;

// Listens, and accepts nobody. Port 0: a free one.
class IdleListener {
 public:
  explicit IdleListener(const char* host, int64_t port = 0) {
    sockaddr_in address{.sin_family = AF_INET, .sin_port = htons(static_cast<uint16_t>(port))};
    socklen_t size = sizeof address;
    inet_pton(AF_INET, host, &address.sin_addr);
    REQUIRE(bind(socket_, reinterpret_cast<sockaddr*>(&address), size) == 0);
    REQUIRE(listen(socket_, 0) == 0);
    REQUIRE(getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size) == 0);
    port_ = ntohs(address.sin_port);
  }
  ~IdleListener() { close(socket_); }
  IdleListener(const IdleListener&) = delete;
  IdleListener& operator=(const IdleListener&) = delete;
  int64_t port() const { return port_; }

 private:
  int socket_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int64_t port_ = 0;
};

TEST_CASE("connect: a knock is answered only by a listener, and takes no place in its queue") {
  const IdleListener listener("127.0.0.2");
  for (int i = 0; i < 3; i++) {
    const Knock knock({.host = "127.0.0.2", .port = listener.port()});
    while (!knock.is_answered()) sched_yield();
  }
  CHECK(!Knock({.host = "127.0.0.3", .port = listener.port()}).is_answered());
}

TEST_CASE("connect: an address that drops packets does not use up the time of the next one") {
  const IdleListener full("127.0.0.2"), free("127.0.0.3", full.port());
  // The queue of a listener holds one connection. Then the kernel drops further attempts.
  Result<int> queued =
      connect_tcp({.host = "127.0.0.2", .port = full.port(), .timeout_ms = kHourMs});
  REQUIRE(queued.ok());
  const std::string addresses[] = {"127.0.0.2", "127.0.0.4", "127.0.0.3"};
  const Result<int> late = connect_to_any({addresses, 1}, {.port = full.port(), .timeout_ms = 50});
  REQUIRE(!late.ok());
  CHECK(late.error() == "cannot connect: Connection timed out");

  const Result<int> refused =
      connect_to_any({addresses + 1, 1}, {.port = full.port(), .timeout_ms = kHourMs});
  REQUIRE(!refused.ok());
  CHECK(refused.error() == "cannot connect: Connection refused");

  Result<int> connected = connect_to_any(addresses, {.port = full.port(), .timeout_ms = kHourMs});
  REQUIRE(connected.ok());
  sockaddr_in peer{};
  socklen_t size = sizeof peer;
  REQUIRE(getpeername(*connected, reinterpret_cast<sockaddr*>(&peer), &size) == 0);
  CHECK(ntohl(peer.sin_addr.s_addr) == INADDR_LOOPBACK + 2);
  close(*connected);
  close(*queued);
}

}  // namespace
}  // namespace cobnut
