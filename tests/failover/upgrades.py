"""A group passes from --old-binary to this server, by the steps of "Planned changes" in docs/cluster/failover.md."""
from __future__ import annotations

import contextlib
import itertools
import os
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from unittest import SkipTest

from tests.harness import WAIT_SECONDS, resp, until
from tests.harness.failover_group import BRISK_MS, PATIENT_MS, REFUSALS, Group, Member

from .planned import LONG_WAITS

KEY = "numbers"


def add_numbers(members: list[Member], acknowledged: list[int], stops: threading.Event) -> None:
    """Adds 1, 2, 3 and so on to a set. After a failure it skips that number, and uses the next master-port."""
    numbers, entrances = itertools.count(1), itertools.cycle(members)
    while not stops.wait(0.02):
        with contextlib.suppress(OSError), next(entrances).connect_master_port(WAIT_SECONDS) as client:
            while not stops.is_set():
                number = next(numbers)
                if resp.is_error(reply := client.call("SADD", KEY, number), *REFUSALS):
                    break
                assert reply == 1, reply
                acknowledged.append(number)


@contextlib.contextmanager
def writing(group: Group) -> Iterator[Callable[[], None]]:
    """A client writes during the block. The function waits for more of its writes, and checks that none is lost."""
    acknowledged: list[int] = []
    stops = threading.Event()

    def check_writes() -> None:
        wanted = len(acknowledged) + 20
        until("the client writes", lambda: len(acknowledged) >= wanted or run.done())
        if run.done():
            run.result()
        expected = set(acknowledged)
        lost = expected - {int(number) for number in group.ask("SMEMBERS", KEY)}
        assert not lost, f"{len(lost)} acknowledged writes are lost, the first is {min(lost)}"

    with ThreadPoolExecutor(1) as pool:
        run = pool.submit(add_numbers, list(group.members), acknowledged, stops)
        try:
            yield check_writes
        finally:
            stops.set()
    run.result()


def await_redundancy(group: Group) -> None:
    until("the group can lose a member", lambda: group.await_whole().glance().get("failover_can_lose_one") == "1")


def make_master(group: Group, member: Member) -> None:
    if (master := group.await_whole()) is not member:
        group.order_failover(master, "TO", member.host, member.port)
        until(f"{member.name} is the master", lambda: group.master() is member)


def upgrade(group: Group, member: Member) -> None:
    await_redundancy(group)
    member.terminate()
    member.program = os.path.abspath(group.binary)
    member.start()
    group.await_whole()


def set_node_timeout(group: Group, timeout_ms: int) -> None:
    """It asks again if a member closes its clients meanwhile, because the master changes."""
    def is_set() -> bool:
        with contextlib.suppress(ConnectionError):
            for member in group.present():
                member.configure("cluster-node-timeout", timeout_ms)
            return True
        return False

    until(f"cluster-node-timeout is {timeout_ms}", is_set)


def elect_briskly(group: Group) -> None:
    """A lease that has lapsed meanwhile returns after a quarter of the timeout, so that rises again in two steps."""
    set_node_timeout(group, BRISK_MS)
    group.master()
    set_node_timeout(group, 10 * BRISK_MS)
    group.ask("GET", KEY + ":absent")
    set_node_timeout(group, PATIENT_MS)


def kill_as_master(group: Group, member: Member, check_writes: Callable[[], None]) -> None:
    """The others elect a master without it. The timeout is short only for that, so no other master is replaced."""
    make_master(group, member)
    assert group.kill_master() is member
    elect_briskly(group)
    check_writes()
    member.start()
    group.await_whole()


def test_upgrade(group: Group) -> None:
    """members of --old-binary are upgraded in turn, old and new masters are killed in between, and no write is lost"""
    group.share_no_settings()
    if not group.old_binary:
        raise SkipTest("it needs --old-binary")
    first, second, last = group.prepare(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    for member in group.members:
        member.program = os.path.abspath(group.old_binary)
        member.start()
    make_master(group, second)
    with writing(group) as check_writes:
        check_writes()
        upgrade(group, first)  # a replica
        kill_as_master(group, last, check_writes)
        kill_as_master(group, first, check_writes)  # Only an old member can follow it.

        make_master(group, second)
        upgrade(group, second)  # An old master hands over when it stops.
        kill_as_master(group, second, check_writes)
        kill_as_master(group, last, check_writes)  # Only a new member can follow it.

        upgrade(group, last)
        check_writes()
