"""What comes before a fault: replicas lag, pause or have slow links, and large values are under way."""
from __future__ import annotations

import contextlib
import random
import threading
import time
from collections.abc import Sequence

from tests.harness import WAIT_SECONDS, resp
from tests.harness.failover_group import Member

from ..random_faults.clients import SENTINEL
from .machines import Machines
from .writers import KEY, Writers, caller_at

NONE, LAG, PAUSE, SLOW_LINK, LARGE_VALUE = KINDS = ["no lag", "a lag", "a pause", "a slow link", "a large value"]
RATES = ["1mbit", "8mbit", "50mbit"]
LARGE_MEGABYTES = [1, 8, 32]


class Lags(contextlib.ExitStack):
    """They last until `close()`."""

    def __init__(self, group: Machines, writers: Writers, chance: random.Random) -> None:
        super().__init__()
        self.group, self.writers, self.chance = group, writers, chance

    def play(self, kind: str, master: Member, replicas: Sequence[Member]) -> None:
        """Returns after up to two node timeouts. A large value may still be on its way then."""
        if kind == NONE:
            return
        seconds = self.chance.uniform(0, 0.5 if kind == LARGE_VALUE else 2 * self.group.timeout_ms / 1000)
        for replica in replicas if kind != LARGE_VALUE else []:
            if kind == LAG:
                self.hold_back(master, replica)
            else:
                (self.pause if kind == PAUSE else self.slow_down)(replica)
            time.sleep(step := self.chance.uniform(0, seconds / 3))
            seconds -= step
        if kind in (SLOW_LINK, LARGE_VALUE):
            self.send_large_value(master, self.chance.choice(LARGE_MEGABYTES))
        time.sleep(seconds)

    def hold_back(self, master: Member, replica: Member) -> None:
        self.group.note(f"replication to {replica.name} stands still")
        self.enter_context(self.group.hub.filtering(f"-s {master.host} -d {replica.host} -p tcp --sport {port} -j DROP"
                                                    for port in self.group.client_ports(master)))

    def pause(self, replica: Member) -> None:
        self.group.note(f"{replica.name} pauses")
        replica.pause()
        self.callback(replica.resume)

    def slow_down(self, replica: Member) -> None:
        self.group.hub.limit_rate(replica.host, rate := self.chance.choice(RATES))
        self.group.note(f"the link to {replica.name} has {rate}")
        self.callback(self.group.hub.lift_rate, replica.host)

    def send_large_value(self, master: Member, megabytes: int) -> None:
        """A number is added in the same transaction, so a loss of the value shows."""
        def send() -> None:
            number = next(self.writers.numbers)
            with contextlib.closing(caller_at(self.group, [master], SENTINEL, WAIT_SECONDS)) as caller:
                reply = caller.transact([(0, ["SET", "large", value]), (0, ["SADD", KEY, number])])
            if not resp.is_error(reply):
                self.writers.acknowledged.append(number)
            self.group.note(f"the large value gets {reply}")

        value = self.chance.randbytes(1 << 20) * megabytes
        self.group.note(f"a client sends {megabytes} MB")
        threading.Thread(target=send, daemon=True).start()
