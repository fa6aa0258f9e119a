#include "persist/aof/reader/log_report.h"

#include <doctest/doctest.h>

#include "persist/aof/files/off_mark.h"
#include "persist/testing/test_log.h"

namespace cobnut::aof {
namespace {

using testing::command_record;
using testing::compaction_record;
using testing::TestLog;

template <typename Print>
std::string printed(bool good, const Print& print) {
  char* text = nullptr;
  size_t size = 0;
  FILE* const out = open_memstream(&text, &size);
  const bool result = print(out);
  fclose(out);
  std::string all(text, size);
  free(text);
  CHECK_MESSAGE(result == good, all);
  return all;
}

struct SampleLog : TestLog {
  SampleLog() {
    begin(1);
    frame(command_record({"SET", "k\n", "say \"hi\""}, Record::kMade));
    middle = size();
    frame(command_record({"DEL", "k\n"}, Record::kGone | Record::kJoined) + compaction_record(1),
          1 << 20);
    std::string value;
    append_record(
        value,
        {.kind = Record::Kind::kValue, .db = 3, .key = "large", .value = std::string(1000, 'x')});
    frame(value);
  }
  void damage(size_t at) const {
    std::string bytes = testing::read_file(path(1));
    bytes[at] = '!';
    testing::write_file(path(1), bytes);
  }
  size_t middle = 0;
};

TEST_CASE("dump-log shows every record, and no word can be taken for another line") {
  const SampleLog log;
  const auto dump = [&](FILE* out) { return dump_log(log.path(1), out); };
  std::string text = printed(true, dump);
  CHECK(text.find("file 1 of log 0000000000000007") == 0);
  CHECK(text.find("\n  new \"SET\" \"k\\n\" \"say \\\"hi\\\"\"\n") != std::string::npos);
  CHECK(text.find("\n  + gone \"DEL\" \"k\\n\"\n") != std::string::npos);
  CHECK(text.find("\n  cycle: the stream from 1.log on holds everything\n") != std::string::npos);
  CHECK(text.find("\n  database 3: value of \"large\": \"xxx") != std::string::npos);
  CHECK(text.find("... (10") != std::string::npos);
  log.damage(log.middle + FrameHeader::kBytes + 10);
  text = printed(false, dump);
  CHECK(text.find("the sum of the frame's records is wrong") != std::string::npos);
  CHECK(text.find("\"large\"") != std::string::npos);
}

TEST_CASE("check-log says what a start would find, and changes nothing") {
  const SampleLog log;
  const auto check = [&](FILE* out) { return check_log(log.directory, out); };
  CHECK(printed(true, check).find("files 1.log to 1.log") != std::string::npos);
  log.damage(log.middle - 1);
  const std::string before = testing::read_file(log.path(1));
  const std::string text = printed(false, check);
  CHECK(text.find("cannot start: " + log.path(1) + " is damaged at byte 128") != std::string::npos);
  CHECK(text.find("with log-corrupt = \"skip\"\n  files 1.log to 1.log") != std::string::npos);
  CHECK(testing::read_file(log.path(1)) == before);
  CHECK(log.names() == std::vector<std::string>{"1.log"});
  auto directory = LogDirectory::open(log.directory);
  REQUIRE(directory.ok());
  REQUIRE(write_off_mark(**directory, {.last = 1, .dump = {}}) == 0);
  CHECK(printed(false, check).find("a start reads dump.rdb instead") != std::string::npos);
  printed(false, [&](FILE* out) { return check_log(log.directory + "/none", out); });
  const TestLog empty;
  printed(false, [&](FILE* out) { return check_log(empty.directory, out); });
}

}  // namespace
}  // namespace cobnut::aof
