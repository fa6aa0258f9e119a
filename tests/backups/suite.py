#!/usr/bin/env python3
"""Whether backups keep their promise when real processes fail: `make backups`.

`crash` is the crash test. Clusters of 3 to 8 nodes get a light load, and rounds of random faults: kill -9, power cuts,
graceful restarts, an empty node at a dead one's address, SIGSTOP, cut links, partitions, CLUSTER FAILOVER. Meanwhile
slots migrate, atomically or key by key, and nodes join and leave. No acknowledged write may be missing, and the
histories of single keys must be linearizable. Each cluster has a seed of its own, which chooses its shape and its
faults, but cannot repeat their timing. The other scenarios show one promise each.

    tests/backups/run crash --rounds 500 --seed 7
    tests/backups/run crash --backup-count 0 --expect-losses        # shows that the test can fail
    tests/backups/run upgrade upgrade_no_log --old-binary /usr/bin/cobnut
"""
import argparse
import collections
import contextlib
import functools
import multiprocessing
import os
import random
import shutil
import sys
import tempfile
import time
import traceback
from collections.abc import Callable

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path[1:1] = [os.path.join(ROOT, folder) for folder in ("tests/cluster", "tools/differ", "tests/replicas")]
import history  # noqa: E402
import history_test  # noqa: E402
import membership  # noqa: E402
import restarts  # noqa: E402
import scenarios  # noqa: E402
import slot_migrations  # noqa: E402
import upgrades  # noqa: E402
from grid import Grid  # noqa: E402
from rounds import EVENTS, Plan, Rounds  # noqa: E402

Scenario = Callable[[Grid], str | None]  # returns what happened, in a few words
CALM: list[Scenario] = [
    scenarios.config_set, scenarios.no_witnesses, scenarios.answers_anyway, scenarios.replica_dies,
    scenarios.stale_replica, scenarios.forced, scenarios.impatient, scenarios.forgotten,
    scenarios.empty_master,
    scenarios.redis_replica, scenarios.all_stop, scenarios.all_die, scenarios.all_lose_data, scenarios.waiting_read,
    scenarios.no_backups, history_test.checks,
    membership.last_copy_leaves, slot_migrations.waiting_ask]
# These wait for several failures to be noticed, so they get a shorter node timeout.
BRISK: list[Scenario] = [
    restarts.stranger, restarts.only_copy_stops, restarts.loading_replica,
    slot_migrations.unheard_claim, slot_migrations.outvoted_claim,
    slot_migrations.unheard_setslot, slot_migrations.outvoted_setslot,
    slot_migrations.open_source_dies, slot_migrations.open_source_stops,
    slot_migrations.open_target_dies, slot_migrations.open_target_stops,
    membership.migrating_replica, membership.seventh_node, membership.eighth_node, membership.two_leave,
    membership.other_backup_count]
UPGRADES: list[Scenario] = [upgrades.upgrade, upgrades.upgrade_no_log]
SCENARIOS = {scenario.__name__: scenario for scenario in CALM + BRISK + UPGRADES}
CRASH = "crash"
ROUNDS_OF_CLUSTER = 20
# A scenario knows which node is the master, so no node may fail only because the machine is busy.
CALM_TIMEOUT_MS, BRISK_TIMEOUT_MS = 2000, 1000
FAILED, LOSSES, NOT_LINEARIZABLE = "failed", "clusters with losses", "clusters with other wrong histories"


def outcome(asked: argparse.Namespace, play: str | Plan) -> collections.Counter[str]:
    """Runs a scenario, or the rounds of one cluster, and prints how it went."""
    if isinstance(play, str):
        name, timeout_ms = play, BRISK_TIMEOUT_MS if SCENARIOS[play] in BRISK else CALM_TIMEOUT_MS
    else:
        name, timeout_ms = f"seed-{play.seed}", asked.timeout
    grid = Grid(asked.binary, tempfile.mkdtemp(prefix=f"{name}-", dir=asked.folder), timeout_ms, asked.old_binary)
    counts: collections.Counter[str] = collections.Counter()
    started = time.monotonic()
    with grid.endings:
        try:
            if isinstance(play, str):
                note = SCENARIOS[play](grid)
            else:
                counts = Rounds(grid, play).play()
                note = in_words(counts)
            grid.stop()
        except Exception as error:  # also a fault of the test must leave the logs and the faults so far
            if not (asked.expect_losses and isinstance(error, (history.Loss, history.NotLinearizable))):
                report(grid, f"FAILED {play}\n{traceback.format_exc()}")
                return collections.Counter([FAILED])
            counts[LOSSES if isinstance(error, history.Loss) else NOT_LINEARIZABLE] += 1
            note = f"as expected, {error}"
    print(f"ok {play}, {time.monotonic() - started:.0f} s{f': {note}' if note else ''}", flush=True)
    shutil.rmtree(grid.folder, ignore_errors=True)
    return counts


def report(grid: Grid, failure: str) -> None:
    text = f"{failure}{grid.describe()}\nThe logs and this report are in {grid.folder}\n"
    with open(os.path.join(grid.folder, "report"), "w", encoding="utf-8") as file:
        file.write(text)
    print(text, end="", flush=True)


def in_words(counts: collections.Counter[str]) -> str:
    return ", ".join(f"{count} {what}" for what, count in sorted(counts.items()))


def arguments() -> argparse.Namespace:
    listed = "".join(f"\n  {name:<20}{scenario.__doc__}" for name, scenario in SCENARIOS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog="scenarios beside crash:" + listed,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="*", help="all without it; only crash with --backup-count or --moves")
    parser.add_argument("--binary", default="build/cobnut")
    parser.add_argument("--old-binary", default="", metavar="PATH", help="an earlier release, for the upgrades")
    parser.add_argument("--jobs", type=int, default=4, help="clusters at once; they mostly wait")
    parser.add_argument("--rounds", type=int, default=100, help=f"of crash; a cluster gets {ROUNDS_OF_CLUSTER}")
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000), help="of the first cluster")
    parser.add_argument("--timeout", type=int, default=500, metavar="MS", help="cluster-node-timeout of crash")
    parser.add_argument("--backup-count", type=int, choices=range(3), help="in place of that of each shape")
    parser.add_argument("--expect-losses", action="store_true", help="passes only if acknowledged writes are lost")
    parser.add_argument("--moves", action="store_true", help="CLUSTER MIGRATESLOTS moves slots in every round")
    parser.add_argument("--without", action="append", default=[], choices=EVENTS,
                        help="leaves this out of the rounds; may be repeated")
    asked = parser.parse_args()
    if unknown := set(asked.scenarios) - {CRASH, *SCENARIOS}:
        parser.error(f"there is no scenario {', '.join(unknown)}; --help lists them")
    if min(asked.jobs, asked.rounds, asked.timeout) < 1:
        parser.error("--jobs, --rounds and --timeout must be above 0")
    asked.scenarios = asked.scenarios or [CRASH, *(SCENARIOS if asked.backup_count is None and not asked.moves else [])]
    asked.binary = os.path.abspath(os.environ.get("COBNUT_TEST_BINARY", asked.binary))
    asked.old_binary = asked.old_binary and os.path.abspath(asked.old_binary)
    if asked.moves and "migrateslots" in asked.without:
        parser.error("--moves contradicts --without migrateslots")
    return asked


def main() -> int:
    asked = arguments()
    asked.folder = tempfile.mkdtemp(prefix="cobnut-backups-")
    firsts = range(0, asked.rounds if CRASH in asked.scenarios else 0, ROUNDS_OF_CLUSTER)
    plays: list[str | Plan] = [Plan(seed, min(ROUNDS_OF_CLUSTER, asked.rounds - first), asked.backup_count, asked.moves,
                                    frozenset(asked.without)) for seed, first in enumerate(firsts, asked.seed)]
    for name in asked.scenarios:
        if SCENARIOS.get(name) in UPGRADES and not asked.old_binary:
            print(f"skipped {name}: it needs --old-binary")
        elif name != CRASH:
            plays.append(name)
    with multiprocessing.Pool(asked.jobs, maxtasksperchild=1) as pool:
        counts = sum(pool.imap_unordered(functools.partial(outcome, asked), plays), collections.Counter[str]())
    failed = counts.pop(FAILED, 0)
    print(f"{len(plays) - failed} of {len(plays)} passed{f': {in_words(counts)}' if counts else ''}")
    with contextlib.suppress(OSError):  # the logs of failures stay
        os.rmdir(asked.folder)
    if asked.expect_losses and not counts[LOSSES]:
        print("FAILED: losses were expected, and none was found")
        return 1
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
