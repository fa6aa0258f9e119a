"""Scenarios in which a node has data from an earlier time, or from another group. They must win it no slot."""
from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
from collections.abc import Iterator
from unittest import SkipTest

from tests.harness import HOST, until, within
from tests.harness.backups import network
from tests.harness.backups.grid import Grid, Shape
from tests.harness.backups.resharding import begin_migration
from tests.harness.cluster import Node
from tests.harness.marks import long
from tests.harness.migrations.moves import is_idle, moves_of

from .scenarios import QUIET_SECONDS, SLOT, read, write

BACKED_TARGET = Shape(2, [1], 1)  # without witnesses the replica cannot be dropped


def await_owner(grid: Grid, owner: Node) -> None:
    until(f"{owner.name} has the slot", lambda: all(map(is_idle, grid.present())) and grid.owner_of(SLOT) is owner)
    grid.settle()


def move(grid: Grid, source: Node, target: Node) -> None:
    assert (reply := begin_migration(SLOT, source, target)) == b"OK", reply
    await_owner(grid, target)


@contextlib.contextmanager
def slot_taken(grid: Grid, source: Node, target: Node, replica: Node) -> Iterator[None]:
    """The data of the target and of its replica say that the slot is taken. The target has not claimed it yet."""
    def has_record() -> bool:
        files = pathlib.Path(replica.folder).glob("log/*.log")
        return any(f"taken {source.id}".encode() in file.read_bytes() for file in files)

    write(source, "old")
    with grid.network.holding({network.Way(replica.name, target.name, network.DATA)}):
        assert (reply := begin_migration(SLOT, source, target)) == b"OK", reply
        until("the replica has logged the grant", has_record)
        yield


def restore(node: Node, snapshot_of: Node | None) -> None:
    """As the manual says. Without a snapshot the node loses its log."""
    shutil.rmtree(log := os.path.join(node.folder, "log"))
    if snapshot_of is not None:
        shutil.copytree(os.path.join(snapshot_of.folder, "backups", "monday"), log)


def check_stays(grid: Grid, owner: Node) -> None:
    grid.settle()
    assert not within(QUIET_SECONDS, lambda: grid.owner_of(SLOT) is not owner), "the slot has another owner"
    assert read(owner) == b"new"


def snapshot_before_move(grid: Grid) -> None:
    """a master that restores a log snapshot does not claim a slot that has moved away since, also at its next start"""
    first, second = grid.build(Shape(2, [], 0))
    write(first, "old")
    move(grid, first, second)
    second.order("BACKUP", "monday")
    move(grid, second, first)
    write(first, "new")
    grid.shut_down(second)
    restore(second, second)
    grid.revive(second)
    check_stays(grid, first)
    grid.kill(second)
    grid.revive(second)
    check_stays(grid, first)


@long
def snapshot_during_move(grid: Grid) -> None:
    """a group with backups that restores a snapshot taken amid a migration does not claim the slot that has left"""
    source, target, replica = grid.build(BACKED_TARGET)
    with slot_taken(grid, source, target, replica):
        target.order("BACKUP", "monday")
    await_owner(grid, target)
    move(grid, target, source)
    write(source, "new")
    for node, snapshot_of in ((target, target), (replica, None)):
        grid.kill(node)
        restore(node, snapshot_of)
    for node in (target, replica):
        grid.revive(node)
    grid.await_whole()
    check_stays(grid, source)


@long
def snapshot_at_backup(grid: Grid) -> None:
    """a copy that restores a log snapshot counts as empty, so it is not elected without the newer writes"""
    master, _, _, replica = grid.build(Shape(3, [0], 1))
    write(master, "old")
    replica.order("BACKUP", "monday")
    write(master, "new")
    for node in (master, replica):
        grid.kill(node)
    restore(replica, replica)
    grid.revive(replica)
    until("the replica misses its master", lambda: "fail" in replica.table()[master.id].flags)
    assert not within(grid.timeout, replica.is_master), "the replica was elected with old data"
    grid.revive(master)
    grid.await_whole()
    check_stays(grid, master)


def add_again(grid: Grid, node: Node, owner: Node) -> None:
    """It has its old data, but a new id and a new group."""
    for other in grid.present():
        other.order("CLUSTER", "FORGET", node.id)
    await_owner(grid, owner)
    write(owner, "new")
    os.remove(os.path.join(node.folder, "nodes.conf"))
    del node.id
    node.flags += ["--appendfsync", "everysec"]  # so that no record waits for a first sync
    grid.revive(node)
    for other in grid.present():
        node.order("CLUSTER", "MEET", HOST, other.port)
    check_stays(grid, owner)


def record_of_other_group(grid: Grid) -> None:
    """a replica that starts without its nodes.conf does not claim the slot of its former group's migration"""
    source, target, replica = grid.build(BACKED_TARGET)
    with slot_taken(grid, source, target, replica):
        grid.shut_down(replica)
    add_again(grid, replica, target)


@long
def record_of_old_release(grid: Grid) -> None:
    """a target finishes the migration that an earlier release has recorded, and a former replica does not"""
    if not grid.old_program:
        raise SkipTest("it needs --old-binary")
    grid.programs = [grid.old_program]
    source, target, replica = grid.build(BACKED_TARGET)
    with slot_taken(grid, source, target, replica):
        for node in (target, replica):
            grid.kill(node)
            node.program = grid.binary
    grid.revive(target)
    add_again(grid, replica, target)
    assert moves_of(source)[0][b"state"] == b"success"
