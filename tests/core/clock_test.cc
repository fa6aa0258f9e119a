// The system's clock is set while the server runs: an hour forward, back, an hour more back. Keys
// and members expire by the new time, ids of streams show it, and what lasts goes on lasting.
#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <set>
#include <string>

#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

constexpr int64_t kHour = 3600;

// A server whose clock can be set.
class ShiftedServer {
 public:
  explicit ShiftedServer(const Flags& flags = {}) : path_(temporary_path(".shift")) {
    shift_to(0);
    setenv("COBNUT_CLOCK_SHIFT", path_.c_str(), 1);
    setenv("LD_PRELOAD", COBNUT_CLOCK_LIBRARY, 1);
    // The address sanitizer wants to be the first library.
    setenv("ASAN_OPTIONS", "verify_asan_link_order=0", 1);
    server_ = std::make_unique<ServerProcess>(flags);
    for (const char* name : {"COBNUT_CLOCK_SHIFT", "LD_PRELOAD", "ASAN_OPTIONS"}) unsetenv(name);
  }
  ~ShiftedServer() { unlink(path_.c_str()); }

  ServerProcess& server() { return *server_; }
  void shift_to(int64_t seconds) {
    const int fd = open(path_.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    REQUIRE(write(fd, &seconds, sizeof seconds) == sizeof seconds);
    close(fd);
    shift_s_ = seconds;
  }
  int64_t now_s() const { return time(nullptr) + shift_s_; }  // as the server should see it

 private:
  const std::string path_;
  int64_t shift_s_ = 0;
  std::unique_ptr<ServerProcess> server_;
};

// Returns the time, in seconds, in the id that XADD gives the first entry of a new stream.
int64_t new_id_s(Connection& client) {
  client.run({"DEL", "new stream"});
  return std::stoll(client.run({"XADD", "new stream", "*", "f", "v"}).text()) / 1000;
}

bool about(int64_t a, int64_t b) { return std::abs(a - b) <= 20; }  // s: machines may be slow

// Keys and members that expire in 100 ms are gone soon, and nobody had to ask for them.
void check_expiry(Connection& client) {
  const int64_t before = client.run({"DBSIZE"}).integer();
  for (int i = 0; i < 100; i++) {
    const std::string number = std::to_string(i);
    client.run({"SET", "soon " + number, "v", "PX", "100"});
    client.run({"HSET", "fields " + number, "f", "v"});
    CHECK(client.run({"HPEXPIRE", "fields " + number, "100", "FIELDS", "1", "f"}).line() ==
          "[1, ]");
  }
  CHECK(eventually([&] { return client.run({"DBSIZE"}).integer() == before; }));
}

}  // namespace

TEST_CASE("clock: DEBUG OBJECT shows the same last use while a key idles") {
  ServerProcess server({"--enable-debug-command", "yes"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  client.run({"SET", "key", "v"});
  std::set<int64_t> last_uses;
  REQUIRE(eventually([&] {
    const std::string line = client.run({"DEBUG", "OBJECT", "key"}).text();
    const auto field = [&](const std::string& label) {
      return std::stoll(line.substr(line.find(label) + label.size()));
    };
    last_uses.insert(field(" lru:"));
    return field(" lru_seconds_idle:") >= 2;
  }));
  CHECK(last_uses.size() == 1);
}

TEST_CASE("clock: set forward and back, deadlines and ids follow it") {
  if (is_redis()) return;
  ShiftedServer shifted;
  REQUIRE(shifted.server().ok());
  Connection client = shifted.server().connect();
  CHECK(client.run({"SET", "half an hour", "v", "EX", "1800"}).text() == "OK");
  CHECK(client.run({"SET", "ten hours", "v", "EX", "36000"}).text() == "OK");
  CHECK(client.run({"SET", "used", "v"}).text() == "OK");
  const std::string first_id = client.run({"XADD", "stream", "*", "f", "v"}).text();
  int64_t newest_ms = std::stoll(first_id);
  check_expiry(client);
  for (const int64_t shift_s : {kHour, int64_t{0}, -kHour, int64_t{0}}) {
    CAPTURE(shift_s);
    shifted.shift_to(shift_s);
    REQUIRE(eventually([&] { return about(new_id_s(client), shifted.now_s()); }));
    CHECK(client.run({"EXISTS", "half an hour"}).integer() == 0);  // the first step was its end
    CHECK(about(client.run({"TTL", "ten hours"}).integer(), 10 * kHour - shift_s));
    CHECK(client.run({"OBJECT", "IDLETIME", "used"}).integer() <= 20);
    check_expiry(client);
    // A stream that has later ids goes on from its last one.
    const int64_t id_ms = std::stoll(client.run({"XADD", "stream", "*", "f", "v"}).text());
    CHECK(id_ms >= newest_ms);
    if (shift_s <= 0) CHECK(id_ms == newest_ms);
    newest_ms = id_ms;
  }
}

// Nobody has removed it, so it is there for a clock that says that it has not expired yet.
TEST_CASE("clock: a key that had expired at a compaction outlives a clock set back") {
  if (is_redis()) return;
  const Directory directory;
  const Flags flags = {"--dir",         directory.path, "--appendonly",           "yes",
                       "--appendfsync", "always",       "--enable-debug-command", "yes"};
  {
    ShiftedServer shifted(flags);
    REQUIRE(shifted.server().ok());
    Connection client = shifted.server().connect();
    CHECK(client.run({"DEBUG", "SET-ACTIVE-EXPIRE", "0"}).text() == "OK");
    CHECK(client.run({"SET", "due", "v", "EX", "1800"}).text() == "OK");
    shifted.shift_to(kHour);
    REQUIRE(eventually([&] { return about(new_id_s(client), shifted.now_s()); }));
    CHECK_FALSE(client.run({"BGREWRITEAOF"}).is_error());
    REQUIRE(eventually([&] { return info_value(client, "persistence", "aof_rewrites") == "1"; }));
    CHECK(shifted.server().stop(SIGKILL) == 128 + SIGKILL);
  }
  ServerProcess server(flags);
  REQUIRE(server.ok());
  CHECK(server.connect().run({"GET", "due"}).text() == "v");
}

}  // namespace cobnut::test
