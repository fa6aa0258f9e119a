"""Failover groups of real processes: `make failover`.

Each function `test_NAME` in a module of this directory is a scenario, and gets a `Group` that has no members yet.
CI runs a scenario under the sanitizers only if it has the mark `@sanitized`.

In `random_faults` each member has a network namespace. Groups of 3 to 5 members get a light load through master-port
and Sentinel's protocol, and rounds of faults: kill -9, lost directories, graceful stops, SIGSTOP, cut links,
partitions, FAILOVER. Each group has a seed, which chooses its shape and its faults, but cannot repeat their timing.

    tests/run failover random_faults --rounds 300 --seed 7
    tests/run failover random_faults_with_store --store-rounds 50
    tests/run failover random_settings --settings-rounds 200

In each round of `judge`, one member of a new group fails and never recovers. The seed chooses the fault, the shape and
the victim. `fault_table` measures the master's faults beside Valkey. `no_false_alarm` has heavy load and no fault.

    tests/run failover judge --judge-rounds 200 --seed 0 --jobs 6
    tests/run failover fault_table --control /path/to/valkey-server --jobs 4
    tests/run failover no_false_alarm --minutes 60
"""
import argparse
import functools
import importlib
import pathlib
import random

from tests.harness import Case, Runner, Suite
from tests.harness.failover_group import Group
from tests.harness.marks import Scenario
from tests.harness.runner import named, positive, tests_in

from .judge import cases as judged
from .random_faults import scenarios
from .random_faults.hosts import Hosts
from .random_faults.rounds import Plan

# The option that has a scenario's rounds, and how many of them one group plays.
ROUNDS: dict[Scenario, tuple[str, int]] = {scenarios.random_faults: ("rounds", 20),
                                           scenarios.random_faults_with_store: ("store_rounds", 10),
                                           scenarios.random_settings: ("settings_rounds", 20)}


def find_scenarios() -> dict[str, Scenario]:
    found: dict[str, Scenario] = {}
    for path in sorted(pathlib.Path(__file__).parent.glob("*.py")):
        if path.stem != "suite":
            own = tests_in(importlib.import_module(f"{__package__}.{path.stem}"))
            assert not own.keys() & found.keys(), f"{path.name} repeats the scenarios {own.keys() & found.keys()}"
            found |= own
    return found


SUITE = Suite(__doc__, named([*scenarios.SCENARIOS, *judged.SCENARIOS]) | find_scenarios(), jobs=3, options="--jobs 1",
              seconds=120, packages="check failover")


def cases_of(case: Case, options: argparse.Namespace) -> list[Case]:
    if case.scenario in judged.SCENARIOS:
        return judged.cases_of(case, options)
    if case.scenario not in scenarios.SCENARIOS:
        return [case]
    case = case._replace(make_fixture=functools.partial(Hosts, options.binary, timeout_ms=options.timeout))
    if case.scenario not in ROUNDS:
        return [case]
    option, step = ROUNDS[case.scenario]
    rounds = getattr(options, option)
    plans = [Plan(seed, min(step, rounds - first)) for seed, first in enumerate(range(0, rounds, step), options.seed)]
    return [case._replace(title=f"{case.title} with {plan}", arguments=[plan]) for plan in plans]


def main() -> int:
    runner = Runner(SUITE)
    add = runner.add_argument
    add("--rounds", type=positive, default=100, help="of random_faults; each has at least one fault")
    add("--store-rounds", type=positive, default=50, help="of random_faults_with_store")
    add("--settings-rounds", type=positive, default=200, help="of random_settings")
    add("--seed", type=int, default=random.randrange(1_000_000), help="of the first group")
    add("--timeout", type=positive, default=1000, metavar="MS", help="cluster-node-timeout of random faults")
    judged.add_options(runner)
    runner.add_old_binary("an earlier release with failover groups, for upgrade")
    options = runner.parse()
    cases = runner.cases(functools.partial(Group, old_binary=options.old_binary))
    cases = [each for case in cases for each in cases_of(case, options)]
    return runner.run(cases, summarize=functools.partial(judged.summarize, cases))
