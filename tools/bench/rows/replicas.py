"""What a replica costs, and how far it is behind: rows of `make bench`. Master and replica are the same program.

replica_cpu     processor time of the master and of the replica for a SET, 16 at a time
replica_lag     at 50,000 SETs a second: the time from the master's reply until a GET at the replica has the value
replica_sync    a full sync under 20,000 SETs a second: how long it takes, and how much more memory the master uses
"""
import contextlib
import os
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from tests.harness import HOST, until

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged
from ..report.figures import Limits
from . import snapshot

CPU, LAG, SYNC = ROW_NAMES = ["replica_cpu", "replica_lag", "replica_sync"]
SET = ["SET", f"key:{load.R}", "x" * 64]
LAG_WRITES_A_SECOND = 50_000
LAG_PROBES = 2000
LAG_LIMITS = Limits(1.2, 1.0)  # beside every peer
WAIT_SECONDS_MAX = 600
# redis-server would wait five seconds for further replicas.
MASTER_OPTIONS = ["--repl-diskless-sync-delay", "0"]

Info = dict[str, str]


class Pair(NamedTuple):
    master: Metered
    replica: Metered

    def follow(self) -> None:
        self.replica.order("REPLICAOF", HOST, self.master.port)

    def wait_for(self, condition: Callable[[Info], bool]) -> None:
        """The condition gets the replica's INFO."""
        until(f"the replica of {self.master.name} has caught up", lambda: condition(self.replica_info()),
              WAIT_SECONDS_MAX, 0.02)

    def replica_info(self) -> Info:
        """Also while the replica loads its data, when `Server.info` would wait."""
        with self.replica.client() as client:
            return dict(line.split(":", 1) for line in client.text("INFO replication").splitlines() if ":" in line)

    def catch_up(self) -> None:
        offset = self.master.number("replication", "master_repl_offset")
        self.wait_for(lambda info: is_up(info) and int(info["slave_repl_offset"]) >= offset)


def is_up(info: Info) -> bool:
    return info.get("master_link_status") == "up"


@contextlib.contextmanager
def synced(kind: Kind, keys: int, pinned: bool) -> Iterator[Pair]:
    with kind.server(core=load.SERVER_CORE if pinned else None, options=MASTER_OPTIONS) as master, \
            kind.server(core=load.LOAD_CORE if pinned else None) as replica:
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


def full_sync(kind: Kind, steady_writes: str, keys: int) -> list[float]:
    """Its seconds, and by how many percent the master's memory grew."""
    with kind.server(options=MASTER_OPTIONS) as master, kind.server() as replica:
        master.load_strings(keys, 200)
        pair = Pair(master, replica)
        sizes = [master.rss_bytes()]

        def has_ended(info: Info) -> bool:
            sizes.append(master.rss_bytes())
            return is_up(info)

        began = time.monotonic()
        pair.follow()
        snapshot.times_while(master, steady_writes, keys, lambda: pair.wait_for(has_ended))
        pair.catch_up()
        took_s = time.monotonic() - began
        # What redis-server's child had to copy is not in the memory of its parent.
        copied = master.number("persistence", "rdb_last_cow_size")
        return [took_s, 100 * (max(sizes) - sizes[0] + copied) / sizes[0]]


def run(wanted: Callable[[str], bool], steady_writes: str, ours: Kind, peer: Kind, rounds: int,
        keys: int, sync_keys: int, amount: Callable[[int], int]) -> None:
    if any(map(wanted, ROW_NAMES)):
        judged.header("a master with one replica")
    if wanted(CPU):
        operations = load.whole_rounds(amount(800_000 // load.SLICES), 16)
        with synced(ours, keys, True) as one, synced(peer, keys, True) as other:
            mine, its = load.medians_of_each([one, other], load.turns_of(rounds, 16),
                                             lambda pair: cpu_us(pair, operations, keys))
        judged.line(f"{CPU}: µs of the master for a SET", mine[0], its[0], 2.4, 1.8)
        judged.cost(f"{CPU}: µs of the replica for a SET", mine[1], its[1], 0.7, 0.5)
    if wanted(LAG):
        with synced(ours, keys, False) as one, synced(peer, keys, False) as other:
            mine, its = load.medians_of_each([one, other], rounds, lambda pair: lag_ms(pair, steady_writes, keys))
        judged.beside_any(f"{LAG}: ms, median", mine[0], its[0], LAG_LIMITS)
        judged.beside_any(f"{LAG}: ms, 99th percentile", mine[1], its[1], LAG_LIMITS)
    if wanted(SYNC):
        mine, its = (full_sync(kind, steady_writes, sync_keys) for kind in (ours, peer))
        judged.cost(f"{SYNC}: seconds for {sync_keys} keys", mine[0], its[0], 1.0, 0.7)
        judged.line(f"{SYNC}: % of memory added", mine[1], its[1], 10, 5)
