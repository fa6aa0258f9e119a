"""What most users do first: each data type, transactions, scripts, pub/sub, eviction, restarts and redis-cli."""
from tests.harness import Runner, Suite
from tests.harness.runner import tests_in

from . import clients, clock, data, near_caches, resting, totals, tracking

SUITE = Suite(__doc__, tests_in(data, clients, clock, resting, totals, tracking, near_caches), jobs=2)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
