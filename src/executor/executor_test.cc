#include "executor/executor.h"

#include <string>
#include <vector>

#include "base/clock.h"
#include "base/errors.h"
#include "executor/testing/test_executor.h"

namespace cobnut {

using namespace testing;

TEST_CASE("a pipeline is answered in order, errors in their places") {
  Harness h;
  auto session = make_session();
  CHECK(h.run(*session, "put a 1\r\nget a\r\nnosuch x\r\nget\r\necho z\r\ncount\r\nget b\r\n") ==
        "+OK\r\n$1\r\n1\r\n-ERR unknown command 'nosuch', with args beginning with: 'x' \r\n"
        "-ERR wrong number of arguments for 'get' command\r\n$1\r\nz\r\n:1\r\n$-1\r\n");
  h.executor.home().forget(*session);
}

TEST_CASE("any split of the bytes gives the same replies") {
  Harness h;
  const std::string sent =
      "*3\r\n$3\r\nput\r\n$1\r\na\r\n$3\r\nxyz\r\n*2\r\n$3\r\nget\r\n$1\r\na\r\n";
  for (size_t cut = 0; cut <= sent.size(); cut++) {
    auto session = make_session();
    std::string replies = h.run(*session, sent.substr(0, cut));
    replies += h.run(*session, sent.substr(cut));
    CHECK(replies == "+OK\r\n$3\r\nxyz\r\n");
    h.executor.home().forget(*session);
  }
}

TEST_CASE("only commands without a shard get their session, at home too") {
  Harness h;
  auto session = make_session();
  CHECK(h.run(*session, "own\r\nownkey a\r\n") == ":1\r\n:0\r\n");
  h.executor.home().forget(*session);
}

TEST_CASE("more commands than a batch holds") {
  Harness h;
  auto session = make_session();
  std::string sent, expected;
  for (int i = 0; i < 1000; i++) {
    const std::string n = std::to_string(i);
    sent += "put key" + n + " " + n + "\r\nget key" + n + "\r\n";
    expected += "+OK\r\n$" + std::to_string(n.size()) + "\r\n" + n + "\r\n";
  }
  CHECK(h.run(*session, sent) == expected);
  h.executor.home().forget(*session);
}

TEST_CASE(
    "a command for a busy shard waits in its queue, what follows it waits behind it, others go "
    "on") {
  Harness h;
  auto first = make_session();
  auto second = make_session();
  Shard& busy = h.shard_of("a");
  Intruder intruder(busy);
  CHECK(h.run(*first, "echo before\r\nput a 1\r\necho after\r\n") == "$6\r\nbefore\r\n");
  CHECK(first->state() == Session::State::kDeferred);
  CHECK(h.run(*second, "echo other\r\n") == "$5\r\nother\r\n");
  CHECK(h.run(*first, "get a\r\n") == "");
  intruder.unlock();  // drains the queue
  CHECK(h.run(*second, "") == "+OK\r\n$5\r\nafter\r\n$1\r\n1\r\n");
  h.executor.home().forget(*first);
  h.executor.home().forget(*second);
}

TEST_CASE("a command over several shards, one of them busy, goes through the sequencer") {
  Harness h;
  auto session = make_session();
  Shard& busy = h.shard_of("a");
  Intruder intruder(busy);
  CHECK(h.run(*session, "mput a 1 b 2 c 3 d 4 e 5\r\ncount\r\n") == "");
  intruder.unlock();
  CHECK(h.run(*session, "get e\r\n") == "+OK\r\n:5\r\n$1\r\n5\r\n");
  for (Shard* shard : h.server.shards) CHECK(!shard->lock.held());
  h.executor.home().forget(*session);
}

TEST_CASE("a batch passes over a client whose shard is busy, and keeps the others together") {
  Harness h;
  REQUIRE(&h.shard_of("a") != &h.shard_of("b"));
  auto before = make_session(), waiting = make_session(), after = make_session();
  Intruder intruder(h.shard_of("a"));
  h.receive(*before, "put b 1\r\n");
  h.receive(*waiting, "put a 2\r\n");
  CHECK(h.run(*after, "get b\r\n") == "+OK\r\n$1\r\n1\r\n");
  CHECK(h.server.counters[0].batches.get() == 1);
  intruder.unlock();
  CHECK(h.run(*after, "") == "+OK\r\n");
  for (Session* session : {before.get(), waiting.get(), after.get()})
    h.executor.home().forget(*session);
}

TEST_CASE("a read runs beside another reader, and a write after it waits for that reader") {
  Harness h(4, 2);
  auto session = make_session();
  CHECK(h.run(*session, "read a\r\nput a 1\r\nread a\r\n") == "$-1\r\n+OK\r\n$1\r\n1\r\n");
  CHECK(h.server.counters[0].batches.get() == 1);  // the only reader has upgraded
  Intruder reader(h.shard_of("a"), LockMode::kShared);
  CHECK(h.run(*session, "read a\r\nput a 2\r\nread a\r\n") == "$1\r\n1\r\n");
  reader.unlock();
  CHECK(h.run(*session, "") == "+OK\r\n$1\r\n2\r\n");
  CHECK(h.shard_of("a").lock.word() == 0);
  h.executor.home().forget(*session);
}

TEST_CASE("a reader that meets an expired key is retried exclusively, and each request runs once") {
  Harness h(4, 2);
  auto session = make_session(), other = make_session();
  Keyspace& keyspace = h.shard_of("a").keyspace;
  const Key key("a");
  keyspace.put(0, key, {}, string_value("old"), timestamp_at(monotonic_clock_ms()).unix_ms - 1,
               Event::kSet);
  Intruder reader(h.shard_of("a"), LockMode::kShared);
  h.receive(*session, "put b 1\r\nread a\r\nput b 2\r\nread b\r\n");
  CHECK(h.run(*other, "read b\r\n") == "+OK\r\n$1\r\n1\r\n");
  CHECK(keyspace.stats().expired.get() == 0);
  reader.unlock();
  CHECK(h.run(*session, "") == "$-1\r\n+OK\r\n$1\r\n2\r\n");
  CHECK(keyspace.stats().expired.get() == 1);
  CHECK(h.server.commands_run() == 5);
  h.executor.home().forget(*session);
  h.executor.home().forget(*other);
}

TEST_CASE("a client that does not read runs nothing more until half of what it is owed is gone") {
  Harness h;
  auto session = make_session();
  h.room = 0;
  std::string sent = "put a " + std::string(100'000, 'x') + "\r\n";
  for (int i = 0; i < 100; i++) sent += "get a\r\n";
  CHECK(h.run(*session, "*3\r\n$3\r\nput\r\n$1\r\na\r\n$100000\r\n" + std::string(100'000, 'x') +
                            "\r\n") == "");
  sent.erase(0, sent.find("get"));
  CHECK(h.run(*session, sent) == "");
  CHECK(session->state() == Session::State::kStalled);
  CHECK(session->output.bytes() < Executor::kOutputStall + Executor::kBatchCommands * 101'000);
  std::string all;
  for (int i = 0; i < 1000 && !(session->output.empty() && session->input.unread().empty()); i++) {
    h.room = 200'000;
    h.executor.home().sessions.touch(*session);
    all += h.run(*session, "");
  }
  CHECK(all.size() == 5 + 100 * (9 + 100'000 + 2));
  h.executor.home().forget(*session);
}

TEST_CASE("a protocol error is the last reply") {
  Harness h;
  auto session = make_session();
  CHECK(h.run(*session, "echo a\r\n*x\r\necho b\r\n") ==
        "$1\r\na\r\n-ERR Protocol error: invalid multibulk length\r\n");
  CHECK(session->closing);
  h.executor.home().forget(*session);
}

TEST_CASE(
    "nothing runs after the command that ends the session, before AUTH nothing but what may") {
  Harness h;
  auto session = make_session();
  h.server.users.follow_options({}, {.requirepass = "secret"});
  h.server.users.begin_as_default(*session, false);
  CHECK(h.run(*session, "echo a\r\nend\r\necho b\r\n") ==
        "-NOAUTH Authentication required.\r\n+OK\r\n");
  h.executor.home().forget(*session);
}

TEST_CASE("a blocked session runs nothing until its time, then what is behind, in order") {
  Harness h;
  auto session = make_session();
  auto other = make_session();
  CHECK(h.executor.home().next_wake_ms() == INT64_MAX);
  CHECK(h.run(*session, "echo before\r\nblock 100\r\necho after\r\n") == "$6\r\nbefore\r\n");
  CHECK(session->state() == Session::State::kBlocked);
  CHECK(session->info().blocked.blocked());
  CHECK(h.server.clients.blocked() == 1);
  CHECK(h.executor.home().next_wake_ms() == 100);
  CHECK(h.run(*session, "get a\r\n") == "");
  CHECK(h.run(*other, "echo other\r\n") == "$5\r\nother\r\n");
  h.executor.home().wake_due(99);
  CHECK(h.run(*session, "") == "");
  h.executor.home().wake_due(100);
  CHECK(h.run(*session, "") == ":7\r\n$5\r\nafter\r\n$-1\r\n");
  CHECK(!session->info().blocked.blocked());
  CHECK(h.server.clients.blocked() == 0);
  CHECK(h.executor.home().next_wake_ms() == INT64_MAX);
  h.executor.home().forget(*session);
  h.executor.home().forget(*other);
}

TEST_CASE("a block is claimed once, and a claim is for one block") {
  Harness h;
  auto session = make_session();
  BlockStatus& word = session->info().blocked;
  CHECK(!word.claim(word.current()));
  h.run(*session, "block 100\r\nblock 200\r\n");
  const uint64_t first = word.current();
  CHECK(word.claim(first));
  CHECK(!word.claim(first));
  CHECK(word.current() == 0);
  h.executor.home().wake_due(150);  // the time comes too late: a message is on its way
  CHECK(session->state() == Session::State::kBlocked);
  CHECK(h.executor.home().next_wake_ms() == INT64_MAX);
  h.executor.home().blocked.post_wake(7, UnblockReason::kError);
  CHECK(h.run(*session, "") == "-" + std::string(err::kUnblocked) + "\r\n");
  CHECK(session->state() == Session::State::kBlocked);  // the second one
  CHECK(!word.claim(first));
  CHECK(word.current() != 0);
  h.executor.home().wake_due(200);
  CHECK(h.run(*session, "") == ":7\r\n");
  h.executor.home().forget(*session);
}

TEST_CASE("a session that ends while it is blocked is free at once, or when a message has come") {
  Harness h;
  auto session = make_session();
  h.run(*session, "block 100\r\n");
  CHECK(h.executor.home().blocked.end_block(*session));
  CHECK(h.server.clients.blocked() == 0);
  CHECK(h.executor.home().next_wake_ms() == INT64_MAX);
  h.executor.home().forget(*session);

  auto late = make_session();
  h.run(*late, "block 100\r\n");
  BlockStatus& word = late->info().blocked;
  CHECK(word.claim(word.current()));
  CHECK(!h.executor.home().blocked.end_block(*late));
  h.executor.home().blocked.wake(7, UnblockReason::kTimeout);
  CHECK(late->state() == Session::State::kReady);
  h.executor.home().forget(*late);
}

TEST_CASE("a pause stops writes or all, before they wait for a shard, and keeps the order") {
  Harness h;
  auto session = make_session();
  const int64_t now_ms = monotonic_clock_ms();
  h.server.client_pause.begin(ClientPause::Kind::kWrites, now_ms + 100'000, now_ms);
  h.server.client_pause.begin(ClientPause::Kind::kWrites, now_ms + 10, now_ms);  // no shorter
  CHECK(h.server.client_pause.until_ms() == now_ms + 100'000);
  Shard& busy = h.shard_of("a");
  Intruder intruder(busy);
  CHECK(h.run(*session, "put\r\necho a\r\nput a 1\r\nget a\r\n") ==
        "-ERR wrong number of arguments for 'put' command\r\n$1\r\na\r\n");
  CHECK(session->state() == Session::State::kPostponed);
  CHECK(h.server.clients.blocked() == 1);
  CHECK(h.executor.home().next_wake_ms() == now_ms + 100'000);
  intruder.unlock();
  h.executor.home().postponed.resume();  // it tries, and waits again
  CHECK(h.run(*session, "") == "");
  CHECK(session->state() == Session::State::kPostponed);
  h.server.client_pause.end();
  h.server.resume_clients();
  CHECK(h.run(*session, "") == "+OK\r\n$1\r\n1\r\n");
  CHECK(h.server.clients.blocked() == 0);

  h.server.client_pause.begin(ClientPause::Kind::kAll, now_ms + 100'000, now_ms);
  h.server.client_pause.begin(ClientPause::Kind::kWrites, now_ms + 10, now_ms);  // no narrower
  CHECK(h.run(*session, "echo b\r\n") == "");
  CHECK(h.server.client_pause.kind_at(now_ms + 99'999) == ClientPause::Kind::kAll);
  CHECK(!h.server.pauses_writes(now_ms + 100'000));
  CHECK(!h.server.pauses.any());
  h.executor.home().wake_due(now_ms + 100'000);
  CHECK(h.run(*session, "") == "$1\r\nb\r\n");
  h.server.client_pause.begin(ClientPause::Kind::kAll, now_ms + 100'000, now_ms);
  h.run(*session, "echo c\r\n");
  h.executor.home().forget(*session);
  CHECK(h.server.clients.blocked() == 0);
  CHECK(h.executor.home().next_wake_ms() == INT64_MAX);
}

TEST_CASE("when a script is slow, commands that wait for a shard are refused and never run") {
  Harness h;
  auto one = make_session(), several = make_session();
  Intruder intruder(h.shard_of("a"));
  CHECK(h.run(*one, "put a 1\r\necho b\r\n") == "");
  CHECK(h.run(*several, "mput a 2 b 2 c 2 d 2 e 2\r\n") == "");
  h.server.refuse_queued();  // but the script has ended
  CHECK(h.run(*one, "") == "");
  h.server.slow_scripts.begin(false);
  h.server.refuse_queued();
  const std::string busy = "-" + std::string(err::kBusyScript) + "\r\n";
  CHECK(h.run(*one, "") == busy + busy + busy);
  CHECK(h.run(*one, "get b\r\n") == busy);
  h.server.slow_scripts.end(false);
  h.executor.home().forget(*several);
  several.reset();  // its command is still in the queues
  intruder.unlock();
  CHECK(h.run(*one, "get a\r\nget e\r\n") == "$-1\r\n$-1\r\n");
  CHECK(h.executor.deferred().empty());
  h.executor.home().forget(*one);
}

TEST_CASE("replies that are not wanted are dropped, of commands that waited elsewhere too") {
  Harness h;
  auto session = make_session();
  session->set_replies(Session::ReplyMode::kSkipNext);
  CHECK(h.run(*session, "put a 1\r\nget a\r\n") == "$1\r\n1\r\n");
  session->set_replies(Session::ReplyMode::kSkipNext);
  Intruder intruder(h.shard_of("a"));
  h.run(*session, "put a 2\r\nget a\r\n");
  intruder.unlock();
  CHECK(h.run(*session, "") == "$1\r\n2\r\n");
  session->set_replies(Session::ReplyMode::kSkipNext);
  h.run(*session, "block 100\r\necho b\r\n");
  h.executor.home().wake_due(100);
  CHECK(h.run(*session, "") == "$1\r\nb\r\n");
  session->info().home = &h.executor.home();
  session->set_replies(Session::ReplyMode::kSkipNext);
  CHECK(h.run(*session, "later\r\nlater\r\n") == "+OK\r\n");
  session->set_replies(Session::ReplyMode::kOff);
  CHECK(h.run(*session, "put a 3\r\nnosuch\r\ncount\r\n") == "");
  session->set_replies(Session::ReplyMode::kOn);
  CHECK(h.run(*session, "get a\r\n") == "$1\r\n3\r\n");
  h.executor.home().forget(*session);
}

TEST_CASE("CLIENT NO-TOUCH leaves the idle time of keys as it is") {
  Harness h;
  auto session = make_session();
  h.run(*session, "put a 1\r\n");
  Shard& shard = h.shard_of("a");
  const int64_t later_ms = monotonic_clock_ms() + 100'000;
  const auto idle_seconds = [&] {
    REQUIRE(shard.lock.try_lock());
    const int64_t idle = shard.keyspace.peek(0, Key("a"))->idle_seconds(later_ms);
    shard.unlock(h.mailbox);
    return idle;
  };
  const auto get = [&] {
    h.receive(*session, "get a\r\n");
    h.executor.run_turn(later_ms);
  };
  session->set_no_touch(true);
  get();
  CHECK(idle_seconds() >= 99);
  session->set_no_touch(false);
  get();
  CHECK(idle_seconds() == 0);
  h.executor.home().forget(*session);
}

TEST_CASE("maxmemory is checked when the command runs") {
  Harness h;
  auto session = make_session();
  h.run(*session, "put a 1\r\n");
  REQUIRE(h.server.options
              .update([](Options& o) -> Status {
                o.maxmemory = 1;
                return Ok{};
              })
              .ok());
  CHECK(h.run(*session, "put b 1\r\nget a\r\n") ==
        "-" + std::string(err::kOutOfMemory) + "\r\n$1\r\n1\r\n");
  h.executor.home().forget(*session);
}

TEST_CASE("what a command frees makes room for the next ones of its batch") {
  Harness h;
  auto session = make_session();
  session->info().loop = &h.mailbox;
  session->info().home = &h.executor.home();
  REQUIRE(&h.shard_of("a") != &h.shard_of("b"));
  CHECK(h.run(*session, "put a " + std::string(50'000, 'x') + "\r\n") == "+OK\r\n");
  REQUIRE(h.server.options
              .update([&](Options& o) -> Status {
                o.maxmemory = static_cast<int64_t>(h.server.budget.used()) - 10'000;
                return Ok{};
              })
              .ok());
  const std::string refused = "-" + std::string(err::kOutOfMemory) + "\r\n";
  CHECK(h.run(*session, "put b 1\r\n") == refused);
  CHECK(h.run(*session, "drop a\r\nput b 1\r\n") == "+OK\r\n+OK\r\n");
  h.executor.home().forget(*session);
}

}  // namespace cobnut
