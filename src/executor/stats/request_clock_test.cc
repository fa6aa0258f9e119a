#include "executor/stats/request_clock.h"

#include <doctest/doctest.h>

#include <cstring>
#include <list>

namespace cobnut {
namespace {

uint64_t fake_ns = 0;
constexpr uint64_t kMs = 1000;  // The totals are in microseconds.

// A loop whose time the test sets.
struct TimedLoop {
  TimedLoop() { fake_ns = 1; }

  static void pass(uint64_t us) { fake_ns += us * 1000; }
  Session& connect() { return clients.emplace_back(std::make_shared<ClientInfo>()); }

  // Each request has one byte.
  void receive(Session& session, size_t requests = 1) {
    clock.begin_work();
    memset(session.input.window(arena, requests).begin, 'x', requests);
    session.input.received(arena, requests);
    session.info().received_bytes.add(requests);
    sessions.touch(session);
  }
  void run(Session& session, uint32_t requests = 1) {
    clock.begin_work();
    session.input.consume(requests);
    session.requests_taken += requests;
    sessions.touch(session);
  }
  void serve(Session& session, uint32_t requests = 1) {
    receive(session, requests);
    run(session, requests);
  }
  void defer(Session& session, WaitKind kind) {
    clock.begin_wait(session, kind);
    session.defer_reply();
  }
  void complete(Session& session) {
    session.resume();
    clock.end_wait(session);
    sessions.touch(session);
  }
  void flush() {
    clock.begin_work();
    for (Session* session : sessions.touched()) {
      session->in_turn = false;
      session->settle_input();
      clock.note_flushed(*session);
    }
    clock.end_turn();
    sessions.clear_touched();
  }
  bool end_turn() {
    flush();
    return clock.end_work();
  }

  // Returns what was counted since the last call.
  RequestTotals take() {
    RequestTotals totals;
    totals.add(times);
    times.clear();
    CHECK_EQ(totals.durations.total(), totals.all().requests);
    return totals;
  }

  Arena arena;
  std::list<Session> clients;
  RequestTimes times;
  ReadySessions sessions;
  RequestClock clock{times, sessions, [] { return fake_ns; }, 1 << kTickScaleBits};
};

TEST_CASE("request clock: the requests of a quick turn share its time, without a record") {
  TimedLoop loop;
  loop.serve(loop.connect(), 3);
  loop.serve(loop.connect());
  loop.pass(20);
  CHECK_FALSE(loop.end_turn());
  CHECK_EQ(loop.clock.timed_sessions(), 0);
  const RequestTotals::Band all = loop.take().all();
  CHECK_EQ(all.requests, 4);
  CHECK_EQ(all.us[WaitKind::kExecution], 20);
  CHECK_EQ(all.us[WaitKind::kThread], 3 * 20);
}

TEST_CASE("request clock: long work counts for what lay in the sockets meanwhile") {
  TimedLoop loop;
  Session &sleeper = loop.connect(), &other = loop.connect();
  loop.serve(other);
  loop.end_turn();
  loop.take();
  loop.serve(sleeper);
  loop.pass(400 * kMs);
  CHECK(loop.end_turn());
  CHECK_EQ(loop.take().slow().us[WaitKind::kExecution], 400 * kMs);

  SUBCASE("but not for the client that has just got its reply") {
    loop.serve(sleeper);
    loop.serve(other, 2);
    loop.end_turn();
    const RequestTotals totals = loop.take();
    CHECK_EQ(totals.all().requests, 3);
    CHECK_EQ(totals.slow().requests, 2);
    CHECK_EQ(totals.slow().us[WaitKind::kThread], 2 * 400 * kMs);
  }
  SUBCASE("and not for what a later poll finds") {
    CHECK_FALSE(loop.end_turn());
    loop.pass(5000 * kMs);
    loop.serve(other);
    loop.end_turn();
    CHECK_EQ(loop.take().all().us.total(), 0);
  }
}

TEST_CASE("request clock: background work after the replies counts for all clients") {
  TimedLoop loop;
  Session& client = loop.connect();
  loop.serve(client);
  loop.pass(5 * kMs);
  loop.flush();
  loop.pass(200 * kMs);
  CHECK(loop.clock.end_work());
  loop.serve(client);
  loop.end_turn();
  CHECK_EQ(loop.take().slow().us[WaitKind::kThread], 200 * kMs);
}

TEST_CASE("request clock: a write that blocks the loop counts as a wait for the disk") {
  TimedLoop loop;
  loop.serve(loop.connect());
  loop.clock.write_to_disk([&] { loop.pass(300 * kMs); });
  loop.end_turn();
  loop.serve(loop.connect());
  loop.end_turn();
  const RequestTotals::Band all = loop.take().all();
  CHECK_EQ(all.us[WaitKind::kDisk], 2 * 300 * kMs);
  CHECK_EQ(all.us.total(), 2 * 300 * kMs);
}

TEST_CASE("request clock: the parts of a request add up to its time") {
  TimedLoop loop;
  Session& client = loop.connect();
  loop.serve(client);
  loop.defer(client, WaitKind::kStore);
  loop.end_turn();
  loop.pass(400 * kMs);
  loop.clock.begin_wait(client, WaitKind::kStripe);
  loop.pass(30 * kMs);
  loop.clock.note_run(client, 10'000'000);
  loop.complete(client);
  loop.clock.hold_replies(client, WaitKind::kDisk);
  loop.end_turn();
  loop.pass(7 * kMs);
  loop.clock.hold_replies(client, WaitKind::kReplicas);
  loop.pass(3 * kMs);
  CHECK_EQ(loop.take().all().requests, 0);
  loop.clock.release_replies(client);

  TimeParts expected;
  expected[WaitKind::kStore] = 400 * kMs;
  expected[WaitKind::kStripe] = 20 * kMs;
  expected[WaitKind::kExecution] = 10 * kMs;
  expected[WaitKind::kDisk] = 7 * kMs;
  expected[WaitKind::kReplicas] = 3 * kMs;
  const RequestTotals totals = loop.take();
  CHECK_EQ(totals.slow().requests, 1);
  CHECK(totals.slow().us.values == expected.values);
  CHECK(totals.durations.percentile(50) == doctest::Approx(440e6).epsilon(0.07));
  CHECK_EQ(loop.clock.timed_sessions(), 0);
}

TEST_CASE("request clock: a slow command does not pass for the wait that it has prolonged") {
  TimedLoop loop;
  Session& writer = loop.connect();
  loop.serve(writer);
  loop.clock.hold_replies(writer, WaitKind::kReplicas);
  loop.end_turn();
  loop.pass(2 * kMs);
  loop.clock.begin_work();
  loop.pass(400 * kMs);
  SUBCASE("the wait ends in the same turn") {}
  SUBCASE("the wait ends in the next turn") { loop.end_turn(); }
  loop.clock.release_replies(writer);
  const RequestTotals::Band slow = loop.take().slow();
  CHECK_EQ(slow.us[WaitKind::kReplicas], 2 * kMs);
  CHECK_EQ(slow.us[WaitKind::kThread], 400 * kMs);
}

TEST_CASE("request clock: a task waits for its thread between its slices, and a script for locks") {
  TimedLoop loop;
  Session &task = loop.connect(), &script = loop.connect();
  loop.serve(task);
  loop.defer(task, WaitKind::kThread);
  loop.serve(script);
  script.defer_reply();
  for (int slice = 0; slice < 2; slice++) {
    loop.sessions.touch(task);
    loop.end_turn();
    loop.pass(100 * kMs);
    loop.clock.begin_wait(task, WaitKind::kExecution);
    loop.pass(5 * kMs);
    loop.clock.begin_wait(task, WaitKind::kThread);
  }
  loop.complete(task);
  loop.end_turn();
  TimeParts expected;
  expected[WaitKind::kThread] = 200 * kMs;
  expected[WaitKind::kExecution] = 10 * kMs;
  CHECK(loop.take().slow().us.values == expected.values);
  loop.complete(script);
  loop.end_turn();
  CHECK_EQ(loop.take().slow().us[WaitKind::kStripe], 210 * kMs);
}

TEST_CASE("request clock: a pipeline waits with its first request") {
  TimedLoop loop;
  Session& client = loop.connect();
  loop.receive(client, 3);
  loop.run(client, 2);
  loop.defer(client, WaitKind::kTier);
  loop.end_turn();
  CHECK_EQ(loop.take().all().requests, 1);
  loop.pass(150 * kMs);
  loop.complete(client);
  loop.run(client);
  loop.end_turn();
  const RequestTotals::Band slow = loop.take().slow();
  CHECK_EQ(slow.requests, 2);
  CHECK_EQ(slow.us[WaitKind::kTier], 2 * 150 * kMs);
}

TEST_CASE("request clock: a wait that the client has asked for does not count") {
  TimedLoop loop;
  Session& client = loop.connect();
  loop.receive(client, 2);
  loop.run(client);
  SUBCASE("it does not read") {
    client.stall();
    loop.end_turn();
    loop.pass(9000 * kMs);
    client.unstall();
  }
  SUBCASE("its command blocks") {
    loop.clock.begin_wait(client, WaitKind::kStripe);
    client.block({});
    loop.end_turn();
    loop.pass(9000 * kMs);
    client.unblock();
  }
  SUBCASE("its command waits by its nature") {
    client.defer_reply();
    client.waits_by_choice = true;
    loop.end_turn();
    loop.pass(9000 * kMs);
    loop.complete(client);
  }
  CHECK_EQ(loop.clock.timed_sessions(), 0);
  loop.run(client);
  loop.end_turn();
  const RequestTotals::Band all = loop.take().all();
  CHECK_EQ(all.requests, 2);
  CHECK_EQ(all.us.total(), 0);
}

TEST_CASE("request clock: the time does not grow on a connection that is never idle") {
  constexpr uint64_t kRounds = 1000, kWaitUs = 10 * kMs;
  for (const uint64_t depth : {uint64_t{2}, 10 * RequestClock::kArrivalsMax}) {
    TimedLoop loop;
    Session& client = loop.connect();
    loop.receive(client, depth - 1);
    for (uint64_t round = 0; round < kRounds; round++) {
      loop.serve(client);
      loop.defer(client, WaitKind::kStore);
      loop.end_turn();
      loop.pass(kWaitUs);
      loop.complete(client);
    }
    const DurationCounts durations = loop.take().durations;
    const auto true_ns = static_cast<double>(depth * kWaitUs * 1000);
    CHECK_GE(durations.percentile(50), true_ns);
    CHECK_LT(durations.percentile(100), 2.2 * true_ns);
  }
}

TEST_CASE("request clock: a client that gives up counts, and a held message does not") {
  TimedLoop loop;
  Session &client = loop.connect(), &subscriber = loop.connect();
  loop.receive(client);
  client.postpone();
  loop.clock.begin_wait(client, WaitKind::kPause);
  loop.clock.hold_replies(subscriber, WaitKind::kDisk);
  loop.end_turn();
  CHECK_EQ(loop.clock.timed_sessions(), 1);
  loop.pass(250 * kMs);
  loop.clock.forget(client);
  loop.clock.release_replies(subscriber);
  const RequestTotals::Band all = loop.take().all();
  CHECK_EQ(all.requests, 1);
  CHECK_EQ(all.us[WaitKind::kPause], 250 * kMs);
  CHECK_EQ(loop.clock.timed_sessions(), 0);
}

}  // namespace
}  // namespace cobnut
