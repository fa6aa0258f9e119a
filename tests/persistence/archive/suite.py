"""The archive in a directory, and restores from it, beside writes, restarts, failovers, damage and outages.

tests/persistence/archive/README.md says which file covers what.
"""
import functools

from tests.harness import Runner, Suite
from tests.harness.runner import named, positive, tests_in, with_seeds

from . import (backlogs, damage, features, formats, into, masters, outages, owners, points, random_times, releases,
               retention)
from .fixture import ArchiveFixture

RANDOM = [random_times.restarts, random_times.failovers, owners.drills, backlogs.random_outages]
SCENARIOS = named(RANDOM) | tests_in(random_times, points, masters, damage, outages, features, retention, formats,
                                     releases, owners, into, backlogs)
SUITE = Suite(__doc__, SCENARIOS, jobs=3, options="--rounds 1 --samples 3", seconds=60)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--rounds", type=positive, default=4, help="of each random scenario; default: %(default)s")
    runner.add_argument("--seed", type=int, default=1, help="of the first round; default: %(default)s")
    runner.add_argument("--samples", type=positive, default=25,
                        help="restores to random times in each round; default: %(default)s")
    runner.add_old_binary("an earlier release, for upgrade")
    given = runner.parse()
    cases = runner.cases(functools.partial(ArchiveFixture, samples=given.samples, old_binary=given.old_binary))
    for scenario in RANDOM:
        cases = with_seeds(cases, scenario, range(given.seed, given.seed + given.rounds))
    return runner.run(cases)
