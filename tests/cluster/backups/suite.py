"""Whether backups keep their promise when real processes fail: `make backups`.

`crash` is the crash test. Clusters of 3 to 8 nodes get a light load, and rounds of random faults: kill -9, power cuts,
graceful restarts, an empty node at a dead one's address, SIGSTOP, cut links, partitions, CLUSTER FAILOVER. Meanwhile
slots migrate, atomically or key by key, and nodes join and leave. No acknowledged write may be missing, and the
histories of single keys must be linearizable. Each cluster has a seed of its own, which chooses its shape and its
faults, but cannot repeat their timing. Clusters with an odd seed have maps. `stores` plays the same rounds with maps
before PostgreSQL. The other scenarios show one promise each.

    tests/run backups crash --rounds 500 --seed 7
    tests/run backups crash --backup-count 0 --expect-losses        # shows that the test can fail
    tests/run backups upgrade upgrade_no_log --old-binary /usr/bin/cobnut
"""
import argparse
import functools
import random
from collections.abc import Callable
from unittest import SkipTest

from tests.harness import Case, Runner, Suite, maps, programs
from tests.harness.backups import history
from tests.harness.backups.grid import Grid
from tests.harness.marks import Scenario, entry, unsanitized
from tests.harness.runner import Counts, named, positive
from tests.harness.suites import SANITIZERS

from . import history_test, membership, old_data, restarts, scenarios, slot_migrations, upgrades
from .rounds import EVENTS, Plan, Rounds
from .store_rounds import StoreRounds

CALM: list[Scenario] = [
    scenarios.config_set, scenarios.no_witnesses, scenarios.answers_anyway, scenarios.replica_dies,
    scenarios.stale_replica, scenarios.forced, scenarios.impatient, scenarios.forgotten,
    scenarios.empty_master, scenarios.spare_is_awaited,
    scenarios.redis_replica, scenarios.all_stop, scenarios.all_die, scenarios.all_lose_data, scenarios.waiting_read,
    scenarios.no_backups, history_test.checks,
    membership.last_copy_leaves, slot_migrations.waiting_ask,
    old_data.snapshot_before_move, old_data.snapshot_during_move, old_data.snapshot_at_backup,
    old_data.record_of_other_group, old_data.record_of_old_release]
# These wait for several failures to be noticed, so they get a shorter node timeout.
BRISK: list[Scenario] = [
    restarts.stranger, restarts.only_copy_stops, restarts.loading_replica,
    slot_migrations.unheard_claim, slot_migrations.outvoted_claim,
    slot_migrations.unheard_setslot, slot_migrations.outvoted_setslot,
    slot_migrations.open_source_dies, slot_migrations.open_source_stops,
    slot_migrations.open_target_dies, slot_migrations.open_target_stops,
    membership.migrating_replica, membership.seventh_node, membership.eighth_node, membership.two_leave,
    membership.other_backup_count]
ROUNDS_OF_CLUSTER = 20
# A scenario knows which node is the master, so no node may fail only because the machine is busy.
CALM_TIMEOUT_MS, BRISK_TIMEOUT_MS = 2000, 1000
SANITIZED_TIMEOUT_MS = 3000  # at least: on a busy machine, one step of such a node can take a second
LOSSES, NOT_LINEARIZABLE = "clusters with losses", "clusters with other wrong histories"


@entry("--rounds 3 --seed 0 --timeout 1000", seconds=20)
@entry("--maps all --rounds 2 --seed 0 --timeout 1000", seconds=15, suffix="_with_maps", is_sanitized=False)
def crash(grid: Grid, plan: Plan) -> Counts:
    """rounds of random faults under load"""
    return Counts(Rounds(grid, plan).play())


@unsanitized
@entry("--rounds 2 --seed 7 --timeout 1000 --without joins --without leaves --without partitions", seconds=20)
def stores(grid: Grid, plan: Plan) -> Counts:
    """rounds of random faults under load on maps backed by PostgreSQL; it and cobnut-store are killed too"""
    if not plan.shape.backups:
        raise SkipTest("without backups a failover may lose what write-behind has acknowledged")
    return Counts(StoreRounds(grid, plan).play())


def expecting_losses(scenario: Scenario, grid: Grid, *arguments: object) -> object:
    try:
        return scenario(grid, *arguments)
    except (history.Loss, history.NotLinearizable) as error:
        print(f"as expected, {error}")
        grid.absent.update(grid.nodes)  # faults may still last, so the nodes get no graceful stop
        return Counts([LOSSES if isinstance(error, history.Loss) else NOT_LINEARIZABLE])


def parse(runner: Runner) -> argparse.Namespace:
    add = runner.add_argument
    runner.add_old_binary("an earlier release, for the upgrades")
    add("--rounds", type=positive, default=100, help=f"of crash and of stores; a cluster gets {ROUNDS_OF_CLUSTER}")
    add("--seed", type=int, default=random.randrange(1_000_000), help="of the first cluster")
    add("--timeout", type=positive, default=500, metavar="MS", help="cluster-node-timeout of crash and stores")
    add("--backup-count", type=int, choices=range(3), help="in place of that of each shape; by default only crash runs")
    add("--expect-losses", action="store_true", help="passes only if acknowledged writes are lost")
    add("--moves", action="store_true", help="CLUSTER MIGRATESLOTS in every round; by default only crash runs")
    add("--without", action="append", default=[], choices=EVENTS, help="leaves this out of the rounds; may be repeated")
    maps.add_option(runner)
    options = runner.parse()
    if options.moves and "migrateslots" in options.without:
        runner.error("--moves contradicts --without migrateslots")
    if options.moves or options.backup_count is not None:
        options.scenarios = options.scenarios or ["crash"]
    return options


def cases_of(name: str, scenario: Scenario, options: argparse.Namespace) -> list[Case]:
    def grid(timeout_ms: int) -> Callable[[str], Grid]:
        if programs.sanitizer(options.binary):
            timeout_ms = max(timeout_ms, SANITIZED_TIMEOUT_MS)
        return lambda folder: Grid(options.binary, folder, timeout_ms, options.old_binary)

    played = scenario
    if options.expect_losses:
        played = functools.partial(expecting_losses, scenario)
    if scenario not in (crash, stores):
        return [Case(name, played, grid(BRISK_TIMEOUT_MS if scenario in BRISK else CALM_TIMEOUT_MS))]
    plans = [Plan(seed, min(ROUNDS_OF_CLUSTER, options.rounds - first), options.backup_count, options.moves,
                  frozenset(options.without), scenario is crash and maps.are_in_turn(options, seed))
             for seed, first in enumerate(range(0, options.rounds, ROUNDS_OF_CLUSTER), options.seed)]
    return [Case(f"{name} with {plan}", played, grid(options.timeout), [plan]) for plan in plans]


SCENARIOS = named([crash, stores, *CALM, *BRISK, upgrades.upgrade, upgrades.upgrade_no_log])
SUITE = Suite(__doc__, SCENARIOS, jobs=4, seconds=25, sanitizers=SANITIZERS)


def main() -> int:
    runner = Runner(SUITE)
    options = parse(runner)
    status = runner.run([case for name, scenario in runner.chosen().items()
                         for case in cases_of(name, scenario, options)])
    if options.expect_losses and not runner.total[LOSSES]:
        print("FAILED: losses were expected, and none was found")
        return 1
    return status
