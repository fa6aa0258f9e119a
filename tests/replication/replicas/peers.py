"""The servers of a round: Cobnut, Redis or Valkey, each behind a relay, and which of them follows which."""
from __future__ import annotations

from collections.abc import Sequence
from typing import IO

from tests.harness import HOST, Relay, Server, resp, until
from tests.harness.relay import Pipe


class Peer(Server):
    """Other servers reach it through its relay; clients of the test do not.

    What it sends through the relay goes into files beside its log, one for each link: `name.sent.1` and so on.
    """

    def __init__(self, program: str, flags: Sequence[str], name: str, parent: str) -> None:
        super().__init__(program, flags, name=name, parent=parent)
        self.master: Peer | None = None
        self.records: dict[int, IO[bytes]] = {}  # by the numbers of the links
        self.relay = Relay()
        self.relay.watchers.append(self.record)
        self.relay_port = self.relay.listen(self.port)

    def record(self, pipe: Pipe, data: bytes) -> None:
        if pipe.is_from_caller:
            return
        if (number := pipe.link.number) not in self.records:
            self.records[number] = open(f"{self.folder}.sent.{number}", "wb", buffering=0)
        self.records[number].write(data)

    def words(self) -> list[str]:
        words = [*super().words(), "--replica-announce-ip", HOST, "--replica-announce-port", str(self.relay_port)]
        return words + (["--replicaof", f"{HOST} {self.master.relay_port}"] if self.master else [])

    def follow(self, master: "Peer | None") -> None:
        def is_accepted() -> bool:
            reply = self.ask("REPLICAOF", *([HOST, master.relay_port] if master else ["NO", "ONE"]))
            # The commands of a real server may fail here, or be doubtful. The comparison judges the data.
            if self.master and not self.master.is_cobnut and resp.is_error(reply) and "FORCE" in reply:
                reply = self.ask("REPLICAOF", "NO", "ONE", "FORCE")
            is_loading = resp.is_error(reply, "LOADING")
            assert is_loading or isinstance(reply, resp.Simple), f"REPLICAOF at {self.name}: {reply!r}"
            return not is_loading

        until(f"{self.name} has loaded its data", is_accepted)
        self.master = master

    def close(self) -> None:
        super().close()
        self.relay.close()
        for file in self.records.values():
            file.close()
