#include "executor/multi.h"

#include <string>

#include "base/errors.h"
#include "executor/testing/test_executor.h"

namespace cobnut {

using namespace testing;

namespace {

const std::string kQueued = "+QUEUED\r\n";

// A session that its loop counts and times, as it does with those of connections.
std::unique_ptr<Session> make_session_of(Harness& h) {
  auto session = make_session();
  session->info().loop = &h.mailbox;
  session->info().home = &h.executor.home();
  return session;
}

}  // namespace

TEST_CASE("transactions of a pipeline are answered in order, wherever its bytes are split") {
  Harness h;
  const std::string sent =
      "put a 0\r\nmulti\r\nput a 1\r\nget a\r\nmput b 2 c 3\r\nexec\r\nget b\r\n"
      "multi\r\nexec\r\nmulti\r\nget c\r\necho x\r\nexec\r\nmulti\r\nfail\r\nget a\r\nexec\r\n";
  const std::string expected = "+OK\r\n+OK\r\n" + kQueued + kQueued + kQueued +
                               "*3\r\n+OK\r\n$1\r\n1\r\n+OK\r\n$1\r\n2\r\n"
                               "+OK\r\n*0\r\n+OK\r\n" +
                               kQueued + kQueued + "*2\r\n$1\r\n3\r\n$1\r\nx\r\n+OK\r\n" + kQueued +
                               kQueued + "*2\r\n-MINE it fails\r\n$1\r\n1\r\n";
  for (size_t cut = 0; cut <= sent.size(); cut++) {
    auto session = make_session_of(h);
    std::string replies = h.run(*session, sent.substr(0, cut));
    replies += h.run(*session, sent.substr(cut));
    CHECK(replies == expected);
    CHECK(session->input_bytes() == 0);
    h.executor.home().forget(*session);
  }
}

TEST_CASE("a request that can't be queued is refused in its place, and EXEC with it") {
  Harness h;
  auto session = make_session_of(h);
  CHECK(h.run(*session, "multi\r\nput a 1\r\nget\r\nput b 1\r\nmulti\r\nexec\r\nget a\r\n") ==
        "+OK\r\n" + kQueued + "-ERR wrong number of arguments for 'get' command\r\n" + kQueued +
            "-" + std::string(err::kNotInMulti) + "\r\n-" + std::string(err::kExecAbort) +
            "\r\n$-1\r\n");
  h.executor.home().forget(*session);
}

TEST_CASE("EXEC waits for a busy shard, with the arguments that it was sent") {
  Harness h;
  auto first = make_session_of(h);
  auto second = make_session_of(h);
  Intruder intruder(h.shard_of("a"));
  CHECK(h.run(*first, "multi\r\nput a 1\r\nput b 2\r\nexec\r\nget b\r\n") ==
        "+OK\r\n" + kQueued + kQueued);
  CHECK(first->state() == Session::State::kDeferred);
  CHECK(h.run(*second, "echo " + std::string(200, 'x') + "\r\n").size() == 208);
  intruder.unlock();
  CHECK(h.run(*second, "") == "*2\r\n+OK\r\n+OK\r\n$1\r\n2\r\n");
  CHECK(h.run(*second, "get a\r\n") == "$1\r\n1\r\n");
  for (Shard* shard : h.server.shards) CHECK(!shard->lock.held());
  h.executor.home().forget(*first);
  h.executor.home().forget(*second);
}

TEST_CASE("several clients' transactions and commands share a batch") {
  Harness h;
  std::vector<std::unique_ptr<Session>> sessions;
  for (int i = 0; i < 5; i++) {
    sessions.push_back(make_session_of(h));
    const std::string n = std::to_string(i);
    h.receive(*sessions.back(), i % 2 == 0 ? "multi\r\nput k 1\r\nput k" + n + " 1\r\nexec\r\n"
                                           : "put k" + n + " 1\r\nget k" + n + "\r\n");
  }
  const uint64_t before = h.server.counters[0].batches.get();
  h.executor.run_turn(monotonic_clock_ms());
  CHECK(h.server.counters[0].batches.get() == before + 1);
  CHECK(h.run(*sessions[0], "count\r\n").ends_with(":6\r\n"));
  for (const auto& session : sessions) h.executor.home().forget(*session);
}

}  // namespace cobnut
