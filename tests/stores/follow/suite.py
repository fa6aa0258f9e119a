"""Maps that follow their store: each rule against a scripted store, and then real databases.

tests/stores/follow/README.md says which file covers what.
"""
import functools
import random

from tests.harness import Case, Fixture, Runner, Suite
from tests.harness.backups.grid import Grid
from tests.harness.fixtures.follow import FollowFixture
from tests.harness.runner import named, positive, tests_in
from tests.harness.suites import SANITIZERS

from . import clients, databases, defaults, filled, many_maps, mirror_setup, nodes, rules, written
from .judge.trial import NODE_TIMEOUT_MS, judge, judge_can_fail
from .model import model

SCENARIOS = named([judge, judge_can_fail, model])
SCENARIOS |= tests_in(rules, written, filled, nodes, databases, many_maps, mirror_setup, clients, defaults)
SUITE = Suite(__doc__, SCENARIOS, jobs=3, options="--seed 1", seconds=30, sanitizers=SANITIZERS, packages="check npm",
              long_options="--seconds 1800 --events 3")


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--seconds", type=positive, default=15, help="of the judge's faults; default: %(default)s")
    runner.add_argument("--seed", type=int, default=random.randrange(1_000_000), help="of the judge; default: random")
    runner.add_argument("--faults", default="", metavar="TEXT", help="only faults with this in their name, as `pauses`")
    runner.add_argument("--events", type=positive, default=1, help="writes and faults in the model; default: 1")
    given = runner.parse()
    grid = functools.partial(Grid, given.binary, timeout_ms=NODE_TIMEOUT_MS)
    special = {"judge": Case(f"judge --seed {given.seed}", judge, grid, [given.seed, given.seconds, given.faults]),
               "judge_can_fail": Case("judge_can_fail", judge_can_fail, grid),
               "model": Case("model", model, functools.partial(Fixture, given.binary), [given.events])}
    cases = runner.cases(FollowFixture)
    return runner.run([special.get(case.title, case) for case in cases])
