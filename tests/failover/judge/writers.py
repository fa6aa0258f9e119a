"""Clients that add unique numbers to a set, and note each acknowledgement."""
from __future__ import annotations

import contextlib
import itertools
import random
import threading
import time
from collections.abc import Container, Sequence

from tests.harness import resp, until
from tests.harness.backups.history import now
from tests.harness.failover_group import Member

from ..random_faults.clients import SENTINEL, Caller
from .machines import Machines

KEY = "numbers"
PAUSE_SECONDS, RUSH_PAUSE_SECONDS = 0.2, 0.001  # between two writes of a client, on average
RESIDENT_SECONDS, VISITOR_SECONDS = 12.0, 0.5  # how long each waits for a reply
VISITORS = 2


def caller_at(group: Machines, members: Sequence[Member], way: str, patience: float) -> Caller:
    caller = Caller(group, way, patience)
    caller.seeds = members
    return caller


class Writers:
    """Each member has a *resident* for each way, which keeps its connection until it gets an error.

    So residents get what a replaced master still acknowledges. A *visitor* asks the Sentinel port of a healthy member
    anew for each write. So visitors show when the group serves again.
    """

    def __init__(self, group: Machines, healthy: Sequence[Member]) -> None:
        self.numbers = itertools.count()
        self.acknowledged: list[int] = []
        self.visits: list[tuple[float, int]] = []  # the time of each acknowledgement to a visitor, and its number
        self.rush_ends = 0.0
        self.stopped = threading.Event()
        group.endings.callback(self.stopped.set)
        residents = [caller_at(group, [member], way, RESIDENT_SECONDS)
                     for member in group.members for way in group.ways]
        visitors = [caller_at(group, healthy, SENTINEL, VISITOR_SECONDS) for _ in range(VISITORS)]
        self.threads = [threading.Thread(target=self.work, args=[caller, caller in visitors], daemon=True)
                        for caller in residents + visitors]
        for thread in self.threads:
            thread.start()
        until("the clients write", lambda: len(self.visits) > 2 * VISITORS)

    def rush(self) -> None:
        """The load is light, so that many rounds can run at once. But writes are in flight just after this call."""
        self.rush_ends = now() + 3 * PAUSE_SECONDS
        time.sleep(2 * PAUSE_SECONDS)

    def pause(self, is_visitor: bool) -> float:
        return RUSH_PAUSE_SECONDS if now() < self.rush_ends and not is_visitor else PAUSE_SECONDS

    def work(self, caller: Caller, is_visitor: bool) -> None:
        with contextlib.closing(caller):
            while not self.stopped.wait(random.uniform(0, 2 * self.pause(is_visitor))):
                number = next(self.numbers)
                if not self.write(caller, number) and is_visitor:
                    self.visits.append((now(), number))
                if is_visitor:
                    caller.close()

    def write(self, caller: Caller, number: int) -> str:
        """Returns the error, which is empty if the write is acknowledged."""
        reply = caller.send([["SADD", KEY, number]])
        if resp.is_error(reply):
            return str(reply)
        assert reply == 1, reply
        self.acknowledged.append(number)
        return ""

    def lost_at(self, caller: Caller) -> set[int] | None:
        """The acknowledged numbers that this caller does not find. None: it cannot read now."""
        assert self.stopped.is_set() or all(thread.is_alive() for thread in self.threads), "a client has ended"
        acknowledged = set(self.acknowledged)
        reply = caller.send([["SMEMBERS", KEY]])
        return None if resp.is_error(reply) else acknowledged - set(map(int, reply))

    def longest_gap(self, began: float, ended: float, lost: Container[int] = ()) -> float:
        """The longest time between these two in which no visitor has made a write that lasts."""
        times = sorted(at for at, number in self.visits if began < at < ended and number not in lost)
        return max(later - earlier for earlier, later in itertools.pairwise([began, *times, ended]))
