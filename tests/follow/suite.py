"""Maps that follow their store: each rule against a scripted store, and then real databases.

tests/follow/README.md says which scenarios cover what.
"""
import functools
import os

from tests.harness import Runner
from tests.harness.runner import tests_in

from . import databases, filled, nodes, rules
from .stage import Stage

SCENARIOS = tests_in(rules, filled, nodes, databases)


def main() -> int:
    runner = Runner(__doc__, SCENARIOS, jobs=3)
    runner.add_argument("--libraries", metavar="FOLDER", help="has libclock_shift.so; default: that of the binary")
    given = runner.parse()
    libraries = os.path.abspath(given.libraries or os.path.dirname(given.binary))
    return runner.run(runner.plays(functools.partial(Stage, libraries=libraries, old="", released="")))
