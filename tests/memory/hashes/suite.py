"""Hashes that share their field names: the same replies, layouts that come and go, and the other features."""
import functools

from tests.harness import Runner, Suite
from tests.harness.runner import positive, tests_in

from . import copies, forms, lifetimes, random_commands
from .fixture import HashFixture

SUITE = Suite(__doc__, tests_in(random_commands, lifetimes, copies, forms), jobs=2, seconds=20)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--laps", type=positive, default=1, help="multiplies the random load; default: %(default)s")
    runner.add_argument("--seed", type=int, default=1, help="of the random load; default: %(default)s")
    given = runner.parse()
    return runner.run(runner.cases(functools.partial(HashFixture, laps=given.laps, seed=given.seed)))
