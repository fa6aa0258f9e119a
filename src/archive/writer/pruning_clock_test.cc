#include "archive/writer/pruning_clock.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "archive/testing/test_archive.h"
#include "config/durations.h"

namespace cobnut::archive {
namespace {

// All times are in days. archive-keep is 7, and the clock begins at 100.
struct PruningClockTest {
  void move(int64_t clock_days, int64_t passed_days) {
    now = {now.unix_ms + clock_days * kDayMs, now.boot_ms + passed_days * kDayMs};
    clock.observe(now);
  }
  int64_t trusted_day(bool is_forced = false) {
    return *clock.trusted_ms(archive, {now.unix_ms, 7 * kDayMs, is_forced}) / kDayMs;
  }
  History add(int64_t since, int64_t until, const History* parent = nullptr) {
    return archive.add_history(since * kDayMs, until * kDayMs, parent);
  }
  int64_t saved_jumps() const {
    return std::ranges::count_if(archive.objects,
                                 [](const auto& each) { return each.first.starts_with("jumps/"); });
  }

  testing::TestArchive archive;
  PruningClock::Reading now{100 * kDayMs, 0};
  PruningClock clock{now};
};

TEST_CASE_FIXTURE(PruningClockTest, "pruning does not count a jump of the clock") {
  move(31, 1);
  REQUIRE(trusted_day() == 101);
  SUBCASE("until archive-keep has passed after it, also for the next master") {
    clock = PruningClock(now);
    move(7, 7);
    CHECK(trusted_day() == 108);
    move(1, 1);
    CHECK(trusted_day() == 139);
    CHECK(saved_jumps() == 0);
  }
  SUBCASE("nor a second one, which does not make the first expire") {
    move(30, 0);
    CHECK(trusted_day() == 101);
  }
  SUBCASE("unless it is forced") {
    CHECK(trusted_day(true) == 131);
    CHECK(trusted_day() == 131);
  }
  SUBCASE("a clock that is corrected counts again") {
    move(-30, 0);
    CHECK(trusted_day() == 101);
    move(1, 1);
    CHECK(trusted_day() == 102);
  }
  SUBCASE("the rest of a jump stays if the clock goes back only in part") {
    move(-10, 0);
    CHECK(trusted_day() == 101);
    move(1, 1);
    CHECK(trusted_day() == 102);
    CHECK(saved_jumps() == 1);
  }
  SUBCASE("foreign objects stay") {
    archive.objects["jumps/1.2.bak"] = archive.objects["jumps/01.2"] = "foreign";
    trusted_day(true);
    CHECK(saved_jumps() == 2);
  }
}

TEST_CASE_FIXTURE(PruningClockTest, "a jump is not lost while the bucket refuses it") {
  archive.before_put = [](const std::string&, Bytes) -> Status { return Error{"away"}; };
  move(30, 0);
  CHECK(!clock.trusted_ms(archive, {now.unix_ms, kDayMs}).ok());
  archive.before_put = nullptr;
  CHECK(trusted_day() == 100);
}

TEST_CASE_FIXTURE(PruningClockTest, "pruning does not count the time between histories") {
  History first = add(50, 60);
  SUBCASE("also if the server has started empty") {
    add(98, 100);
    CHECK(trusted_day() == 62);
    CHECK(trusted_day(true) == 100);
  }
  SUBCASE("until the longest archive-keep has passed") {
    add(90, 100, &first);
    CHECK(trusted_day() == 100);
    first.keep_ms = 30 * kDayMs;
    archive.publish(first);
    CHECK(trusted_day() == 70);
  }
  SUBCASE("an end in the future hides no later stop") {
    const History ahead = add(60, 500, &first), corrected = add(70, 80, &ahead);
    add(100, 100, &corrected);
    CHECK(trusted_day() == 80);
  }
}

}  // namespace
}  // namespace cobnut::archive
