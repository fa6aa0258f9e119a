// What the log and replicas get of RENAME, RENAMENX and MOVE, and how a start repeats it.
#include <doctest/doctest.h>

#include "commands/testing/test_effects.h"
#include "executor/replay.h"
#include "keyspace/testing/test_maps.h"

namespace cobnut::testing {
namespace {

using MovedKeys = std::vector<std::pair<int, std::string>>;

struct RecordedRenames {
  void make_large(const std::string& key) { server.run({"setrange", key, "20000", "x"}); }
  // The members below then tell of this request.
  void run(const char* request) {
    REQUIRE_FALSE(server.run(request).starts_with('-'));
    const KeptEffects::Batch batch = kept.take().back();
    moved_in = batch.moved_in;
    logged.clear();
    append_logged_records(logged, batch.records);
    std::string replicated;
    for_each_record(batch.records, [&](const Record& record) {
      if (!record.is_log_only) append_record(replicated, record);
    });
    for_log = as_text(logged);
    for_replicas = as_text(replicated);
  }
  void replay_on(TestServer& other) const {
    Replay replay(other.server);
    for_each_record(logged, [&](const Record& record) { CHECK(replay.rename(record).ok()); });
  }

  TestServer server;
  KeptEffects kept{server};
  std::string logged, for_log, for_replicas;
  MovedKeys moved_in;
};

TEST_CASE_FIXTURE(RecordedRenames, "renames: the log gets a small value whole") {
  server.run("zadd a 1 x");
  run("renamenx a b");
  CHECK(for_replicas == "RENAMENX a b");
  CHECK(for_log == "gone DEL a; + new VALUE b");
  CHECK(moved_in.empty());
}

TEST_CASE_FIXTURE(RecordedRenames, "renames: a large value is in no record") {
  make_large("a");
  for (int i = 0; i < 2000; i++) server.run({"sadd", "set", "member" + std::to_string(i)});
  run("rename a b");
  CHECK(for_replicas == "RENAME a b");
  CHECK(for_log == "RENAME a b");
  CHECK(moved_in == MovedKeys{{0, "b"}});
  run("move set 3");
  CHECK(for_replicas == "MOVE set 3");
  CHECK(for_log == "MOVE set 3");
  CHECK(moved_in == MovedKeys{{3, "set"}});
}

TEST_CASE_FIXTURE(RecordedRenames, "renames: a later SWAPDB moves the target, an earlier one not") {
  make_large("a");
  for (const char* request : {"multi", "swapdb 1 2", "move a 1", "swapdb 1 4", "swapdb 5 4"})
    server.run(request);
  run("exec");
  CHECK(moved_in == MovedKeys{{5, "a"}});
}

TEST_CASE_FIXTURE(RecordedRenames, "renames: a target that has expired goes first") {
  make_large("a");
  server.run("set b 1 px 10");
  server.now_ms += 1000;
  run("renamenx a b");
  CHECK(for_replicas == "gone UNLINK b; RENAMENX a b");
}

TEST_CASE_FIXTURE(RecordedRenames, "renames: the TTL of the target's map follows") {
  server.run("map.set t:* ttl 10s");
  make_large("large");
  run("rename large t:a");
  CHECK(for_replicas == "RENAME large t:a; + PEXPIREAT t:a 1700000010000");
  CHECK(for_log == for_replicas);
  server.run("set small 1");
  run("rename small t:a");
  CHECK(for_replicas == "RENAME small t:a; + PEXPIREAT t:a 1700000010000");
  CHECK(for_log == "gone DEL small; + new VALUE t:a");
}

TEST_CASE_FIXTURE(RecordedRenames, "renames: the log gets nothing of a map without persistence") {
  server.run("map.set n:* persistence no");
  make_large("a");
  run("rename a n:a");
  CHECK(for_log == "gone DEL a");
  run("rename n:a n:b");
  CHECK(for_replicas == "RENAME n:a n:b");
  CHECK(for_log.empty());
  run("rename n:b b");
  CHECK(for_replicas == "RENAME n:b b");
  CHECK(for_log == "new VALUE b");
  CHECK(moved_in.empty());
  run("rename b c");
  CHECK(for_log == "RENAME b c");
}

TEST_CASE_FIXTURE(RecordedRenames, "renames: while the log may lack a key, the target is whole") {
  make_large("r:a");
  const MapTablePointer refilled = map_table_of({}, {"r:*"});
  for (Shard* shard : server.server.shards) shard->keyspace.set_maps(refilled);
  run("rename r:a b");
  CHECK(for_replicas == "RENAME r:a b");
  CHECK(for_log == "gone DEL r:a; + new VALUE b");
  run("rename b r:c");
  CHECK(for_replicas == "RENAME b r:c");
  CHECK(for_log == "gone DEL b; + new VALUE r:c");
  run("rename r:c d");  // by now the log holds it
  CHECK(for_log == "RENAME r:c d");
}

TEST_CASE_FIXTURE(RecordedRenames, "renames: a replay moves whatever it has of the source") {
  make_large("a");
  run("rename a b");
  TestServer start;
  replay_on(start);
  CHECK(start.run("dbsize") == ":0");
  start.run("set b old");
  replay_on(start);
  CHECK(start.run("dbsize") == ":0");

  start.run("map.set b* ttl 10s");
  start.run("set b old");
  start.run("sadd a part");
  replay_on(start);
  CHECK(start.run("exists a") == ":0");
  CHECK(start.run("sismember b part") == ":1");
  CHECK(start.run("ttl b") == ":-1");
}

}  // namespace
}  // namespace cobnut::testing
