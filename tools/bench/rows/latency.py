"""Latency at a fixed rate during background work, on a server whose threads share one core.

latency_percentiles   the 99th percentile of each case, and a plot of the others
latency_work          how long the background work took in the same runs
"""
import functools
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

from ..clients import load
from ..clients.log_writes import LOG, Writer, set_of, wait_for_cycle
from ..compare.run import Run, say
from ..kinds import Kind, Metered
from ..report import percentile_plot
from ..report.figures import Figure, Limits, Result, Table
from ..report.percentile_plot import PERCENTILES

PAGE = "docs/benchmarks/latency.md"
RATE = 15_000  # requests a second
RUN_MS_MIN = 3000


class Data(NamedTuple):
    keys: int
    value_bytes: int


class Work(NamedTuple):
    """The arguments START, PROBE and END of clients/fixed_rate.cc."""
    start: str = "PING"
    probe: str = "PING"
    end: str = "PONG"


def fill(run: Run, server: Metered, data: Data) -> None:
    Writer.beside(run.steady_writes).fill(server, set_of(data.value_bytes), run.at_most(data.keys))
    wait_for_cycle(server)


def fill_to_expire(run: Run, server: Metered, data: Data) -> None:
    """Gives all keys the same deadline, and returns at that time."""
    began = time.time()
    fill(run, server, data)
    deadline = time.time() + 1.5 * (time.time() - began) + 0.25
    expire = ["PEXPIREAT", f"key:{load.R}", str(int(deadline * 1000))]
    Writer.beside(run.steady_writes).fill(server, expire, run.at_most(data.keys))
    if time.time() > deadline:
        say(f"{server.name} got its deadlines late, so fewer keys expire in this run")
    time.sleep(max(0, deadline - time.time()))


class Case(NamedTuple):
    label: str
    stored: Data
    set_percent: int
    limits: tuple[float, float] | None = None  # must and aim of the 99th percentile, in ms
    work: Work | None = None
    options: Sequence[str] = ()
    requested: Data | None = None  # by default what is stored
    prepare: Callable[[Run, Metered, Data], None] = fill


CASES = [
    Case("no background work", Data(1_000_000, 100), 10),
    Case("a million keys expire", Data(1_000_000, 100), 10, (1.0, 0.5),
         Work(probe="INFO keyspace", end="expires=0"), prepare=fill_to_expire),
    Case("FLUSHALL ASYNC", Data(2_000_000, 100), 10, (1.0, 0.5),
         Work("FLUSHALL ASYNC", "INFO memory", "lazyfree_pending_objects:0")),
    Case("BGSAVE", Data(1_000_000, 200), 50, (2.0, 1.0),
         Work("BGSAVE", "INFO persistence", "rdb_bgsave_in_progress:0")),
    Case("the AOF is compacted", Data(50_000, 1000), 50, (1.5, 0.5),
         Work("BGREWRITEAOF", "INFO persistence", "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0"), LOG),
    Case("large values evict small ones", Data(1_500_000, 50), 50, (10, 2),
         options=["--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru"], requested=Data(10_000_000, 4000)),
]


def measure(run: Run, case: Case, kind: Kind) -> list[float]:
    """The seconds that the work took, and then the ms at each of PERCENTILES."""
    with kind.server(core=load.SERVER_CORE, options=case.options) as server:
        case.prepare(run, server, case.stored)
        keys, value_bytes = case.requested or case.stored
        numbers = (server.port, RATE, run.at_most(RUN_MS_MIN), run.at_most(keys), value_bytes, case.set_percent)
        printed = load.run(server, [run.client("fixed_rate"), *map(str, numbers), *(case.work or Work())])
        if refused := server.info("errorstats").get("errorstat_OOM"):
            say(f"{kind.name} has refused writes, which count as answered: {refused}")
    work_us, *latencies_us = map(int, printed.split())
    latencies_us.sort()
    return [work_us / 1e6, *(latencies_us[int(len(latencies_us) * each / 100)] / 1000 for each in PERCENTILES)]


class Measurements:
    """Both rows show the same runs."""

    def __init__(self, run: Run) -> None:
        self.run, self.names = run, [kind.name for kind in run.kinds]
        self.medians: dict[str, list[list[float]]] = {}

    def of(self, case: Case) -> list[list[float]]:
        """For each server, the medians of what `measure` returns."""
        if case.label not in self.medians:
            say(f"latency: {case.label}")
            self.medians[case.label] = load.medians_of_each(self.run.kinds, self.run.rounds,
                                                            functools.partial(measure, self.run, case))
        return self.medians[case.label]


def percentiles(measured: Measurements) -> Result:
    lines = {case.label: [line for _, *line in measured.of(case)] for case in CASES}
    figures = [Figure(case.label, [line[PERCENTILES.index(99)] for line in lines[case.label]],
                      Limits(*case.limits, is_ratio=False) if case.limits else None) for case in CASES]
    picture = percentile_plot.draw(f"Latency at {RATE:,} requests a second on one core", measured.names, lines)
    return Result(Table("", "ms at the 99th percentile", figures, measured.names, picture=picture), figures)


def durations(measured: Measurements) -> Result:
    figures = [Figure(case.label, [seconds for seconds, *_ in measured.of(case)]) for case in CASES if case.work]
    return Result(Table("", "seconds until the work has ended", figures, measured.names), [])


ROWS = {"latency_percentiles": percentiles, "latency_work": durations}
