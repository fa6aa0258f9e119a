"""Reloads, kept settings and warm restarts of one server. The suite `failover` tests the settings that a group shares.

    tests/run settings random_files --pairs 2000 --seed 7
"""
import functools

from tests.harness import Runner, Suite
from tests.harness.runner import positive, tests_in
from tests.harness.suites import SANITIZERS

from . import kept, kept_by_default, random_files, reloads, safe_defaults, secrets, user_edits, warm_restarts
from .fixture import Settings

SUITE = Suite(__doc__, tests_in(reloads, random_files, kept, kept_by_default, user_edits, secrets, warm_restarts,
                                safe_defaults), jobs=2, seconds=20, sanitizers=SANITIZERS)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--pairs", type=positive, default=20, help="of random_files, for each syntax")
    runner.add_argument("--seed", type=int, default=0, help="of random_files")
    options = runner.parse()
    return runner.run(runner.cases(functools.partial(Settings, pairs=options.pairs, seed=options.seed)))
