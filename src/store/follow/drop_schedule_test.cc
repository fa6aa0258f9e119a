#include "store/follow/drop_schedule.h"

#include <doctest/doctest.h>

namespace cobnut::store {

TEST_CASE("F5: a key keeps its first time until it is taken") {
  DropSchedule schedule;
  schedule.add_once("a", {10, 1});
  schedule.add_once("b", {11, 2});
  schedule.add_once("a", {12, 3});
  CHECK(!schedule.take_due(9));
  CHECK(schedule.as_of_ms() == 1);
  CHECK(schedule.take_due(10) == "a");
  schedule.add_once("a", {20, 11});
  CHECK(schedule.as_of_ms() == 2);
  CHECK(schedule.take_due(19) == "b");
  CHECK(schedule.next_due_ms() == 20);
  CHECK(schedule.take_due(20) == "a");
  CHECK(schedule.as_of_ms() == DropSchedule::kNone);
}

TEST_CASE("F9: each drop of a key is repeated, and one that finds no room holds the gate back") {
  DropSchedule schedule;
  for (size_t i = 0; i < DropSchedule::kKeysMax; i++) schedule.add("a", {10, 1});
  CHECK(!schedule.has_overflowed());
  schedule.add("lost", {11, 2});
  size_t taken = 0;
  while (schedule.take_due(100)) taken++;
  schedule.add("later", {200, 100});
  CHECK(taken == DropSchedule::kKeysMax);
  CHECK(schedule.has_overflowed());
  CHECK(schedule.as_of_ms() == 2);
}

}  // namespace cobnut::store
