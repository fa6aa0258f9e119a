// Reading a dump.rdb into a server (persist/snapshot/dump_file.h), by what commands say of its
// keys.
#include "persist/snapshot/dump_file.h"

#include <doctest/doctest.h>

#include <filesystem>

#include "base/log.h"
#include "commands/testing/test_server.h"
#include "persist/file_bytes.h"
#include "persist/testing/test_log.h"
#include "rdb/crc64.h"
#include "rdb/testing/test_packs.h"

namespace cobnut::testing {
namespace {

using aof::testing::TestLog;
using aof::testing::write_file;

struct Loading {
  Loading() { log::set_level(log::Level::kNothing); }
  ~Loading() { log::set_level(log::Level::kNotice); }

  // How many keys were read, or what is wrong.
  std::string load(const DumpLoadOptions& how = {}) {
    server.run("flushall");
    auto loaded = load_dump(server.server, path, how);
    return loaded.ok() ? std::to_string(*loaded) : loaded.error();
  }
  TestLog directory;
  TestServer server;
  std::string path = directory.directory + "/dump.rdb";
};

TEST_CASE("dump file: a consumer that never got an entry stays so") {
  Loading loading;
  TestServer origin;
  for (const char* line :
       {"xadd s 1-1 f v", "xgroup create s g 0", "xgroup createconsumer s g idle",
        "xreadgroup group g me streams s >", "xgroup create s h 0", "xgroup createconsumer s h a"})
    REQUIRE(origin.run(line)[0] != '-');
  origin.now_ms += 5000;
  origin.run("xreadgroup group g me streams s >");  // is seen, and gets nothing
  const std::string consumers = origin.run("xinfo consumers s g");
  CHECK(consumers == R"([["name", "idle", "pending", :0, "idle", :5000, "inactive", :-1], )"
                     R"(["name", "me", "pending", :1, "idle", :0, "inactive", :5000]])");
  REQUIRE(write_dump(origin.server, loading.path).ok());
  CHECK(loading.load() == "1");
  loading.server.now_ms = origin.now_ms;
  CHECK(loading.server.run("xinfo consumers s g") == consumers);
  CHECK(loading.server.run("xinfo consumers s h") == origin.run("xinfo consumers s h"));
  REQUIRE(loading.server.run("restore t 0 " + origin.run("dump s")) == "+OK");
  CHECK(loading.server.run("xinfo consumers t g") == consumers);
  loading.server.run("copy t u");
  CHECK(loading.server.run("xinfo consumers u g") == consumers);
}

TEST_CASE("dump file: it holds the replica set records, which no client sees or changes") {
  Loading loading;
  TestServer origin;
  ReplicaSetRecords& records = origin.server.replica_set_records;
  CHECK(records.set(nullptr, "roster", "1 2"));
  CHECK(records.set(nullptr, "gone", "x"));
  CHECK(records.set(nullptr, "gone", ""));
  CHECK(origin.run("GROUPRECORD roster 3").starts_with("-ERR unknown command"));
  origin.run("flushall");
  REQUIRE(write_dump(origin.server, loading.path).ok());
  CHECK(loading.load() == "0");
  CHECK(loading.server.server.replica_set_records.all() ==
        ReplicaSetRecords::All{{"roster", "1 2"}});
}

TEST_CASE("dump file: collections without elements are left out") {
  Loading loading;
  std::string file = "REDIS0010";
  for (const char* part : {"\x01\x04list", "\x02\x03set", "\x04\x04hash", "\x05\x04zset"})
    (file += part) += '\0';
  (file += "\x10\x04pack") += rdb::raw_text(rdb::listpack_of({}));
  file += std::string("\x00\x01k\x01v\xff", 6);
  write_file(loading.path, file + rdb::little_endian(rdb::crc64(0, file)));
  CHECK(loading.load() == "6");
  CHECK(loading.server.run("keys *") == R"(["k"])");
  CHECK(loading.server.run("get k") == R"("v")");
}

TEST_CASE("dump file: one that is cut while it is read is an error") {
  Loading loading;
  TestServer origin;
  origin.run("config set rdbcompression no");
  for (int i = 0; i < 6000; i++)
    origin.run({"set", "key" + std::to_string(i), std::string(3000, 'x')});
  REQUIRE(write_dump(origin.server, loading.path).ok());
  const size_t size = std::filesystem::file_size(loading.path);
  REQUIRE(size > 16'000'000);  // more than is read at once
  CHECK(loading.load() == "6000");
  for (const size_t left : {size / 2, size_t{0}}) {
    REQUIRE(write_dump(origin.server, loading.path).ok());
    const auto cut = [&](size_t) { std::filesystem::resize_file(loading.path, left); };
    CHECK(loading.load({.progress = cut}) ==
          loading.path + ": it became shorter while it was read");
  }
}

TEST_CASE("file bytes: what can't be read is an error") {
  const TestLog directory;
  const std::string path = directory.directory + "/file";
  CHECK(FileBytes::read(path).error() == "cannot open it: No such file or directory");
  CHECK(FileBytes::read(directory.directory).error() == "it is no regular file");
  write_file(path, "");
  CHECK((*FileBytes::read(path))->bytes().empty());
  write_file(path, "some bytes");
  CHECK((*FileBytes::read(path))->bytes() == "some bytes");
  auto file = FileBytes::open(path);
  REQUIRE(file.ok());
  write_file(path, "");
  const Bytes all = (*file)->all();
  CHECK((*file)->bring(all.data() + all.size()) == all.data());
  CHECK((*file)->problem() == "it became shorter while it was read");
}

}  // namespace
}  // namespace cobnut::testing
