"""What a backup costs: rows of `make bench`. Cobnut has `backup-count 1`; the peer gets WAIT 1 after each SET.

backup_set    a master with one replica: SETs a second and their 99th percentile, with 50 clients and with one
wait_set      a master with one plain replica: its CPU for a SET and a WAIT 1, with one client and with 16
backup_alone  three masters: from kill -9 of a master's only replica until that master answers a write again
"""
import contextlib
import os
import statistics
import time
from collections.abc import Callable, Iterator, Sequence

from tests.harness import until
from tests.harness.slots import tag_of

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged
from ..report.figures import Limits
from . import cluster
from .replicas import MASTER_OPTIONS, synced

SET, WAIT, ALONE = ROW_NAMES = ["backup_set", "wait_set", "backup_alone"]
WRITES = {load.CLIENTS: 200_000, 1: 20_000}  # of a round, by the number of clients
LATENCY_LIMITS = Limits(1.0, 0.80)  # of one client, beside every peer
WAIT_WRITES = {1: 20_000, 16: 100_000}
WAIT_LIMITS = Limits(1.0, 0.80)  # beside every peer
ALONE_SECONDS_MAX = 3


@contextlib.contextmanager
def backed(kind: Kind, masters: int, more_options: Sequence[str] = (), replicas: int = 1,
           wrapper: Sequence[str] = ()) -> Iterator[list[Metered]]:
    """The replicas follow the masters in the list. The first of them belongs to the first master."""
    options = [*MASTER_OPTIONS, *more_options, *(["--backup-count", "1"] if kind.is_cobnut else [])]
    with cluster.started(kind, masters, replicas, options, wrapper=wrapper) as nodes:
        settled = {"cluster_backups_missing": "0", "cluster_roster_settled": "1"}
        if kind.is_cobnut:
            until("the replica is a backup", lambda: settled.items() <= nodes[0].info("cluster").items())
        yield nodes


def rate_and_ms(master: Metered, program: str, clients: int, writes: int) -> list[float]:
    """SETs a second, and their 99th percentile."""
    words = [program, str(master.port), str(clients), str(writes), "set" if master.is_cobnut else "wait"]
    rate, us = load.run(master, words, None).split()
    return [float(rate), int(us) / 1000]


def cpu_us_with_wait(master: Metered, program: str, clients: int, writes: int) -> float:
    return load.cpu_us(master, [program, str(master.port), str(clients), str(writes), "wait"], writes)


def failover_seconds(kind: Kind) -> float:
    with backed(kind, 3, cluster.SHORT_TIMEOUT) as (master, _, _, replica):
        return cluster.seconds_until_promoted(master, replica)


def alone_seconds(kind: Kind, options: Sequence[str] = ()) -> float:
    with backed(kind, 3, options) as (master, _, _, replica):
        key = tag_of(0)
        until("the master takes a write", lambda: master.ask("SET", key, "backed") == b"OK")
        killed = time.monotonic()
        replica.kill()
        until("the master takes a write again", lambda: master.ask("SET", key, "alone") == b"OK", pause=0.005)
        return time.monotonic() - killed


def run(wanted: Callable[[str], bool], steady_writes: str, ours: Kind, peer: Kind, rounds: int,
        amount: Callable[[int], int]) -> None:
    if any(map(wanted, ROW_NAMES)):
        judged.header("a backup, beside WAIT 1")
    program = os.path.join(os.path.dirname(steady_writes), "backed_writes")
    if wanted(SET):
        for clients, writes in WRITES.items():
            with backed(ours, 1) as (one, _), backed(peer, 1) as (other, _):
                mine, its = load.medians_of_each([one, other], rounds,
                                                 lambda master: rate_and_ms(master, program, clients, amount(writes)))
            judged.line(f"{SET}: SETs a second, {clients} at a time", mine[0], its[0], None, None)
            judged.line(f"{SET}: ms of a SET, 99th percentile", mine[1], its[1], None, None)
            if clients == 1:
                judged.beside_any(f"{SET}: ms of a SET, mean", 1000 / mine[0], 1000 / its[0], LATENCY_LIMITS)
    if wanted(WAIT):
        for clients, writes in WAIT_WRITES.items():
            with synced(ours, 1, pinned=True) as (one, _), synced(peer, 1, pinned=True) as (other, _):
                our_us, its_us = load.medians([one, other], rounds,
                                              lambda master: cpu_us_with_wait(master, program, clients, amount(writes)))
            judged.beside_any(f"{WAIT}: µs of CPU for a pair, {clients} at a time", our_us, its_us, WAIT_LIMITS)
    if wanted(ALONE) and ours.is_cobnut:
        times = [alone_seconds(ours) for _ in range(rounds)]
        for label, seconds in (("median", statistics.median(times)), (f"the slowest of {rounds}", max(times))):
            judged.row(f"{ALONE}: seconds without writes, {label}", judged.shown(seconds), "", str(ALONE_SECONDS_MAX),
                       "", judged.verdict(seconds, ALONE_SECONDS_MAX, None))
