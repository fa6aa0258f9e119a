// A log of which no file has a header that can be read.
#include <doctest/doctest.h>

#include "persist/aof/reader/log_reader.h"
#include "persist/testing/test_log.h"

namespace cobnut::aof {
namespace {

TEST_CASE("log reader: without any header, the error names file, byte and what can be done") {
  testing::TestLog log;
  log.begin(1);
  log.frame(testing::command_record({"SET", "a", "1"}));
  std::string bytes = testing::read_file(log.path(1));
  bytes[20] ^= 1;
  testing::write_file(log.path(1), bytes);
  for (const OnCorruption choice : {OnCorruption::kStop, OnCorruption::kCut, OnCorruption::kSkip}) {
    const auto reader = LogReader::open(log.directory, {.on_corruption = choice});
    REQUIRE_FALSE(reader.ok());
    for (const std::string& part :
         {log.path(1) + " is damaged at byte 0: the file header is damaged",
          std::string("log-corrupt can't help"), std::string("BACKUP"),
          std::string("move the folder away")})
      CHECK(reader.error().find(part) != std::string::npos);
  }
}

}  // namespace
}  // namespace cobnut::aof
