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
struct Scene {
  void begin_busy() { intruder = std::make_unique<Intruder>(party.shard_of("a")); }
  std::string end_busy() {
    std::exchange(intruder, nullptr)->leave();
    return party.pass_time();
  }

  Party party{false};
  Session& session = party.client(2);
  std::unique_ptr<Intruder> intruder;  // holds the shard of "a"
};

struct Stay {
  const char* what;
  State state;
  std::function<void(Scene&)> begin;
  std::function<std::string(Scene&)> end;  // returns what clients got
  const char* replies;                     // to what client 2 sent first
};

constexpr uint64_t kPosition = 10;  // in the data log

const Stay kStays[] = {
    {"a shard is busy", State::kAwaitsLetter,
     [](Scene& s) {
       s.begin_busy();
       s.party.send(2, "GET a");
     },
     [](Scene& s) { return s.end_busy(); }, "$-1"},
    {"BLPOP", State::kBlocked, [](Scene& s) { s.party.send(2, "BLPOP a 0"); },
     [](Scene& s) { return s.party.send(1, "RPUSH a x"); }, "*2 a x"},
    {"BLPOP that has run elsewhere", State::kBlocked,
     [](Scene& s) {
       s.begin_busy();
       s.party.send(2, "BLPOP a 0");
       CHECK(s.session.state() == State::kAwaitsLetter);
       s.end_busy();
     },
     [](Scene& s) { return s.party.send(1, "RPUSH a x"); }, "*2 a x"},
    {"WAIT", State::kBlocked, [](Scene& s) { s.party.send(2, "WAIT 1 1000"); },
     [](Scene& s) { return s.party.pass_time(); }, ":0"},
    {"CLIENT PAUSE", State::kHeldBack,
     [](Scene& s) {
       s.party.send(1, "CLIENT PAUSE 1000000 WRITE");
       s.party.send(2, "SET a 1");
     },
     [](Scene& s) { return s.party.send(1, "CLIENT UNPAUSE"); }, "+OK"},
    {"the client does not read", State::kStalled,
     [](Scene& s) {
       s.party.send(1, "SETRANGE a 1500000 x");
       s.party.room = 0;
       s.party.send(2, "GET a");
       CHECK(s.session.state() == State::kIdle);
       s.party.send(2, "STRLEN a");
     },
     [](Scene& s) {
       s.party.room = SIZE_MAX;
       s.party.pass_time();  // the client reads
       return s.party.pass_time();
     },
     ":1500001"},
    {"the disk", State::kAwaitsLog,
     [](Scene& s) {
       s.party.server.data_log.holds = true;
       s.session.reply_needs.add_positions(AwaitedPositions::both(kPosition));
       CHECK(s.party.executor.home().gate.holds(s.session));
     },
     [](Scene& s) {
       s.party.server.data_log.durable = kPosition;
       s.party.executor.home().gate.positions_moved();
       return s.party.pass_time();
     },
     ""},
};

}  // namespace

TEST_CASE("states: a client that has sent something is ready until its turn") {
  Scene s;
  CHECK(s.session.state() == State::kIdle);
  s.party.receive(s.session, "PING\r\n");
  CHECK(s.session.state() == State::kReady);
  CHECK_EQ(s.party.pass_time(), "2: +PONG");
  CHECK(s.session.state() == State::kIdle);
}

TEST_CASE("states: each is entered and left, and what the client sent meanwhile runs then") {
  for (const Stay& stay : kStays) {
    CAPTURE(std::string(stay.what));
    Scene s;
    stay.begin(s);
    CHECK(s.session.state() == stay.state);
    CHECK_EQ(s.party.send(2, "ECHO next\r\nECHO last"), "");
    CHECK(s.session.state() == stay.state);
    const std::string replies = stay.end(s);
    const std::string expected = std::string(stay.replies) + " next last";
    CHECK_EQ(replies.substr(replies.size() - std::min(replies.size(), expected.size())), expected);
    CHECK(s.session.state() == State::kIdle);
    CHECK(s.party.server.clients.blocked() == 0);
  }
}

TEST_CASE("states: a client that leaves takes with it what it has not run") {
  for (const Stay& stay : kStays) {
    if (stay.state == State::kAwaitsLetter) continue;  // the session stays until the letter comes
    CAPTURE(std::string(stay.what));
    Scene s;
    stay.begin(s);
    s.party.send(2, "SET never 1");
    s.party.leave(2);
    CHECK(s.party.server.clients.blocked() == 0);
    stay.end(s);
    CHECK_EQ(s.party.send(1, "EXISTS never"), "1: :0");
    CHECK(!s.party.anybody_registered());
  }
}

}  // namespace cobnut::testing
