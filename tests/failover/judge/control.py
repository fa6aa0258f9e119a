"""Valkey under Sentinel on the same machines, for comparison. Each machine runs a server and a Sentinel."""
from __future__ import annotations

import contextlib
from collections.abc import Sequence

from tests.harness import Server
from tests.harness.backups.network import BUS
from tests.harness.failover_group import GLANCE_SECONDS, MASTER_NAME, Member
from tests.harness.sentinel import FAILOVER_TIMEOUT_MS, QUORUM, write_file

from ..random_faults.clients import SENTINEL
from .machines import Machine, Machines


class ControlMachine(Machine):
    has_three_lines = False

    def start(self) -> None:
        self.set_flag("bind", self.host)
        super().start()

    def ports(self, kind: str) -> Sequence[int]:
        """The Sentinels' links take the place of the bus."""
        return [self.sentinel_port] if kind == BUS else [self.port]


class Control(Machines):
    member_type = ControlMachine
    ways = [SENTINEL]

    def __init__(self, binary: str, folder: str) -> None:
        super().__init__(binary, folder)
        self.sentinels: dict[Member, Server] = {}

    def create(self, flags: Sequence[object] = ()) -> Member:
        member = super().create()
        member.flags = []
        return member

    def launch(self) -> None:
        first = self.members[0]
        leader = f"{self.listed_host(first)} {first.port}"
        settings = {"monitor": f"{leader} {QUORUM}", "auth-pass": self.password,
                    "down-after-milliseconds": self.timeout_ms, "failover-timeout": FAILOVER_TIMEOUT_MS}
        for member in self.members:
            member.file = write_file(self, f"{member.name}.conf", "\n".join([
                f"requirepass {self.password}", f"masterauth {self.password}", "appendonly yes",
                "repl-diskless-sync-delay 0", f"replica-announce-ip {self.listed_host(member)}",
                "" if member is first else f"replicaof {leader}\n"]))
            name = f"sentinel-{member.name}"
            file = write_file(self, f"{name}.conf", "\n".join([
                f"requirepass {self.password}", "sentinel resolve-hostnames yes", "sentinel announce-hostnames yes",
                *(f"sentinel {key} {MASTER_NAME} {value}" for key, value in settings.items()), ""]))
            self.sentinels[member] = self.adopt(Server(self.binary, name=name, parent=self.folder,
                                                       port=member.sentinel_port, file=file))
            self.start(member)

    def start(self, member: Member) -> None:
        sentinel = self.sentinels[member]
        sentinel.wrapper, sentinel.flags = member.wrapper, ["--bind", member.host, "--sentinel"]
        member.start()
        sentinel.start()

    def kill(self, member: Member) -> None:
        member.kill()
        self.sentinels[member].kill()

    def freeze(self, member: Member) -> None:
        member.pause()
        self.sentinels[member].pause()

    def election_port(self, member: Member) -> int:
        return member.sentinel_port

    def rows_at(self, member: Member, *words: str) -> list[dict[bytes, bytes]]:
        """What its Sentinel replies. The list is empty if that does not answer now."""
        with contextlib.suppress(OSError), member.connect_sentinel(GLANCE_SECONDS) as client:
            return [dict(zip(row[::2], row[1::2])) for row in client.call("SENTINEL", *words)]
        return []

    def agreed_master(self, among: Sequence[Member] = ()) -> Member | None:
        among = among or self.present()
        named = [f"{row[b'ip'].decode()}:" for member in among for row in self.rows_at(member, "MASTERS")]
        return next((member for member in among if named and all(map(member.has_address, named))), None)

    def whole_master(self) -> Member | None:
        """The master, if both replicas follow it, and each Sentinel reaches all other processes."""
        master = self.agreed_master()
        links = [member.glance("replication").get("master_link_status") for member in self.members]
        flags = [row[b"flags"].removesuffix(b",master_down")  # a Sentinel's last vote outlasts the failover
                 for member in self.members
                 for words in (["MASTERS"], ["REPLICAS", MASTER_NAME], ["SENTINELS", MASTER_NAME])
                 for row in self.rows_at(member, *words) if row.get(b"master-link-status") != b"err"]
        wanted = [b"master", b"slave", b"slave", b"sentinel", b"sentinel"] * len(self.members)
        return master if links.count("up") == len(self.members) - 1 and flags == wanted else None

    def await_safety(self) -> Member:
        return self.await_whole()
