"""What a replica costs, and how far it is behind: rows of `make bench`. Master and replica are the same program.

replica_cpu     processor time of the master and of the replica for a SET, 16 at a time
replica_lag     at 50,000 SETs a second: the time from the master's reply until a GET at the replica has the value
replica_sync    a full sync under 20,000 SETs a second: how long it takes, and how much more memory the master uses
"""
import contextlib
import os
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import facts
import load
import report
import servers
import snapshot

CPU, LAG, SYNC = ROW_NAMES = ["replica_cpu", "replica_lag", "replica_sync"]
SET = ["SET", f"key:{load.R}", "x" * 64]
LAG_WRITES_A_SECOND = 50_000
LAG_PROBES = 2000
WAIT_SECONDS_MAX = 600
# redis-server would wait five seconds for further replicas.
MASTER_OPTIONS = ["--repl-diskless-sync-delay", "0"]


class Pair(NamedTuple):
    master: servers.Server
    replica: servers.Server

    def follow(self) -> None:
        self.replica.ask("REPLICAOF", "127.0.0.1", self.master.port)

    def wait_for(self, condition: Callable[[str], bool]) -> None:
        """The condition gets the replica's INFO."""
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while not condition(facts.info(self.replica, "replication")):
            if time.monotonic() > deadline:
                raise RuntimeError(f"{self.replica.name}: the replica does not catch up")
            time.sleep(0.02)

    def catch_up(self) -> None:
        offset = facts.number_in(facts.info(self.master, "replication"), "master_repl_offset")
        self.wait_for(lambda info: is_up(info) and facts.number_in(info, "slave_repl_offset") >= offset)


def is_up(info: str) -> bool:
    return "master_link_status:up" in info


@contextlib.contextmanager
def synced(kind: servers.Kind, keys: int, pinned: bool) -> Iterator[Pair]:
    with kind.start(core=load.SERVER_CORE if pinned else None, options=MASTER_OPTIONS) as master, \
            kind.start(core=load.LOAD_CORE if pinned else None) as replica:
        master.load_strings(keys, 64)
        pair = Pair(master, replica)
        pair.follow()
        pair.catch_up()
        yield pair


def cpu_us(pair: Pair, operations: int, keys: int) -> list[float]:
    """The figures of the master and of the replica."""
    before = [server.cpu_ns() for server in pair]
    load.run(pair.master, load.benchmark(pair.master, SET, 16, operations, keys))
    pair.catch_up()
    return [(server.cpu_ns() - began) / operations / 1000 for server, began in zip(pair, before)]


def lag_ms(pair: Pair, steady_writes: str, keys: int) -> list[float]:
    """The median and the 99th percentile."""
    probe = [os.path.join(os.path.dirname(steady_writes), "replica_lag"), str(pair.master.port), str(pair.replica.port),
             str(LAG_PROBES)]
    printed: list[str] = []
    snapshot.times_while(pair.master, steady_writes, keys, lambda: printed.append(load.run(pair.master, probe, None)),
                         LAG_WRITES_A_SECOND)
    return [int(us) / 1000 for us in printed[0].split()]


def full_sync(kind: servers.Kind, steady_writes: str, keys: int) -> list[float]:
    """Its seconds, and by how many percent the master's memory grew."""
    with kind.start(options=MASTER_OPTIONS) as master, kind.start() as replica:
        master.load_strings(keys, 200)
        pair = Pair(master, replica)
        sizes = [master.rss_bytes()]

        def has_ended(info: str) -> bool:
            sizes.append(master.rss_bytes())
            return is_up(info)

        began = time.monotonic()
        pair.follow()
        snapshot.times_while(master, steady_writes, keys, lambda: pair.wait_for(has_ended))
        pair.catch_up()
        took_s = time.monotonic() - began
        # What redis-server's child had to copy is not in the memory of its parent.
        copied = facts.number_in(facts.info(master, "persistence"), "rdb_last_cow_size")
        return [took_s, 100 * (max(sizes) - sizes[0] + copied) / sizes[0]]


def medians(setups: Sequence[load.Setup], turns: int,
            measure: Callable[[load.Setup], list[float]]) -> list[list[float]]:
    """For each set-up, the median of each of its figures."""
    return [[statistics.median(column) for column in zip(*runs)] for runs in load.side_by_side(setups, turns, measure)]


def run(wanted: Callable[[str], bool], steady_writes: str, ours: servers.Kind, redis: servers.Kind, rounds: int,
        keys: int, sync_keys: int, amount: Callable[[int], int]) -> None:
    if any(map(wanted, ROW_NAMES)):
        report.header("a master with one replica")
    if wanted(CPU):
        operations = load.whole_rounds(amount(800_000 // load.SLICES), 16)
        with synced(ours, keys, True) as one, synced(redis, keys, True) as other:
            mine, its = medians([one, other], load.turns_of(rounds, 16), lambda pair: cpu_us(pair, operations, keys))
        report.line(f"{CPU}: µs of the master for a SET", mine[0], its[0], 2.4, 1.8)
        report.cost(f"{CPU}: µs of the replica for a SET", mine[1], its[1], 0.7, 0.5)
    if wanted(LAG):
        with synced(ours, keys, False) as one, synced(redis, keys, False) as other:
            mine, its = medians([one, other], rounds, lambda pair: lag_ms(pair, steady_writes, keys))
        report.line(f"{LAG}: ms, median", mine[0], its[0], None, None)
        report.cost(f"{LAG}: ms, 99th percentile", mine[1], its[1], 1.0, 0.5)
    if wanted(SYNC):
        mine, its = (full_sync(kind, steady_writes, sync_keys) for kind in (ours, redis))
        report.cost(f"{SYNC}: seconds for {sync_keys} keys", mine[0], its[0], 1.0, 0.7)
        report.line(f"{SYNC}: % of memory added", mine[1], its[1], 10, 5)
