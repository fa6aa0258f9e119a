// Data logs of all format versions are read for ever: tests/data/logs has one of each. All hold the
// same keys, and so does the one that this test makes with the server of today.
#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <span>
#include <string>
#include <vector>

#include "base/quoting.h"
#include "command_api/changes/record_content.h"
#include "persist/aof/reader/log_reader.h"
#include "persist/testing/test_log.h"
#include "tests/support/folder.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

constexpr char kScript[] = "redis.call('set', KEYS[1], 'a') redis.call('rpush', KEYS[2], 'b')";
constexpr char kLibrary[] = "#!lua name=lib\nredis.register_function('f', function() return 8 end)";

// LONG: a value that is too long for a small collection; LATE: a time that no test will see.
std::vector<std::string> argv_of(const std::string& line) {
  std::vector<std::string> argv = *split_quoted(line);
  for (std::string& arg : argv) {
    if (arg == "LONG") arg = std::string(100, 'x');
    if (arg == "LATE") arg = "4102444800000";
    if (arg == "SCRIPT") arg = kScript;
    if (arg == "LIBRARY") arg = kLibrary;
  }
  return argv;
}

// -- how such a log is made

// Values, as a cycle writes them.
constexpr const char* kFirst[] = {
    "set text value",
    "set number 41",
    "set late x pxat LATE",
    "set spared x",
    "bless set spared no-evict",
    "setbit bits 70 1",
    "pfadd counted a b c",
    "rpush list a b 3",
    "rpush chain LONG b",
    "hset hash f 1 g 2",
    "hset table f LONG g 2",
    "hpexpireat table LATE fields 1 g",
    "sadd numbers 1 2 3",
    "sadd few a b",
    "sadd many LONG b",
    "spexpireat many LATE members 1 b",
    "zadd ranks 1.5 m 2 n",
    "zadd tree 1 LONG -inf b",
    "zpexpireat tree LATE members 1 b",
    "xadd stream 1-1 f v",
    "xadd stream 2-1 f w g x",
    "xadd stream 3-1 f y",
    "xdel stream 3-1",
    "xgroup create stream group 0",
    "xgroup createconsumer stream group idle",
    "xreadgroup group group me count 2 streams stream >",
    "set gone x",
    "select 3",
    "set other database",
    "select 0",
};
// Changes, which are written in words.
constexpr const char* kSecond[] = {
    "append text s",
    "incr number",
    "persist late",
    "set later x pxat LATE",
    "setrange bits 0 a",
    "pfadd counted d",
    "lpush list z",
    "ltrim list 0 2",
    "linsert chain after b c",
    "hincrby hash f 4",
    "hset table h 3",
    "srem numbers 2",
    "sadd few c",
    "zincrby ranks 2 m",
    "zrem ranks n",
    "xadd stream maxlen 2 4-1 f z",
    "xack stream group 1-1",
    "setrange wide 20000 x",  // so long that RENAME and MOVE are recorded as themselves
    "rename wide gone",
    "setrange wide 20000 x",
    "move wide 5",
    "del gone",
    "rename hash renamed",
    "map.set brief:* ttl 36500d",
    "set brief:key x",
    "del brief:key",
    "multi",
    "decr number",
    "incr number",
    "mset m1 1 m2 2",
    "exec",
    "eval SCRIPT 2 s1 s2",
};
constexpr const char* kThird[] = {
    "swapdb 3 4",
    "select 5",
    "set flushed x",
    "flushdb",
    "select 0",
    "set last file",
    "function load replace LIBRARY",
};

void run_all(Connection& client, std::span<const char* const> lines) {
  for (const char* const line : lines) {
    CAPTURE(std::string(line));
    const Answer answer = client.run(argv_of(line));
    CHECK_MESSAGE(!answer.is_error(), answer.text());
  }
}

// -- what every one of them holds

struct Expectation {
  const char* request;
  const char* reply;
};
constexpr Expectation kExpectations[] = {
    {"dbsize", "22"},
    {"get text", "values"},
    {"get number", "42"},
    {"expiretime late", "-1"},
    {"pexpiretime later", "4102444800000"},
    {"bless get spared", "[NO-EVICT, ]"},
    {"bitcount bits", "4"},
    {"pfcount counted", "4"},
    {"lrange list 0 -1", "[z, a, b, ]"},
    {"lrange chain 1 -1", "[b, c, ]"},
    {"hgetall renamed", "[f, 5, g, 2, ]"},
    {"hmget table g h", "[2, 3, ]"},
    {"hstrlen table f", "100"},
    {"hpexpiretime table fields 2 g h", "[4102444800000, -1, ]"},
    {"smembers numbers", "[1, 3, ]"},
    {"smismember few a b c", "[1, 1, 1, ]"},
    {"smismember many LONG b", "[1, 1, ]"},
    {"spexpiretime many members 1 b", "[4102444800000, ]"},
    {"zrange ranks 0 -1 withscores", "[m, 3.5, ]"},
    {"zmscore tree LONG b", "[1, -inf, ]"},
    {"zpexpiretime tree members 1 b", "[4102444800000, ]"},
    {"xrange stream - +", "[[2-1, [f, w, g, x, ], ], [4-1, [f, z, ], ], ]"},
    {"xpending stream group", "[1, 2-1, 2-1, [[me, 1, ], ], ]"},
    {"xinfo groups stream",
     "[[name, group, consumers, 2, pending, 1, last-delivered-id, 2-1, entries-read, nil, lag, "
     "nil, ], ]"},
    {"xinfo stream stream",
     "[length, 2, radix-tree-keys, 1, radix-tree-nodes, 2, last-generated-id, 4-1, "
     "max-deleted-entry-id, 3-1, entries-added, 4, recorded-first-entry-id, 2-1, groups, 1, "
     "first-entry, [2-1, [f, w, g, x, ], ], last-entry, [4-1, [f, z, ], ], ]"},
    {"mget m1 m2 s1 last", "[1, 2, a, file, ]"},
    {"lrange s2 0 -1", "[b, ]"},
    {"fcall f 0", "8"},
    {"select 4", "OK"},
    {"get other", "database"},
    {"select 5", "OK"},
    {"dbsize", "0"},
};

// From format 5 on, a database of its own has JSON documents and Bloom filters.
constexpr const char* kModuleValues[] = {
    "select 6", R"(json.set doc $ '{"a":[1,2.5,"x"],"b":true}')",
    "bf.insert redis capacity 2 items a b c",
    "bf.insert valkey capacity 2 seed 0123456789abcdefghijklmnopqrstuv items a b c", "select 0"};
constexpr const char* kModuleChanges[] = {"select 6",
                                          "json.numincrby doc $..* 1",
                                          "json.toggle doc b",
                                          "json.arrinsert doc a 0 7 8",
                                          "json.arrtrim doc a 1 -1",
                                          R"(json.strappend doc a[3] '"y"')",
                                          "json.del doc a[1]",
                                          "bf.add valkey d",
                                          "bf.add new a"};
constexpr Expectation kModuleExpectations[] = {{"select 6", "OK"},
                                               {"json.get doc", R"({"a":[8,3.5,"xy"],"b":false})"},
                                               {"bf.mexists redis a c d", "[1, 1, 0, ]"},
                                               {"bf.mexists valkey a d e", "[1, 1, 0, ]"},
                                               {"bf.mexists new a b", "[1, 0, ]"}};

// From format 6 on, another one has a stream with producers and released entries.
constexpr const char* kExtendedStream[] = {"select 7",
                                           "xadd x 9000000000000-1 f v",
                                           "xadd x idmp p a * f v",
                                           "xgroup create x g 0",
                                           "xnack x g fail ids 1 9000000000000-1 force",
                                           "select 0"};
constexpr const char* kExtendedChanges[] = {
    "select 7", "xadd x idmpauto p * f v",
    "xnack x g fail ids 1 9000000000000-2 force retrycount 3", "xadd y 9000000000000-1 f v",
    "xadd y idmp p a * f v"};
constexpr Expectation kExtendedExpectations[] = {
    {"select 7", "OK"},
    {"xadd x idmp p a * f v", "9000000000000-2"},
    {"xadd x idmpauto p * f v", "9000000000000-3"},
    {"xadd y idmp p a * f v", "9000000000000-2"},
    {"xpending x g - + 9", "[[9000000000000-1, , -1, 0, ], [9000000000000-2, , -1, 3, ], ]"}};

// From format 7 on, another one has suggestions, and an index has synonyms.
constexpr const char* kSuggestions[] = {
    "select 8", "ft.sugadd words Hello 2 payload greeting",   "ft.sugadd words hero 1",
    "select 0", "ft.create nuts prefix 1 nut: schema t text", "ft.synupdate nuts g hazel"};
constexpr const char* kSuggestionChanges[] = {
    "select 8", "ft.sugadd words Hello 4 incr", "ft.sugdel words hero", "ft.sugadd names Ada 1",
    "select 0", "ft.synupdate nuts g filbert"};
constexpr Expectation kSuggestionExpectations[] = {
    {"select 8", "OK"},
    {"ft.sugget words he withscores withpayloads", "[Hello, 3, greeting, ]"},
    {"ft.sugget names a", "[Ada, ]"},
    {"select 0", "OK"},
    {"ft.syndump nuts", "[filbert, [g, ], hazel, [g, ], ]"}};

// From format 8 on, another one has a list that a compaction has written in pieces.
constexpr const char* kPiecedList[] = {
    "debug log-file-size 100000", "select 9",
    "eval \"for i = 1, 300 do redis.call('rpush', 'queue', i .. ('x'):rep(1000)) end\" 0",
    "select 0"};
constexpr const char* kPiecedChanges[] = {"select 9", "lpop queue", "rpush queue last"};
constexpr Expectation kPiecedExpectations[] = {
    {"select 9", "OK"},
    {"llen queue", "300"},
    {"lindex queue -1", "last"},
    {"eval \"return redis.call('lindex', 'queue', 298):sub(1, 4)\" 0", "300x"}};

void check_expectations(Connection& client, std::span<const Expectation> expectations) {
  for (const Expectation& expectation : expectations) {
    CAPTURE(std::string(expectation.request));
    CHECK(client.run(argv_of(expectation.request)).line() == std::string(expectation.reply));
  }
}

void check_log(const std::string& files, int format = 1) {
  CAPTURE(files);
  const Directory directory;
  std::filesystem::copy(files, directory.path + "/log");
  ServerProcess server({"--dir", directory.path, "--appendonly", "yes"});
  REQUIRE(server.ok());
  Connection client = server.connect();
  check_expectations(client, kExpectations);
  if (format >= 5) check_expectations(client, kModuleExpectations);
  if (format >= 6) check_expectations(client, kExtendedExpectations);
  if (format >= 7) check_expectations(client, kSuggestionExpectations);
  if (format >= 8) check_expectations(client, kPiecedExpectations);
}

TEST_CASE("kept logs: each format version is read, with all types of values and records") {
  int versions = 0;
  for (const auto& entry : std::filesystem::directory_iterator(COBNUT_SOURCES "/tests/data/logs")) {
    if (!entry.is_directory()) continue;
    check_log(entry.path(), std::stoi(entry.path().filename()));
    versions++;
  }
  CHECK(versions > 0);
}

// $COBNUT_KEEP_LOG names a new directory that keeps the log.
TEST_CASE("kept logs: the server of today writes one with the same content") {
  const Directory directory;
  {
    ServerProcess server(
        {"--dir", directory.path, "--appendonly", "yes", "--enable-debug-command", "yes"});
    REQUIRE(server.ok());
    Connection client = server.connect();
    run_all(client, kPiecedList);
    run_all(client, kModuleValues);
    run_all(client, kExtendedStream);
    run_all(client, kSuggestions);
    run_all(client, kFirst);
    client.run({"BGREWRITEAOF"});
    REQUIRE(eventually([&] { return info_value(client, "default", "aof_rewrites") == "1"; }));
    run_all(client, kSecond);
    REQUIRE(client.run({"BACKUP", "begins a new file"}).text() == "OK");
    run_all(client, kThird);
    run_all(client, kModuleChanges);
    run_all(client, kExtendedChanges);
    run_all(client, kSuggestionChanges);
    run_all(client, kPiecedChanges);
    REQUIRE(client.run({"BACKUP", "all"}).text() == "OK");
  }
  const std::string files = directory.path + "/backups/all";
  check_log(files, aof::kFormat);
  if (const char* const kept = getenv("COBNUT_KEEP_LOG")) std::filesystem::copy(files, kept);
}

// -- format 2

// The log of format 1 once more, with all that format 2 has. So far no server writes most of it.
class LaterLog {
 public:
  void write(const std::string& from) {
    log_.format = 2;
    log_.begin(1);
    old_value("text", false);
    in_older_files_ = true;
    auto reader = aof::LogReader::open(from, {});
    REQUIRE(reader.ok());
    for (auto file = (*reader)->next(); file.ok() && *file != nullptr; file = (*reader)->next()) {
      if ((*file)->number == 2) begin_last();
      for (const aof::FileFrame& frame : (*file)->frames) take(frame);
    }
    log_.frame(clear() + store());
    const ReplicationCheckpoint checkpoint{
        .id = std::string(ReplicationCheckpoint::kIdDigits, 'b'), .offset = 77, .db = 0};
    log_.copy(record_of(checkpoint));
  }
  const std::string& directory() const { return log_.directory; }

 private:
  // Before the end of its cycle the log has nothing that the copies don't have.
  void take(const aof::FileFrame& frame) {
    if (!in_older_files_) {
      if (!frame.records.empty()) log_.frame(std::string(frame.records));
    } else if (aof::compaction_in(frame).from != 0) {
      end_compaction();
    } else if (frame.header.flags & aof::FrameHeader::kCompactor) {
      std::vector<Bytes> argv;
      Record record;
      for (Bytes records = frame.records; !records.empty();) {
        REQUIRE(read_record(&records, &argv, &record));
        if (record.kind == Record::Kind::kValue) copy(record);
      }
    }
  }
  // A part, a spared key, and values in both kinds of older files.
  void copy(Record record) {
    if (record.key == "table") {
      append_part(later_, record, {.first = 0, .last = UINT64_MAX, .members = record.value});
    } else if (record.key == "spared") {
      record.flags |= Record::kStays;
      append_record(later_, record);
    } else if (record.db != 0 || kept_.size() < first_.size()) {
      append_record(kept_.emplace_back(), record);
      databases_.push_back(record.db);
    } else {
      first_.push_back(true);
      std::string bytes;
      append_record(bytes, record);
      log_.frame(bytes);
    }
  }
  void old_value(Bytes key, bool counts) {
    log_.frame(aof::testing::command_record({"SET", key, "wrong"}, Record::kMade));
    first_.push_back(counts);
  }
  void end_compaction() {
    in_older_files_ = false;
    old_value("number", false);
    log_.kind = aof::FileHeader::Kind::kKept;
    log_.begin(1);
    for (const std::string& record : kept_) log_.copy(record);
    log_.kind = aof::FileHeader::Kind::kLog;
    log_.begin(2);
    log_.copy(later_);
    std::string marks;
    add_marks(marks, first_, 0, MarksContent::File::kLog);
    for (const uint16_t db : {0, 3}) {
      std::vector<bool> counts;
      for (const uint16_t of_record : databases_) counts.push_back(of_record == db);
      add_marks(marks, counts, db, MarksContent::File::kKept);
    }
    log_.copy(marks);
    log_.copy(aof::testing::compaction_record(2, 2));
    log_.frame(aof::testing::command_record({"SET", "map:x", "1"}, Record::kMade));
  }
  static void add_marks(std::string& to, const std::vector<bool>& counts, uint16_t db,
                        MarksContent::File kind) {
    std::string bits((counts.size() + 7) / 8, '\0');
    for (size_t i = 0; i < counts.size(); i++) {
      if (counts[i]) bits[i / 8] = static_cast<char>(bits[i / 8] | 1 << i % 8);
    }
    append_marks(to, db,
                 {.from = 2,
                  .file = 1,
                  .kind = kind,
                  .count = static_cast<uint32_t>(counts.size()),
                  .counts = bits,
                  .used = bits});
  }
  void begin_last() {
    log_.previous_file_bytes = log_.size();
    log_.marks = 2;
    log_.begin(3, 2);
  }
  static std::string clear() {
    std::string record;
    append_clear(record, ClearContent::kAllDatabases, {.prefix = "map:", .longer = {"map:y"}});
    return record;
  }
  static std::string store() {
    std::string record;
    const Bytes content("\1\11\0\0\0\0\0\0\0\3map\3key", 17);  // what 1, number 9
    append_record(record, {.kind = Record::Kind::kStore, .key_index = 0, .value = content});
    return record;
  }

  aof::testing::TestLog log_;
  bool in_older_files_ = false;
  std::vector<bool> first_;        // for each whole record of 1.log, whether it counts
  std::vector<std::string> kept_;  // the records of 1.kept, which all count
  std::vector<uint16_t> databases_;
  std::string later_;
};

// $COBNUT_KEEP_LATER_LOG names a new directory that keeps it.
TEST_CASE("kept logs: format 2 with all kinds of records has the same content") {
  LaterLog log;
  log.write(COBNUT_SOURCES "/tests/data/logs/1");
  if (const char* const kept = getenv("COBNUT_KEEP_LATER_LOG"))
    std::filesystem::copy(log.directory(), kept);
  check_log(log.directory());
}

}  // namespace
}  // namespace cobnut::test
