#include "replication/replica/incoming_snapshot.h"

#include <doctest/doctest.h>
#include <unistd.h>

namespace cobnut::replication {
namespace {

std::string content(int file) {
  char bytes[256];
  const ssize_t size = pread(file, bytes, sizeof bytes, 0);
  close(file);
  return {bytes, static_cast<size_t>(size)};
}

TEST_CASE("a snapshot of a known size ends there") {
  IncomingSnapshot snapshot;
  REQUIRE(snapshot.begin("$5", "/tmp").ok());
  CHECK(*snapshot.add("abc") == 3);
  CHECK(!snapshot.is_whole());
  CHECK(*snapshot.add("de*1\r\n") == 2);
  CHECK(snapshot.is_whole());
  CHECK(content(snapshot.release_file()) == "abcde");
}

TEST_CASE("one of unknown size ends with its mark, however it is cut") {
  const std::string mark(40, 'm'), text = "keys" + mark;
  for (size_t cut = 1; cut < text.size(); cut++) {
    IncomingSnapshot snapshot;
    REQUIRE(snapshot.begin("$EOF:" + mark, "/tmp").ok());
    CHECK(*snapshot.add(text.substr(0, cut)) == cut);
    CHECK(!snapshot.is_whole());
    CHECK(*snapshot.add(text.substr(cut)) == text.size() - cut);
    REQUIRE(snapshot.is_whole());
    CHECK(snapshot.received() == 4);
    CHECK(content(snapshot.release_file()) == "keys");
  }
}

TEST_CASE("where the directory can't be written, the keys are kept in memory up to a limit") {
  IncomingSnapshot snapshot;
  REQUIRE(snapshot.begin("$1", "/proc/no/such/folder", 1).ok());
  CHECK(*snapshot.add("x") == 1);
  CHECK(content(snapshot.release_file()) == "x");
  IncomingSnapshot larger;
  REQUIRE(larger.begin("$2", "/proc/no/such/folder", 1).ok());
  CHECK(!larger.add("xy").ok());
}

TEST_CASE("any other first line is an error") {
  for (const char* line : {"$EOF:short", "$-1", "$", "+OK", "$1x"}) {
    IncomingSnapshot snapshot;
    CHECK(!snapshot.begin(line, "/tmp").ok());
  }
}

}  // namespace
}  // namespace cobnut::replication
