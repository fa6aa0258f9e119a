"""A failover group whose members each have a network namespace, and all use the same ports."""
from __future__ import annotations

import contextlib
from collections.abc import Iterable, Sequence

from tests.harness import Client, until
from tests.harness.backups import history
from tests.harness.backups.network import BUS, DATA, Way
from tests.harness.client import TIMEOUT_SECONDS
from tests.harness.failover_group import Group, Member
from tests.harness.namespaces import Hub

PORT = 6379
# How the packets from a sender to a receiver fare. Each rule of iptables gets the ports of one kind.
DROPPED, MUTED, UNANSWERED, RESET = "dropped", "muted", "unanswered", "reset"
RULES = {DROPPED: ["--dport {} -j DROP", "--sport {} -j DROP"],
         # Acknowledgements pass, so data still flow in the other direction.
         MUTED: ["--dport {} --tcp-flags PSH PSH -j DROP", "--sport {} --tcp-flags PSH PSH -j DROP"],
         # These two hit only the connections that the sender opens.
         UNANSWERED: ["--dport {} -j DROP"],
         RESET: ["--dport {} -j REJECT --reject-with tcp-reset"]}


class Host(Member):
    def has_address(self, address: str) -> bool:
        return address == self.address

    def ports(self, kind: str) -> Sequence[int]:
        return {BUS: [self.bus_port], DATA: [self.port, self.master_port]}[kind]

    def connect_sentinel(self, timeout: float = TIMEOUT_SECONDS) -> Client:
        return self.open(self.sentinel_port, timeout)

    def await_listening(self) -> None:
        self.connect().close()


class Hosts(Group):
    """The test's own clients reach every member at all times, so they also meet a master that is cut off."""

    member_type = Host

    def __init__(self, binary: str, folder: str, timeout_ms: int) -> None:
        super().__init__(binary, folder)
        self.hub = self.endings.enter_context(contextlib.closing(Hub()))
        self.password, self.timeout_ms = "secret", timeout_ms
        self.flags += ["--sentinel-requirepass", self.password]
        self.events: list[str] = []

    def free_port(self, count: int = 1) -> int:
        return PORT

    def create(self, flags: Sequence[object] = ()) -> Member:
        member = super().create(flags)
        member.host, member.wrapper = self.hub.attach()
        member.set_flag("bind", member.host)
        return member

    def filtering(self, cut: Iterable[Way], fate: str) -> contextlib.AbstractContextManager[None]:
        hosts = {member.name: member for member in self.members if isinstance(member, Host)}
        return self.hub.filtering(
            f"-s {hosts[way.sender].host} -d {hosts[way.receiver].host} -p tcp {rule.format(port)}"
            for way in cut for port in hosts[way.receiver].ports(way.kind) for rule in RULES[fate])

    def note(self, event: str) -> None:
        self.events.append(f"{history.clock(history.now())} {event}")

    def await_safety(self) -> Member:
        """Like `await_whole`, and the master says that any member may fail now."""
        master = self.await_whole()

        def is_safe() -> bool:
            nonlocal master
            master = self.await_whole()
            return master.glance().get("failover_can_lose_one") == "1"

        until("the group can lose a member", is_safe)
        return master

    def describe(self) -> str:
        return "\n".join([super().describe(), "--- what the test did", *self.events])
