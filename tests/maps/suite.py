"""Maps where they meet the other features; entry processors; Django and RQ beside a flood.

tests/maps/README.md says which file covers what.
"""
import functools

from tests.harness import Runner, Suite
from tests.harness.fixtures.maps import MapFixture
from tests.harness.runner import named, positive, tests_in, with_seeds

from . import (application, clusters, defaults, field_counts, library_changes, lifetimes, options, replicas, restarts,
               rights, room, script_floods, scripts, switches, ttl_origin, waiting, walks, ways, where)

SCENARIOS = tests_in(ways, waiting, rights, lifetimes, restarts, switches, replicas, clusters, options, walks,
                     application, library_changes, ttl_origin, room, where,
                     field_counts, scripts, defaults) | named([switches.random_switches, *script_floods.JUDGES])
SUITE = Suite(__doc__, SCENARIOS, jobs=3, options="--rounds 2", seconds=30, sanitizers=("asan",))


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--rounds", type=positive, default=20, help="of random_switches; default: %(default)s")
    runner.add_argument("--seed", type=int, default=1, help="of its first round; default: %(default)s")
    runner.add_argument("--flood-seconds", type=positive, default=60,
                        help="of each scenario with a real library; default: %(default)s")
    runner.add_old_binary("an earlier release, as one more replica")
    given = runner.parse()
    cases = runner.cases(functools.partial(MapFixture, old_binary=given.old_binary))
    cases = [case._replace(arguments=[given.flood_seconds]) if case.scenario in script_floods.JUDGES else case
             for case in cases]
    return runner.run(with_seeds(cases, switches.random_switches, range(given.seed, given.seed + given.rounds)))
