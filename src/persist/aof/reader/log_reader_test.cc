#include "persist/aof/reader/log_reader.h"

#include <doctest/doctest.h>

#include "persist/testing/test_log.h"

namespace cobnut::aof {
namespace {

using testing::command_record;
using testing::compaction_record;
using testing::read_file;
using testing::TestLog;
using testing::write_file;

std::string set(const std::string& key) { return command_record({"SET", key, "value"}); }

// The keys of all records that are SETs, in their order; or what went wrong.
struct Read {
  std::string keys;
  std::string error;
  std::string notes;
  uint32_t next_number = 0;
  uint64_t end_offset = 0;
  std::vector<uint32_t> needless, left_out;
};
Read read(const std::string& directory, const ReadOptions& how = {}) {
  auto reader = LogReader::open(directory, how);
  if (!reader.ok()) return {.error = reader.error()};
  Read read;
  for (;;) {
    auto file = (*reader)->next();
    if (!file.ok()) return {.error = file.error()};
    if (*file == nullptr) break;
    for (const FileFrame& frame : (*file)->frames) {
      Bytes records = frame.records;
      std::vector<Bytes> argv;
      for (Record record; !records.empty();) {
        REQUIRE(read_record(&records, &argv, &record));
        if (record.kind == Record::Kind::kCommand) read.keys += argv[1];
      }
    }
  }
  for (const std::string& note : (*reader)->notes()) read.notes += note + "\n";
  read.next_number = (*reader)->next_number();
  read.end_offset = (*reader)->end_offset();
  read.needless = (*reader)->needless();
  read.left_out = (*reader)->left_out();
  return read;
}

const ReadOptions kCut{.on_corruption = OnCorruption::kCut};
const ReadOptions kSkip{.on_corruption = OnCorruption::kSkip};

TEST_CASE("log reader: no directory, no file and a file that was never begun are no log") {
  TestLog log;
  CHECK(read(log.directory + "/none").next_number == 1);
  CHECK(read(log.directory).next_number == 1);
  log.begin(1);
  write_file(log.path(1), read_file(log.path(1)).substr(0, 100));
  const Read begun = read(log.directory);
  CHECK(begun.error == "");
  CHECK(begun.next_number == 1);
  CHECK(begun.needless == std::vector<uint32_t>{1});
}

TEST_CASE("log reader: files are one stream, and the next one gets the next number") {
  TestLog log;
  log.begin(1);
  log.frame(set("a") + set("b"));
  log.frame("");
  log.begin(2);
  log.frame(set("c"));
  log.begin(3);
  const Read all = read(log.directory);
  CHECK(all.error == "");
  CHECK(all.keys == "abc");
  CHECK(all.next_number == 4);
  CHECK(all.notes == "");
  CHECK(all.end_offset == FileHeader::kBytes);
}

TEST_CASE("log reader: a log that is cut at any byte ends with its last whole frame") {
  TestLog log;
  log.begin(1);
  std::vector<size_t> ends = {log.size()};
  for (const char* key : {"a", "b", "c"}) {
    log.frame(set(key), ends.back());
    ends.push_back(log.size());
  }
  const std::string whole = read_file(log.path(1));
  for (size_t size = FileHeader::kBytes; size <= whole.size(); size++) {
    CAPTURE(size);
    write_file(log.path(1), whole.substr(0, size));
    const Read cut = read(log.directory);
    REQUIRE(cut.error == "");
    size_t frames = 0;
    while (frames < 3 && ends[frames + 1] <= size) frames++;
    CHECK(cut.keys == std::string("abc").substr(0, frames));
    CHECK(cut.end_offset == ends[frames]);
    CHECK(cut.notes.empty() == (size == ends[frames]));
    CHECK(cut.next_number == 2);
    const Read refused = read(log.directory, {.cuts_torn_end = false});
    CHECK(refused.error.empty() == (size == ends[frames]));
  }
}

TEST_CASE("log reader: a damaged byte that was on disk is never left out silently") {
  TestLog log;
  log.begin(1);
  log.frame(set("a"));
  const size_t first = log.size();
  log.frame(set("b"), first);
  const size_t second = log.size();
  log.frame(set("c"), first);
  const std::string whole = read_file(log.path(1));
  for (size_t at = 0; at < whole.size(); at++) {
    CAPTURE(at);
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 16);
    write_file(log.path(1), damaged);
    const Read stopped = read(log.directory);
    if (at < first) {
      CHECK(stopped.error.find(log.path(1)) != std::string::npos);
      CHECK(read(log.directory, kCut).keys == "");
      const std::string rest = read(log.directory, kSkip).keys;
      CHECK(rest == (at < FileHeader::kBytes ? "" : "bc"));
    } else {
      CHECK(stopped.error == "");
      CHECK(stopped.keys == (at < second ? "a" : "ab"));
      CHECK(stopped.notes != "");
    }
  }
}

// 1.log has a, b and c, and the others d and e.
struct ThreeFiles {
  ThreeFiles() {
    log.begin(1);
    log.frame(set("a"));
    first = log.size();
    log.frame(set("b"));
    log.frame(set("c"));
    log.begin(2);
    log.frame(set("d"));
    log.begin(3);
    log.frame(set("e"));
    whole = read_file(log.path(1));
  }
  TestLog log;
  size_t first = 0;   // where b begins
  std::string whole;  // 1.log
};

TEST_CASE_FIXTURE(ThreeFiles, "log reader: damage in a file before the last one") {
  SUBCASE("a frame") {
    std::string damaged = whole;
    damaged[first + FrameHeader::kBytes + 9] = 'x';
    write_file(log.path(1), damaged);
    CHECK(read(log.directory).error.find("is damaged at byte " + std::to_string(first)) !=
          std::string::npos);
    const Read skipped = read(log.directory, kSkip);
    CHECK(skipped.keys == "acde");
    CHECK(skipped.next_number == 4);
    const Read cut = read(log.directory, kCut);
    CHECK(cut.keys == "a");
    CHECK(cut.end_offset == first);
    CHECK(cut.next_number == 2);
    CHECK(cut.left_out == std::vector<uint32_t>{3, 2});
  }
  SUBCASE("a frame, before a file that was made because the disk had failed") {
    write_file(log.path(1), whole.substr(0, whole.size() - 1));
    log.begin(2, 0, FileHeader::kAfterFailedSync);
    log.frame(set("d"));
    const Read torn = read(log.directory);
    CHECK(torn.keys == "ab");
    CHECK(torn.next_number == 2);
    CHECK(torn.left_out == std::vector<uint32_t>{3, 2});
  }
  SUBCASE("a file that ends too early, between two frames") {
    log.previous_file_bytes = whole.size();
    log.begin(2);
    log.frame(set("d"));
    CHECK(read(log.directory).keys == "abcde");
    write_file(log.path(1), whole.substr(0, first));
    CHECK(read(log.directory).error.find("the end of the file is missing") != std::string::npos);
    CHECK(read(log.directory, kSkip).keys == "ade");
    const Read cut = read(log.directory, kCut);
    CHECK(cut.keys == "a");
    CHECK(cut.next_number == 2);
  }
}

TEST_CASE_FIXTURE(ThreeFiles, "log reader: files that are missing, or not of this log") {
  SUBCASE("a missing file") {
    std::filesystem::remove(log.path(2));
    CHECK(read(log.directory).error.find("2.log is damaged at byte 0: the file is missing") !=
          std::string::npos);
    CHECK(read(log.directory, kSkip).keys == "abce");
    const Read cut = read(log.directory, kCut);
    CHECK(cut.keys == "abc");
    CHECK(cut.next_number == 2);
    CHECK(cut.left_out == std::vector<uint32_t>{3});
  }
  SUBCASE("the first file is missing") {
    std::filesystem::remove(log.path(1));
    CHECK(read(log.directory).error != "");
    CHECK(read(log.directory, kCut).error != "");
    CHECK(read(log.directory, kSkip).keys == "de");
  }
  SUBCASE("a file of another log") {
    log.begin(2, 0, 0, 8);
    CHECK(read(log.directory).error.find("2.log is damaged") != std::string::npos);
    CHECK(read(log.directory, kSkip).keys == "abce");
  }
}

TEST_CASE_FIXTURE(ThreeFiles, "log reader: the newest file is missing, or its end") {
  const std::string newest = read_file(log.path(3));
  REQUIRE(write_newest(log.directory, {.number = 3, .bytes = newest.size()}) == 0);
  CHECK(read(log.directory).keys == "abcde");
  const auto check = [&](const std::string& problem, uint32_t next_number) {
    CHECK(read(log.directory).error.find("3.log is damaged at byte " + problem) !=
          std::string::npos);
    for (const ReadOptions& how : {kCut, kSkip}) {
      const Read rest = read(log.directory, how);
      CHECK(rest.keys == "abcd");
      CHECK(rest.notes.find("3.log") != std::string::npos);
    }
    CHECK(read(log.directory, kSkip).next_number == next_number);
  };
  SUBCASE("missing") {
    std::filesystem::remove(log.path(3));
    check("0: the file is missing", 3);
  }
  SUBCASE("empty") {
    write_file(log.path(3), "");
    check("0", 4);
  }
  SUBCASE("without its frames") {
    write_file(log.path(3), newest.substr(0, FileHeader::kBytes));
    check("128: the end of the file is missing", 4);
  }
  SUBCASE("without its last byte") {
    write_file(log.path(3), newest.substr(0, newest.size() - 1));
    check(std::to_string(newest.size() - 1) + ": the end of the file is missing", 4);
  }
  SUBCASE("all files are missing") {
    for (const uint32_t number : {1, 2, 3}) std::filesystem::remove(log.path(number));
    for (const ReadOptions& how : {ReadOptions{}, kCut, kSkip})
      CHECK(read(log.directory, how).error.find("3.log is damaged") != std::string::npos);
  }
  SUBCASE("the newest file is missing, but nothing names it") {
    std::filesystem::remove(log.path(3));
    for (const std::string name : {"", "file=3", "file=-1 bytes=0 skipped-before=0\n"}) {
      write_file(log.directory + "/newest", name);
      CHECK(read(log.directory).keys == "abcd");
    }
  }
  SUBCASE("an earlier version has written beyond the named file") {
    log.begin(4);
    log.frame(set("f"));
    CHECK(read(log.directory).keys == "abcdef");
  }
}

TEST_CASE_FIXTURE(ThreeFiles, "log reader: an older copy beside the name of a newer log's file") {
  const std::string name = log.directory + "/newest";
  for (const uint32_t number : {3, 7}) {
    CAPTURE(number);
    REQUIRE(write_newest(log.directory, {.number = number, .bytes = 1 << 20}) == 0);
    const std::string error = read(log.directory).error;
    CHECK(error.find(std::to_string(number) + ".log is damaged") != std::string::npos);
    CHECK(error.find("a whole older copy that was put back, delete " + name) != std::string::npos);
    std::filesystem::remove(name);
    CHECK(read(log.directory).keys == "abcde");
  }
  std::filesystem::remove(log.path(2));  // the name has no part in this
  CHECK(read(log.directory).error.find(name) == std::string::npos);
}

TEST_CASE_FIXTURE(ThreeFiles, "log reader: what an earlier start has skipped is skipped again") {
  std::filesystem::remove(log.path(1));
  write_file(log.path(2), "");
  REQUIRE(write_newest(log.directory, {.number = 3, .skipped_before = 3}) == 0);
  for (const ReadOptions& how : {ReadOptions{}, kCut}) CHECK(read(log.directory, how).keys == "e");
  write_file(log.path(3), "");
  CHECK(read(log.directory).error.find("3.log is damaged") != std::string::npos);
}

TEST_CASE("log reader: a finished compaction tells where the stream begins") {
  TestLog log;
  log.begin(3);
  log.frame(set("a"));
  log.begin(4);
  log.frame(set("b"));
  log.frame(compaction_record(4));
  const size_t compaction_end = log.size();
  log.frame(set("c"));
  SUBCASE("by its record") {
    const Read found = read(log.directory);
    CHECK(found.error == "");
    CHECK(found.keys == "bc");
    CHECK(found.needless == std::vector<uint32_t>{3});
    CHECK(found.next_number == 5);
  }
  SUBCASE("by the header of a later file") {
    log.begin(5, 4);
    log.frame(set("d"));
    CHECK(read(log.directory).keys == "bcd");
    std::filesystem::remove(log.path(3));
    CHECK(read(log.directory).keys == "bcd");
  }
  SUBCASE("a log does not hold everything if the end of its compaction is damaged") {
    log.begin(5, 4);
    std::string damaged = read_file(log.path(4));
    damaged[compaction_end - 1] = 'x';
    write_file(log.path(4), damaged);
    CHECK(read(log.directory, kCut).error != "");
    CHECK(read(log.directory, kSkip).keys == "bc");
  }
}

TEST_CASE("log reader: a log that began beside data counts after its first compaction") {
  TestLog log;
  log.begin(1, 0, FileHeader::kBesideData);
  log.frame(set("a"));
  const Read none = read(log.directory);
  CHECK(none.error == "");
  CHECK(none.keys == "");
  CHECK(none.left_out == std::vector<uint32_t>{1});
  CHECK(none.next_number == 1);
  const size_t compaction = log.size();
  log.frame(compaction_record(1));
  CHECK(read(log.directory).keys == "a");
  // Without its end it looks as if it had never counted, but its directory knows better.
  REQUIRE(write_newest(log.directory, {.number = 1, .bytes = log.size()}) == 0);
  CHECK(read(log.directory).keys == "a");
  write_file(log.path(1), read_file(log.path(1)).substr(0, compaction));
  CHECK(read(log.directory).error.find("the end of the file is missing") != std::string::npos);
  CHECK(read(log.directory, kSkip).keys == "a");
}

TEST_CASE("log reader: the log before one that never held everything counts") {
  TestLog log;
  log.begin(1);
  log.frame(set("a"));
  log.begin(2);
  log.frame(set("b"));
  log.begin(3, 0, FileHeader::kBesideData, 8);
  log.frame(set("c"));
  log.begin(4, 0, FileHeader::kBesideData, 8);
  log.frame(set("d"));
  SUBCASE("an earlier log without its end is an error") {
    REQUIRE(write_newest(log.directory, {.number = 2}) == 0);
    CHECK(read(log.directory).keys == "ab");
    std::filesystem::remove(log.path(2));
    CHECK(read(log.directory).error.find("2.log is damaged at byte 0") != std::string::npos);
  }
  SUBCASE("the writer goes on after the earlier log") {
    const Read before = read(log.directory);
    CHECK(before.error == "");
    CHECK(before.keys == "ab");
    CHECK(before.next_number == 3);
    CHECK(before.left_out == std::vector<uint32_t>{3, 4});
    CHECK(before.notes.find("which ends with 2.log") != std::string::npos);
  }
  SUBCASE("the earlier log counts across several incomplete logs") {
    log.begin(5, 0, FileHeader::kBesideData, 9);
    log.frame(set("e"));
    CHECK(read(log.directory).keys == "ab");
    CHECK(read(log.directory).next_number == 3);
  }
  SUBCASE("the earlier log counts from its own newest compaction on") {
    log.begin(2);
    log.frame(set("b"));
    log.frame(compaction_record(2));
    CHECK(read(log.directory).keys == "b");
    CHECK(read(log.directory).needless == std::vector<uint32_t>{1});
  }
  SUBCASE("the newer log counts once it has finished a compaction") {
    log.frame(compaction_record(4));
    CHECK(read(log.directory).keys == "d");
  }
  SUBCASE("no log counts if none ever held everything") {
    for (const uint32_t number : {1, 2}) log.begin(number, 0, FileHeader::kBesideData);
    const Read none = read(log.directory);
    CHECK(none.error == "");
    CHECK(none.keys == "");
    CHECK(none.next_number == 1);
    CHECK(none.left_out.size() == 4);
  }
  SUBCASE("the earlier log does not count if the caller has newer keys") {
    REQUIRE(write_newest(log.directory, {.number = 2}) == 0);
    const Read none = read(log.directory, {.may_fall_back = false});
    CHECK(none.error == "");
    CHECK(none.keys == "");
  }
  SUBCASE("damage in the earlier log is an error") {
    write_file(log.path(1), read_file(log.path(1)).substr(0, FileHeader::kBytes + 8));
    CHECK(read(log.directory).error.find("1.log is damaged") != std::string::npos);
  }
}

TEST_CASE("log reader: a file of a later version is refused, whatever is asked for") {
  TestLog log;
  log.begin(1);
  std::string bytes = read_file(log.path(1));
  bytes[10] = kFormat + 1;
  const uint32_t sum = sum_of(Bytes(bytes).substr(0, 124));
  memcpy(bytes.data() + 124, &sum, sizeof sum);
  write_file(log.path(1), bytes + std::string(64, 'x'));
  for (const ReadOptions& how : {ReadOptions{}, kCut, kSkip})
    CHECK(read(log.directory, how).error.find("start the newer version") != std::string::npos);
}

}  // namespace
}  // namespace cobnut::aof
