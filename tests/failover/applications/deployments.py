"""The servers to which the applications connect: a failover group, or for comparison Valkey under its Sentinels."""
from __future__ import annotations

import contextlib
import os

from tests.harness import HOST, Server, until
from tests.harness.failover_group import MASTER_NAME, Group, Member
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
        addresses = ",".join(f"{HOST}:{member.sentinel_port}" for member in self.members)
        return {"ADDRESSES": addresses, "MASTER_NAME": MASTER_NAME, "PASSWORD": PASSWORD}

    def kill(self, member: Member) -> None:
        member.kill()

    def stop(self, member: Member) -> None:
        member.terminate()

    def start(self, member: Member) -> None:
        member.start()


class Control(Deployment):
    """Each member is a Valkey 9 server and a Sentinel, which stop and start together."""

    routes = ["sentinel"]

    def deploy(self, timeout_ms: int) -> None:
        self.members = [self.adopt(Member(self.binary, name=name, parent=self.folder, port=self.free_port(4)))
                        for name in "abc"]
        self.sentinels: dict[Member, Server] = {}
        first = self.members[0]
        settings = {"monitor": f"{HOST} {first.port} {QUORUM}", "auth-pass": PASSWORD,
                    "down-after-milliseconds": timeout_ms, "failover-timeout": FAILOVER_TIMEOUT_MS}
        for member in self.members:
            member.password = PASSWORD
            member.file = write_file(self, f"{member.name}.conf", "\n".join([
                f"requirepass {PASSWORD}", f"masterauth {PASSWORD}", "appendonly yes", "repl-diskless-sync-delay 0",
                "" if member is first else f"replicaof {HOST} {first.port}\n"]))
            name = f"sentinel-{member.name}"
            file = write_file(self, f"{name}.conf",
                              "".join(f"sentinel {key} {MASTER_NAME} {value}\n" for key, value in settings.items()))
            self.sentinels[member] = self.adopt(Server(self.binary, ["--sentinel"], name=name, parent=self.folder,
                                                       port=member.sentinel_port, file=file))
            self.start(member)
        self.await_whole()

    def kill(self, member: Member) -> None:
        member.kill()
        self.sentinels[member].kill()

    def stop(self, member: Member) -> None:
        """A master first hands over, in the way that loses no write."""
        if member is self.master():
            until("a Sentinel begins the failover",
                  lambda: self.sentinels[member].ask("SENTINEL", "FAILOVER", MASTER_NAME, "COORDINATED") == b"OK")
            until("the master has changed", lambda: self.whole_master() not in (None, member))
        member.stop()
        self.sentinels[member].stop()

    def start(self, member: Member) -> None:
        member.start()
        self.sentinels[member].start()

    def rows_at(self, member: Member, subcommand: str) -> list[dict[bytes, bytes]]:
        rows = self.sentinels[member].ask("SENTINEL", subcommand, *[MASTER_NAME] * (subcommand != "MASTERS"))
        return [dict(zip(row[::2], row[1::2])) for row in rows]

    def agreed_master(self, among: object = ()) -> Member | None:
        named = {int(self.rows_at(member, "MASTERS")[0][b"port"]) for member in self.present()}
        return next((member for member in self.present() if named == {member.port}), None)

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
