"""Cobnut beside several peers in one run: the figures of the front page, and all that have targets.

Each server has one thread on one core, and redis-benchmark has the other core. The servers take turns in short runs.
"""
import contextlib
import sys
from collections.abc import Callable, Sequence
from typing import NamedTuple

from . import cores, large, load, memory, report, targets
from .figures import Comparison, Figure, Limits, Metric
from .kinds import KEY_BYTES, Kind, Metered

VALUE_BYTES = 64
MEMORY_VALUE_BYTES = (8, 64, 200, 1000)


class Workload(NamedTuple):
    command: str
    pipeline: int
    operations: int  # of one run
    size: large.Size | None = None  # of large values
    limits: Limits | None = None  # of its CPU

    def case(self) -> str:
        pipeline = "no pipeline" if self.pipeline == 1 else f"pipeline depth {self.pipeline}"
        return f"{self.command}{f' of {self.size.label}' if self.size else ''}, {pipeline}"


class Speed(NamedTuple):
    cpu_us: float  # of an operation
    per_second: float
    busy_percent: float  # of the server's core


UNPIPELINED, PIPELINED = Limits(0.90, 0.85), Limits(0.65, 0.55)
# Those with large values come last, because they replace some of the small values.
WORKLOADS = [Workload("GET", 1, 24_000, limits=UNPIPELINED), Workload("SET", 1, 24_000, limits=UNPIPELINED),
             Workload("GET", 16, 400_000, limits=PIPELINED), Workload("SET", 16, 400_000, limits=PIPELINED),
             *(Workload(command, 1, size.operations, size, Limits(large.MUST, large.AIM))
               for size in large.SIZES for command in ("SET", "GET"))]


def run_once(server: Metered, workload: Workload, keys: int, amount: Callable[[int], int]) -> Speed:
    if workload.size:
        keys, clients, value_bytes = workload.size.keys, workload.size.clients, workload.size.value_bytes
        operations = load.whole_rounds(min(amount(workload.operations), workload.operations), 1, clients)
    else:
        operations = load.whole_rounds(amount(workload.operations), workload.pipeline)
        clients, value_bytes = load.CLIENTS, VALUE_BYTES
    words = load.benchmark(server, ["-t", workload.command, "-d", str(value_bytes)], workload.pipeline, operations,
                           keys, clients)
    before = server.cpu_ns()
    per_second = load.per_second(load.run(server, words))
    cpu_us = (server.cpu_ns() - before) / operations / 1000
    return Speed(cpu_us, per_second, cpu_us * per_second / 10_000)


def speeds_of(running: Sequence[Metered], workload: Workload, rounds: int, keys: int,
              amount: Callable[[int], int]) -> list[Speed]:
    print(workload.case(), file=sys.stderr, flush=True)
    if workload.size:
        for server in running:
            server.load_strings(workload.size.keys, workload.size.value_bytes)
    turns = rounds * load.SLICES if workload.size else load.turns_of(rounds, workload.pipeline)
    medians = load.medians_of_each(running, turns, lambda server: run_once(server, workload, keys, amount))
    return [Speed(*figures) for figures in medians]


def speed_metrics(running: Sequence[Metered], rounds: int, keys: int, amount: Callable[[int], int]) -> list[Metric]:
    for server in running:
        server.load_strings(keys, VALUE_BYTES)
    cpu, throughput, busy = [], [], []
    for workload in WORKLOADS:
        speeds = speeds_of(running, workload, rounds, keys, amount)
        case, small = workload.case(), workload.size is None
        cpu.append(Figure(case, [speed.cpu_us for speed in speeds], small, in_readme=small,
                          limits=workload.limits))
        throughput.append(Figure(case, [speed.per_second for speed in speeds], small,
                                 in_readme=small and workload.command == "GET"))
        busy.append(Figure(case, [speed.busy_percent for speed in speeds], in_plot=False))
    return [Metric("Server CPU", "µs of server CPU per operation", "lower", cpu),
            Metric("Throughput", "operations per second", "higher", throughput),
            Metric("Utilization", "% of the server's core in use", "", busy)]


def memory_metrics(run: targets.Run) -> list[Metric]:
    figures = {}
    for size in MEMORY_VALUE_BYTES:
        case = f"{size}-byte value"
        print(case, file=sys.stderr, flush=True)
        figures[size] = Figure(case, [memory.bytes_per_key(kind, run.keys, size) for kind in run.kinds],
                               in_readme=size in (VALUE_BYTES, MEMORY_VALUE_BYTES[-1]))
    return [Metric("Memory", "bytes of resident memory per key", "lower", list(figures.values())),
            targets.overhead(run, {size: figure.values for size, figure in figures.items()})]


def measure(run: targets.Run, command: str) -> Comparison:
    kinds, rounds, keys, amount, steady_writes = run
    with contextlib.ExitStack() as stack:
        running = [stack.enter_context(kind.server(core=load.SERVER_CORE)) for kind in kinds]
        metrics = speed_metrics(running, rounds, keys, amount)
    metrics[0].figures.extend(targets.cpu_figures(run))
    metrics += [*memory_metrics(run), targets.hit_ratios(run), targets.replication(run)]
    scaling = cores.measure(lambda _: True, steady_writes, rounds, keys, amount)
    conditions = (f"One server thread, {load.CLIENTS} clients, {keys:,} keys of {KEY_BYTES} bytes with "
                  f"{VALUE_BYTES}-byte values unless stated, no persistence. Medians of interleaved runs on "
                  f"{report.machine()}.")
    return Comparison([kind.name for kind in kinds], metrics, conditions, command, scaling, report.machine())
