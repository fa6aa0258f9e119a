// The append-only files of redis-server (persist/snapshot/aof_import.h), as their commands stand
// there.
#include "persist/snapshot/aof_import.h"

#include <doctest/doctest.h>

#include <filesystem>

#include "base/log.h"
#include "commands/testing/test_server.h"
#include "persist/snapshot/dump_file.h"
#include "persist/testing/test_log.h"

namespace cobnut::testing {
namespace {

using aof::testing::read_file;
using aof::testing::TestLog;
using aof::testing::write_file;

std::string requests(std::initializer_list<const char*> lines) {
  std::string text;
  for (const char* line : lines) {
    const std::vector<std::string> argv = split_line(line);
    text += "*" + std::to_string(argv.size()) + "\r\n";
    for (const std::string& arg : argv)
      text += "$" + std::to_string(arg.size()) + "\r\n" + arg + "\r\n";
  }
  return text;
}

class Importing {
 public:
  Importing() {
    server.server.loops.push_back(&mailbox_);
    log::set_level(log::Level::kNothing);
  }
  ~Importing() { log::set_level(log::Level::kNotice); }

  // "none", "read", or what is wrong.
  std::string import(const AofImportOptions& how = {}) {
    server.run("flushall");
    for (Shard* shard : server.server.shards) shard->lock.unlock(mailbox_);
    auto read = import_aof(server.server, directory.directory, how);
    for (Shard* shard : server.server.shards) REQUIRE(shard->lock.try_lock());
    if (!read.ok()) return read.error();
    return *read ? "read" : "none";
  }
  TestServer server;
  TestLog directory;
  std::string single = directory.directory + "/appendonly.aof";

 private:
  struct IdleMailbox final : Mailbox {
    void wake() override {}
  } mailbox_;
};

TEST_CASE("aof import: a single file of commands") {
  Importing importing;
  TestServer& server = importing.server;
  CHECK(importing.import() == "none");
  const std::string file =
      "#TS:1700000000\r\n" +
      requests({"SELECT 0", "SET a 1 PXAT 1000", "PERSIST a", "MULTI", "INCR a", "MSET b 2 c 3",
                "EXEC", "RENAME b d", "SELECT 3", "XADD s 1-1 f v", "SET late x",
                "PEXPIREAT late 4000000000000", "SET gone x PXAT 1000"});
  write_file(importing.single, file);
  REQUIRE(importing.import() == "read");
  CHECK(server.run("mget a b c d") == "[\"2\", nil, \"3\", \"2\"]");
  CHECK(server.run("ttl a") == ":-1");
  server.run("select 3");
  server.client.db = 3;
  CHECK(server.run("xlen s") == ":1");
  CHECK(server.run("pexpiretime late") == ":4000000000000");
  CHECK(server.run("get gone") == "nil");
  server.client.db = 0;

  const std::string torn = file + requests({"SELECT 0", "SET z 1", "MULTI", "SET a 9"});
  write_file(importing.single, torn + "*2\r\n$4\r\nEX");
  REQUIRE(importing.import() == "read");
  CHECK(server.run("mget a z") == "[\"2\", \"1\"]");
  CHECK(importing.import({.cuts_torn_end = false}).find("aof-load-truncated") != std::string::npos);
  write_file(importing.single, torn);
  REQUIRE(importing.import() == "read");
  CHECK(server.run("mget a z") == "[\"2\", \"1\"]");
  CHECK(read_file(importing.single) == torn);
}

// Its server must be gone before an import, which needs a thread that holds no shard.
std::string dump_with_list_and_ttl() {
  TestServer origin;
  origin.run("rpush list a b c");
  origin.run("set due x pxat 1800000000000");
  const TestLog scratch;
  REQUIRE(write_dump(origin.server, scratch.directory + "/dump.rdb").ok());
  return read_file(scratch.directory + "/dump.rdb");
}

TEST_CASE("aof import: files with a manifest, the first one in RDB") {
  const std::string base = dump_with_list_and_ttl();
  Importing importing;
  const std::string directory = importing.directory.directory + "/appendonlydir";
  std::filesystem::create_directory(directory);
  write_file(directory + "/a.base.rdb", base);
  write_file(directory + "/a.1.incr.aof", requests({"SELECT 0", "PERSIST due", "LPOP list"}));
  write_file(directory + "/a.2.incr.aof", requests({"SELECT 0", "RPUSH list d"}));
  write_file(directory + "/appendonly.aof.manifest",
             "file a.base.rdb seq 1 type b\nfile old.aof seq 1 type h\n"
             "file a.2.incr.aof seq 2 type i\nfile \"a.1.incr.aof\" seq 1 type i\n");
  REQUIRE(importing.import() == "read");
  CHECK(importing.server.run("lrange list 0 -1") == "[\"b\", \"c\", \"d\"]");
  CHECK(importing.server.run("get due") == "\"x\"");

  // Redis 4 to 6: both in one file.
  std::filesystem::copy_file(directory + "/a.base.rdb", importing.single);
  write_file(importing.single, read_file(importing.single) + requests({"SELECT 0", "LPOP list"}));
  write_file(directory + "/a.1.incr.aof", "*1\r\n$3\r\nSE");
  CHECK(importing.import().find("other files follow it") != std::string::npos);
  std::filesystem::remove_all(directory);
  REQUIRE(importing.import() == "read");
  CHECK(importing.server.run("lrange list 0 -1") == "[\"b\", \"c\"]");
}

TEST_CASE("aof import: commands of Redis 8 that this server says in other words") {
  Importing importing;
  TestServer& server = importing.server;
  write_file(importing.single,
             requests({"SELECT 0",
                       "SET a 1",
                       "SET a 2 IFDNE 0123456789abcdef",
                       "SET a 3 IFDEQ 00 EX 100",
                       "XADD s IDMP one first 1-1 f v",
                       "XADD s IDMP one first * f v",
                       "XCFGSET s IDMP-DURATION 100",
                       "XADD s MAXLEN ~ 5 IDMPAUTO two 2-1 f w",
                       "XADD s NOMKSTREAM IDMPAUTO two MAXLEN = 5 * f w",
                       "XADD s 3-1 IDMP x",
                       "XADD s 4-1 f y",
                       "XADD s 5-1 f z",
                       "XIDMPRECORD s one second 3-1",
                       "XGROUP CREATE s g 0",
                       "XCLAIM s g me 0 1-1 2-1 3-1 TIME 5 RETRYCOUNT 3 FORCE JUSTID",
                       "XNACK s g SILENT IDS 1 1-1",
                       "XNACK s g FAIL IDS 2 2-1 9-9",
                       "XNACK s g FATAL IDS 1 3-1",
                       "XNACK s g FAIL IDS 1 4-1 FORCE",
                       "XNACK s g FAIL RETRYCOUNT 9 IDS 1 5-1 FORCE"}));
  CHECK(importing.import() == "read");
  CHECK(server.run("get a") == "\"3\"");
  CHECK(server.run("xrange s - +") ==
        R"([["1-1", ["f", "v"]], ["2-1", ["f", "w"]], ["3-1", ["IDMP", "x"]], )"
        R"(["4-1", ["f", "y"]], ["5-1", ["f", "z"]]])");
  server.now_ms = 0;
  CHECK(server.run("xpending s g - + 10") ==
        R"([["1-1", "", :-1, :2], ["2-1", "", :-1, :3], ["3-1", "", :-1, :9223372036854775807], )"
        R"(["4-1", "", :-1, :0], ["5-1", "", :-1, :9]])");
}

TEST_CASE("aof import: LMOVEM of Redis 8.10") {
  Importing importing;
  write_file(importing.single,
             requests({"SELECT 0", "RPUSH a 1 2 3 4", "LMOVEM a b LEFT LEFT EXACTLY 2 OBO", "MULTI",
                       "LMOVEM a b RIGHT RIGHT COUNT 5 BULK", "EXEC"}));
  CHECK(importing.import() == "read");
  CHECK(importing.server.run("lrange b 0 -1") == R"(["2", "1", "3", "4"])");
  CHECK(importing.server.run("exists a") == ":0");
}

TEST_CASE("aof import: what has no place here is named with its key") {
  Importing importing;
  log::hide_user_data(false);  // Any CONFIG SET of an earlier test has turned it on.
  for (const char* line : {"ARSET numbers 0 x", "ZUNIONSTORE numbers 1 z AGGREGATE MEDIAN"}) {
    write_file(importing.single, requests({"SELECT 0", line}));
    const std::string result = importing.import();
    CAPTURE(result);
    CHECK(result.find("(\"numbers\"). If this server has no such type, delete the key") !=
          std::string::npos);
  }
}

TEST_CASE("aof import: a request that is longer than what is read at once") {
  Importing importing;
  std::string text;
  text.resize(9'000'000, 'x');
  write_file(importing.single, requests({"SELECT 0", "SET a 1"}) +
                                   "*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$9000000\r\n" + text + "\r\n" +
                                   requests({"MULTI", "SET c 2", "EXEC"}));
  CHECK(importing.import() == "read");
  CHECK(importing.server.run("strlen b") == ":9000000");
  CHECK(importing.server.run("mget a c") == R"(["1", "2"])");
}

TEST_CASE("aof import: bad files are refused in words") {
  Importing importing;
  for (const std::string& bytes :
       {std::string("SET a 1\r\n"), std::string("*1\r\n:3\r\nSET\r\n"), std::string("*-1\r\n"),
        std::string("*1\r\n$-3\r\nSET\r\n"), std::string("*2\r\n$3\r\nGETxx"),
        requests({"EVAL x 0"}), requests({"NOTHING x"}), requests({"SELECT 99"}),
        requests({"SHUTDOWN"}), std::string("REDIS0011 and no keys"), std::string(1000, '9')}) {
    write_file(importing.single, bytes);
    CAPTURE(bytes);
    const std::string result = importing.import();
    CHECK(result.find(importing.single + ": ") == 0);
  }
  const std::string directory = importing.directory.directory + "/appendonlydir";
  std::filesystem::create_directory(directory);
  for (const char* line : {"file", "file ../x seq 1 type i", "file x seq 0 type i", "file \"x"}) {
    write_file(directory + "/appendonly.aof.manifest", line);
    CHECK(importing.import().find("cannot read the line") != std::string::npos);
  }
}

}  // namespace
}  // namespace cobnut::testing
