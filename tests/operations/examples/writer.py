"""An application that writes throughout a procedure, and knows which writes were acknowledged."""
from __future__ import annotations

import contextlib
import itertools
import threading
from collections.abc import Callable

from tests.harness import Client, Fixture, Server, until

PAUSE_SECONDS = 0.003


class Writer:
    """It keeps its connection until a write fails. Then it asks `locate` for the master's port."""

    def __init__(self, fixture: Fixture, locate: Callable[[], int], password: str = "") -> None:
        self.locate, self.password = locate, password
        self.acknowledged: list[bytes] = []
        self.last_port = 0
        self.ends = threading.Event()
        thread = threading.Thread(target=self.write)
        thread.start()
        fixture.endings.callback(thread.join)
        fixture.endings.callback(self.ends.set)

    def write(self) -> None:
        members = (b"%d" % number for number in itertools.count())
        while not self.ends.wait(10 * PAUSE_SECONDS):
            with contextlib.suppress(OSError), Client(self.locate()) as client:
                if self.password:
                    client.call("AUTH", self.password)
                while not self.ends.wait(PAUSE_SECONDS) and client.call("SADD", "all", member := next(members)) == 1:
                    self.acknowledged.append(member)
                    self.last_port = client.port

    def check(self, master: Server, port: int = 0) -> None:
        """The application writes to this server, or to `port` in front of it. It has all acknowledged writes."""
        count = len(self.acknowledged)
        until(f"the application writes to {master.name}",
              lambda: len(self.acknowledged) > count + 10 and self.last_port == (port or master.port))
        acknowledged = set(self.acknowledged)
        lost = acknowledged - set(master.ask("SMEMBERS", "all"))
        assert not lost, f"{master.name} lacks {len(lost)} of {len(acknowledged)} acknowledged writes"
