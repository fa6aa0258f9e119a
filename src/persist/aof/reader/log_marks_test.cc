// Logs of format 2 as the reader sees them: marks and checkpoints. What they bring back is tested
// in commands/server/log_content_test.cc.
#include <doctest/doctest.h>

#include "command_api/changes/record_content.h"
#include "persist/aof/reader/log_reader.h"
#include "persist/testing/test_log.h"

namespace cobnut::aof {
namespace {

using testing::command_record;
using testing::compaction_record;
using testing::TestLog;

const std::string kId(ReplicationCheckpoint::kIdDigits, 'a');

std::string checkpoint_at(int64_t offset) {
  return record_of(ReplicationCheckpoint{.id = kId, .offset = offset, .db = 3});
}

std::string change() { return command_record({"SET", "a", "1"}, Record::kMade); }

// What a start would go on from; -1: nothing.
int64_t offset_of(const TestLog& log, const ReadOptions& how = {}) {
  auto reader = LogReader::open(log.directory, how);
  REQUIRE(reader.ok());
  for (;;) {
    auto file = (*reader)->next();
    REQUIRE_MESSAGE(file.ok(), file.error());
    if (*file == nullptr) break;
  }
  const std::optional<ReplicationCheckpoint> checkpoint = (*reader)->checkpoint();
  if (!checkpoint) return -1;
  CHECK(checkpoint->id == kId);
  CHECK(checkpoint->db == 3);
  return checkpoint->offset;
}

TEST_CASE("log marks: a checkpoint counts if no change follows it") {
  TestLog log;
  log.format = kFormat;
  log.begin(1);
  CHECK(offset_of(log) == -1);
  log.frame(change() + checkpoint_at(10));
  CHECK(offset_of(log) == 10);
  log.copy(change());  // by a compaction: nothing has changed
  log.frame("");
  CHECK(offset_of(log) == 10);
  log.copy(checkpoint_at(20));
  CHECK(offset_of(log) == 20);
  log.frame(change());
  CHECK(offset_of(log) == -1);
  log.frame(change() + checkpoint_at(30) + change());
  CHECK(offset_of(log) == -1);
  log.frame(change() + checkpoint_at(40));
  log.previous_file_bytes = log.size();
  log.begin(2);
  CHECK(offset_of(log) == 40);
  log.copy(change());
  CHECK(offset_of(log) == 40);
  log.frame(change());
  CHECK(offset_of(log) == -1);
}

TEST_CASE("log marks: without a part of the stream no checkpoint counts, except without its end") {
  TestLog log;
  log.format = kFormat;
  log.begin(1);
  const size_t middle = log.size();
  log.frame(change());
  log.frame(change() + checkpoint_at(10));
  const std::string whole = testing::read_file(log.path(1));
  log.frame(change());
  testing::write_file(log.path(1), testing::read_file(log.path(1)).substr(0, log.size() - 8));
  CHECK(offset_of(log) == 10);
  std::string damaged = whole;
  damaged[middle + 40] ^= 1;
  testing::write_file(log.path(1), damaged);
  CHECK(offset_of(log, {.on_corruption = OnCorruption::kSkip}) == -1);
}

struct MarkedLog : TestLog {
  MarkedLog() {
    format = kFormat;
    begin(3);
    frame(change());
    frame(change());
    kind = FileHeader::Kind::kKept;
    begin(1);
    copy(change());
    begin(2);  // no mark names it
    copy(change());
    kind = FileHeader::Kind::kLog;
    begin(7);
    MarksContent content{.from = 7, .file = 3, .count = 2, .counts = "\2", .used = Bytes("\0", 1)};
    std::string records;
    append_marks(records, 0, content);
    content.from = 6;  // marks from a compaction that did not end
    content.file = 4;
    append_marks(records, 0, content);
    copy(records);
    records.clear();
    content = {.from = 7, .file = 1, .kind = MarksContent::File::kKept, .count = 1};
    content.counts = content.used = "\1";
    append_marks(records, 0, content);
    copy(records);
    copy(compaction_record(7, 7));
  }
};

TEST_CASE("log marks: the older files that they name come first") {
  MarkedLog log;
  const auto check = [&] {
    auto opened = LogReader::open(log.directory, {});
    REQUIRE(opened.ok());
    LogReader& reader = **opened;
    CHECK(reader.from() == 7);
    CHECK(reader.marks() == 7);
    CHECK(reader.older_files() == 2);
    CHECK(reader.marked_records() == 2);
    std::vector<std::string> paths;
    for (;;) {
      auto file = reader.next();
      REQUIRE_MESSAGE(file.ok(), file.error());
      if (*file == nullptr) break;
      CHECK(((*file)->marks != nullptr) == (paths.size() < 2));
      paths.push_back((*file)->path);
    }
    const std::vector<std::string> wanted = {log.path(3), log.path(1, FileHeader::Kind::kKept),
                                             log.path(7)};
    CHECK(std::vector(paths.begin(), paths.begin() + 3) == wanted);
    CHECK(reader.needless().empty());
    CHECK(reader.needless_kept() == std::vector<std::string>{log.path(2, FileHeader::Kind::kKept)});
  };
  check();
  log.marks = 7;  // the next header knows them
  log.previous_file_bytes = log.size();
  log.begin(8, 7);
  log.frame(change());
  check();
}

TEST_CASE("log marks: an older file that is missing or damaged is an error, or left out") {
  MarkedLog log;
  const std::string path = log.path(3);
  const std::string before = testing::read_file(path);
  SUBCASE("missing") { std::filesystem::remove(path); }
  SUBCASE("damaged") {
    std::string damaged = before;
    damaged[FileHeader::kBytes + 40] ^= 1;
    testing::write_file(path, damaged);
  }
  for (const OnCorruption choice : {OnCorruption::kStop, OnCorruption::kCut, OnCorruption::kSkip}) {
    auto reader = LogReader::open(log.directory, {.on_corruption = choice});
    REQUIRE(reader.ok());
    auto file = (*reader)->next();
    if (choice != OnCorruption::kSkip) {
      REQUIRE_FALSE(file.ok());
      CHECK(file.error().find(path + " is damaged at byte") != std::string::npos);
      continue;
    }
    REQUIRE(file.ok());
    CHECK((*reader)->has_damage());
  }
}

}  // namespace
}  // namespace cobnut::aof
