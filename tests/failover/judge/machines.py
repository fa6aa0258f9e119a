"""A group in network namespaces whose members can also have names, TLS, and disks that fail.

It starts from the three lines of the manual. Further options only open the ports by which the judge asks.
"""
from __future__ import annotations

import contextlib
import http.client
import os
import time
from collections.abc import Callable, Iterable, Sequence

from tests.harness.certificates import Authority
from tests.harness.failover_group import GLANCE_SECONDS, Member
from tests.harness.name_server import NameServer
from tests.harness.preload import Disk, disk_switch
from tests.harness.small_disk import SmallDisk

from ..names import name_of, publish
from ..random_faults.clients import MASTER_PORT, SENTINEL
from ..random_faults.hosts import Host, Hosts

TIMEOUT_MS = 3000  # the default of a group
POLL_SECONDS = 0.2
HTTP_PORT, TLS_PORT = 9121, 6479
SMALL_DISK_BYTES, MIN_FREE_BYTES = 192 << 20, 8 << 20


class Machine(Host):
    has_three_lines = True

    def __str__(self) -> str:
        return self.name

    def has_address(self, address: str) -> bool:
        return address.rpartition(":")[0] in (self.host, name_of(self))


class Machines(Hosts):
    """Call `prepare`, then any of the `use_` methods, and then `launch`."""

    member_type = Machine
    ways = [MASTER_PORT, SENTINEL]  # by which a client finds the master

    def __init__(self, binary: str, folder: str) -> None:
        super().__init__(binary, folder, TIMEOUT_MS)
        self.flags = ["--threads", 2, "--sentinel-requirepass", self.password]
        self.dns = NameServer()
        self.has_names = self.has_tls = False
        self.disks: dict[Member, Disk] = {}
        self.small_disks: dict[Member, SmallDisk] = {}

    def create(self, flags: Sequence[object] = ()) -> Member:
        member = super().create()
        member.flags = [str(word) for word in (
            "--cluster-node-timeout", self.timeout_ms, "--sentinel-port", member.sentinel_port, *self.flags, *flags)]
        return member

    def list_peers(self, members: Iterable[Member]) -> None:
        """`launch` writes the list."""
        self.members = list(members)

    def use_names(self) -> None:
        self.endings.enter_context(self.dns.running(self.folder, self.hub))
        publish(self.dns, self.members)
        self.has_names = True

    def use_tls(self) -> None:
        """The members use it among themselves. The test's clients stay plain."""
        flags = Authority(os.path.join(self.folder, "authority")).server_flags()
        for member in self.members:
            member.flags += [*flags, "--tls-port", str(TLS_PORT), "--failover-plain-clients", "yes"]
        self.has_tls = True

    def use_faulty_disks(self) -> None:
        for member in self.members:
            os.mkdir(folder := f"{member.folder}.disk")
            self.disks[member] = Disk(disk_switch(f"{folder}/fault"))
            member.environment |= self.disks[member].switch.environment

    def use_small_disks(self) -> None:
        for member in self.members:
            self.small_disks[member] = self.endings.enter_context(SmallDisk(member.folder).mounted(SMALL_DISK_BYTES))

    def use_option(self, option: str, value: object) -> None:
        for member in self.members:
            member.set_flag(option, value)

    def listed_host(self, member: Member) -> str:
        return name_of(member) if self.has_names else member.host

    def reached_at(self, address: str) -> Member:
        """A client remembers the last answer of DNS. So it misses only a member that has moved."""
        member = super().reached_at(address)
        if self.dns.records.get(address.rpartition(":")[0], [member.host]) != [member.host]:
            raise ConnectionError(f"{address} leads to an old address")
        return member

    def launch(self) -> None:
        port = f"{TLS_PORT}@{self.members[0].bus_port}" if self.has_tls else self.members[0].port
        self.write_three_lines(f"{self.listed_host(member)}:{port}" for member in self.members)
        self.use_option("http-port", HTTP_PORT)
        self.use_option("http-bind", "0.0.0.0")  # Only the hub reaches a member's namespace.
        if self.small_disks:
            self.use_option("min-free-disk", MIN_FREE_BYTES)
        for member in self.members:
            self.start(member)

    # -- one machine

    def start(self, member: Member) -> None:
        member.start()

    def kill(self, member: Member) -> None:
        member.kill()

    def freeze(self, member: Member) -> None:
        member.pause()

    def client_ports(self, member: Member) -> Sequence[int]:
        return [member.port, TLS_PORT]

    def election_port(self, member: Member) -> int:
        return member.bus_port

    def is_ready(self, member: Member) -> bool:
        """Asks as a load balancer does."""
        if member not in self.present():
            return False
        probe = http.client.HTTPConnection(member.host, HTTP_PORT, timeout=GLANCE_SECONDS)
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(probe):
            probe.request("GET", "/health/ready")
            return probe.getresponse().status == 200
        return False

    def await_master(self, find: Callable[[], Member | None], what: str) -> Member:
        """It asks less often, because each look opens a connection to every member."""
        def find_or_pause() -> Member | None:
            if not (found := find()):
                time.sleep(POLL_SECONDS)
            return found

        return super().await_master(find_or_pause, what)

    def change_master(self, successor: Member) -> None:
        """Asks for a planned change. The group may refuse it for now."""
        with contextlib.suppress(OSError):
            self.master().ask("FAILOVER", "TO", self.listed_host(successor),
                              TLS_PORT if self.has_tls else successor.port)
