"""Compressed values: the same replies, dictionaries that come and go, full caches, and the other features."""
from tests.harness import Runner, Suite
from tests.harness.runner import tests_in

from . import commands, features, learning, limits, queues

SUITE = Suite(__doc__, tests_in(commands, learning, limits, features, queues), jobs=2, seconds=30)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
