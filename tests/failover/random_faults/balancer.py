"""Debian's HAProxy before the master-ports of a group, with the flags and the configuration of the manual."""
from __future__ import annotations

import contextlib
import csv
import pathlib
import random
import socket
from collections.abc import Callable, Iterator

from tests.harness import WAIT_SECONDS, Client, manual, until
from tests.harness.backups import network
from tests.harness.failover_group import Member
from tests.harness.marks import long
from tests.harness.namespaces import program
from tests.harness.programs import spawn
from tests.harness.runner import Counts

from .clients import Caller, Clients
from .faults import Faults
from .hosts import DROPPED, Hosts

PAGE = "docs/cluster/failover-clients.md"
# These are the manual's names and ports.
NAMES, MASTER_PORT, FRONT_PORT = "abc", 6380, 6379
STATS_PORT = 9999
PATIENCE_SECONDS = 10 * WAIT_SECONDS  # The test gives up before a client does.
# The defaults are for HTTP, as in Debian's file. With zero-warning, HAProxy refuses what it would warn about.
PREAMBLE = """
global
    zero-warning
    log stdout format raw local0
    stats socket {stats}
defaults
    mode http
    option httplog
"""

Fault = Callable[[Member], contextlib.AbstractContextManager[None]]


def example(beginning: str) -> str:
    [block] = [block for block in manual.blocks(manual.read(PAGE)) if block.startswith(beginning)]
    return block


def member_flags() -> list[str]:
    """The manual's flags but master-port, which the group chooses itself."""
    beginning = f"cobnut --master-port {MASTER_PORT} "
    return example(beginning).removeprefix(beginning).removesuffix("...\n").split()


class Haproxy:
    """It has a network namespace of its own, so the firewall can also separate it from a member."""

    def __init__(self, group: Hosts, path: str) -> None:
        self.group = group
        self.host, wrapper = group.hub.attach()
        text = example("listen ")
        for name, member in zip(NAMES, group.members):
            assert f" {name}:{MASTER_PORT}\n" in text, text
            text = text.replace(f" {name}:{MASTER_PORT}\n", f" {member.host}:{member.master_port}\n")
        file, self.log = pathlib.Path(group.folder, "haproxy.cfg"), pathlib.Path(group.folder, "haproxy.log")
        file.write_text(PREAMBLE.format(stats=f"{self.host}:{STATS_PORT}") + text, encoding="utf-8")
        self.process = spawn([*wrapper, path, "-db", "-f", str(file)], str(self.log), group.folder)
        group.endings.callback(self.process.wait)
        group.endings.callback(self.process.kill)

    def row_of(self, member: Member) -> dict[str, str]:
        """The member's row of `show stat`. It is empty until HAProxy listens."""
        assert self.process.poll() is None, self.log.read_text(encoding="utf-8")
        name = NAMES[self.group.members.index(member)]
        address = (self.host, STATS_PORT)
        with contextlib.suppress(ConnectionError), socket.create_connection(address, WAIT_SECONDS) as link:
            link.sendall(b"show stat\n")
            with link.makefile(encoding="ascii") as lines:
                return next((row for row in csv.DictReader(lines) if row["svname"] == name), {})
        return {}

    def await_status(self, member: Member, status: str) -> None:
        until(f"HAProxy shows {member.name} as {status}", lambda: self.row_of(member).get("status") == status)


class BalancedCaller(Caller):
    """It has practically no timeout, so it leaves a failed member only if its connection is closed."""

    def __init__(self, group: Hosts, host: str, number: int) -> None:
        super().__init__(group, f"HAProxy {number}", PATIENCE_SECONDS)
        self.host = host
        self.seeds = group.members[:1]  # This only names the connection. HAProxy chooses the member.

    def open(self, node: Member) -> Client:
        with contextlib.ExitStack() as unless_served:
            client = unless_served.enter_context(Client(FRONT_PORT, self.host, self.timeout))
            if (reply := client.call("AUTH", self.group.password)) != b"OK":
                raise ConnectionError(f"AUTH through HAProxy: {reply!r}")
            unless_served.pop_all()
        return client


class Trial:
    def __init__(self, group: Hosts) -> None:
        path = program("haproxy")
        group.form(flags=member_flags())
        self.group, self.balancer, self.clients = group, Haproxy(group, path), Clients(group)
        self.faults = Faults(group, random.Random(0))
        self.callers = 0

    def give_client_to(self, member: Member) -> None:
        """Adds clients until HAProxy has sent one to the member."""
        def has_client() -> bool:
            self.clients.await_writes()
            if int(self.balancer.row_of(member)["scur"]) > 0:
                return True
            self.callers += 1
            self.clients.add_way(BalancedCaller(self.group, self.balancer.host, self.callers))
            return False

        self.balancer.await_status(member, "UP")
        until(f"{member.name} has a client of HAProxy", has_client)

    def cut_off(self, member: Member) -> contextlib.AbstractContextManager[None]:
        """The member reaches no other member, but HAProxy still reaches it."""
        cut = network.partition([member.name], [each.name for each in self.group.members])
        return self.faults.severed(cut, DROPPED, f"between {member.name} and the other members")

    @contextlib.contextmanager
    def unplugged(self, member: Member) -> Iterator[None]:
        self.group.note(f"{member.name} is unplugged")
        with self.group.hub.filtering(f"{end} {member.host} -j DROP" for end in ("-s", "-d")):
            yield

    def survive(self, fault: Fault, hits_master: bool) -> None:
        """Every client writes while the fault lasts, and no acknowledged write is lost."""
        master = self.group.await_safety()
        victim = master if hits_master else next(member for member in self.group.members if member is not master)
        self.give_client_to(victim)
        with fault(victim):
            self.balancer.await_status(victim, "DOWN")
            self.clients.await_writes()
        self.group.await_safety()
        self.clients.check()


@long
def haproxy(group: Hosts) -> Counts:
    """clients of the manual's HAProxy write while a master or a replica is killed, frozen, cut off or unplugged"""
    trial = Trial(group)
    faults: list[Fault] = [trial.faults.killed, trial.faults.paused, trial.cut_off, trial.unplugged]
    for fault in faults:
        for hits_master in (True, False):
            trial.survive(fault, hits_master)
    return Counts(trial.clients.counts)
