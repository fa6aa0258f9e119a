// Runs of the whole cluster. `cluster_test` makes a few with all slots. `world_test` is built from
// the same sources with 64 slots, which makes a run much quicker, and makes many.
//
// SIMULATION_SEED=n begins the long case at that seed, and SIMULATION_RUNS=n ends it after n runs.
// SIMULATION_WITHOUT=n takes Safeguard n out.
#include <doctest/doctest.h>

#include <cstdio>
#include <cstdlib>

#include "tests/simulator/runs.h"
#include "tests/simulator/world.h"

namespace cobnut::cluster {
namespace {

using Shapes = WorldShape (*)(uint64_t seed);

std::string run_world(Shapes shapes, uint64_t seed, Safeguard left_out, WorldCounts& counts) {
  CAPTURE(seed);
  log::set_level(std::getenv("SIMULATION_LOG") != nullptr ? log::Level::kNotice
                                                          : log::Level::kNothing);
  return World(shapes(seed), seed, left_out, counts).run();
}

WorldCounts run_worlds(Shapes shapes, uint64_t first_seed, uint64_t runs,
                       Safeguard left_out = Safeguard::kNone) {
  WorldCounts counts;
  for (uint64_t seed = first_seed; seed < first_seed + runs; seed++) {
    const std::string verdict = run_world(shapes, seed, left_out, counts);
    if (!verdict.empty()) FAIL_CHECK("seed " << seed << ": " << verdict);
  }
  return counts;
}

TEST_CASE("whole cluster: no acknowledged write is lost, and it serves again") {
  const WorldCounts counts = run_worlds(WorldShape::of, 1, kHasFewSlots ? 300 : 3);
  CHECK(counts.replies > 0);
  if (!kHasFewSlots) return;
  for (const uint64_t count :
       {counts.elections, counts.atomic_migrations, counts.reshards, counts.data_losses,
        counts.strangers, counts.joins, counts.leaves, counts.stops, counts.partitions})
    CHECK(count > 0);
}

TEST_CASE("whole cluster with a store: no row goes back, and all writes arrive") {
  const WorldCounts counts = run_worlds(WorldShape::with_store, 1, kHasFewSlots ? 200 : 2);
  CHECK(counts.rows > 0);
  if (!kHasFewSlots) return;
  for (const uint64_t count :
       {counts.elections, counts.atomic_migrations, counts.reshards, counts.leaves,
        counts.fenced_batches, counts.resets, counts.returns, counts.old_logs})
    CHECK(count > 0);
}

void find_harm(Shapes shapes, Safeguard left_out, Bytes harm) {
  WorldCounts counts;
  const auto run = [&](uint64_t seed, Safeguard without) {
    return run_world(shapes, seed, without, counts);
  };
  cluster::find_harm(run, left_out, harm);
}

TEST_CASE("whole cluster: it goes wrong without each safeguard" * doctest::skip(!kSearches)) {
  for (int number = 1; number <= static_cast<int>(Safeguard::kReleaseBeforeJoining); number++) {
    // A replica that has synced from a stranger, or has left too early, leaves its replica set
    // without a candidate. Then no client can see what is lost.
    const auto left_out = static_cast<Safeguard>(number);
    const bool stalls =
        left_out == Safeguard::kMasterIdentity || left_out == Safeguard::kReleaseBeforeJoining;
    find_harm(WorldShape::of, left_out, stalls ? "does not serve" : "acknowledged write");
  }
}

TEST_CASE("whole cluster with a store: it goes wrong without each safeguard" *
          doctest::skip(!kSearches)) {
  using enum Safeguard;
  for (const Safeguard left_out : {kOwnRecords, kSnapshotMark})
    find_harm(WorldShape::with_store, left_out, "acknowledged write");
  for (const Safeguard left_out : {kOutboxEnds, kAskAfterRemoval, kFenceFirst, kFailoverDoubt})
    find_harm(WorldShape::with_store, left_out, "row has gone back");
}

WorldCounts run_many(Shapes shapes, uint64_t usual_runs) {
  const uint64_t runs = number_in("SIMULATION_RUNS", usual_runs);
  const WorldCounts counts = run_worlds(shapes, number_in("SIMULATION_SEED", 1), runs,
                                        static_cast<Safeguard>(number_in("SIMULATION_WITHOUT", 0)));
  std::printf(
      "%lu runs of %ld s in all: %lu replies, %lu elections, %lu atomic and %lu key-by-key "
      "migrations, %lu losses of a copy, %lu strangers, %lu joins, %lu leaves, %lu stops, %lu "
      "partitions\n",
      runs, counts.simulated_ms / 1000, counts.replies, counts.elections, counts.atomic_migrations,
      counts.reshards, counts.data_losses, counts.strangers, counts.joins, counts.leaves,
      counts.stops, counts.partitions);
  return counts;
}

TEST_CASE("many whole clusters" * doctest::skip()) { run_many(WorldShape::of, 100'000); }

TEST_CASE("many whole clusters with a store" * doctest::skip()) {
  const WorldCounts counts = run_many(WorldShape::with_store, 50'000);
  std::printf(
      "%lu rows written, %lu batches fenced, %lu resets, %lu returns, %lu starts from an old log\n",
      counts.rows, counts.fenced_batches, counts.resets, counts.returns, counts.old_logs);
}

}  // namespace
}  // namespace cobnut::cluster
