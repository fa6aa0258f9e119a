#include "persist/aof/compactor/room_planner.h"

#include <doctest/doctest.h>

namespace cobnut::aof {
namespace {
namespace room_planner_test {

constexpr uint64_t kMb = 1 << 20;
constexpr RoomPlanner::Goal kReclaim{.reclaims = true};
using Refusal = RoomPlan::Refusal;

// The reserve is 16 MB, and the floor 2 MB.
DiskReading disk_with(uint64_t free_mb) {
  DiskReading disk;
  disk.free = free_mb * kMb;
  disk.min_free = 16 * kMb;
  disk.log_bytes = 100 * kMb;
  return disk;
}

// Returns a log of ten files of 4 MB. Each has so many unchanged and changed live bytes.
SurveyedLog log_with(uint64_t living, uint64_t changed = 0) {
  SurveyedLog log;
  for (uint32_t number = 1; number <= 10; number++) {
    log.inventory.add({.number = number}, {.bytes = 4 * kMb, .serial = number});
    log.older.push_back({{.number = number}, 4 * kMb, living, living, 11 - number, changed});
  }
  log.inventory.from = 1;
  log.serial = 11;
  log.living = 10 * (living + changed);
  log.unplaced = 10 * changed;
  log.file_bytes = 4 * kMb;
  log.keys = 1000;
  log.shards = 4;
  return log;
}

TEST_CASE("room planner: the reserve stays free unless the disk is low or the need urgent (G8)") {
  RoomPlanner planner;
  planner.decide_on_reserve(disk_with(20), 1, 0);
  CHECK(!planner.is_disk_low());
  CHECK(planner.room(disk_with(20), 0, false) == 4 * kMb);
  CHECK(planner.room(disk_with(20), kMb, false) == 3 * kMb);
  CHECK(planner.room(disk_with(10), 0, false) == 0);  // others have taken its room
  CHECK(planner.room(disk_with(20), 0, true) == 17 * kMb);

  planner.decide_on_reserve(disk_with(10), 1, 0);
  CHECK(planner.is_disk_low());
  CHECK(planner.room(disk_with(10), 0, false) == 7 * kMb);
  planner.stay_out_of_reserve();
  CHECK(planner.room(disk_with(10), 0, false) == 0);

  planner.decide_on_reserve(disk_with(4), 1, 0);
  CHECK(planner.room(disk_with(4), 0, false) == 2 * kMb);  // it leaves at most half
  planner.decide_on_reserve(disk_with(20), 2, 0);
  CHECK(planner.is_disk_low());
}

TEST_CASE("room planner: copies fit only with a margin (G8)") {
  RoomPlanner planner;
  CHECK(!planner.fits(8 * kMb, 9 * kMb));
  const uint64_t needed = planner.needed();
  CHECK(needed < 10 * kMb);
  CHECK(planner.fits(8 * kMb, needed));
  CHECK(!planner.fits(8 * kMb, needed - 1));
}

TEST_CASE("room planner: a round copies only what fits, and only if it frees more (G9)") {
  RoomPlanner planner;
  const DiskReading disk = disk_with(7);
  planner.decide_on_reserve(disk, 1, 0);
  const RoomPlan plan = planner.plan(log_with(kMb), disk, 4 * kMb, kReclaim);
  CHECK(!plan.refusal);
  CHECK(plan.step_from == 0);
  CHECK(plan.chosen == std::set<FileName>{{.number = 1}, {.number = 2}, {.number = 3}});

  const SurveyedLog full = log_with(4 * kMb);
  CHECK(planner.plan(full, disk, 4 * kMb, kReclaim).refusal == Refusal::kNothingToFree);
  CHECK(!planner.plan(full, disk, 4 * kMb, {.reclaims = true, .pops_wait = true}).refusal);
}

TEST_CASE("room planner: a refusal states the least room that helps (G9)") {
  RoomPlanner planner;
  const DiskReading disk = disk_with(1);
  planner.decide_on_reserve(disk, 1, 0);
  SurveyedLog log = log_with(kMb);
  CHECK(planner.plan(log, disk, kMb / 2, kReclaim).refusal == Refusal::kNoRoom);
  const uint64_t needed = planner.needed();
  CHECK(!planner.plan(log, disk, needed, kReclaim).refusal);
  CHECK(planner.plan(log, disk, needed - 4097, kReclaim).refusal == Refusal::kNoRoom);

  for (OlderFile& file : log.older) file.is_shared = true;  // a backup holds all the garbage
  const RoomPlan plan = planner.plan(log, disk, 8 * kMb, kReclaim);
  CHECK(plan.refusal == Refusal::kNoRoom);
  CHECK(plan.chosen.empty());
  CHECK(planner.needed() == 8 * kMb + log.file_bytes);
}

TEST_CASE("room planner: after a lack of room, the next attempt waits for a better chance (G10)") {
  RoomPlanner planner;
  const DiskReading disk = disk_with(20);
  planner.decide_on_reserve(disk, 1, 64 * kMb);
  planner.note_attempt({.lacked_room = true, .took_ms = 100}, {disk, 1000, 7});
  CHECK(planner.is_retry_due({disk_with(90), 1399, 7}, 64 * kMb) == false);
  CHECK(planner.is_retry_due({disk, 1400, 8}, 64 * kMb) == false);
  CHECK(planner.is_retry_due({disk_with(21), 1400, 7}, 64 * kMb) == true);  // more space
  CHECK(planner.is_retry_due({disk_with(15), 1400, 7}, 64 * kMb) == true);  // the reserve is open
  CHECK(planner.is_retry_due({disk, 1400, 7}, 60 * kMb) == true);           // less data
  CHECK(planner.is_retry_due({disk, 11'400, 7}, 64 * kMb) == false);
  CHECK(planner.is_retry_due({disk, 11'400, 8}, 64 * kMb) == true);  // any change, after 10 s
  CHECK(planner.is_retry_due({disk, 61'400, 7}, 64 * kMb) == true);  // a backup may have gone
  planner.note_attempt({}, {disk, 70'000, 8});
  CHECK(!planner.has_setback());
}

TEST_CASE("room planner: a compaction that leaves the disk low delays the next one (G9)") {
  RoomPlanner planner;
  const DiskReading disk = disk_with(10);
  planner.decide_on_reserve(disk, 1, kMb);
  planner.note_attempt({.was_aborted = true}, {disk, 0, 0});
  CHECK(!planner.has_setback());
  planner.note_attempt({}, {disk, 0, 0});
  CHECK(planner.is_retry_due({disk, 1, 0}, kMb) == false);
  CHECK(!planner.is_retry_due({disk_with(20), 1, 0}, kMb).has_value());
  CHECK(!planner.has_setback());
}

TEST_CASE("room planner: a repeated shortage is logged only if the need has changed much") {
  RoomPlanner planner;
  CHECK(!planner.fits(8 * kMb, 0));
  CHECK(planner.note_shortage(false));
  planner.note_attempt({.lacked_room = true}, {disk_with(16), 0, 0});
  CHECK(!planner.fits(9 * kMb, 0));
  CHECK(!planner.note_shortage(false));
  CHECK(planner.note_shortage(true));
  CHECK(!planner.fits(20 * kMb, 0));
  CHECK(planner.note_shortage(false));
}

TEST_CASE("room planner: changed values that do not fit at once are copied in steps (G11)") {
  RoomPlanner planner;
  const SurveyedLog log = log_with(0, kMb);
  planner.decide_on_reserve(disk_with(8), 1, 0);
  RoomPlan plan = planner.plan(log, disk_with(8), 5 * kMb, kReclaim);
  CHECK(!plan.refusal);
  CHECK(plan.chosen.size() == 4);
  CHECK(plan.step_from == 5);

  planner.decide_on_reserve(disk_with(21), 1, 0);  // clients are served, and keep half of the room
  CHECK(planner.plan(log, disk_with(21), 5 * kMb, {}).step_from == 3);
  plan = planner.plan(log, disk_with(40), 24 * kMb, {});
  CHECK(!plan.refusal);
  CHECK(plan.step_from == 0);

  CHECK(!plan_step(log, SIZE_MAX, kMb / 2));
  CHECK(plan_step(log, SIZE_MAX, 20 * kMb).value().step_from == log.serial);
}

TEST_CASE("room planner: a step empties the files before `from` first, and leaves `from` (G11)") {
  SurveyedLog log = log_with(0, kMb);
  const FileName kept{FileHeader::Kind::kKept, 1};
  log.inventory.add(kept, {.bytes = 4 * kMb});
  log.older.push_back({kept, 4 * kMb, kMb, kMb});
  log.sort_for_steps();
  const RoomPlan step = plan_step(log, SIZE_MAX, kMb * 3 / 2).value();
  CHECK(step.chosen == std::set{kept});
  CHECK(step.step_from == 1);
}

TEST_CASE("room planner: the size of files does not depend on whether the ballast is held (G11)") {
  DiskReading held = disk_with(20), released = disk_with(22);
  held.ballast = held.held = released.ballast = 2 * kMb;
  CHECK(file_bytes_on(held, 4) == 4 * kMb);
  held.min_free = released.min_free = 0;
  CHECK(file_bytes_on(held, 4) == kMb);
  CHECK(file_bytes_on(released, 4) == kMb);
}

TEST_CASE("room planner: a stopped snapshot starts rounds only for enough garbage (G12)") {
  CHECK(is_worth_reclaiming_for_snapshot(90 * kMb, 80 * kMb));
  CHECK(!is_worth_reclaiming_for_snapshot(89 * kMb, 80 * kMb));
  CHECK(!is_worth_reclaiming_for_snapshot(100 << 10, 0));
}

TEST_CASE("room planner: the room for pops is used only if a copy of the collections fits (G13)") {
  const auto room_beside = [](uint64_t copy_mb, uint64_t pops_mb) {
    DiskReading disk = disk_with(12);
    disk.drain = {.copy = copy_mb * kMb, .pops = pops_mb * kMb};
    RoomPlanner planner;
    planner.decide_on_reserve(disk, 1, 0);
    return planner.room(disk, 0, false);
  };
  CHECK(room_beside(8, 6) == 9 * kMb);
  CHECK(room_beside(20, 6) == 4 * kMb);
  CHECK(room_beside(20, 11) == 9 * kMb);  // the pops would not fit anyway
}

TEST_CASE("room planner: without large collections, a compaction also runs below the floor") {
  for (const uint64_t free_mb : {1, 2}) {
    RoomPlanner planner;
    planner.decide_on_reserve(disk_with(free_mb), 1, 0);
    CHECK(planner.room(disk_with(free_mb), 0, false) == free_mb * kMb / 2);
  }
}

TEST_CASE("room planner: a compaction is due before the live data no longer fit") {
  CHECK(!is_last_chance(disk_with(16 + 120), 40 * kMb, 20 * kMb, 20 * kMb));
  CHECK(is_last_chance(disk_with(16 + 100), 40 * kMb, 40 * kMb, 20 * kMb));  // for its growth
  CHECK(!is_last_chance(disk_with(16 + 100), 40 * kMb, 40 * kMb, 35 * kMb));
  CHECK(!is_last_chance(disk_with(16 + 30), 40 * kMb, 20 * kMb, 20 * kMb));
  CHECK(is_last_chance(disk_with(16 + 29), 40 * kMb, 20 * kMb, 20 * kMb));  // for its garbage
  CHECK(!is_last_chance(disk_with(16 + 29), 40 * kMb, 38 * kMb, 20 * kMb));
}

}  // namespace room_planner_test
}  // namespace
}  // namespace cobnut::aof
