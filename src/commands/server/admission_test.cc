// One check of executor/admission/admission.h, asked in every way in which a command can come to
// run. What holds for this one holds for each that is marked for the same ways.
#include <doctest/doctest.h>

#include "base/errors.h"
#include "commands/testing/test_clients.h"
#include "executor/replay.h"

namespace cobnut::testing {
namespace {

// Lets so many writes pass, and refuses all others.
class FullDisk final : public Saver {
 public:
  explicit FullDisk(Server& server) : server_(server) {
    server.saving.saver = this;
    server.write_guards.set(WriteGuard::kSaver, true);
  }
  ~FullDisk() override { server_.write_guards.set(WriteGuard::kSaver, false); }

  bool refuses_writes() const override { return passes-- <= 0; }
  Status save() override { return Ok{}; }
  Begun begin(bool) override { return Begun::kBusy; }
  bool cancel() override { return false; }
  void restart() override {}
  Status reload(const Reload&) override { return Ok{}; }

  mutable int passes = 0;

 private:
  Server& server_;
};

const std::string kRefused(err::kMisconf);

TEST_CASE("admission: a client that may not write now may not do so in any way") {
  for (const bool away : {false, true}) {
    CAPTURE(away);
    TestClients fixture(away);
    FullDisk disk(fixture.server);

    CHECK_EQ(fixture.send(1, "GET a\r\nSET a 1\r\nGET a"), "1: $-1 -" + kRefused + " $-1");
    CHECK_EQ(fixture.send(1, "MSET a 1 b 2 c 3"), "1: -" + kRefused);

    // MULTI does not even keep it. If it has done so before, EXEC does nothing.
    CHECK_EQ(
        fixture.send(1, "MULTI\r\nSET a 1\r\nEXEC"),
        "1: +OK -" + kRefused + " -EXECABORT Transaction discarded because of previous errors.");
    disk.passes = 1;
    CHECK_EQ(fixture.send(1, "MULTI\r\nSET a 1\r\nEXEC"),
             "1: +OK +QUEUED -EXECABORT Transaction discarded because of: " + kRefused);
    // The disk fails while the transaction runs, which was checked as a whole before (I36).
    disk.passes = 3;
    CHECK_EQ(fixture.send(1, "MULTI\r\nSET a 1\r\nSET c 1\r\nEXEC\r\nEXISTS a c\r\nSET b 1"),
             "1: +OK +QUEUED +QUEUED *2 +OK +OK :2 -" + kRefused);

    const std::string called = fixture.send(1, "EVAL \"return redis.call('SET','b','1')\" 1 b");
    CHECK(called.starts_with("1: -" + kRefused.substr(0, kRefused.find(' '))));
    CHECK_EQ(fixture.send(1, "EXISTS b"), "1: :0");

    // The client waits, since the list is empty. Who fills it may write, and the client may not.
    disk.passes = 1;
    CHECK_EQ(fixture.send(2, "BLMOVE from to LEFT LEFT 0"), "");
    disk.passes = 1;
    CHECK_EQ(fixture.send(1, "RPUSH from x"), "1: :1, 2: -" + kRefused);
    CHECK_EQ(fixture.send(1, "LLEN from\r\nLLEN to"), "1: :1 :0");
  }
}

TEST_CASE("admission: what a file repeats was allowed once") {
  TestClients fixture(false);
  FullDisk disk(fixture.server);
  for (Shard* shard : fixture.server.shards) REQUIRE(shard->lock.try_lock());
  const std::vector<Bytes> argv{"SET", "a", "1"};
  Result<std::string> error = Replay(fixture.server).run_request(argv, 0);
  CHECK((error.ok() && error->empty()));
  for (Shard* shard : fixture.server.shards) shard->unlock(fixture.mailbox);
  CHECK_EQ(fixture.send(1, "GET a"), "1: 1");
}

}  // namespace
}  // namespace cobnut::testing
