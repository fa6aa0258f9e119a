"""What a failover group costs, beside the peer with two asynchronous replicas: rows of `make bench`.

group_cost     µs of CPU of all three servers for each request, at the master and through a replica's master-port
group_threads  the same with 8 threads in each member
group_distant  the same with a round trip of 1 ms between the members, and the rates of group_stall
group_stall    SETs a second and their 99th percentile, while the replicas stand still in turns, and while they do not

All servers have the AOF and their default threads, and nothing is pinned. The CPU of the peer's child processes does
not count. `--binary` with an earlier release gives that release's figures.
"""
from __future__ import annotations

import contextlib
import functools
import itertools
import os
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from tests.harness import HOST
from tests.harness.background import in_background

from ..clients import load
from ..clients.delay_line import FAR_HOST, run_with_delay
from ..clients.load import R
from ..kinds import Kind, Metered
from ..report import judged
from ..report.figures import Limits
from .failover import OPTIONS, TIMEOUT_MS, new_group

COST, THREADS, DISTANT, STALL = ROW_NAMES = ["group_cost", "group_threads", "group_distant", "group_stall"]
KEYS, MANY_THREADS = 50_000, 8
ROUND_TRIP_US, DISTANT_SHARE = 1000, 4  # With that delay, a run has a quarter of the requests.
CATCH_UP_SECONDS, IDLE_SECONDS = 0.15, 3
IDLE_MUST, IDLE_AIM = 1.5, 1.0  # % of a core
STALL_SECONDS, RUN_SECONDS = 0.02, 0.08  # A replica stands still, and then both run.
STALL_WRITES = {1: 20_000, 8: 60_000}  # by the number of clients


class Load(NamedTuple):
    label: str
    requests: int
    words: str  # of redis-benchmark
    limits: Limits  # at the master
    forwarded_must: float


SET = f"set key:{R} {'v' * 100}"
LOADS = [
    Load("SET, 1 client", 6000, f"-c 1 {SET}", Limits(1.3, 1.0), 1.7),
    Load("SET, 8 clients", 25_000, f"-c 8 {SET}", Limits(1.1, 0.9), 1.7),
    Load("LPUSH, 8 clients", 25_000, f"-c 8 lpush jobs {'j' * 300}", Limits(1.1, 0.9), 1.7),
    Load("SET, 50 clients", 50_000, f"-c 50 {SET}", Limits(0.9, 0.7), 1.6),
    Load("SET of 16 KB", 6000, f"-c 8 -r 2000 set large:{R} {'v' * 16384}", Limits(1.1, 0.9), 1.4),
    Load("SET, pipelined", 300_000, f"-c 50 -P 16 {SET}", Limits(0.6, 0.5), 0.75),
    Load("GET, 50 clients", 60_000, f"-c 50 get key:{R}", Limits(0.9, 0.8), 1.9),
    Load("a connection for each GET", 2500, f"-c 8 -k 0 get key:{R}", Limits(1.0, 0.9), 3.0)]


class Entrance(NamedTuple):
    """A port, and the servers that work for its clients. The master is the first."""
    port: int
    servers: Sequence[Metered]

    def cpu_us(self) -> float:
        return sum(server.cpu_ns() for server in self.servers) / 1000

    def cost_us(self, words: str, requests: int) -> float:
        before = self.cpu_us()
        load.run(self.servers[0], ["redis-benchmark", "-q", "-p", str(self.port), "-n", str(requests), "-r", str(KEYS),
                                   *words.split()], core=None)
        time.sleep(CATCH_UP_SECONDS)
        return (self.cpu_us() - before) / requests

    def idle_percent(self) -> float:
        before = self.cpu_us()
        time.sleep(IDLE_SECONDS)
        return (self.cpu_us() - before) / IDLE_SECONDS / 1e4


def reachable_at(host: str) -> list[str]:
    return [] if host == HOST else ["--bind", "*", "--protected-mode", "no"]


@contextlib.contextmanager
def entrances_of_group(kind: Kind, *flags: object, host: str = HOST) -> Iterator[tuple[Entrance, Entrance]]:
    """The master's port, and a replica's master-port. The members reach each other at `host`."""
    with new_group(kind) as group:
        group.flags = ["--threads", os.cpu_count()]
        group.member_type = type("Member", (group.member_type,), {"host": host})
        group.form(3, [*OPTIONS, "--save", "", *reachable_at(host), *flags], timeout_ms=TIMEOUT_MS)
        master, replicas = group.master(), group.replicas()
        servers = [member for member in (master, *replicas) if isinstance(member, Metered)]
        yield Entrance(master.port, servers), Entrance(replicas[0].master_port, servers)


@contextlib.contextmanager
def entrance_of_peer(kind: Kind, host: str = HOST) -> Iterator[Entrance]:
    with contextlib.ExitStack() as stack:
        master = stack.enter_context(kind.server(options=[*OPTIONS, *reachable_at(host)]))
        replicas = [stack.enter_context(kind.server(options=[*OPTIONS, "--replicaof", host, str(master.port)]))
                    for _ in range(2)]
        for replica in replicas:
            replica.await_link()
        yield Entrance(master.port, [master, *replicas])


def print_costs(row: str, group: tuple[Entrance, Entrance], peer: Entrance, rounds: int,
                amount: Callable[[int], int]) -> None:
    judged.line(f"{row}: idle, % of a core", group[0].idle_percent(), peer.idle_percent(), IDLE_MUST, IDLE_AIM)
    for each in LOADS:
        direct, forwarded, its = load.medians([*group, peer], rounds,
                                              lambda way: way.cost_us(each.words, amount(each.requests)))
        judged.beside_any(f"{row}: {each.label}", direct, its, each.limits)
        judged.beside_any(f"{row}: the same through a replica", forwarded, its,
                          Limits(each.forwarded_must, each.limits.must))


def stall_in_turns(replicas: Sequence[Metered], stopped: threading.Event) -> None:
    for replica in itertools.cycle(replicas):
        if stopped.wait(RUN_SECONDS):
            return
        replica.pause()
        time.sleep(STALL_SECONDS)
        replica.resume()


def print_stalls(row: str, program: str, master: Entrance, rounds: int, amount: Callable[[int], int]) -> None:
    def measure(clients: int, stalled: Sequence[Metered]) -> list[float]:
        with in_background(functools.partial(stall_in_turns, stalled)):
            words = [program, str(master.port), str(clients), str(amount(STALL_WRITES[clients])), "set"]
            return [float(word) for word in subprocess.check_output(words).split()]

    for clients in STALL_WRITES:
        figures = load.medians_of_each([[], master.servers[1:]], rounds, lambda stalled: measure(clients, stalled))
        for label, (rate, p99_us) in zip(("steady replicas", "stalling replicas"), figures):
            judged.row(f"{row}: {clients} at a time, {label}: SETs a second; p99 in µs",
                       f"{rate:.0f}; {p99_us:.0f}", "", "", "", "")


def run(wanted: Callable[[str], bool], steady_writes: str, ours: Kind, peer: Kind, rounds: int,
        amount: Callable[[int], int]) -> None:
    def client(name: str) -> str:
        return os.path.join(os.path.dirname(steady_writes), name)

    def fewer(requests: int) -> int:
        return amount(requests // DISTANT_SHARE)

    def print_distant() -> None:
        with entrances_of_group(ours, host=FAR_HOST) as group, entrance_of_peer(peer, FAR_HOST) as other:
            print_costs(DISTANT, group, other, rounds, fewer)
            print_stalls(DISTANT, client("backed_writes"), group[0], rounds, fewer)

    if any(map(wanted, ROW_NAMES)):
        judged.header("a failover group: µs of CPU of three servers for each request")
    for row, flags in (COST, ()), (THREADS, ("--threads", MANY_THREADS)):
        if wanted(row):
            with entrances_of_group(ours, *flags) as group, entrance_of_peer(peer) as other:
                print_costs(row, group, other, rounds, amount)
    if wanted(DISTANT):
        run_with_delay(client("delay_line"), ROUND_TRIP_US, print_distant)
    if wanted(STALL):
        with entrances_of_group(ours) as (master, _):
            print_stalls(STALL, client("backed_writes"), master, rounds, amount)
