#include "net/gathering/gathering_rule.h"

#include <doctest/doctest.h>

#include <initializer_list>

namespace cobnut {
namespace {

constexpr int64_t kPatienceMs = GatheringRule::kPatienceMs;
constexpr LoopLoad kLight{
    .has_backed_writes = true, .reads_per_s = 20'000, .cpu_of_all = 0.7, .cpu_of_first = 0.5};

LoopLoad light_except(auto LoopLoad::*field, auto value) {
  LoopLoad load = kLight;
  load.*field = value;
  return load;
}

TEST_CASE("gathering: it begins only for backed writes that one loop can carry") {
  CHECK(GatheringRule().judge(kLight, 1));
  CHECK_FALSE(GatheringRule().judge(light_except(&LoopLoad::has_backed_writes, false), 1));
  CHECK_FALSE(GatheringRule().judge(light_except(&LoopLoad::reads_per_s, 100.0), 1));
  CHECK_FALSE(GatheringRule().judge(light_except(&LoopLoad::cpu_of_all, 1.2), 1));
  CHECK_FALSE(GatheringRule().judge(light_except(&LoopLoad::long_work, 0.5), 1));
}

TEST_CASE("gathering: an overload or a slow command ends it at once, and for a while") {
  for (const LoopLoad& heavy :
       {light_except(&LoopLoad::cpu_of_first, 0.95), light_except(&LoopLoad::long_work, 0.5)}) {
    GatheringRule rule;
    REQUIRE(rule.judge(kLight, 1));
    CHECK_FALSE(rule.judge(heavy, 100));
    CHECK_FALSE(rule.judge(kLight, 99 + kPatienceMs));
    CHECK(rule.judge(kLight, 100 + kPatienceMs));
  }
}

TEST_CASE("gathering: it outlasts a short lull, and background work on other loops") {
  GatheringRule rule;
  REQUIRE(rule.judge(kLight, 1));
  CHECK(rule.judge(light_except(&LoopLoad::cpu_of_all, 3.0), 100));
  CHECK(rule.judge({}, 99 + kPatienceMs));
  CHECK_FALSE(rule.judge({}, 100 + kPatienceMs));
  CHECK(rule.judge(kLight, 200 + kPatienceMs));
}

}  // namespace
}  // namespace cobnut
