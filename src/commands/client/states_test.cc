// The states of clients/session_state.h. Real commands lead a client into each of them, and out
// again. What the client sends meanwhile runs afterwards. It may also leave in any state.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include "commands/testing/test_clients.h"

namespace cobnut::testing {
namespace {

using State = Session::State;

// Client 2 waits, and client 1 helps it.
struct StatesFixture {
  void begin_busy() { intruder = std::make_unique<Intruder>(fixture.shard_of("a")); }
  std::string end_busy() {
    std::exchange(intruder, nullptr)->unlock();
    return fixture.pass_time();
  }

  TestClients fixture{false};
  Session& session = fixture.client(2);
  std::unique_ptr<Intruder> intruder;  // holds the shard of "a"
};

struct StateCase {
  const char* what;
  State state;
  std::function<void(StatesFixture&)> begin;
  std::function<std::string(StatesFixture&)> end;  // returns what clients got
  const char* replies;                             // to what client 2 sent first
};

constexpr uint64_t kPosition = 10;  // in the AOF

const StateCase kStays[] = {
    {"a shard is busy", State::kDeferred,
     [](StatesFixture& s) {
       s.begin_busy();
       s.fixture.send(2, "GET a");
     },
     [](StatesFixture& s) { return s.end_busy(); }, "$-1"},
    {"BLPOP", State::kBlocked, [](StatesFixture& s) { s.fixture.send(2, "BLPOP a 0"); },
     [](StatesFixture& s) { return s.fixture.send(1, "RPUSH a x"); }, "*2 a x"},
    {"BLPOP that has run elsewhere", State::kBlocked,
     [](StatesFixture& s) {
       s.begin_busy();
       s.fixture.send(2, "BLPOP a 0");
       CHECK(s.session.state() == State::kDeferred);
       s.end_busy();
     },
     [](StatesFixture& s) { return s.fixture.send(1, "RPUSH a x"); }, "*2 a x"},
    {"WAIT", State::kBlocked, [](StatesFixture& s) { s.fixture.send(2, "WAIT 1 1000"); },
     [](StatesFixture& s) { return s.fixture.pass_time(); }, ":0"},
    {"CLIENT PAUSE", State::kPostponed,
     [](StatesFixture& s) {
       s.fixture.send(1, "CLIENT PAUSE 1000000 WRITE");
       s.fixture.send(2, "SET a 1");
     },
     [](StatesFixture& s) { return s.fixture.send(1, "CLIENT UNPAUSE"); }, "+OK"},
    {"the client does not read", State::kStalled,
     [](StatesFixture& s) {
       s.fixture.send(1, "SETRANGE a 1500000 x");
       s.fixture.room = 0;
       s.fixture.send(2, "GET a");
       CHECK(s.session.state() == State::kIdle);
       s.fixture.send(2, "STRLEN a");
     },
     [](StatesFixture& s) {
       s.fixture.room = SIZE_MAX;
       s.fixture.pass_time();  // the client reads
       return s.fixture.pass_time();
     },
     ":1500001"},
    {"the disk", State::kAwaitsLog,
     [](StatesFixture& s) {
       s.fixture.server.aof.gates_replies = true;
       s.session.reply_needs.add_positions(AwaitedPositions::both(kPosition));
       CHECK(s.fixture.executor.home().gate.withholds(s.session));
     },
     [](StatesFixture& s) {
       s.fixture.server.aof.durable = kPosition;
       s.fixture.executor.home().gate.positions_moved();
       return s.fixture.pass_time();
     },
     ""},
};

}  // namespace

TEST_CASE("states: a client that has sent something is ready until its turn") {
  StatesFixture s;
  CHECK(s.session.state() == State::kIdle);
  s.fixture.receive(s.session, "PING\r\n");
  CHECK(s.session.state() == State::kReady);
  CHECK_EQ(s.fixture.pass_time(), "2: +PONG");
  CHECK(s.session.state() == State::kIdle);
}

TEST_CASE("states: each is entered and left, and what the client sent meanwhile runs then") {
  for (const StateCase& stay : kStays) {
    CAPTURE(std::string(stay.what));
    StatesFixture s;
    stay.begin(s);
    CHECK(s.session.state() == stay.state);
    CHECK_EQ(s.fixture.send(2, "ECHO next\r\nECHO last"), "");
    CHECK(s.session.state() == stay.state);
    const std::string replies = stay.end(s);
    const std::string expected = std::string(stay.replies) + " next last";
    CHECK_EQ(replies.substr(replies.size() - std::min(replies.size(), expected.size())), expected);
    CHECK(s.session.state() == State::kIdle);
    CHECK(s.fixture.server.clients.blocked() == 0);
  }
}

TEST_CASE("states: a client that leaves takes with it what it has not run") {
  for (const StateCase& stay : kStays) {
    if (stay.state == State::kDeferred) continue;  // the session stays until it resumes
    CAPTURE(std::string(stay.what));
    StatesFixture s;
    stay.begin(s);
    s.fixture.send(2, "SET never 1");
    s.fixture.leave(2);
    CHECK(s.fixture.server.clients.blocked() == 0);
    stay.end(s);
    CHECK_EQ(s.fixture.send(1, "EXISTS never"), "1: :0");
    CHECK(!s.fixture.anybody_registered());
  }
}

}  // namespace cobnut::testing
