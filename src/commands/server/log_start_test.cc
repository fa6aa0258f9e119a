// The start with an AOF (persist/aof/replay/log_start.h), whose records are made by commands.
#include "persist/aof/replay/log_start.h"

#include <doctest/doctest.h>

#include "base/log.h"
#include "commands/testing/test_effects.h"
#include "commands/testing/test_requests.h"
#include "persist/testing/test_log.h"

namespace cobnut::testing {
namespace {

using aof::FileHeader;
using aof::LoadedLog;
using aof::LogLoadOptions;
using aof::OnCorruption;
using aof::testing::read_file;
using aof::testing::TestLog;
using aof::testing::write_file;

// A server that has just been started, and whose loops have nothing to do.
class Started {
 public:
  Started() {
    server.server.loops.push_back(&mailbox_);
    log::set_level(log::Level::kNothing);  // there are thousands of starts
  }
  ~Started() { log::set_level(log::Level::kNotice); }

  Result<LoadedLog> load(const std::string& directory, const LogLoadOptions& how = {}) {
    server.run("flushall");
    server.run_background();
    for (Shard* shard : server.server.shards) shard->lock.unlock(mailbox_);
    auto begun = aof::load_log(server.server, directory, how);
    for (Shard* shard : server.server.shards) REQUIRE(shard->lock.try_lock());
    return begun;
  }
  std::string digest(int64_t now_ms) {
    server.now_ms = now_ms;
    return server.run("debug digest");
  }
  TestServer server;

 private:
  struct IdleMailbox final : Mailbox {
    void wake() override {}
  } mailbox_;
};

// What random commands have written, a frame for each, into 1.log.
struct Recorded {
  explicit Recorded(uint64_t frames, uint64_t seed = 1) {
    RequestGenerator generator(server, seed);
    KeptEffects kept(server);
    log.begin(1);
    digests.push_back(server.run("debug digest"));
    ends.push_back(log.size());
    while (ends.size() <= frames) {
      if (generator.one_in(10)) server.now_ms += 500;
      server.client.never_waits = true;
      server.run(generator.request());
      std::string records;
      for (const KeptEffects::Batch& batch : kept.take()) records += batch.records;
      if (records.empty()) continue;
      // What the frame before the last one holds is on disk.
      log.frame(records, ends.size() < 2 ? 0 : ends[ends.size() - 2], server.now_ms);
      digests.push_back(server.run("debug digest"));
      ends.push_back(log.size());
    }
    bytes = read_file(log.path(1));
  }
  TestServer server;
  TestLog log;
  std::string bytes;
  std::vector<size_t> ends;          // offsets at which the header and each frame end
  std::vector<std::string> digests;  // digest of all keys at each of `ends`
};

TEST_CASE("log start: a log that is cut at any byte brings back what its whole frames hold") {
  const Recorded recorded(30);
  Started started;
  size_t frames = 0;
  for (size_t size = FileHeader::kBytes; size <= recorded.bytes.size(); size++) {
    while (frames < 30 && recorded.ends[frames + 1] <= size) frames++;
    CAPTURE(size);
    write_file(recorded.log.path(1), recorded.bytes.substr(0, size));
    auto begun = started.load(recorded.log.directory);
    REQUIRE_MESSAGE(begun.ok(), begun.error());
    REQUIRE(started.digest(recorded.server.now_ms) == recorded.digests[frames]);
    CHECK(begun->next_number == 2);
    CHECK(begun->live_bytes == recorded.ends[frames]);
    CHECK(read_file(recorded.log.path(1)).size() == recorded.ends[frames]);
  }
}

TEST_CASE("log start: no damaged byte makes a state that never was") {
  const Recorded recorded(30, 2);
  const size_t durable = recorded.ends[28];
  Started started;
  size_t frame = 0;  // that the byte is in
  for (size_t at = 0; at < recorded.bytes.size(); at++) {
    if (at >= recorded.ends[frame]) frame++;
    CAPTURE(at);
    std::string damaged = recorded.bytes;
    damaged[at] = static_cast<char>(damaged[at] ^ (1 << at % 8));
    write_file(recorded.log.path(1), damaged);
    auto begun = started.load(recorded.log.directory);
    REQUIRE(begun.ok() == (at >= durable));
    if (begun.ok()) {
      REQUIRE(started.digest(recorded.server.now_ms) == recorded.digests[frame - 1]);
    } else {
      REQUIRE(begun.error().find(recorded.log.path(1)) != std::string::npos);
      REQUIRE(read_file(recorded.log.path(1)) == damaged);
    }
    if (at % 16 != 0) continue;
    begun = started.load(recorded.log.directory, {.read = {.on_corruption = OnCorruption::kSkip}});
    CHECK(begun.ok() == (at >= FileHeader::kBytes));
  }
}

TEST_CASE("log start: what was cut is no damage for the next start, however soon it comes") {
  using aof::testing::command_record;
  TestLog log;
  log.begin(1);
  log.frame(command_record({"SET", "a", "1"}));
  const size_t end = log.size();
  log.frame(command_record({"SET", "b", "1"}));
  std::string damaged = read_file(log.path(1));
  damaged.back() = '!';
  aof::NewestFile newest{.number = 1, .bytes = damaged.size()};
  const auto add_files = [&] {
    for (const uint32_t number : {2, 3}) {
      log.begin(number);
      log.frame(command_record({"SET", "c", "1"}));
    }
    newest = {.number = 3, .bytes = log.size()};
  };
  bool has_room = true;
  SUBCASE("in the newest file") { write_file(log.path(1), damaged); }
  SUBCASE("in a file before it") {
    add_files();
    write_file(log.path(1), damaged);
  }
  SUBCASE("at a missing file") {
    write_file(log.path(1), damaged.substr(0, end));
    add_files();
    std::filesystem::remove(log.path(2));
  }
  SUBCASE("without room for a name") {
    add_files();
    write_file(log.path(1), damaged);
    has_room = false;
  }
  REQUIRE(write_newest(log.directory, newest) == 0);
  if (!has_room) std::filesystem::create_directory(log.directory + "/newest.new");
  Started started;
  CHECK_FALSE(started.load(log.directory).ok());
  // It fails at the first file that it renames: by then the directory names what stays.
  const std::string obstacle = log.path(3) + ".dropped";
  const LogLoadOptions cut{.read = {.on_corruption = OnCorruption::kCut}};
  if (newest.number == 3) {
    std::filesystem::create_directory(obstacle);
    CHECK_FALSE(started.load(log.directory, cut).ok());
    CHECK(aof::read_newest(log.directory)->number == (has_room ? 1 : 0));
    std::filesystem::remove(obstacle);
  }
  for (const LogLoadOptions& how : {cut, LogLoadOptions{}}) {
    auto begun = started.load(log.directory, how);
    REQUIRE_MESSAGE(begun.ok(), begun.error());
    CHECK(begun->next_number == 2);
    CHECK(started.server.run("get a") == "\"1\"");
    CHECK(started.server.run("dbsize") == ":1");
  }
}

TEST_CASE("log start: limits of clients do not apply, and commands keep their names") {
  TestServer server;
  KeptEffects kept(server);
  const std::string large(3 << 20, 'x');
  server.run({"set", "a", large});
  server.run({"append", "a", large});
  server.run({"setrange", "a", "7000000", "end"});
  server.run({"setbit", "bits", "50000000", "1"});
  server.run({"hset", "h", "f", "1", "g", "2"});
  server.run("hpexpire h 100 fields 1 f");
  server.run("pexpire a 100000");
  TestLog log;
  log.begin(1);
  for (const KeptEffects::Batch& batch : kept.take()) log.frame(batch.records, 0, batch.now_ms);
  Started started;
  TestServer& other = started.server;
  for (const char* option : {"maxmemory 1mb", "proto-max-bulk-len 1mb", "requirepass secret"})
    REQUIRE(other.run(std::string("config set ") + option) == "+OK");
  other.client.authenticated = true;
  auto begun = started.load(log.directory);
  REQUIRE_MESSAGE(begun.ok(), begun.error());
  CHECK(started.digest(server.now_ms) == server.run("debug digest"));
}

TEST_CASE("log start: a listener added at its end is told of all expired keys") {
  TestServer server;
  KeptEffects kept(server);
  server.run("set k v px 10");
  server.run("set later v px 10");
  server.now_ms += 5;
  server.run("persist later");
  TestLog log;
  log.begin(1);
  for (const KeptEffects::Batch& batch : kept.take()) log.frame(batch.records, 0, batch.now_ms);
  Started started;
  std::unique_ptr<KeptEffects> heard;
  const auto listen = [&](const LoadedLog& begun) -> Status {
    CHECK(begun.next_number == 2);
    CHECK(begun.log_id == 7);
    for (const Shard* shard : started.server.server.shards) CHECK(shard->lock.held());
    heard = std::make_unique<KeptEffects>(started.server);
    return Ok{};
  };
  REQUIRE(started.load(log.directory, {.then = listen}).ok());
  started.server.now_ms += 1000;
  CHECK(started.server.run("get later") == "\"v\"");
  CHECK(started.server.run("get k") == "nil");
  const auto batches = heard->take();
  REQUIRE(batches.size() == 1);
  CHECK(as_text(batches[0].records) == "gone UNLINK k");
}

TEST_CASE("log start: an expired value that a compaction copied stays until it is removed") {
  TestServer server;
  KeptEffects kept(server);
  server.run("rpush k a b");
  server.run("copy k l");
  std::string records = kept.take().back().records;
  std::vector<Bytes> argv;
  Record record;
  Bytes rest = records;
  REQUIRE(read_record(&rest, &argv, &record));
  record.expiry_ms = server.now_ms - 1000;
  record.last_use_s = 1;
  std::string expired;
  append_record(expired, record);
  TestLog log;
  log.begin(1);
  log.frame(expired, 0, server.now_ms);
  log.frame(aof::testing::command_record({"PERSIST", "l"}), 0, server.now_ms - 5000);
  Started started;
  REQUIRE(started.load(log.directory).ok());
  CHECK(started.server.run("lrange l 0 -1") == "[\"a\", \"b\"]");
}

// A start stores the value of "SET" directly, and runs the command for "set".
TEST_CASE("log start: a SET that is stored directly has the effect of the command") {
  Started started;
  const int64_t now_ms = started.server.now_ms;
  const auto state_after = [&](const std::string& request) {
    TestLog log;
    log.begin(1);
    for (const std::string& each : {std::string("rpush k a"), request}) {
      const std::vector<std::string> argv = split_line(each);
      log.frame(aof::testing::command_record({argv.begin(), argv.end()}), 0, now_ms);
    }
    if (!started.load(log.directory).ok()) return std::string("refused");
    std::string state = started.digest(now_ms);
    for (const char* query : {"object encoding k", "pexpiretime k"})
      state += started.server.run(query);
    return state;
  };
  const std::string rests[] = {"",
                               "v",
                               "12",
                               std::string(20'000, 'v'),
                               "v NX",
                               "v PX 9000000000000",
                               "v PXAT 9000000000000",
                               "v PXAT " + std::to_string(now_ms),
                               "v PXAT -1",
                               "v PXAT soon"};
  for (const std::string& rest : rests) {
    CAPTURE(rest);
    CHECK(state_after("SET k " + rest) == state_after("set k " + rest));
  }
  CHECK(state_after("SET k v") != state_after("SET k v NX"));
}

TEST_CASE("log start: a record that cannot be applied stops it, unless its value follows") {
  TestLog log;
  log.begin(1);
  using aof::testing::command_record;
  log.frame(command_record({"SET", "k", "text"}));
  const std::string push = command_record({"RPUSH", "k", "a"});
  Started started;
  SUBCASE("a wrong type") {
    log::hide_user_data(false);  // Any CONFIG SET of an earlier test has turned it on.
    log.frame(push);
    auto begun = started.load(log.directory);
    REQUIRE_FALSE(begun.ok());
    CHECK(begun.error().find("RPUSH k replied -WRONGTYPE") != std::string::npos);
    CHECK(started.load(log.directory, {.read = {.on_corruption = OnCorruption::kSkip}}).ok());
    CHECK(started.server.run("get k") == "\"text\"");
  }
  SUBCASE("before the end of the newest compaction") {
    log.frame(push);
    log.frame(command_record({"SET", "k", "new"}));
    log.frame(aof::testing::compaction_record(1));
    CHECK(started.load(log.directory).ok());
    CHECK(started.server.run("get k") == "\"new\"");
    log.frame(push);
    CHECK_FALSE(started.load(log.directory).ok());
  }
  SUBCASE("commands that no log holds") {
    for (const char* request :
         {"ping k", "wait 0 0", "eval script 0", "shutdown now", "exec x", "mset k 1 l 2",
          "nothing k", "set k", "subscribe k", "debug k", "sort k store l"}) {
      CAPTURE(request);
      const std::vector<std::string> argv = split_line(request);
      log.begin(1);
      log.frame(command_record({argv.begin(), argv.end()}));
      CHECK_FALSE(started.load(log.directory).ok());
    }
  }
}

}  // namespace
}  // namespace cobnut::testing
