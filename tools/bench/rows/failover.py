"""A failover group of three beside the peer with two replicas and three Sentinels: rows of `make bench`.

failover_kill     kill -9 of the master: the longest time without an acknowledged write, and the lost writes
failover_restart  the same if the master starts again at once
failover_pause    the same if the master stands still until another one takes writes
failover_planned  the same for SENTINEL FAILOVER, and for SIGTERM
failover_rate     SETs a second, from clients that each wait for their reply

All servers have `appendonly yes`, and miss a master after the same time. The same clients find it by Sentinel's
protocol. Each keeps its connection until it gets an error or no reply. At Cobnut, half of them use master-port instead.
"""
from __future__ import annotations

import contextlib
import itertools
import os
import random
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence

from tests.harness import HOST, Client, Fixture, Server, resp, sentinel, until
from tests.harness.failover_group import MASTER_NAME, Group, Member

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged

KILL, RESTART, PAUSE, PLANNED, RATE = ROW_NAMES = [
    "failover_kill", "failover_restart", "failover_pause", "failover_planned", "failover_rate"]
TIMEOUT_MS = 3000  # the default of a group
OPTIONS = ["--appendonly", "yes", "--repl-diskless-sync-delay", "0"]
WRITERS, WRITE_PAUSE_SECONDS, RETRY_SECONDS, REPLY_SECONDS = 4, 0.002, 0.005, 0.5
WRITES = {load.CLIENTS: 200_000, 1: 20_000}  # of a round, by the number of clients
KILLED, RESTARTED, PAUSED, ORDERED, COORDINATED, STOPPED = (
    "kill -9", "kill -9 and a start", "SIGSTOP", "SENTINEL FAILOVER", "the peer's COORDINATED form", "SIGTERM")
# Each has its row, and the seconds without writes that Cobnut must not exceed.
EVENTS = {KILLED: (KILL, TIMEOUT_MS / 1000 + 0.5), RESTARTED: (RESTART, 1.0), PAUSED: (PAUSE, None),
          ORDERED: (PLANNED, 0.3), COORDINATED: (PLANNED, None), STOPPED: (PLANNED, 0.3)}


class MeteredMember(Member, Metered):
    pass


class Deployment:
    """Three servers, and the ports at which clients ask for their master."""

    def __init__(self, servers: Sequence[Server], name: str, sentinel_ports: Sequence[int],
                 master_ports: Sequence[int] = ()) -> None:
        self.servers, self.name, self.sentinel_ports, self.master_ports = servers, name, sentinel_ports, master_ports

    def ask_sentinel(self, command: str, *more: str, port: int = 0) -> object:
        with Client(port or random.choice(self.sentinel_ports), timeout=REPLY_SECONDS) as client:
            return client.call("SENTINEL", command, self.name, *more)

    def connect(self, writer: int) -> Client:
        if self.master_ports and writer % 2:
            return Client(random.choice(self.master_ports), timeout=REPLY_SECONDS)
        address = self.ask_sentinel("GET-MASTER-ADDR-BY-NAME")
        if not isinstance(address, list):
            raise ConnectionError(f"there is no master: {address!r}")
        return Client(int(address[1]), timeout=REPLY_SECONDS)

    def settled_master(self) -> Server | None:
        """The master, if all Sentinels name it and both other servers follow it."""
        with contextlib.suppress(OSError):
            named = [self.ask_sentinel("GET-MASTER-ADDR-BY-NAME", port=port) for port in self.sentinel_ports]
            for master in self.servers:
                if (all(address == [HOST.encode(), b"%d" % master.port] for address in named) and
                        all(sentinel.follows(other, master) for other in self.servers if other is not master)):
                    return master
        return None

    def await_master(self, other_than: Server | None = None) -> Server:
        def is_settled() -> bool:
            found[:] = [self.settled_master()]
            return found[0] not in (None, other_than)

        found: list[Server | None] = []
        until("the servers follow one master", is_settled, pause=0.1)
        assert found[0]
        return found[0]


@contextlib.contextmanager
def new_group(kind: Kind) -> Iterator[Group]:
    with tempfile.TemporaryDirectory(prefix="cobnut-bench-") as folder:
        group = Group(kind.program, folder)
        group.member_type, group.flags = MeteredMember, [*kind.flags()]
        with group.endings:
            yield group


def supervised(fixture: Fixture, kind: Kind) -> Deployment:
    def start(*flags: object) -> Server:
        return fixture.add(Server(kind.program, [*kind.flags(), *OPTIONS, *flags], name=fixture.next_name(),
                                  parent=fixture.folder))

    master = start()
    replicas = [start("--replicaof", HOST, master.port) for _ in range(2)]
    for replica in replicas:
        replica.await_link()
    watchers = sentinel.supervise(fixture, kind.program, master, dict.fromkeys(replicas, 100))
    for watcher in watchers:
        watcher.order("SENTINEL", "SET", sentinel.GROUP, "down-after-milliseconds", TIMEOUT_MS)
    return Deployment([master, *replicas], sentinel.GROUP, [watcher.port for watcher in watchers])


@contextlib.contextmanager
def deployed(kind: Kind) -> Iterator[Deployment]:
    with new_group(kind) as group:
        if not kind.is_cobnut:
            yield supervised(group, kind)
            return
        members = group.form(3, OPTIONS, timeout_ms=TIMEOUT_MS)
        yield Deployment(members, MASTER_NAME, [member.sentinel_port for member in members],
                         [member.master_port for member in members])


class Writers:
    """They add unique numbers to a set, and note each acknowledgement."""

    def __init__(self, deployment: Deployment) -> None:
        self.deployment = deployment
        self.numbers = itertools.count()
        self.acknowledged: list[int] = []
        self.times: list[list[float]] = [[], []]  # of the even and of the odd writers
        self.stopped = threading.Event()
        self.threads = [threading.Thread(target=self.work, args=[writer], daemon=True) for writer in range(WRITERS)]
        for thread in self.threads:
            thread.start()

    def work(self, writer: int) -> None:
        while not self.stopped.wait(RETRY_SECONDS):
            with contextlib.suppress(OSError), self.deployment.connect(writer) as client:
                while (not self.stopped.wait(WRITE_PAUSE_SECONDS) and
                       client.call("SADD", "numbers", number := next(self.numbers)) == 1):
                    self.acknowledged.append(number)
                    self.times[writer % 2].append(time.monotonic())

    def await_writes(self) -> None:
        """Each writer may still get one reply that was under way."""
        counts = list(map(len, self.times))
        until("the clients can write",
              lambda: all(len(times) > count + WRITERS for times, count in zip(self.times, counts)))

    def longest_gap(self, since: float) -> float:
        """That of the half of the writers that has waited longer."""
        return max(later - earlier for times in self.times for earlier, later in itertools.pairwise(times)
                   if later > since)

    def close(self) -> None:
        self.stopped.set()
        for thread in self.threads:
            thread.join()


def strike(event: str, deployment: Deployment, master: Server, writers: Writers) -> Server | None:
    """Returns the master once all servers run and follow it. None: the Sentinel does not know the command."""
    if event in (ORDERED, COORDINATED):
        if resp.is_error(reply := deployment.ask_sentinel("FAILOVER", *["COORDINATED"] * (event == COORDINATED))):
            assert event == COORDINATED, reply
            return None
        return deployment.await_master(other_than=master)
    {KILLED: master.kill, RESTARTED: master.kill, PAUSED: master.pause, STOPPED: master.terminate}[event]()
    if event != RESTARTED:
        writers.await_writes()
    (master.resume if event == PAUSED else master.start)()
    return deployment.await_master()


def outage(kind: Kind, event: str) -> tuple[float, int] | None:
    """The seconds without writes, and the acknowledged writes that are lost."""
    if event == COORDINATED and kind.is_cobnut:
        return None
    with deployed(kind) as deployment, contextlib.closing(Writers(deployment)) as writers:
        old = deployment.await_master()
        writers.await_writes()
        time.sleep(random.uniform(1, 2))  # a master dies at any moment between two heartbeats
        began = time.monotonic()
        if not (master := strike(event, deployment, old, writers)):
            return None
        writers.await_writes()
        writers.close()
        lost = set(writers.acknowledged) - set(map(int, master.ask("SMEMBERS", "numbers")))
        return writers.longest_gap(began), len(lost)


def print_outages(event: str, ours: Kind, peer: Kind, rounds: int) -> None:
    row, must = EVENTS[event]
    sides = [list(filter(None, side))
             for side in load.side_by_side([ours, peer], rounds, lambda kind: outage(kind, event))]
    if not any(sides):
        return
    summaries: list[tuple[str, Callable[[list[float]], float]]] = [("median", statistics.median), ("slowest", max)]
    for label, summary in summaries:
        mine, its = (summary([seconds for seconds, _ in side]) if side else 0 for side in sides)
        judged.row(f"{row}: {event}: seconds without writes, {label} of {rounds}", judged.shown(mine) if mine else "",
                   judged.shown(its) if its else "", str(must or ""), "", judged.verdict(mine, must, None))
    ours_lost, its_lost = (str(sum(count for _, count in side)) if side else "" for side in sides)
    judged.row(f"{row}: {event}: lost writes in all", ours_lost, its_lost, ours_lost and "0", "",
               ours_lost and judged.verdict(int(ours_lost), 0, None))


def print_rates(program: str, ours: Kind, peer: Kind, rounds: int, amount: Callable[[int], int]) -> None:
    with deployed(ours) as group, deployed(peer) as other:
        master, its_master = group.await_master(), other.await_master()
        forwarder = next(port for port, member in zip(group.master_ports, group.servers) if member is not master)
        ways = [(master.port, "set"), (forwarder, "set"), (its_master.port, "wait"), (its_master.port, "set")]
        for clients, writes in WRITES.items():
            direct, forwarded, waiting, unsafe = map(judged.shown, load.medians(ways, rounds, lambda way: float(
                subprocess.check_output([program, str(way[0]), str(clients), str(amount(writes)), way[1]]).split()[0])))
            for label, mine, its in (("the peer's with WAIT 1", direct, waiting),
                                     ("the peer's without", direct, unsafe),
                                     ("through a replica's master-port", forwarded, "")):
                judged.row(f"{RATE}: SETs a second, {clients} at a time, {label}", mine, its, "", "", "")


def run(wanted: Callable[[str], bool], steady_writes: str, ours: Kind, peer: Kind, rounds: int,
        amount: Callable[[int], int]) -> None:
    if any(map(wanted, ROW_NAMES)):
        judged.header(f"a failover group beside Sentinel, with timeouts of {TIMEOUT_MS} ms")
    for event, (row, _) in EVENTS.items():
        if wanted(row):
            print_outages(event, ours, peer, rounds)
    if wanted(RATE):
        print_rates(os.path.join(os.path.dirname(steady_writes), "backed_writes"), ours, peer, rounds, amount)
