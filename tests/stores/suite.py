"""Maps with a store: loads, write-through and write-behind, beside failures, restarts, replicas and clusters.

tests/stores/README.md says which scenarios cover what.
"""
import functools
import os

from tests.harness import Runner
from tests.harness.runner import tests_in

from . import clusters, failures, races, reading, replicas, restarts, safety, writing
from .stage import Stage, by_kind

SCENARIOS = by_kind(tests_in(reading, writing, failures, races, safety, restarts, replicas, clusters))


def main() -> int:
    runner = Runner(__doc__, SCENARIOS, jobs=3)
    runner.add_argument("--libraries", metavar="FOLDER", help="has libdisk_faults.so; default: that of the binary")
    runner.add_argument("--old", metavar="PROGRAM", default="", help="a release without stores, for old_release")
    given = runner.parse()
    libraries = os.path.abspath(given.libraries or os.path.dirname(given.binary))
    return runner.run(runner.plays(functools.partial(Stage, libraries=libraries, old=given.old)))
