"""Overlapping writes, for which one replica answers while the other gets its changes in larger pieces."""
from __future__ import annotations

import contextlib
import os
from collections.abc import Sequence
from unittest import SkipTest

from tests.harness import Client, until
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import long, sanitized

from .upgrades import make_master

CLIENTS, ROUNDS = 4, 100
BURST = CLIENTS * ROUNDS


def write_burst(master: Member, *last: object) -> list[object]:
    """Each client sends its next write when it has its reply. Returns the replies to the last request, if any."""
    with contextlib.ExitStack() as stack:
        clients: list[Client] = [stack.enter_context(master.connect()) for _ in range(CLIENTS)]
        for client in clients:
            client.send_requests([("INCR", "writes")])
        for client in clients * (ROUNDS - 1):
            assert isinstance(reply := client.read(), int), reply
            client.send_requests([("INCR", "writes")])
        for client in clients:
            assert isinstance(reply := client.read(), int), reply
        replies = [client.call(*last) for client in clients if last]
    return replies


def await_writes(replicas: Sequence[Member], count: int) -> None:
    for replica in replicas:
        until("the replica has all writes", lambda: replica.ask("GET", "writes") == b"%d" % count)


def write_with_a_spare(master: Member) -> int:
    """Writes bursts until a replica has been a spare in one. Returns the count of all writes so far."""
    def has_used_a_spare() -> bool:
        write_burst(master)
        return master.info("stats")["cobnut_spare_batches"] != before

    before = master.info("stats")["cobnut_spare_batches"]
    until("a replica has been a spare", has_used_a_spare)
    return int(master.ask("GET", "writes"))


@sanitized
def test_spare_gets_all(group: Group) -> None:
    """both replicas get the end of a burst, WAIT counts both, and either can stand still"""
    group.form(timeout_ms=PATIENT_MS)
    master, replicas = group.master(), group.replicas()
    assert write_burst(master, "WAIT", 2, 0) == [2] * CLIENTS
    for stalled in replicas:
        write_with_a_spare(master)
        stalled.pause()
        write_burst(master)
        stalled.resume()
        group.await_whole()
    await_writes(replicas, write_with_a_spare(master))


def test_spare_with_many_threads(group: Group) -> None:
    """a spare also gets the writes of 64 threads"""
    group.form(flags=["--threads", 64], timeout_ms=PATIENT_MS)
    await_writes(group.replicas(), write_with_a_spare(group.master()))


@long
def test_spare_of_the_last_release(group: Group) -> None:
    """the replicas of a half upgraded group get all writes, also as spares"""
    if not group.old_binary:
        raise SkipTest("it needs --old-binary")
    members = group.prepare(timeout_ms=PATIENT_MS)
    for member in members[1:]:
        member.program = os.path.abspath(group.old_binary)
    for member in members:
        member.start()
    make_master(group, members[0])
    await_writes(members[1:], write_with_a_spare(members[0]))


@long
def test_kill_after_burst(group: Group) -> None:
    """a killed master's successor has each write, also if only one replica has got the last ones"""
    group.form(timeout_ms=3000)
    for _ in range(3):
        master = group.await_whole()
        writes = write_with_a_spare(master) + BURST
        write_burst(master)
        master.kill()
        assert group.ask("GET", "writes") == b"%d" % writes
        master.start()
