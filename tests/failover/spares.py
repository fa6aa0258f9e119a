"""Overlapping writes, for which one replica answers while the other gets its changes in larger pieces."""
from __future__ import annotations

import contextlib

from tests.harness import Client, until
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import long, sanitized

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


@sanitized
def test_spare_gets_all(group: Group) -> None:
    """both replicas get the end of a burst, WAIT counts both, and either can stand still"""
    group.form(timeout_ms=PATIENT_MS)
    master, replicas = group.master(), group.replicas()
    assert write_burst(master, "WAIT", 2, 0) == [2] * CLIENTS
    for stalled in replicas:
        write_burst(master)
        stalled.pause()
        write_burst(master)
        stalled.resume()
        group.await_whole()
    write_burst(master)
    for replica in replicas:
        until("the replica has all writes", lambda: replica.ask("GET", "writes") == b"%d" % (6 * BURST))


@long
def test_kill_after_burst(group: Group) -> None:
    """a killed master's successor has each write, also if only one replica has got the last ones"""
    group.form(timeout_ms=3000)
    for bursts in range(1, 4):
        master = group.await_whole()
        write_burst(master)
        master.kill()
        assert group.ask("GET", "writes") == b"%d" % (bursts * BURST)
        master.start()
