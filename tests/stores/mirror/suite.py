"""Maps that mirror a table: each query must equal the same one in SQL, or get an error, and errors must end.

tests/stores/mirror/README.md says which file covers what.
"""
import functools
import random

from tests.harness import Runner, Suite
from tests.harness.runner import tests_in

from . import ages, clusters, column_types, joins, limits, lost_writes, outages, resharding, rules, trials, views
from .fixture import MirrorFixture

SUITE = Suite(__doc__, tests_in(trials, limits, rules, ages, outages, lost_writes, clusters, resharding, joins,
                                column_types, views),
              jobs=3, options="--seed 1", seconds=25, long_options="--seconds 60")


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--seconds", type=int, default=0, help="of random events in each trial; default: none")
    runner.add_argument("--seed", type=int, default=random.randrange(1_000_000), help="default: random")
    given = runner.parse()
    return runner.run(runner.cases(functools.partial(MirrorFixture, seed=given.seed, seconds=given.seconds)))
