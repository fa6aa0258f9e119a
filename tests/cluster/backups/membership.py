"""Scenarios in which nodes join, leave, change their groups, or disagree about the number of backups."""
import os

from tests.harness import until
from tests.harness.backups.grid import Grid, Shape
from tests.harness.cluster import Node
from tests.harness.marks import long

from .scenarios import KEY, SLOT, WITNESSED_PAIR, fact, write
from .writers import Writers, value_of

SIX_NODES = Shape(3, [0, 1, 2], 1, has_seeds=True)
EIGHT_NODES = Shape(4, [0, 1, 2, 3], 1, has_seeds=True)


def last_copy_leaves(grid: Grid) -> None:
    """CLUSTER LEAVE at the replica of a master that has just died: it is elected, and leaves after a handover"""
    master, _, _, replica = grid.build(WITNESSED_PAIR, "none")
    write(master, "kept")
    grid.kill(master)
    replica.order("CLUSTER", "LEAVE")
    until(f"{replica.name} is a master", lambda: "myself,master" in replica.text("CLUSTER", "NODES"))
    assert len(replica.table()) > 1, "the last copy has left"
    assert value_of(grid, KEY) == b"kept"
    grid.revive(master)
    grid.await_departure(replica)
    assert value_of(grid, KEY) == b"kept"
    write(grid.owner_of(SLOT), "new")


@long
def migrating_replica(grid: Grid) -> None:
    """a master dies just when one of its two replicas migrates to another group: its group elects a successor"""
    grid.flags += ["--cluster-allow-replica-migration", "yes"]
    master, _, _, *replicas, other_replica = grid.build(Shape(3, [0, 0, 1], 1), "none")
    writers = Writers(grid, [SLOT])
    roster = fact(master, "roster")
    grid.kill(other_replica)
    until("a replica begins to migrate",
          lambda: fact(master, "roster") != roster or any(node.entry().master != master.id for node in replicas))
    grid.kill(master)
    until(f"a replica of {master.name} has taken over", lambda: any(map(Node.is_master, replicas)))
    writers.await_writes()
    for node in (master, other_replica):
        grid.revive(node)
    grid.await_rest()
    writers.check()


def load_on_all_groups(grid: Grid, shape: Shape) -> Writers:
    """The balance takes the first slots of a master, and a master that gives up its group gives the last ones too."""
    grid.build(shape, "none")
    return Writers(grid, [slots[0] for slots in shape.ranges()])


def join(grid: Grid) -> Node:
    node = grid.start_node()
    grid.give_seeds(node)
    return node


def await_backed_rest(grid: Grid, sizes: list[int]) -> None:
    """No slots may go to a master without a replica on the way there."""
    had_slots = {node for node in grid.present() if node.entry().slots}

    def has_sizes() -> bool:
        is_placed = grid.regroup()
        for master, *_ in grid.groups:
            assert master in had_slots or "," in fact(master, "roster"), f"{master.name} got slots without a backup"
        return is_placed and sorted(map(len, grid.groups)) == sizes

    until(f"the groups have {sizes} nodes", has_sizes)
    grid.await_rest()


def check_survives(grid: Grid, writers: Writers, victim: Node) -> None:
    grid.kill(victim)
    writers.await_writes()
    writers.check()


def seventh_node(grid: Grid) -> None:
    """a seventh node waits as a replica beside three pairs, so its death loses nothing"""
    writers = load_on_all_groups(grid, SIX_NODES)
    seventh = join(grid)
    await_backed_rest(grid, [2, 2, 3])
    check_survives(grid, writers, seventh)


@long
def eighth_node(grid: Grid) -> None:
    """an eighth node and a spare replica make a fourth pair, whose master may die"""
    writers = load_on_all_groups(grid, SIX_NODES)
    join(grid)
    await_backed_rest(grid, [2, 2, 3])
    masters = [group[0] for group in grid.groups]
    join(grid)
    await_backed_rest(grid, [2, 2, 2, 2])
    check_survives(grid, writers, next(group[0] for group in grid.groups if group[0] not in masters))


@long
def two_leave(grid: Grid) -> None:
    """the replicas of two of four pairs leave: the six nodes make three pairs"""
    writers = load_on_all_groups(grid, EIGHT_NODES)
    leavers = [group[1] for group in grid.groups[:2]]
    for node in leavers:
        node.order("CLUSTER", "LEAVE")
    for node in leavers:
        grid.absent.add(node)  # it forgets the others at a time of its own
    for node in leavers:
        grid.await_departure(node)
    grid.await_rest()
    assert [len(group) for group in grid.groups] == [2, 2, 2]
    check_survives(grid, writers, grid.owner_of(SLOT))


def other_backup_count(grid: Grid) -> None:
    """nodes that disagree about `backup-count` warn in their logs, and INFO counts them"""
    nodes = grid.build(WITNESSED_PAIR)
    log_sizes = {node: os.path.getsize(node.log_path) for node in nodes}

    def counts() -> list[int]:
        return [int(fact(node, "nodes_with_other_backup_count")) for node in nodes]

    def has_warned(node: Node) -> bool:
        with open(node.log_path, "rb") as log:
            log.seek(log_sizes[node])
            return any(b"backup-count" in line and b" warning " in line for line in log)

    assert counts() == [0, 0, 0, 0]
    nodes[-1].order("CONFIG", "SET", "backup-count", 0)
    until("each node counts those that differ from it", lambda: counts() == [1, 1, 1, 3])
    until("each node has warned", lambda: all(map(has_warned, nodes)))
    nodes[-1].order("CONFIG", "SET", "backup-count", 1)
    until("no node counts another", lambda: counts() == [0, 0, 0, 0])
