"""What a cluster costs, and how soon it serves again: rows of `make bench`. All nodes are the same program.

cluster_cpu       µs of processor time that cluster mode adds to a GET and a SET, 16 at a time: one node with all slots
cluster_failover  three masters with a replica each: from kill -9 of a master until its replica takes a write
cluster_move      `redis-cli --cluster reshard`: keys a second, and the slowest GET of a client of these keys
cluster_migrate   the same by CLUSTER MIGRATESLOTS, with SET; the peer has figures only if it is Valkey 9
"""
import binascii
import concurrent.futures
import contextlib
import itertools
import random
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence

import facts
import load
import report
import servers
from replicas import medians

CPU, FAILOVER, MOVE, MIGRATE = ROW_NAMES = ["cluster_cpu", "cluster_failover", "cluster_move", "cluster_migrate"]
COMMANDS = [["GET", f"key:{load.R}"], ["SET", f"key:{load.R}", "x" * 64]]
SLOTS = 16384
NODE_TIMEOUT_MS = 1000  # of the row cluster_failover
KILLS_OF_ROUND = 3
MOVED_SLOTS = 100
WAIT_SECONDS_MAX = 120


def until(what: str, holds: Callable[[], bool], pause_seconds: float = 0.05) -> None:
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not holds():
        if time.monotonic() > deadline:
            raise RuntimeError(f"waited in vain until {what}")
        time.sleep(pause_seconds)


def tag_of(slot: int) -> str:
    """Keys that begin with this tag lie in the slot."""
    return "{%d}" % next(n for n in itertools.count() if binascii.crc_hqx(b"%d" % n, 0) % SLOTS == slot)


def order(node: servers.Server, *words: object) -> None:
    reply = node.ask("CLUSTER", *words)
    if reply != b"+OK":
        raise RuntimeError(f"{node.name} refused CLUSTER {words[0]}: {reply.decode()}")


def id_of(node: servers.Server) -> str:
    return facts.text(node, "CLUSTER", "MYID")


@contextlib.contextmanager
def started(kind: servers.Kind, masters: int, replicas: int = 0, options: Sequence[str] = (), core: int | None = None,
            prefix: Sequence[str] = ()) -> Iterator[list[servers.Server]]:
    """The nodes of a cluster that serves: the masters, then a replica for each of the first `replicas`."""
    with contextlib.ExitStack() as stack:
        nodes: list[servers.Server] = []
        for i in range(masters + replicas):
            bus_port = servers.free_port()
            node = stack.enter_context(kind.start(core=core, prefix=prefix, options=[
                "--cluster-enabled", "yes", "--cluster-port", str(bus_port), *options]))
            until("a node has started", lambda: node.ask("PING") == b"+PONG")
            order(node, "SET-CONFIG-EPOCH", i + 1)
            if i < masters:
                order(node, "ADDSLOTSRANGE", i * SLOTS // masters, (i + 1) * SLOTS // masters - 1)
            for other in nodes:
                order(other, "MEET", "127.0.0.1", node.port, bus_port)
            nodes.append(node)
        for master, replica in zip(nodes, nodes[masters:]):
            until("a replica knows its master", lambda: replica.ask("CLUSTER", "REPLICATE", id_of(master)) == b"+OK")
        for node in nodes:
            until("the cluster serves", lambda: "cluster_state:ok" in facts.text(node, "CLUSTER", "INFO") and
                  facts.text(node, "CLUSTER", "NODES").count("slave") == replicas and
                  "master_link_status:down" not in facts.info(node, "replication"))
        yield nodes


def cpu_us(kind: servers.Kind, rounds: int, keys: int, operations: int) -> list[list[float]]:
    """For each command its cost with cluster mode, and without."""
    with started(kind, 1, core=load.SERVER_CORE) as (node,), kind.start(core=load.SERVER_CORE) as plain:
        for server in (node, plain):
            server.load_strings(keys, 64)
        return [load.medians([node, plain], load.turns_of(rounds, 16), lambda server: load.cpu_us(
            server, load.benchmark(server, command, 16, operations, keys), operations)) for command in COMMANDS]


def failover_seconds(kind: servers.Kind) -> float:
    options = ["--cluster-node-timeout", str(NODE_TIMEOUT_MS), "--repl-diskless-sync-delay", "0"]
    with started(kind, 3, 3, options) as nodes:
        master, replica, key = nodes[0], nodes[3], tag_of(0)
        master.ask("SET", key, "before")
        until("the replica has the key", lambda: replica.ask("DBSIZE") == b":1")
        time.sleep(random.uniform(1, 2) * NODE_TIMEOUT_MS / 1000)  # a master dies at any moment between two heartbeats
        killed = time.monotonic()
        master.process.kill()
        until("the replica takes a write", lambda: replica.ask("SET", key, "after") == b"+OK", 0.005)
        return time.monotonic() - killed


def get_times_ms(node: servers.Server, keys: Sequence[str], goes_on: Callable[[], bool],
                 command: Sequence[str] = ("GET",)) -> list[float]:
    """How long the node took to answer the command for each key, with its reply or with a redirect."""
    times = []
    with node.connect() as connection:
        while goes_on():
            sent = time.monotonic()
            connection.sendall(servers.encode(command[0], random.choice(keys), *command[1:]))
            connection.recv(4096)
            times.append(1000 * (time.monotonic() - sent))
            time.sleep(0.001)
    return times


def move(kind: servers.Kind, count: int) -> list[float]:
    """Keys a second; the 99th percentile and the slowest of the GETs at the source meanwhile, in ms."""
    keys = [f"{tag}{n}" for tag in map(tag_of, range(MOVED_SLOTS)) for n in range(count // MOVED_SLOTS)]
    with started(kind, 2) as (source, target):
        source.load((servers.encode("SET", key, "x" * 64) for key in keys), len(keys))
        words = ["redis-cli", "--cluster", "reshard", f"127.0.0.1:{source.port}", "--cluster-from", id_of(source),
                 "--cluster-to", id_of(target), "--cluster-slots", str(MOVED_SLOTS), "--cluster-pipeline", "100",
                 "--cluster-yes"]
        began = time.monotonic()
        with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as tool:
            times = sorted(get_times_ms(source, keys, lambda: tool.poll() is None))
        seconds = time.monotonic() - began
        if tool.returncode != 0 or target.ask("DBSIZE") != b":%d" % len(keys):
            raise RuntimeError(f"{kind.name}: {' '.join(words)} did not move all keys")
        return [len(keys) / seconds, times[len(times) * 99 // 100], times[-1]]


def migrate(kind: servers.Kind, count: int) -> list[float]:
    """The same figures for a move of whole slots, with SETs. Zeros: the server has no such command."""
    keys = [f"{tag}{n}" for tag in map(tag_of, range(MOVED_SLOTS)) for n in range(count // MOVED_SLOTS)]
    with started(kind, 2) as (source, target), concurrent.futures.ThreadPoolExecutor() as pool:
        if source.ask("CLUSTER", "GETSLOTMIGRATIONS").startswith(b"-"):
            return [0, 0, 0]
        source.load((servers.encode("SET", key, "x" * 64) for key in keys), len(keys))
        words = ["MIGRATESLOTS", "SLOTSRANGE", 0, MOVED_SLOTS - 1, "NODE", id_of(target)]
        began = time.monotonic()
        order(source, *words)
        moved = pool.submit(until, "the slots have moved", lambda: source.ask("EXISTS", keys[0]) != b":1", 0.005)
        times = sorted(get_times_ms(source, keys, lambda: not moved.done(), ["SET", "y" * 64])) or [0]
        seconds = time.monotonic() - began
        moved.result()
        if target.ask("DBSIZE") != b":%d" % len(keys):
            raise RuntimeError(f"{kind.name}: CLUSTER MIGRATESLOTS did not move all keys")
        return [len(keys) / seconds, times[len(times) * 99 // 100], times[-1]]


def run(wanted: Callable[[str], bool], ours: servers.Kind, redis: servers.Kind, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    kinds = [ours, redis]
    if any(map(wanted, ROW_NAMES)):
        report.header("a cluster")
    if wanted(CPU):
        operations = load.whole_rounds(amount(800_000 // load.SLICES), 16)
        for command, mine, its in zip(COMMANDS, *(cpu_us(kind, rounds, keys, operations) for kind in kinds)):
            report.line(f"{CPU}: µs for a {command[0]}", mine[0], its[0], None, None)
            report.line(f"{CPU}: µs of them that cluster mode adds", mine[0] - mine[1], its[0] - its[1], None, None)
    if wanted(FAILOVER):
        mine, its = load.side_by_side(kinds, rounds * KILLS_OF_ROUND, failover_seconds)
        report.line(f"{FAILOVER}: seconds at a timeout of {NODE_TIMEOUT_MS} ms, median", statistics.median(mine),
                    statistics.median(its), round(statistics.median(its), 2), 1.2)
        report.line(f"{FAILOVER}: the slowest of {len(mine)}", max(mine), max(its), None, None)
    if wanted(MOVE):
        mine, its = medians(kinds, rounds, lambda kind: move(kind, keys // 10))
        report.line(f"{MOVE}: keys a second", mine[0], its[0], None, None)
        report.line(f"{MOVE}: ms of a GET, 99th percentile", mine[1], its[1], None, None)
        report.line(f"{MOVE}: ms of the slowest GET", mine[2], its[2], 10, None)
    if wanted(MIGRATE):
        mine, its = medians(kinds, rounds, lambda kind: migrate(kind, keys))
        figures = [("keys a second", None), ("ms of a SET, 99th percentile", None), ("ms of the slowest SET", 10)]
        for (label, most), ours_has, peer_has in zip(figures, mine, its):
            report.row(f"{MIGRATE}: {label}", report.shown(ours_has), report.shown(peer_has) if its[0] else "",
                       str(most or ""), "", report.verdict(ours_has, most, None))
