"""The ways in which one member fails. Nothing ever repairs it."""
from __future__ import annotations

import contextlib
import random
import resource
import shutil
import threading
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from tests.harness import until
from tests.harness.failover_group import Member
from tests.harness.name_server import Fault as DnsFault
from tests.harness.preload import DISK_HANGS, WRITES_FAIL, Disk

from .machines import MIN_FREE_BYTES, Machines
from .writers import KEY

# A replica runs it too. At a master it writes, so SCRIPT KILL cannot end it.
ENDLESS_SCRIPT = "redis.pcall('SET', 'key', 'unfinished') while true do end"
CROWD = 40
FLAP_DOWN_SECONDS, FLAP_UP_SECONDS = 2.5, 0.5
BLOCKS = ["DROP", "REJECT --reject-with tcp-reset"]


class Victim:
    """The firewall stands only between the members. So clients still reach a member that is cut off."""

    def __init__(self, group: Machines, member: Member, chance: random.Random, end_lags: Callable[[], None]) -> None:
        self.group, self.member, self.chance, self.end_lags = group, member, chance, end_lags
        self.old_folder = f"{member.folder}.old"

    # -- its process

    def kill(self) -> None:
        self.group.kill(self.member)

    def lose_power(self) -> None:
        """The bytes that its kernel still has are lost, and no connection is closed."""
        self.cut_off()
        self.kill()

    def freeze(self) -> None:
        self.group.freeze(self.member)

    def run_script(self) -> None:
        client = self.group.endings.enter_context(self.member.connect())
        client.send_requests([["EVAL", ENDLESS_SCRIPT, 2, "key", KEY]])

    def lose_descriptors(self) -> None:
        resource.prlimit(self.member.pid, resource.RLIMIT_NOFILE, (3, 3))

    def reach_maxclients(self) -> None:
        """Idle clients take all places, and then its replication links break."""
        crowd = [self.group.endings.enter_context(self.member.connect()) for _ in range(CROWD)]
        crowd[0].ok(f"CONFIG SET maxclients {CROWD}")
        for kind in "replica", "master":
            crowd[0].call("CLIENT", "KILL", "TYPE", kind)

    # -- its links

    def filter(self, rules: Iterable[str]) -> None:
        self.group.endings.enter_context(self.group.hub.filtering(rules))

    def cut_inbound(self) -> None:
        self.filter([f"-d {self.member.host} -j DROP"])

    def cut_outbound(self) -> None:
        self.filter([f"-s {self.member.host} -j DROP"])

    def cut_off(self) -> None:
        self.filter(f"{end} {self.member.host} -j DROP" for end in ("-s", "-d"))

    def flap(self) -> None:
        def repeat() -> None:
            while not stopped.wait(FLAP_UP_SECONDS):
                with self.group.hub.filtering(f"{end} {self.member.host} -j DROP" for end in ("-s", "-d")):
                    stopped.wait(FLAP_DOWN_SECONDS)

        stopped, thread = threading.Event(), threading.Thread(target=repeat)
        thread.start()
        self.group.endings.callback(thread.join)
        self.group.endings.callback(stopped.set)

    def lose_packets(self) -> None:
        self.filter([f"-d {self.member.host} -m statistic --mode random --probability 0.8 -j DROP"])

    def lose_packets_both_ways(self) -> None:
        self.filter(f"{end} {self.member.host} -m statistic --mode random --probability 0.45 -j DROP"
                    for end in ("-s", "-d"))

    def block(self, end: str, matches: Iterable[str]) -> None:
        self.group.note(f"the firewall's action is {(action := self.chance.choice(BLOCKS))}")
        self.filter(f"{end} {self.member.host} -p tcp {match} -j {action}" for match in matches)

    def block_port(self) -> None:
        self.block("-d", (f"--dport {port}" for port in self.group.client_ports(self.member)))

    def block_bus(self) -> None:
        self.block("-d", [f"--dport {self.group.election_port(self.member)}"])

    def block_master_port(self) -> None:
        self.block("-d", [f"--dport {self.member.master_port}"])

    def block_dialing(self) -> None:
        """All connections that it opens fail, including those that it has. Those of its peers work."""
        ports = [*self.group.client_ports(self.member), self.group.election_port(self.member), self.member.master_port]
        self.block("-s", (f"--dport {port}" for port in ports))

    def block_new_connections(self) -> None:
        """It keeps the connections that it has, as when it is out of local ports."""
        self.block("-s", ["--syn"])

    # -- its disk

    def fill_disk(self) -> None:
        self.group.small_disks[self.member].fill()

    def fill_disk_nearly(self) -> None:
        self.group.small_disks[self.member].fill(MIN_FREE_BYTES // 2)

    def break_disk(self) -> None:
        self.group.disks[self.member].switch.set(WRITES_FAIL)

    def hang_disk(self) -> None:
        """Each call that changes a file hangs."""
        self.group.disks[self.member].set_state(Disk.NEXT_STOPS)

    def hang_aof(self) -> None:
        self.group.disks[self.member].switch.set(DISK_HANGS)

    # -- restarts

    @contextlib.contextmanager
    def down(self) -> Iterator[None]:
        self.kill()
        self.end_lags()
        yield
        self.group.start(self.member)

    def restart_empty(self) -> None:
        with self.down():
            self.member.empty()

    def restart_without_dns(self) -> None:
        with self.down():
            self.group.dns.fault = self.chance.choice([DnsFault.SERVFAIL, DnsFault.NXDOMAIN, DnsFault.SILENCE])
            self.group.note(f"DNS fails with {self.group.dns.fault.name}")

    def restart_elsewhere(self) -> None:
        """Its name goes on leading to the old address."""
        with self.down():
            self.member.host, self.member.wrapper = self.group.hub.attach()

    def restart_from_copy(self) -> None:
        with self.down():
            self.member.empty()
            shutil.copytree(self.old_folder, self.member.folder, dirs_exist_ok=True)

    def copy_directory(self) -> None:
        """The copy is of one moment, like a snapshot of a volume."""
        self.member.pause()
        shutil.copytree(self.member.folder, self.old_folder)
        self.member.resume()

    def copy_in_older_term(self) -> None:
        """The role then goes to another member and back."""
        def leads(member: Member) -> bool:
            if self.group.await_safety() is not member:
                self.group.change_master(member)
                return False
            return True

        master = self.group.await_safety()
        self.copy_directory()
        other = next(member for member in self.group.members if member is not master)
        until(f"{other.name} leads", lambda: leads(other))
        until(f"{master.name} leads again", lambda: leads(master))


class Fault(NamedTuple):
    summary: str  # It says what happens to the member.
    strike: Callable[[Victim], None]
    equip: Callable[[Machines], None] = lambda _: None  # before the members start
    prepare: Callable[[Victim], None] = lambda _: None  # under load
    needs_keys: bool = False  # It cannot hit a member that only votes.
    shows_late: bool = False  # The group takes ten seconds to notice it.
    has_control: bool = True  # The same fault can hit Valkey.


def sync_always(group: Machines) -> None:
    group.use_option("appendfsync", "always")


def use_hanging_disks(group: Machines) -> None:
    """Of Valkey's calls the preloaded library stops only the syncs. So each write must wait for one."""
    group.use_faulty_disks()
    sync_always(group)


def name_master_port(group: Machines) -> None:
    """A group minds only a master-port that an option names."""
    if group.members[0].is_cobnut:
        group.use_option("master-port", group.members[0].master_port)


def listen_everywhere(group: Machines) -> None:
    """A member that starts finds its own address by DNS, unless bind says where to listen."""
    group.use_names()
    if group.members[0].is_cobnut:
        group.use_option("bind", "*")


def give_way_when_busy(group: Machines) -> None:
    if group.members[0].is_cobnut:
        group.use_option("failover-on-busy", f"{group.timeout_ms}ms")


MAXCLIENTS = "maxclients"
FAULTS = {
    "kill": Fault("is killed", Victim.kill),
    "power": Fault("loses power", Victim.lose_power),
    "freeze": Fault("freezes", Victim.freeze),
    "cut": Fault("is cut off from the other members", Victim.cut_off),
    "cut-in": Fault("gets no packet from them", Victim.cut_inbound),
    "cut-out": Fault("gets no packet to them", Victim.cut_outbound),
    "flap": Fault("has a link that is down for 2.5 s in every 3", Victim.flap),
    "loss": Fault("gets one in five packets from the others", Victim.lose_packets),
    "loss-both": Fault("loses 45 % of the packets from and to the others", Victim.lose_packets_both_ways),
    "port": Fault("has its `port` blocked", Victim.block_port),
    "bus": Fault("has its bus port or Sentinel's port blocked", Victim.block_bus),
    "master-port": Fault("has its `master-port` blocked", Victim.block_master_port, name_master_port,
                         has_control=False),
    "dial": Fault("cannot connect to the others", Victim.block_dialing),
    "dial-new": Fault("cannot open new connections", Victim.block_new_connections, name_master_port),
    "full-disk": Fault("has a full disk", Victim.fill_disk, Machines.use_small_disks),
    "low-disk": Fault("is below `min-free-disk`", Victim.fill_disk_nearly, Machines.use_small_disks, has_control=False),
    "broken-disk": Fault("gets `EIO` from its disk", Victim.break_disk, Machines.use_faulty_disks, has_control=False),
    "hung-disk": Fault("has a disk that hangs, with `appendfsync always`", Victim.hang_disk, use_hanging_disks,
                       shows_late=True),
    "hung-aof": Fault("has an AOF that hangs, with `appendfsync everysec`", Victim.hang_aof, Machines.use_faulty_disks,
                      shows_late=True, has_control=False),
    "no-dns": Fault("restarts while DNS fails", Victim.restart_without_dns, listen_everywhere),
    "late-dns": Fault("restarts at an address that DNS does not have", Victim.restart_elsewhere, listen_everywhere),
    "empty": Fault("restarts with an empty directory", Victim.restart_empty),
    "old-term": Fault("restarts with a directory of an older term", Victim.restart_from_copy,
                      prepare=Victim.copy_in_older_term, has_control=False),
    "own-term": Fault("restarts with an older copy of its directory, with `appendfsync always`",
                      Victim.restart_from_copy, sync_always, Victim.copy_directory),
    "descriptors": Fault("has no file descriptor left", Victim.lose_descriptors),
    MAXCLIENTS: Fault("reaches `maxclients`", Victim.reach_maxclients, needs_keys=True),
    "script": Fault("runs an endless script", Victim.run_script, give_way_when_busy, needs_keys=True),
}
