"""The figures of a comparison that have targets, beside those of the front page. Their servers take turns, too."""
import contextlib
import functools
import os
import sys
from collections.abc import Callable, Sequence
from typing import NamedTuple

from . import backups, exchanges, hits, load, memory, replicas
from .figures import Figure, Limits, Metric
from .kinds import KEY_BYTES, Kind, Metered, key
from .load import R

GET, SET = ["GET", f"key:{R}"], ["SET", f"key:{R}", "x" * 64]
HIT_ROWS = [row for row in hits.ROWS if row[1] == "zipf"]


class Run(NamedTuple):
    """What all measurements of a comparison share."""
    kinds: Sequence[Kind]  # Cobnut is the first
    rounds: int
    keys: int
    amount: Callable[[int], int]
    steady_writes: str  # the other clients are beside it

    def client(self, name: str) -> str:
        return os.path.join(os.path.dirname(self.steady_writes), name)


class Command(NamedTuple):
    case: str
    words: list[str]
    pipeline: int
    operations: int  # of one run
    limits: Limits
    clients: int = load.CLIENTS
    options: tuple[str, ...] = ()


COMMANDS = [
    Command("GET, pipeline depth 100", GET, 100, 400_000, Limits(0.45, 0.35)),
    Command("SET, pipeline depth 100", SET, 100, 400_000, Limits(0.45, 0.35)),
    Command("GET, one client, no pipeline", GET, 1, 4000, Limits(1.0, 0.90), 1),
    Command("a new connection with one GET", GET, 1, 1000, Limits(1.0, 0.90), 1, ("-k", "0")),
    Command("INCR, pipeline depth 16", ["INCR", f"counter:{R}"], 16, 160_000, Limits(0.70, 0.60)),
]
EXCHANGES = {"multi_p16": ("MULTI of 5 SETs, pipeline depth 16", Limits(0.50, 0.40)),
             "evalsha_p16": ("EVALSHA of a rate limiter, pipeline depth 16", Limits(0.60, 0.50))}


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def command_us(run: Run, command: Command, server: Metered) -> float:
    operations = load.whole_rounds(run.amount(command.operations), command.pipeline, command.clients)
    words = load.benchmark(server, command.words, command.pipeline, operations, run.keys, command.clients,
                           command.options)
    return load.cpu_us(server, words, operations)


def cpu_figures(run: Run) -> list[Figure]:
    """µs of server CPU for each operation."""
    figures = []
    with contextlib.ExitStack() as stack:
        running = [stack.enter_context(kind.server(core=load.SERVER_CORE)) for kind in run.kinds]
        for server in running:
            server.load_strings(run.keys, 64)
            server.load(("SET", key(i, "counter"), "1000000") for i in range(run.keys))
            server.ask("SCRIPT", "LOAD", exchanges.LIMITER)
        turns = run.rounds * load.SLICES
        for command in COMMANDS:
            say(command.case)
            values = load.medians(running, turns, functools.partial(command_us, run, command))
            figures.append(Figure(command.case, values, in_plot=False, limits=command.limits))
        for row in filter(lambda row: row.name in EXCHANGES, exchanges.ROWS):
            case, limits = EXCHANGES[row.name]
            say(case)
            values = load.medians(running, turns, lambda server: exchanges.measure(
                server, row, run.amount(row.operations // load.SLICES), run.keys, run.client("exchanges")))
            figures.append(Figure(case, values, in_plot=False, limits=limits))
    return figures


def replication(run: Run) -> Metric:
    say("replicas and backups")
    with contextlib.ExitStack() as stack:
        pairs = [stack.enter_context(replicas.synced(kind, run.keys, False)) for kind in run.kinds]
        median, p99 = zip(*load.medians_of_each(pairs, run.rounds,
                                                lambda pair: replicas.lag_ms(pair, run.steady_writes, run.keys)))
    rates = load.medians(run.kinds, run.rounds, lambda kind: backups.rate_and_ms(
        kind, run.client("backed_writes"), 1, run.amount(backups.WRITES[1]))[0])
    lag = f"replica lag at {replicas.LAG_WRITES_A_SECOND:,} SETs per second"
    figures = [(f"{lag}, median", median, replicas.LAG_LIMITS), (f"{lag}, 99th percentile", p99, replicas.LAG_LIMITS),
               ("mean of one client's SET with a backup, or with WAIT 1", [1000 / rate for rate in rates],
                backups.LATENCY_LIMITS)]
    return Metric("Replication", "µs of latency", "lower", [
        Figure(case, [1000 * ms for ms in values], in_plot=False, limits=limits) for case, values, limits in figures])


def overhead(run: Run, bytes_per_key: dict[int, list[float]]) -> Metric:
    """`bytes_per_key`: of each server, by the bytes of the value."""
    figures = []
    for row in memory.KEY_ROWS:
        plain = bytes_per_key[row.value_bytes]
        if row.must is not None and row.aim is not None:
            beyond = [each - KEY_BYTES - row.value_bytes for each in plain]
            figures.append(Figure(f"{row.value_bytes}-byte value", beyond, in_plot=False,
                                  limits=Limits(row.must, row.aim, is_ratio=False)))
        if row.ttl_seconds:
            say("a TTL")
            timed = [memory.bytes_per_key(kind, run.keys, row.value_bytes, row.ttl_seconds) for kind in run.kinds]
            figures.append(Figure("more for a TTL", [more - less for more, less in zip(timed, plain)], in_plot=False,
                                  limits=Limits(memory.TTL_MUST, memory.TTL_AIM, is_ratio=False)))
    return Metric("Overhead", "bytes per key beyond the key and the value", "lower", figures)


def hit_ratios(run: Run) -> Metric:
    figures = []
    for name, choice, maxmemory, policy, must, aim in HIT_ROWS:
        say(name)
        percents = [100 * hits.hit_ratio(kind, run.client("read_through"), choice, maxmemory, policy)
                    for kind in run.kinds]
        limits = Limits(100 * must, 100 * aim, is_ratio=False) if must and aim else None
        figures.append(Figure(f"Zipf 0.99, maxmemory {maxmemory}, {policy}", percents, in_plot=False, limits=limits))
    return Metric("Hits", "% of reads that hit", "higher", figures)
