"""The servers to which the applications connect: a failover group, or for comparison Valkey under its Sentinels."""
from __future__ import annotations

import contextlib
import os
from collections.abc import Sequence

from tests.harness import HOST, until
from tests.harness.failover_group import MASTER_NAME, Group, Member
from tests.harness.namespaces import Hub
from tests.harness.needs import require
from tests.harness.nginx import PROGRAM as NGINX
from tests.harness.programs import spawn
from tests.harness.sentinel import FAILOVER_TIMEOUT_MS, QUORUM, write_file

PASSWORD = "secret"
STREAM_MODULE = "/usr/lib/nginx/modules/ngx_stream_module.so"
BALANCER = """
load_module {module};
daemon off;
master_process off;
pid nginx.pid;
events {{}}
stream {{
    upstream members {{ {servers} }}
    server {{ listen {address}; proxy_pass members; }}
}}
"""


class Deployment(Group):
    """Three members with a password. nginx balances connections over their master-ports."""

    routes = ["sentinel", "master-port"]
    is_judged = True  # whether libraries_events fails for a lost write or a stuck library
    hub: Hub | None = None

    def use_namespaces(self) -> None:
        """Each member that is deployed afterwards has a network namespace of its own."""
        self.hub = self.endings.enter_context(contextlib.closing(Hub()))

    def place(self, member: Member) -> Member:
        if self.hub:
            member.host, member.wrapper = self.hub.attach()
            member.set_flag("bind", member.host)
        return member

    def create(self, flags: Sequence[object] = ()) -> Member:
        return self.place(super().create(flags))

    def deploy(self, timeout_ms: int) -> None:
        self.form(3, password=PASSWORD, timeout_ms=timeout_ms)

    def start_balancer(self) -> str:
        """Returns its address. If a member refuses a connection, nginx tries the next one."""
        require(os.path.exists(NGINX) and os.path.exists(STREAM_MODULE), "nginx with its stream module")
        address = f"{HOST}:{self.free_port()}"
        servers = " ".join(f"server {HOST}:{member.master_port} max_fails=0;" for member in self.members)
        file = write_file(self, "nginx.conf", BALANCER.format(module=STREAM_MODULE, servers=servers, address=address))
        log = os.path.join(self.folder, "nginx.log")
        process = spawn([NGINX, "-p", self.folder, "-c", file, "-e", "stderr"], log, self.folder)
        self.endings.callback(process.wait)
        self.endings.callback(process.kill)
        until("nginx listens", lambda: os.path.exists(os.path.join(self.folder, "nginx.pid")))
        return address

    def open_route(self, route: str) -> dict[str, str]:
        """The environment variables that lead a program to the master."""
        if route == "master-port":
            return {"ADDRESSES": self.start_balancer(), "MASTER_NAME": "", "PASSWORD": PASSWORD}
        return self.sentinel_route(self.members)

    def sentinel_route(self, members: list[Member]) -> dict[str, str]:
        addresses = ",".join(f"{member.host}:{member.sentinel_port}" for member in members)
        return {"ADDRESSES": addresses, "MASTER_NAME": MASTER_NAME, "PASSWORD": PASSWORD}

    def await_safety(self) -> Member:
        """Returns the master, when the group is whole and can lose any member."""
        until("the group can lose a member", lambda: self.await_whole().glance().get("failover_can_lose_one") == "1")
        return self.await_whole()

    def processes_of(self, member: Member) -> list[Member]:
        return [member]

    def kill(self, member: Member) -> None:
        for process in self.processes_of(member):
            process.kill()

    def hand_over(self, master: Member) -> None:
        self.order_failover(master)

    def stop(self, member: Member) -> None:
        member.terminate()

    def start(self, member: Member) -> None:
        for process in self.processes_of(member):
            process.start()


class Control(Deployment):
    """Each member is a Valkey 9 server and a Sentinel, which stop and start together."""

    routes = ["sentinel"]
    is_judged = False

    def deploy(self, timeout_ms: int) -> None:
        self.members = [self.adopt(Member(self.binary, name=name, parent=self.folder, port=self.free_port(4)))
                        for name in "abc"]
        self.sentinels: dict[Member, Member] = {}
        first, *_ = [self.place(member) for member in self.members]
        settings = {"monitor": f"{first.host} {first.port} {QUORUM}", "auth-pass": PASSWORD,
                    "down-after-milliseconds": timeout_ms, "failover-timeout": FAILOVER_TIMEOUT_MS}
        for member in self.members:
            member.password = PASSWORD
            member.file = write_file(self, f"{member.name}.conf", "\n".join([
                f"requirepass {PASSWORD}", f"masterauth {PASSWORD}", "appendonly yes", "repl-diskless-sync-delay 0",
                "" if member is first else f"replicaof {first.host} {first.port}\n"]))
            name = f"sentinel-{member.name}"
            file = write_file(self, f"{name}.conf",
                              "".join(f"sentinel {key} {MASTER_NAME} {value}\n" for key, value in settings.items()))
            self.sentinels[member] = self.adopt(Member(
                self.binary, ["--bind", member.host, "--sentinel"], name=name, parent=self.folder,
                port=member.sentinel_port, file=file, wrapper=member.wrapper))
            self.sentinels[member].host = member.host
            self.start(member)
        self.await_whole()

    def await_safety(self) -> Member:
        return self.await_whole()

    def processes_of(self, member: Member) -> list[Member]:
        return [member, self.sentinels[member]]

    def hand_over(self, master: Member) -> None:
        """It takes the way that loses no write."""
        until("a Sentinel begins the failover",
              lambda: self.sentinels[master].ask("SENTINEL", "FAILOVER", MASTER_NAME, "COORDINATED") == b"OK")

    def stop(self, member: Member) -> None:
        if member is self.master():
            self.hand_over(member)
            until("the master has changed", lambda: self.whole_master() not in (None, member))
        member.stop()
        self.sentinels[member].stop()

    def rows_at(self, member: Member, subcommand: str) -> list[dict[bytes, bytes]]:
        rows = self.sentinels[member].ask("SENTINEL", subcommand, *[MASTER_NAME] * (subcommand != "MASTERS"))
        return [dict(zip(row[::2], row[1::2])) for row in rows]

    def agreed_master(self, among: Sequence[Member] = ()) -> Member | None:
        among = among or self.present()
        named = {int(self.rows_at(member, "MASTERS")[0][b"port"]) for member in among}
        return next((member for member in among if named == {member.port}), None)

    def whole_master(self) -> Member | None:
        """The master, if both replicas follow it, and each Sentinel reaches all other processes."""
        master = self.agreed_master()
        wanted = {"master_port": str(master and master.port), "master_link_status": "up"}
        follow = all(wanted.items() <= member.glance("replication").items()
                     for member in self.members if member is not master)
        with contextlib.suppress(ConnectionError):
            flags = [row[b"flags"].removesuffix(b",master_down")  # a Sentinel's last vote outlasts the failover
                     for member in self.members for subcommand in ("MASTERS", "REPLICAS", "SENTINELS")
                     for row in self.rows_at(member, subcommand)]
            if follow and flags == [b"master", b"slave", b"slave", b"sentinel", b"sentinel"] * len(self.members):
                return master
        return None
