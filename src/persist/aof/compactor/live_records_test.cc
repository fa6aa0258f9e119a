#include "persist/aof/compactor/live_records.h"

#include <doctest/doctest.h>

#include <string>

#include "command_api/changes/record_content.h"

namespace cobnut::aof {
namespace {

struct CountedLog {
  using enum LogLocation::Area;
  static constexpr FileHeader::Kind kKept = FileHeader::Kind::kKept;

  // 1.log to 4.log have the serials 10 to 40. The shard has had records in a file that is gone.
  CountedLog() {
    for (uint32_t number = 1; number <= 4; number++)
      files.add({.number = number}, {.serial = 10 * number});
    files.add({kKept, 7}, {});
    for (const uint32_t serial : {5, 10, 15, 20, 30, 50}) add(kStream, serial);
    locations.forget_files(kStream, [](uint32_t serial) { return serial == 5 || serial == 15; });
    add(kYoung, 6);  // the file of a compaction that has failed
    add(kYoung, 7);
  }
  void add(LogLocation::Area area, uint32_t file) {
    for (int i = 0; i < 10; i++) locations.count(area);
    locations.note_file(area, file);
  }

  Inventory files;
  LogLocations locations;
};

TEST_CASE_FIXTURE(CountedLog, "live records: a number leads to a record of a file, or to none") {
  LiveRecords live_records(files, 30, 8, {{.number = 2}}, {{kKept, 7}});
  live_records.begin_shard(3, locations);
  for (const uint64_t gone : {0, 9, 20, 29})
    CHECK(live_records.find(kStream, gone).file == nullptr);
  CHECK(live_records.find(kYoung, 9).file == nullptr);
  CHECK(live_records.find(kStream, 10).file->fate == LiveRecords::Fate::kStays);
  CHECK(live_records.find(kStream, 19).index == 9);
  CHECK(live_records.find(kStream, 30).file->fate == LiveRecords::Fate::kChosen);
  CHECK(live_records.find(kYoung, 10).file->fate == LiveRecords::Fate::kFresh);
  for (const uint64_t newer : {40, 50, 60, 1000}) {
    CHECK(live_records.find(kStream, newer).file->fate == LiveRecords::Fate::kInStream);
    CHECK(live_records.find(kStream, newer).marks == nullptr);
  }
}

TEST_CASE_FIXTURE(CountedLog,
                  "live records: the marks name all records of a shard, for each database") {
  LiveRecords live_records(files, 30, 8, {}, {});
  live_records.begin_shard(3, locations);
  const auto mark = [](const LiveRecords::RecordRef& spot, uint16_t db, bool is_used) {
    spot.marks->set(spot.index, db, is_used);
  };
  mark(live_records.find(kStream, 11), 0, false);
  mark(live_records.find(kStream, 19), 0, true);
  mark(live_records.find(kStream, 12), 5, false);
  for (int i = 0; i < 9; i++) mark(live_records.add_to_kept(8), i == 0 ? 1 : 0, false);
  live_records.end_shard();
  live_records.begin_shard(4, locations);  // it marks nothing, and inherits nothing
  CHECK(live_records.add_to_kept(8).index == 0);
  live_records.end_shard();
  CHECK(live_records.marked_files() == std::set<FileName>{{.number = 1}, {kKept, 8}});

  std::string shown;
  live_records.write_marks([&](Bytes records) {
    std::vector<Bytes> argv;
    for (Record record; !records.empty();) {
      REQUIRE(read_record(&records, &argv, &record));
      const MarksContent marks = *marks_in(record);
      CHECK((marks.from == 3 && marks.shards_log2 == 3 && marks.shard == 3));
      shown += "file " + std::to_string(marks.file) + " db " + std::to_string(record.db) + " ";
      for (uint32_t i = 0; i < marks.count; i++)
        shown += marks.used_at(i) ? 'U' : marks.counts_at(i) ? 'x' : '.';
      shown += "\n";
    }
  });
  CHECK(shown ==
        "file 1 db 0 .x.......U\n"
        "file 1 db 5 ..x.......\n"
        "file 8 db 1 x........\n"
        "file 8 db 0 .xxxxxxxx\n");
}

}  // namespace
}  // namespace cobnut::aof
