"""Scenarios in which a cluster of an earlier release is upgraded node by node."""
import collections
import itertools
from unittest import SkipTest

from tests.harness import until
from tests.harness.backups.grid import Grid, Shape
from tests.harness.backups.resharding import KeyMigration, begin_migration
from tests.harness.cluster import Node
from tests.harness.marks import long

from .slot_migrations import fail_over
from .writers import Writers

THREE_PAIRS = Shape(3, [0, 1, 2], 1)
ATOMIC_SLOT, KEY_BY_KEY_SLOT, RESTING_SLOT = 0, 1, 2  # of the first group


def migrate(grid: Grid, slot: int, source: Node, target: Node) -> None:
    if slot == KEY_BY_KEY_SLOT:
        KeyMigration(grid, slot, source, target).run()
    else:
        assert (reply := begin_migration(slot, source, target)) == b"OK", f"MIGRATESLOTS at {source.name}: {reply!r}"
    until(f"all know that {target.name} has slot {slot}", lambda: grid.owner_of(slot) is target)
    grid.await_whole()


def upgrade_under_load(grid: Grid, disk: str) -> str:
    if not grid.old_program:
        raise SkipTest("it needs --old-binary")
    new_program, grid.programs = grid.programs[0], [grid.old_program]
    grid.build(THREE_PAIRS, disk)
    writers = Writers(grid, [ATOMIC_SLOT, KEY_BY_KEY_SLOT, RESTING_SLOT, *(one[0] for one in THREE_PAIRS.ranges()[1:])])
    first, second, third = grid.groups
    migrate(grid, RESTING_SLOT, first[0], second[0])
    upgraded: set[Node] = set()
    migrations: collections.Counter[str] = collections.Counter()
    # A master hands over when it stops. The first group fails back at once, so that a new master has an old replica.
    for node in [first[0], second[1], first[1], third[0], second[0], third[1]]:
        grid.note(f"{node.name} is upgraded")
        grid.shut_down(node)
        node.program = new_program
        upgraded.add(node)
        grid.revive(node)
        grid.await_whole()
        if len(upgraded) == 1:
            fail_over(next(other for other in first if other is not node), node)
            grid.await_whole()
        for slot in (ATOMIC_SLOT, KEY_BY_KEY_SLOT):
            for source, target in itertools.pairwise(group[0] for group in (first, second, third, first)):
                migrate(grid, slot, source, target)
                migrations[" to ".join("new" if end in upgraded else "old" for end in (source, target))] += 1
        writers.await_writes()
        writers.check()
    assert migrations["old to new"] and migrations["new to old"], migrations
    grid.kill(second[0])
    writers.await_writes()
    writers.check()
    return "migrations: " + ", ".join(f"{count} {what}" for what, count in sorted(migrations.items()))


@long
def upgrade(grid: Grid) -> str:
    """the nodes of --old-binary restart with --binary, under load; slots migrate between old and new nodes"""
    return upgrade_under_load(grid, "everysec")


@long
def upgrade_no_log(grid: Grid) -> str:
    """nodes without a data log restart from --old-binary to --binary under load, and migrate slots"""
    return upgrade_under_load(grid, "none")
