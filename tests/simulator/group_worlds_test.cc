// Runs of failover groups. The variables of worlds_test.cc work here too.
#include <doctest/doctest.h>

#include <cstdio>
#include <functional>
#include <tuple>

#include "tests/simulator/group_world.h"
#include "tests/simulator/runs.h"

namespace cobnut::cluster {
namespace {

std::string run_group(uint64_t seed, Safeguard left_out, GroupCounts& counts) {
  CAPTURE(seed);
  return GroupWorld(GroupShape::of(seed), seed, left_out, counts).run();
}

GroupCounts run_groups(uint64_t first_seed, uint64_t runs, Safeguard left_out = Safeguard::kNone) {
  GroupCounts counts;
  for (uint64_t seed = first_seed; seed < first_seed + runs; seed++) {
    const std::string verdict = run_group(seed, left_out, counts);
    if (!verdict.empty()) FAIL_CHECK("seed " << seed << ": " << verdict);
  }
  return counts;
}

TEST_CASE("failover group: no reply lacks an acknowledged write, and it recovers by itself") {
  const GroupCounts counts = run_groups(1, kHasFewSlots ? 300 : 3);
  CHECK(counts.replies > 0);
  if (!kHasFewSlots) return;
  for (const uint64_t count :
       {counts.elections, counts.lost_disks, counts.partitions, counts.pauses, counts.handovers,
        counts.additions, counts.removals, counts.rolling_updates, counts.takeovers,
        counts.new_starts, counts.refusals})
    CHECK(count > 0);
}

void run_five_members(std::string (GroupWorld::*story)()) {
  GroupCounts counts;
  for (uint64_t seed = 1; seed <= (kHasFewSlots ? 60 : 1); seed++) {
    CAPTURE(seed);
    GroupWorld world({.members = 5, .durabilities = {Durability::kAlways}}, seed, Safeguard::kNone,
                     counts);
    CHECK((world.*story)() == "");
  }
}

TEST_CASE("failover group: a master that was removed while it was cut off gets no lease again") {
  run_five_members(&GroupWorld::remove_cut_off_master);
}

TEST_CASE("failover group: a member that has missed a whole term helps to replace its master") {
  run_five_members(&GroupWorld::let_member_miss_term);
}

TEST_CASE("failover group: a handover takes one election, even with slow disks") {
  GroupCounts counts;
  for (uint64_t seed = 1; seed <= (kHasFewSlots ? 40 : 1); seed++) {
    CAPTURE(seed);
    GroupShape shape = GroupShape::of(seed);
    shape.durabilities = {Durability::kEverysec};  // with `always`, such replicas count as late
    GroupWorld world(shape, seed, Safeguard::kNone, counts);
    CHECK(world.hand_over_slowly(static_cast<int64_t>(seed) * 25) == "");
  }
}

using Story = std::string (GroupWorld::*)();

std::string tell_story(Story story, uint64_t seed, Safeguard left_out = Safeguard::kNone) {
  GroupCounts counts;
  GroupShape shape = GroupShape::of(seed);
  shape.is_restored = false;
  GroupWorld world(shape, seed, left_out, counts);
  return (world.*story)();
}

void tell_stories(Story story, uint64_t first_seed, uint64_t runs) {
  for (uint64_t seed = first_seed; seed < first_seed + runs; seed++) {
    const std::string verdict = tell_story(story, seed);
    if (!verdict.empty()) FAIL_CHECK("seed " << seed << ": " << verdict);
  }
}

TEST_CASE("failover group: after lag and any one failure, it serves in time and has every write") {
  tell_stories(&GroupWorld::survive_one_failure, 1, kHasFewSlots ? 300 : 2);
}

TEST_CASE("failover group: it serves in time after rare orders of events" *
          doctest::skip(!kHasFewSlots)) {
  constexpr uint64_t kSeeds[] = {
      19924, 10916,   // A replica has paused once, which must not count as a flapping link.
      11868, 12232,   // The winner has heard of the resignation only at second hand.
      10861, 13925};  // A relay wins while the roster changes.
  for (const uint64_t seed : kSeeds) tell_stories(&GroupWorld::survive_one_failure, seed, 1);
}

TEST_CASE("failover group: a master that returns with an old directory is replaced") {
  tell_stories(&GroupWorld::return_with_old_directory, 1, kHasFewSlots ? 40 : 1);
}

TEST_CASE("failover group: only a master whose own link flaps gives way") {
  tell_stories(&GroupWorld::let_link_flap, 1, kHasFewSlots ? 40 : 1);
}

TEST_CASE("failover group: a fault that follows the role causes few elections") {
  tell_stories(&GroupWorld::let_fault_follow_role, 1, kHasFewSlots ? 8 : 1);
}

TEST_CASE("failover group: among equal copies, the priority decides") {
  tell_stories(&GroupWorld::elect_by_priority, 1, kHasFewSlots ? 40 : 1);
}

TEST_CASE("failover group: the judge finds each weakened rule" * doctest::skip(!kSearches)) {
  using enum Safeguard;
  constexpr Bytes kOutage = "no client writes in time";
  constexpr std::tuple<Story, Safeguard, Bytes> kHarms[] = {
      {&GroupWorld::survive_one_failure, kFloor, kOutage},
      {&GroupWorld::survive_one_failure, kGivingWay, kOutage},
      {&GroupWorld::survive_one_failure, kRelay, kOutage},
      {&GroupWorld::survive_one_failure, kMasterCalls, kOutage},
      {&GroupWorld::survive_one_failure, kCalledMaster, kOutage},
      {&GroupWorld::survive_one_failure, kDeafMaster, kOutage},
      {&GroupWorld::survive_one_failure, kPortProbes, kOutage},
      {&GroupWorld::survive_one_failure, kKeepsRoster, kOutage},
      {&GroupWorld::let_link_flap, kUnsteadyLink, kOutage},
      {&GroupWorld::let_fault_follow_role, kBackOff, "in circles"},
      {&GroupWorld::return_with_old_directory, kFormerMaster, kOutage},
      {&GroupWorld::return_with_old_directory, kOldDirectory, "acknowledged write"}};
  for (const auto& [story, left_out, harm] : kHarms)
    find_harm(std::bind_front(tell_story, story), left_out, harm);
}

TEST_CASE("failover group: it goes wrong without each safeguard" * doctest::skip(!kSearches)) {
  using enum Safeguard;
  constexpr Bytes kLoss = "acknowledged write";
  constexpr std::pair<Safeguard, Bytes> kHarms[] = {{kOwnVote, "the majority does not serve"},
                                                    {kListedMajority, kLoss},
                                                    {kListsTravel, "never becomes ready"},
                                                    {kGroupLease, kLoss},
                                                    {kFounderHasKeys, kLoss},
                                                    {kStartOver, "does not serve again"},
                                                    {kReplacement, "never becomes ready"},
                                                    {kReadyInRoster, "does not serve again"},
                                                    {kPreVote, "one cut link"},
                                                    {kRestoredStops, "a restored member"},
                                                    {kLoadingIsNoCopy, kLoss}};
  GroupCounts counts;
  for (const auto& [left_out, harm] : kHarms) {
    find_harm([&](uint64_t seed, Safeguard without) { return run_group(seed, without, counts); },
              left_out, harm);
  }
}

TEST_CASE("many single failures" * doctest::skip()) {
  tell_stories(&GroupWorld::survive_one_failure, number_in("SIMULATION_SEED", 1),
               number_in("SIMULATION_RUNS", 100'000));
}

TEST_CASE("many flapping links" * doctest::skip()) {
  tell_stories(&GroupWorld::let_link_flap, number_in("SIMULATION_SEED", 1),
               number_in("SIMULATION_RUNS", 10'000));
}

TEST_CASE("many old directories" * doctest::skip()) {
  tell_stories(&GroupWorld::return_with_old_directory, number_in("SIMULATION_SEED", 1),
               number_in("SIMULATION_RUNS", 10'000));
}

TEST_CASE("many failover groups" * doctest::skip()) {
  const uint64_t runs = number_in("SIMULATION_RUNS", 100'000);
  const GroupCounts counts = run_groups(number_in("SIMULATION_SEED", 1), runs,
                                        static_cast<Safeguard>(number_in("SIMULATION_WITHOUT", 0)));
  std::printf(
      "%lu groups of %ld s in all: %lu replies, %lu elections, %lu lost disks, %lu partitions, %lu "
      "pauses, %lu handovers, %lu added and %lu removed members, %lu rolling updates, %lu "
      "takeovers, %lu starts without any data, %lu restored members that stopped\n",
      runs, counts.simulated_ms / 1000, counts.replies, counts.elections, counts.lost_disks,
      counts.partitions, counts.pauses, counts.handovers, counts.additions, counts.removals,
      counts.rolling_updates, counts.takeovers, counts.new_starts, counts.refusals);
}

}  // namespace
}  // namespace cobnut::cluster
