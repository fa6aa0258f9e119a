// Clusters under random faults. The cases named "long simulation" run only with --no-skip.
// SIMULATION_SEED=n repeats one of their runs.
#include <doctest/doctest.h>

#include <cstdio>
#include <cstdlib>

#include "base/numbers.h"
#include "tests/simulator/trouble.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kTimeout = SimulatedCluster::kTimeoutMs;

struct Totals {
  size_t elections = 0;
  int64_t ms = 0, overlap_ms = 0;  // an overlap: two masters would take a write to one slot
};

void run_with_faults(uint64_t seed, int faults, Totals& totals) {
  CAPTURE(seed);
  constexpr int64_t kLookMs = 10;
  const size_t masters = 3 + seed % 3;
  SimulatedCluster cluster(2 * masters + seed % 5, masters, seed);
  for (int fault = 1; fault <= faults; fault++) {
    const size_t victim = cluster.random_below(cluster.size());
    make_trouble(cluster, victim, [&] {
      if (cluster.random_below(3) == 0) cluster[victim].offset = 0;
      cluster.kill(victim);
    });
    for (int64_t left_ms = cluster.random_below(2 * kTimeout); left_ms > 0; left_ms -= kLookMs) {
      cluster.run_for(kLookMs);
      totals.ms += kLookMs;
      for (size_t set = 0; set < masters; set++)
        if (cluster.servers_of(set) > 1) totals.overlap_ms += kLookMs;
    }
    for (size_t i = 0; i < cluster.size(); i++)
      if (!cluster[i].is_alive() && (fault == faults || cluster.random_below(4) == 0))
        cluster.start(i);
  }
  cluster.run_for(4 * kTimeout);  // all pauses and cuts end
  CHECK(cluster.settles());
  totals.elections += cluster.winners.size();
}

TEST_CASE("simulator: all tables become equal after random faults") {
  Totals totals;
  for (uint64_t seed = 1; seed <= 3; seed++) run_with_faults(seed, 20, totals);
  CHECK(totals.elections > 0);
}

TEST_CASE("long simulation: 1000 small clusters with random faults" * doctest::skip()) {
  const char* chosen = std::getenv("SIMULATION_SEED");
  const std::optional<uint64_t> only = parse_uint(chosen != nullptr ? chosen : "");
  Totals totals;
  for (uint64_t seed = only.value_or(1); seed <= only.value_or(1000); seed++)
    run_with_faults(seed, 40, totals);
  std::printf("%zu elections in %ld s of faults; two masters served one slot for %ld ms\n",
              totals.elections, totals.ms / 1000, totals.overlap_ms);
}

TEST_CASE("long simulation: 25 masters of 1000 nodes die at once" * doctest::skip()) {
  constexpr size_t kDeaths = 25;
  const BusSettings settings;
  SimulatedCluster cluster(1000, 250, 1, settings);
  cluster.fills_disks = false;
  const int64_t killed_ms = cluster.now_ms();
  for (size_t i = 0; i < kDeaths; i++) cluster.kill(i);
  REQUIRE(
      cluster.run_until([&] { return cluster.serves_all(); }, 2 * settings.node_timeout_ms, 50));
  const int64_t served_ms = cluster.now_ms();
  CHECK(cluster.settles(4 * settings.node_timeout_ms));
  CHECK(cluster.winners.size() == kDeaths);
  std::printf("all slots served after %ld ms, all tables equal after %ld ms; %lu messages\n",
              served_ms - killed_ms, cluster.now_ms() - killed_ms, cluster.messages);
}

}  // namespace

}  // namespace cobnut::cluster
