"""Compactions that leave old data in older and kept files, beside writes, crashes, faults and the other features.

tests/persistence/compaction/README.md says which file covers what.
"""
import functools

from tests.harness import Runner, Suite
from tests.harness.fixtures.log import LogFixture
from tests.harness.runner import named, positive, tests_in, with_seeds

from . import (crashes, drains, faults, full_disk_steps, full_disks, full_members, full_replicas, histories, huge_keys,
               layouts, maps_and_stores, operations, parts, pieces, queues, releases, replicas, side_data, steps,
               without_log)

CRASHES = [crashes.kills, crashes.power_cuts, crashes.torn_writes]
SCENARIOS = (named([histories.random_history, *CRASHES, full_disks.queue_meets_full_disk]) |
             tests_in(histories, faults, operations, replicas, maps_and_stores, parts, queues, side_data, layouts,
                      releases, full_disks, full_replicas, full_members, without_log, pieces, huge_keys, steps,
                      full_disk_steps, drains))
HISTORIES_FOR_RECORDING = 30
SUITE = Suite(__doc__, SCENARIOS, jobs=3, options="--rounds 3 --samples 25 --full-disks 5", seconds=100)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--rounds", type=positive, default=60, help="of random_history; default: %(default)s. "
                        f"kills, power_cuts and torn_writes get one for every {HISTORIES_FOR_RECORDING}")
    runner.add_argument("--seed", type=int, default=1, help="of the first round; default: %(default)s")
    runner.add_argument("--samples", type=positive, default=1000,
                        help="the most logs that one of those three starts from; default: %(default)s")
    runner.add_argument("--full-disks", type=positive, default=50,
                        help="how often queue_meets_full_disk meets one; default: %(default)s")
    runner.add_old_binary("an earlier release, for upgrade and rollback")
    given = runner.parse()
    cases = runner.cases(functools.partial(LogFixture, samples=given.samples, old_binary=given.old_binary))
    seeds = range(given.seed, given.seed + given.rounds)
    cases = with_seeds(cases, histories.random_history, seeds)
    for scenario in CRASHES:
        cases = with_seeds(cases, scenario, seeds[::HISTORIES_FOR_RECORDING])
    cases = [case._replace(title=f"{case.title} --seed {given.seed}", arguments=[given.seed, given.full_disks])
             if case.scenario is full_disks.queue_meets_full_disk else case for case in cases]
    return runner.run(cases)
