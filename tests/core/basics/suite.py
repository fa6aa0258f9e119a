"""What most users do first: each data type, transactions, scripts, pub/sub, eviction, restarts and redis-cli."""
from tests.harness import Runner, Suite
from tests.harness.runner import tests_in

from . import (clients, clock, data, gathering, invalidation_order, libraries, near_caches, pauses, resets, resting,
               script_memory, slow_transactions, time_windows, totals, tracking)

SCENARIOS = tests_in(data, clients, clock, resting, totals, tracking, near_caches, invalidation_order, script_memory,
                     gathering, time_windows, resets, slow_transactions, libraries, pauses)
SUITE = Suite(__doc__, SCENARIOS, jobs=2)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
