#include "persist/aof/replay/redis_files.h"

#include <doctest/doctest.h>

#include <chrono>
#include <filesystem>

#include "persist/testing/test_log.h"

namespace cobnut::aof {
namespace {

using testing::TestLog;
using testing::write_file;

struct RedisDirectory {
  RedisDirectory() {
    options.dir = log.directory;
    std::filesystem::create_directory(log.directory + "/appendonlydir");
    log.begin(1);
    log.begin(2);
  }
  std::string newer() const {
    auto directory = LogDirectory::open(log.directory);
    REQUIRE(directory.ok());
    return newer_redis_file(options, **directory);
  }
  // Writes a file after the log, or before it.
  void write(const std::string& name, const std::string& text, int minutes) const {
    write_file(log.directory + "/" + name, text);
    std::filesystem::last_write_time(
        log.directory + "/" + name,
        std::filesystem::last_write_time(log.path(2)) + std::chrono::minutes(minutes));
  }
  TestLog log;
  Options options;
};

TEST_CASE_FIXTURE(RedisDirectory, "redis files: those that are newer than the log are found") {
  const std::string dump =
      "REDIS0011\xfa\x09redis-ver\x05"
      "7.2.4\xfa\x08used-mem\xc0\x01";
  for (const std::string name :
       {"appendonlydir/appendonly.aof.1.incr.aof", "appendonly.aof", "dump.rdb"}) {
    CAPTURE(name);
    write(name, dump, -1);
    CHECK(newer() == "");
    write(name, dump, 1);
    CHECK(newer() == log.directory + "/" + name.substr(0, name.find('/')));
    std::filesystem::remove(log.directory + "/" + name);
  }
}

TEST_CASE_FIXTURE(RedisDirectory, "redis files: a log that is newer than dump.rdb is found") {
  CHECK(log_newer_than_dump(options) == "");
  write("appendonlydir/appendonly.aof.1.incr.aof", "", 0);
  CHECK(log_newer_than_dump(options) == log.directory + "/appendonlydir");
  write("dump.rdb", "", 1);
  CHECK(log_newer_than_dump(options) == "");
  std::filesystem::create_directory(log.directory + "/log");
  write("log/lock", "", 2);
  CHECK(log_newer_than_dump(options) == "");
  write("log/1.log", "", 2);
  CHECK(log_newer_than_dump(options) == log.directory + "/log");
}

}  // namespace
}  // namespace cobnut::aof
