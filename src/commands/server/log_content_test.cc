// Logs of format 2, made by hand: what a start brings back of records that no part of this server
// writes yet.
#include <doctest/doctest.h>

#include "base/log.h"
#include "command_api/changes/record_content.h"
#include "commands/testing/test_server.h"
#include "persist/aof/replay/log_start.h"
#include "persist/testing/test_log.h"
#include "rdb/codec.h"

namespace cobnut::testing {
namespace {

using aof::FileHeader;
using aof::kFormat;
using aof::testing::command_record;
using aof::testing::compaction_record;
using aof::testing::TestLog;

class Started {
 public:
  Started() { server_.server.loops.push_back(&mailbox_); }
  Result<aof::LoadedLog> load(const TestLog& log, aof::OnCorruption on_corruption = {}) {
    for (Shard* shard : server_.server.shards) shard->lock.unlock(mailbox_);
    auto begun =
        aof::load_log(server_.server, log.directory, {.read = {.on_corruption = on_corruption}});
    for (Shard* shard : server_.server.shards) REQUIRE(shard->lock.try_lock());
    return begun;
  }
  std::string run(std::string_view request) { return server_.run(request); }

 private:
  struct IdleMailbox final : Mailbox {
    void wake() override {}
  } mailbox_;
  TestServer server_;
};

std::string made(const std::vector<Bytes>& argv) { return command_record(argv, Record::kMade); }

// For each shard of so many: which of these keys count.
std::string marks_of(const std::vector<std::pair<std::string, bool>>& keys, uint8_t shards_log2,
                     MarksContent marks, uint16_t db = 0) {
  std::string records;
  marks.shards_log2 = shards_log2;
  for (uint32_t shard = 0; shard < 1u << shards_log2; shard++) {
    std::string counts, used;
    marks.shard = static_cast<uint16_t>(shard);
    marks.count = 0;
    for (const auto& [key, does_count] : keys) {
      if (slot_of(key_position(key)) >> (14 - shards_log2) != shard) continue;
      if (marks.count % 8 == 0) {
        counts.push_back(0);
        used.push_back(0);
      }
      if (does_count) counts.back() |= static_cast<char>(1 << marks.count % 8);
      marks.count++;
    }
    marks.counts = counts;
    marks.used = used;
    if (marks.count > 0) append_marks(records, db, marks);
  }
  return records;
}

TEST_CASE("log content: of older files only the marked values come back, into their database") {
  for (const uint8_t shards_log2 : {0, 3, 5}) {
    CAPTURE(int{shards_log2});
    TestLog log;
    log.format = kFormat;
    log.begin(3);
    log.frame(made({"SET", "a", "1"}) + made({"SET", "b", "1"}));
    log.frame(command_record({"INCR", "a"}) + made({"RPUSH", "c", "x", "y"}));
    log.frame(made({"SET", "b", "2"}) + made({"SET", "d", "1"}));
    log.kind = FileHeader::Kind::kKept;
    log.begin(1);
    log.copy(made({"SADD", "s", "m"}));
    log.kind = FileHeader::Kind::kLog;
    log.begin(7);
    log.frame(made({"SET", "e", "1"}) + command_record({"DEL", "d"}, Record::kGone));
    log.copy(marks_of({{"a", false}, {"b", false}, {"c", true}, {"b", true}, {"d", true}},
                      shards_log2, {.from = 7, .file = 3}) +
             marks_of({{"s", true}}, shards_log2,
                      {.from = 7, .file = 1, .kind = MarksContent::File::kKept}, 2));
    log.copy(compaction_record(7, 7));
    const ReplicationCheckpoint checkpoint{
        .id = std::string(ReplicationCheckpoint::kIdDigits, 'c'), .offset = 5, .db = 2};
    log.frame(command_record({"INCR", "b"}) + record_of(checkpoint));
    Started server;
    auto begun = server.load(log);
    REQUIRE_MESSAGE(begun.ok(), begun.error());
    CHECK(begun->marks == 7);
    CHECK(begun->checkpoint == checkpoint);
    CHECK(server.run("dbsize") == ":3");
    CHECK(server.run("get b") == "\"3\"");
    CHECK(server.run("lrange c 0 -1") == "[\"x\", \"y\"]");
    CHECK(server.run("get e") == "\"1\"");
    server.run("select 2");
    CHECK(server.run("smembers s") == "[\"m\"]");
  }
}

TEST_CASE("log content: after damage in an older file, its records are counted from the end") {
  TestLog log;
  log.format = kFormat;
  log.begin(3);
  log.frame(made({"SET", "a", "1"}));
  const size_t middle = log.size();
  log.frame(made({"SET", "b", "1"}) + made({"SET", "c", "1"}));
  log.frame(made({"SET", "d", "1"}) + made({"SET", "e", "1"}));
  log.begin(7);
  log.copy(marks_of({{"a", true}, {"b", true}, {"c", true}, {"d", false}, {"e", true}}, 0,
                    {.from = 7, .file = 3}));
  log.copy(compaction_record(7, 7));
  std::string damaged = aof::testing::read_file(log.path(3));
  damaged[middle + 45] ^= 1;
  aof::testing::write_file(log.path(3), damaged);
  log::set_level(log::Level::kNothing);
  Started server;
  CHECK_FALSE(server.load(log).ok());
  server.run("flushall");
  REQUIRE(server.load(log, aof::OnCorruption::kSkip).ok());
  log::set_level(log::Level::kNotice);
  CHECK(server.run("mget a b c d e") == "[\"1\", nil, nil, nil, \"1\"]");
}

// The value of a key, as a part has it.
std::string body_of(TestServer& server, Bytes key) {
  const Key name(key);
  std::string body;
  rdb::append_value_body(body,
                         *server.server.shards.of(name.position).keyspace.peek(0, name).entry);
  return body;
}

TEST_CASE("log content: parts take the place of the members in their range") {
  constexpr uint64_t kMiddle = uint64_t{1} << 63;
  for (const std::string type : {"hash", "set", "zset"}) {
    CAPTURE(type);
    TestServer source;
    std::vector<std::string> low, high;  // by the hash of their names
    for (int i = 0; i < 400; i++) {
      const std::string name = "member" + std::to_string(i);
      (keyed_hash(name) < kMiddle ? low : high).push_back(name);
    }
    const auto add = [&](TestServer& to, const std::string& key, const std::string& member,
                         const std::string& value) {
      if (type == "hash") return to.run({"hset", key, member, value});
      if (type == "set") return to.run({"sadd", key, member});
      return to.run({"zadd", key, value, member});
    };
    for (int i = 400; i < 600; i++) {
      const std::string name = "member" + std::to_string(i);
      if (keyed_hash(name) < kMiddle) add(source, "old", name, "3");
    }
    for (const std::string& member : low) add(source, "low", member, "1");
    for (const std::string& member : high) add(source, "high", member, "2");
    TestLog log;
    log.format = kFormat;
    log.begin(1);
    const auto part = [&](Bytes members, uint64_t first, uint64_t last) {
      std::string record;
      append_part(record, {.key = "k", .last_use_s = 1'700'000'000},
                  {.first = first, .last = last, .members = members});
      log.copy(record);
    };
    // This part is left from an earlier compaction. None of its members may stay.
    part(body_of(source, "old"), 0, kMiddle - 1);
    part(body_of(source, "high"), kMiddle, UINT64_MAX);
    part(body_of(source, "low"), 0, kMiddle - 1);
    part(body_of(source, "high"), kMiddle, UINT64_MAX);
    TestServer wanted;
    for (const std::string& member : low) add(wanted, "k", member, "1");
    for (const std::string& member : high) add(wanted, "k", member, "2");
    Started server;
    auto begun = server.load(log);
    REQUIRE_MESSAGE(begun.ok(), begun.error());
    CHECK(server.run("debug digest") == wanted.run("debug digest"));
  }
}

TEST_CASE("log content: prefixes that are cleared, spared keys, and stores") {
  TestLog log;
  log.format = kFormat;
  log.begin(1);
  log.frame(made({"SET", "map:a", "1"}) + made({"SET", "map:deep:b", "1"}) +
            made({"SET", "m", "1"}));
  std::string records;
  append_clear(records, ClearContent::kAllDatabases, {.prefix = "map:", .longer = {"map:deep:"}});
  const Bytes of_store("\1\5\0\0\0\0\0\0\0\3map\0", 14);  // what 1, number 5
  append_record(records, {.kind = Record::Kind::kStore, .key_index = 0, .value = of_store});
  TestServer source;
  source.run("rpush l a b");
  const std::string value = body_of(source, "l");
  append_record(records, {.kind = Record::Kind::kValue,
                          .flags = Record::kMade | Record::kStays,
                          .key = "spared",
                          .value = value});
  log.frame(records);
  log::set_level(log::Level::kNothing);
  Started server;
  auto begun = server.load(log);
  log::set_level(log::Level::kNotice);
  REQUIRE_MESSAGE(begun.ok(), begun.error());
  CHECK(server.run("keys map:*") == "[\"map:deep:b\"]");
  CHECK(server.run("dbsize") == ":3");
  CHECK(server.run("bless get spared") == "[\"NO-EVICT\"]");
}

}  // namespace
}  // namespace cobnut::testing
