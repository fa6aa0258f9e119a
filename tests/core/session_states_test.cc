// Connections that end while their client waits, in each state of src/clients/session_state.h. A
// client that has only closed its sending side gets all of its replies, unless it is blocked.
#include <doctest/doctest.h>

#include <functional>
#include <optional>
#include <string>

#include "tests/support/faulty_server.h"
#include "tests/support/folder.h"
#include "tests/support/raw_socket.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

constexpr size_t kLarge = 1'000'000;
constexpr int kReplies = 30;  // more than the sockets take

struct SessionFixture {
  explicit SessionFixture(const std::string& appendfsync)
      : server(directory, appendfsync, DiskFault::kNone, {"--busy-reply-threshold", "0"}),
        other(server->connect()) {}
  std::string info(const std::string& name) { return info_value(other, "default", name); }

  const Directory directory;
  FaultyServer server;
  Connection other;
  std::string id;  // id of the client that waits
  std::optional<RawSocket> subscriber;
  size_t logged_bytes = 0;  // before the script was sent
};

struct StateCase {
  const char* what;
  std::string sent;                              // by the client that waits
  std::function<void(SessionFixture&)> prepare;  // before it sends
  std::function<bool(SessionFixture&)> has_begun;
  std::function<void(SessionFixture&)> end;
  bool outlives_half_close = true;
  const char* appendfsync = "everysec";
};

bool is_blocked(SessionFixture& s) { return s.info("blocked_clients") == "1"; }
void break_disk(SessionFixture& s) { s.server.set(DiskFault::kHangs); }
void stall_syncs(SessionFixture& s) { s.server.set(DiskFault::kSyncHangs); }
void mend_disk(SessionFixture& s) { s.server.set(DiskFault::kNone); }
void nothing(SessionFixture&) {}

std::string many_gets() {
  std::string gets;
  for (int i = 0; i < kReplies; i++) gets += "GET large\r\n";
  return gets;
}

const StateCase kStateCases[] = {
    {.what = "a script runs",
     .sent = request({"EVAL",
                      "redis.log(redis.LOG_WARNING, 'the script runs') "
                      "while redis.call('PUBSUB', 'NUMSUB', 'go')[2] == 0 do end",
                      "1", "a"}),
     .prepare = [](SessionFixture& s) { s.logged_bytes = s.server->output().size(); },
     .has_begun =
         [](SessionFixture& s) {
           // CLIENT LIST shows the command before the script holds its shard.
           return contains(s.server->output().substr(s.logged_bytes), "the script runs");
         },
     .end =
         [](SessionFixture& s) {
           s.subscriber.emplace(s.server->port());
           CHECK(s.subscriber->ask("SUBSCRIBE go") == "*3\r\n");
           // This waits for the script, which would never end if the subscriber left before.
           CHECK(s.other.run({"EXISTS", "a"}).integer() == 0);
         }},
    {.what = "BLPOP",
     .sent = "BLPOP list 0\r\n",
     .prepare = nothing,
     .has_begun = is_blocked,
     .end = nothing,
     .outlives_half_close = false},
    {.what = "WAITAOF",
     .sent = "SET a 1\r\nWAITAOF 1 0 0\r\n",
     .prepare = stall_syncs,
     .has_begun = is_blocked,
     .end = mend_disk,
     .outlives_half_close = false},
    {.what = "CLIENT PAUSE",
     .sent = "SET a 1\r\n",
     .prepare =
         [](SessionFixture& s) {
           s.other.run({"CLIENT", "PAUSE", "1000000", "WRITE"});
         },
     .has_begun = is_blocked,
     .end =
         [](SessionFixture& s) {
           s.other.run({"CLIENT", "UNPAUSE"});
         },
     .outlives_half_close = false},
    {.what = "the client does not read",
     .sent = many_gets(),
     .prepare =
         [](SessionFixture& s) {
           s.other.run({"SET", "large", std::string(kLarge, 'x')});
         },
     .has_begun =
         [](SessionFixture& s) {
           return !contains(s.other.run({"CLIENT", "LIST", "ID", s.id}).text(), " omem=0 ");
         },
     .end = nothing},
    {.what = "the disk",
     .sent = "SET a 1\r\n",
     .prepare = break_disk,
     .has_begun = [](SessionFixture& s) { return s.info("aof_buffer_length") != "0"; },
     .end = mend_disk,
     .appendfsync = "always"},
};

enum class Disconnect { kHalfClose, kKill, kClose };

}  // namespace

TEST_CASE("states: a connection may end in any of them") {
  if (is_redis()) return;
  for (const StateCase& stay : kStateCases) {
    SessionFixture s(stay.appendfsync);
    REQUIRE(s.server->ok());
    for (const Disconnect disconnect :
         {Disconnect::kHalfClose, Disconnect::kKill, Disconnect::kClose}) {
      CAPTURE(std::string(stay.what));
      CAPTURE(static_cast<int>(disconnect));
      std::optional<RawSocket> client(s.server->port());
      s.id = std::to_string(std::stoi(client->ask("CLIENT ID").substr(1)));  // ":5\r\n"
      stay.prepare(s);
      REQUIRE(client->send(stay.sent));
      CHECK(eventually([&] { return stay.has_begun(s); }));
      REQUIRE(client->send("SET next 1\r\nECHO last\r\n"));
      if (disconnect == Disconnect::kHalfClose) {
        client->end_sending();
      } else if (disconnect == Disconnect::kKill) {
        CHECK(s.other.run({"CLIENT", "KILL", "ID", s.id}).integer() == 1);
      } else {
        client.reset();
      }
      const bool runs_on = disconnect == Disconnect::kHalfClose && stay.outlives_half_close;
      std::string replies;
      if (client && !runs_on) replies = client->read_to_end();  // it ends while it waits
      stay.end(s);
      if (runs_on) replies = client->read_to_end();
      if (client) {
        CHECK(replies.ends_with("+OK\r\n$4\r\nlast\r\n") == runs_on);
        CHECK(s.other.run({"DEL", "next"}).integer() == runs_on);
      }
      client.reset();
      s.subscriber.reset();
      CHECK(eventually(
          [&] { return s.info("connected_clients") == "1" && s.info("blocked_clients") == "0"; }));
      s.other.run({"DEL", "next"});
    }
  }
}

}  // namespace cobnut::test
