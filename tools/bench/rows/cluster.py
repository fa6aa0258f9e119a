"""What a cluster costs, and how soon it serves again: rows of `make bench`. All nodes are the same program.

cluster_cpu       µs of processor time that cluster mode adds to a GET and a SET, 16 at a time: one node with all slots
cluster_failover  three masters with a replica each: from kill -9 of a master until its replica takes a write
cluster_move      `redis-cli --cluster reshard`: keys a second, and the slowest GET of a client of these keys
cluster_migrate   the same by CLUSTER MIGRATESLOTS, with SET; the peer has figures only if it is Valkey 9
"""
import concurrent.futures
import contextlib
import itertools
import random
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence

from tests.harness import HOST, resp, until
from tests.harness.slots import SLOTS, tag_of

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged

CPU, FAILOVER, MOVE, MIGRATE = ROW_NAMES = ["cluster_cpu", "cluster_failover", "cluster_move", "cluster_migrate"]
COMMANDS = [["GET", f"key:{load.R}"], ["SET", f"key:{load.R}", "x" * 64]]
NODE_TIMEOUT_MS = 1000  # of the row cluster_failover
SHORT_TIMEOUT = ["--cluster-node-timeout", str(NODE_TIMEOUT_MS)]
KILLS_OF_ROUND = 3
MOVED_SLOTS = 100


def id_of(node: Metered) -> str:
    return node.text("CLUSTER", "MYID")


@contextlib.contextmanager
def started(kind: Kind, masters: int, replicas: int = 0, options: Sequence[str] = (), core: int | None = None,
            wrapper: Sequence[str] = ()) -> Iterator[list[Metered]]:
    """The nodes of a cluster that serves: the masters, then the replicas, which follow the masters in turn."""
    with contextlib.ExitStack() as stack:
        nodes: list[Metered] = []
        for i in range(masters + replicas):
            node = stack.enter_context(kind.server(core=core, wrapper=wrapper,
                                                   options=["--cluster-enabled", "yes", *options]))
            node.order("CLUSTER", "SET-CONFIG-EPOCH", i + 1)
            if i < masters:
                node.order("CLUSTER", "ADDSLOTSRANGE", i * SLOTS // masters, (i + 1) * SLOTS // masters - 1)
            for other in nodes:
                other.order("CLUSTER", "MEET", HOST, node.port)
            nodes.append(node)
        for master, replica in zip(itertools.cycle(nodes[:masters]), nodes[masters:]):
            until("a replica knows its master", lambda: replica.ask("CLUSTER", "REPLICATE", id_of(master)) == b"OK")
        for node in nodes:
            until("the cluster serves", lambda: "cluster_state:ok" in node.text("CLUSTER", "INFO") and
                  node.text("CLUSTER", "NODES").count("slave") == replicas and
                  node.link_status() != "down")
        yield nodes


def cpu_us(kind: Kind, rounds: int, keys: int, operations: int) -> list[list[float]]:
    """For each command its cost with cluster mode, and without."""
    with started(kind, 1, core=load.SERVER_CORE) as (node,), kind.server(core=load.SERVER_CORE) as plain:
        for server in (node, plain):
            server.load_strings(keys, 64)
        return [load.medians([node, plain], load.turns_of(rounds, 16), lambda server: load.cpu_us(
            server, load.benchmark(server, command, 16, operations, keys), operations)) for command in COMMANDS]


def seconds_until_promoted(master: Metered, replica: Metered) -> float:
    """Kills the master of the first slot, and waits until its replica takes a write."""
    key = tag_of(0)
    until("the master takes a write", lambda: master.ask("SET", key, "before") == b"OK")
    until("the replica has the key", lambda: replica.ask("DBSIZE") == 1)
    time.sleep(random.uniform(1, 2) * NODE_TIMEOUT_MS / 1000)  # a master dies at any moment between two heartbeats
    killed = time.monotonic()
    master.kill()
    until("the replica takes a write", lambda: replica.ask("SET", key, "after") == b"OK", pause=0.005)
    return time.monotonic() - killed


def failover_seconds(kind: Kind) -> float:
    with started(kind, 3, 3, [*SHORT_TIMEOUT, "--repl-diskless-sync-delay", "0"]) as nodes:
        return seconds_until_promoted(nodes[0], nodes[3])


def get_times_ms(node: Metered, keys: Sequence[str], goes_on: Callable[[], bool],
                 command: Sequence[str] = ("GET",)) -> list[float]:
    """How long the node took to answer the command for each key, with its reply or with a redirect."""
    times = []
    with node.connect() as client:
        while goes_on():
            sent = time.monotonic()
            client.call(command[0], random.choice(keys), *command[1:])
            times.append(1000 * (time.monotonic() - sent))
            time.sleep(0.001)
    return times


def move(kind: Kind, count: int) -> list[float]:
    """Keys a second; the 99th percentile and the slowest of the GETs at the source meanwhile, in ms."""
    keys = [f"{tag}{n}" for tag in map(tag_of, range(MOVED_SLOTS)) for n in range(count // MOVED_SLOTS)]
    with started(kind, 2) as (source, target):
        source.load(("SET", key, "x" * 64) for key in keys)
        words = ["redis-cli", "--cluster", "reshard", source.address, "--cluster-from", id_of(source),
                 "--cluster-to", id_of(target), "--cluster-slots", str(MOVED_SLOTS), "--cluster-pipeline", "100",
                 "--cluster-yes"]
        began = time.monotonic()
        with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as tool:
            times = sorted(get_times_ms(source, keys, lambda: tool.poll() is None))
        seconds = time.monotonic() - began
        if tool.returncode != 0 or target.ask("DBSIZE") != len(keys):
            raise RuntimeError(f"{kind.name}: {' '.join(words)} did not move all keys")
        return [len(keys) / seconds, times[len(times) * 99 // 100], times[-1]]


def migrate(kind: Kind, count: int) -> list[float]:
    """The same figures for a move of whole slots, with SETs. Zeros: the server has no such command."""
    keys = [f"{tag}{n}" for tag in map(tag_of, range(MOVED_SLOTS)) for n in range(count // MOVED_SLOTS)]
    with started(kind, 2) as (source, target), concurrent.futures.ThreadPoolExecutor() as pool:
        if resp.is_error(source.ask("CLUSTER", "GETSLOTMIGRATIONS")):
            return [0, 0, 0]
        source.load(("SET", key, "x" * 64) for key in keys)
        words = ["MIGRATESLOTS", "SLOTSRANGE", 0, MOVED_SLOTS - 1, "NODE", id_of(target)]
        began = time.monotonic()
        source.order("CLUSTER", *words)
        moved = pool.submit(until, "the slots have moved", lambda: source.ask("EXISTS", keys[0]) != 1, pause=0.005)
        times = sorted(get_times_ms(source, keys, lambda: not moved.done(), ["SET", "y" * 64])) or [0]
        seconds = time.monotonic() - began
        moved.result()
        if target.ask("DBSIZE") != len(keys):
            raise RuntimeError(f"{kind.name}: CLUSTER MIGRATESLOTS did not move all keys")
        return [len(keys) / seconds, times[len(times) * 99 // 100], times[-1]]


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    kinds = [ours, peer]
    if any(map(wanted, ROW_NAMES)):
        judged.header("a cluster")
    if wanted(CPU):
        operations = load.whole_rounds(amount(800_000 // load.SLICES), 16)
        for command, mine, its in zip(COMMANDS, *(cpu_us(kind, rounds, keys, operations) for kind in kinds)):
            judged.line(f"{CPU}: µs for a {command[0]}", mine[0], its[0], None, None)
            judged.line(f"{CPU}: µs of them that cluster mode adds", mine[0] - mine[1], its[0] - its[1], None, None)
    if wanted(FAILOVER):
        mine, its = load.side_by_side(kinds, rounds * KILLS_OF_ROUND, failover_seconds)
        judged.line(f"{FAILOVER}: seconds at a timeout of {NODE_TIMEOUT_MS} ms, median", statistics.median(mine),
                    statistics.median(its), round(statistics.median(its), 2), 1.2)
        judged.line(f"{FAILOVER}: the slowest of {len(mine)}", max(mine), max(its), None, None)
    if wanted(MOVE):
        mine, its = load.medians_of_each(kinds, rounds, lambda kind: move(kind, keys // 10))
        judged.line(f"{MOVE}: keys a second", mine[0], its[0], None, None)
        judged.line(f"{MOVE}: ms of a GET, 99th percentile", mine[1], its[1], None, None)
        judged.line(f"{MOVE}: ms of the slowest GET", mine[2], its[2], 10, None)
    if wanted(MIGRATE):
        mine, its = load.medians_of_each(kinds, rounds, lambda kind: migrate(kind, keys))
        figures = [("keys a second", None), ("ms of a SET, 99th percentile", None), ("ms of the slowest SET", 10)]
        for (label, most), ours_has, peer_has in zip(figures, mine, its):
            judged.row(f"{MIGRATE}: {label}", judged.shown(ours_has), judged.shown(peer_has) if its[0] else "",
                       str(most or ""), "", judged.verdict(ours_has, most, None))
