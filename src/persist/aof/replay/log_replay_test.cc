#include "persist/aof/replay/log_replay.h"

#include <doctest/doctest.h>
#include <pthread.h>

#include "executor/testing/test_executor.h"
#include "persist/testing/test_log.h"

namespace cobnut::aof {
namespace {

using cobnut::testing::Harness;
using cobnut::testing::Intruder;
using cobnut::testing::TestMailbox;

struct AllShards final : MultiShardJob {
  explicit AllShards(const Server& server) {
    for (Shard* shard : server.shards) locks.push_back(&shard->lock);
  }
  void deliver() override {}
  void execute(Mailbox&) override {}
  void finished(Mailbox&) override { ended.store(true); }
  std::atomic<bool> ended{false};
};

void run_until(const Server& server, const std::atomic<bool>& ended) {
  constexpr int64_t kLongestMs = 60'000;
  const int64_t until_ms = monotonic_clock_ms() + kLongestMs;
  while (!ended.load()) {
    for (Mailbox* mailbox : server.loops) {
      mailbox->deliver_all();
      mailbox->run_all();
    }
    std::this_thread::yield();
    ASSERT_OP(monotonic_clock_ms(), <, until_ms);  // threads that wait for ever can't be joined
  }
}

TEST_CASE(
    "log replay: a command over all shards and the threads of a start don't block each other") {
  Harness harness;
  TestMailbox second;
  harness.server.loops.push_back(&second);  // so there are two threads
  const testing::TestLog log;
  auto reader = LogReader::open(log.directory, {});
  REQUIRE(reader.ok());
  AllShards command(harness.server);
  {
    Intruder intruder(*harness.server.shards.all().back());
    LogReplay replay(harness.server, **reader, false);
    while (!harness.server.shards[0]->lock.held()) std::this_thread::yield();
    submit(&command, harness.mailbox);
    intruder.unlock();
    std::atomic<bool> finished{false};
    std::thread waiting([&] {
      CHECK(replay.finish().ok());
      finished.store(true);
    });
    run_until(harness.server, finished);
    waiting.join();
  }
  run_until(harness.server, command.ended);
}

#ifdef __GLIBC__  // musl limits the default stack to 8 MiB
// No address space has room for such a stack, which fails as too many threads do.
TEST_CASE("log replay: where no thread can be made, there is an error instead of keys") {
  Harness harness;
  TestMailbox second;
  harness.server.loops.push_back(&second);
  const testing::TestLog log;
  auto reader = LogReader::open(log.directory, {});
  REQUIRE(reader.ok());
  pthread_attr_t before, huge;
  REQUIRE(pthread_getattr_default_np(&before) == 0);
  REQUIRE(pthread_getattr_default_np(&huge) == 0);
  REQUIRE(pthread_attr_setstacksize(&huge, size_t{1} << 50) == 0);
  REQUIRE(pthread_setattr_default_np(&huge) == 0);
  {
    LogReplay replay(harness.server, **reader, false);
    REQUIRE(pthread_setattr_default_np(&before) == 0);
    CHECK(replay.has_failed());
    CHECK(replay.finish().error().find("cannot start the thread log-start") != std::string::npos);
  }
  CHECK_FALSE(harness.server.shards[0]->lock.held());
}
#endif

}  // namespace
}  // namespace cobnut::aof
