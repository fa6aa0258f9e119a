// The rule of backups on random walks, and the weaker rules that the same walks must catch. The
// cases named "long simulation" run only with --no-skip.
#include <doctest/doctest.h>

#include <cstdio>

#include "tests/simulator/walk.h"

namespace cobnut::cluster::walks {
namespace {

// The seeds count from 1. Returns that of the first walk that fails, or 0.
uint64_t first_failure(Flaw flaw, uint64_t walks, Counts* counts) {
  for (uint64_t seed = 1; seed <= walks; seed++)
    if (Walk(seed, flaw, counts).run() != nullptr) return seed;
  return 0;
}

std::string steps_of(uint64_t seed, Flaw flaw) {
  Counts counts;
  std::ostringstream trace;
  const char* const failure = Walk(seed, flaw, &counts, &trace).run();
  trace << "walk " << seed << ": " << (failure != nullptr ? failure : "no failure");
  return trace.str();
}

Counts check_rule(uint64_t walks) {
  Counts counts;
  if (const uint64_t seed = first_failure(Flaw::kNone, walks, &counts))
    FAIL(steps_of(seed, Flaw::kNone));
  // The walks reach what they are to judge.
  CHECK(counts.answers > walks);
  CHECK(counts.elections > walks / 2);
  CHECK(counts.changes_by_witnesses > walks / 50);
  CHECK(counts.went_on > walks / 20);
  return counts;
}

TEST_CASE("walks: no answered write is lost, and the replica set goes on") { check_rule(2000); }

TEST_CASE("walks: a dozen weaker rules are caught within 200 walks") {
  size_t caught = 0;
  Counts counts;
  for (const WeakerRule& rule : kWeakerRules)
    caught += first_failure(rule.flaw, 200, &counts) != 0 ? 1 : 0;
  CHECK(caught >= 12);
}

TEST_CASE("walks: a walk that fails tells its steps") {
  Counts counts;
  const std::string steps =
      steps_of(first_failure(Flaw::kVotesAlone, 200, &counts), Flaw::kVotesAlone);
  CHECK(steps.find(" is master of ") != std::string::npos);
  CHECK(steps.find("no failure") == std::string::npos);
}

TEST_CASE("long simulation: a million walks under the rule of backups" * doctest::skip()) {
  const Counts counts = check_rule(1'000'000);
  std::printf(
      "%lu answers, %lu elections, %lu changes by witnesses; %lu replica sets had to go on\n",
      counts.answers, counts.elections, counts.changes_by_witnesses, counts.went_on);
}

TEST_CASE("long simulation: the walks catch each weaker rule" * doctest::skip()) {
  for (const WeakerRule& rule : kWeakerRules) {
    Counts counts;
    const uint64_t seed = first_failure(rule.flaw, rule.walks_max, &counts);
    CHECK_MESSAGE(seed != 0, "not caught: ", std::string(rule.what));
    if (seed != 0)
      std::printf("walk %6lu: %s: %s\n", seed, rule.what, Walk(seed, rule.flaw, &counts).run());
    std::fflush(stdout);
  }
}

}  // namespace
}  // namespace cobnut::cluster::walks
