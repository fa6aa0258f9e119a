// Tests key migrations against a socket on which the test plays the target.
#include "cluster/key_migration/key_migrator.h"

#include <doctest/doctest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster/testing/test_cluster.h"
#include "io/sockets.h"

namespace cobnut::testing {
namespace {

constexpr int kPatienceMs = 60'000;

class Target {
 public:
  ~Target() {
    if (link_ >= 0) close(link_);
    close(listener_);
  }
  uint16_t port() const {
    sockaddr_in address{};
    socklen_t size = sizeof address;
    getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size);
    return ntohs(address.sin_port);
  }
  // Reads until `part` has arrived.
  void expect(Bytes part) {
    if (link_ < 0) link_ = accept(readable(listener_), nullptr, nullptr);
    for (std::string got; got.find(part) == std::string::npos;) {
      char piece[4096];
      const ssize_t bytes = read(readable(link_), piece, sizeof piece);
      REQUIRE(bytes > 0);
      got.append(piece, static_cast<size_t>(bytes));
    }
  }
  void say(Bytes bytes) const {
    REQUIRE(send(link_, bytes.data(), bytes.size(), MSG_NOSIGNAL) > 0);
  }
  void hang_up() const { shutdown(link_, SHUT_WR); }

 private:
  static int readable(int fd) {
    pollfd look{.fd = fd, .events = POLLIN};
    REQUIRE(poll(&look, 1, kPatienceMs) == 1);
    return fd;
  }

  const int listener_ = listen_tcp("127.0.0.1", 0, 1)->value_or(-1);
  int link_ = -1;
};

struct Moving {
  Moving() {
    node.ask("mput {a}1 1 {a}2 2");
    node.set_slot("a", SlotState::kMigrating);
  }
  void begin(int64_t timeout_ms = kPatienceMs) {
    node.migrator.submit(
        {.to = {.host = "127.0.0.1", .port = target.port(), .timeout_ms = timeout_ms},
         .keys = {"{a}1", "{a}1", "{a}2", "{a}3"}},
        [this](const KeyMigrationResult& end) { ended.set_value(end.error); });
  }

  std::promise<std::string> ended;
  std::future<std::string> error = ended.get_future();
  Target target;
  ClusterHarness node{target.port()};
};

TEST_CASE_FIXTURE(Moving, "migrator: only writes to the slot wait, and then follow their key") {
  begin();
  target.expect("RESTORE-ASKING\r\n$4\r\n{a}2");
  CHECK_EQ(node.ask("get {a}1\nput b 1\nput {a}1 new"), "$1\r\n1\r\n+OK\r\n");
  target.say("+OK\r\n+OK\r\n");
  CHECK_EQ(error.get(), "");
  CHECK(node.turn().starts_with("-ASK 15495"));
  CHECK_EQ(node.ask("count"), ":1\r\n");
  CHECK_EQ(node.migrator.links(), 1);
}

TEST_CASE_FIXTURE(Moving, "migrator: a key stays unless the target has said OK") {
  begin();
  target.expect("{a}2");
  target.say("+OK\r\n");
  SUBCASE("an error") { target.say("-BUSYKEY no\r\n"); }
  SUBCASE("another protocol") { target.say("HTTP/1.1 200 OK\r\n"); }
  SUBCASE("a line without an end") { target.say(std::string(10'000, '-')); }
  SUBCASE("it goes away") { target.hang_up(); }
  CHECK_NE(error.get(), "");
  CHECK_EQ(node.ask("count\nput {a}2 3"), ":1\r\n+OK\r\n");
}

TEST_CASE_FIXTURE(Moving, "migrator: a silent target leaves all keys here") {
  SUBCASE("the time is over") { begin(1); }
  SUBCASE("the process ends") {
    begin();
    target.expect("{a}2");
    node.migrator.end();
  }
  CHECK(error.get().starts_with("IOERR"));
  CHECK_EQ(node.ask("count"), ":2\r\n");
}

TEST_CASE_FIXTURE(Moving, "migrator: keys that were left in a migrating slot go to its new owner") {
  node.set_slot("a", SlotState::kElsewhere, true);
  target.expect("{a}2");
  CHECK_EQ(node.ask("count"), ":2\r\n");
  target.say("+OK\r\n-BUSYKEY it has a newer one\r\n");
  begin();  // This migration ends only after the stray keys were sent.
  CHECK_EQ(error.get(), "");
  CHECK_EQ(node.ask("count"), ":0\r\n");
}

}  // namespace
}  // namespace cobnut::testing
