"""Transactions stay whole while conditions change; pipelines; slow scripts; TIME and SCAN; WATCH and BLMOVE."""
from tests.harness import Runner, Suite
from tests.harness.runner import tests_in

from . import (batch_workers, cluster_flips, conditional_proofs, flips, pipelines, refused_requests, reply_modes,
               scans, slow_scripts, stale_replicas, times, watchers, workers)

SCENARIOS = tests_in(flips, cluster_flips, pipelines, scans, slow_scripts, conditional_proofs, stale_replicas, times,
                     watchers, workers, batch_workers, reply_modes, refused_requests)
SUITE = Suite(__doc__, SCENARIOS, seconds=30)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
