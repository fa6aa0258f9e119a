"""Failover groups of real processes: `make failover`.

Each function `test_NAME` in a module of this directory is a scenario, and gets a `Group` that has no members yet.
CI runs a scenario under the sanitizers only if it has the mark `@sanitized`.
"""
import importlib
import pathlib

from tests.harness import Runner, Suite
from tests.harness.failover_group import Group
from tests.harness.marks import Scenario
from tests.harness.runner import tests_in


def find_scenarios() -> dict[str, Scenario]:
    found: dict[str, Scenario] = {}
    for path in sorted(pathlib.Path(__file__).parent.glob("*.py")):
        if path.stem != "suite":
            own = tests_in(importlib.import_module(f"{__package__}.{path.stem}"))
            assert not own.keys() & found.keys(), f"{path.name} repeats the scenarios {own.keys() & found.keys()}"
            found |= own
    return found


SUITE = Suite(__doc__, find_scenarios(), jobs=3, seconds=60)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases(Group))
