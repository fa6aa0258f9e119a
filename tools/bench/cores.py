"""What further threads gain, without sockets: rows of `make bench`. The program is cores.cc.

cores_get, cores_set            over uniform keys
cores_zipf_get, cores_zipf_set  over keys by Zipf's law
cores_hot_set                   over one key
cores_mget                      of 10 uniform keys
cores_script                    a script that reads and writes its key, with `script-keys declared`
cores_log_set                   with the append-only log
cores_shards_get                as the first, with 128 shards
cores_sockets_get, cores_sockets_zipf_set  with the time that sockets would take
"""
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from typing import NamedTuple

from . import load, pages
from .figures import NONE, Figure, Limits, Table

RUN_MS = 800
UNIFORM, ZIPF = Limits(1.8, 1.9, False), Limits(1.5, 1.7, False)  # two threads against one
SOCKET_US = 10  # about what receiving a pipeline and sending its replies take


class Row(NamedTuple):
    name: str
    case: str
    command: str
    choice: str  # of keys
    limits: Limits | None = None
    options: tuple[str, ...] = ()
    socket_us: int = 0


ROWS = [
    Row("cores_get", "GET, uniform keys", "get", "uniform", UNIFORM),
    Row("cores_set", "SET, uniform keys", "set", "uniform", UNIFORM),
    Row("cores_zipf_get", "GET, Zipf 0.99", "get", "zipf", ZIPF),
    Row("cores_zipf_set", "SET, Zipf 0.99", "set", "zipf", ZIPF),
    Row("cores_hot_set", "SET, one hot key", "set", "hot"),
    Row("cores_mget", "MGET of 10 uniform keys", "mget", "uniform"),
    Row("cores_script", "EVALSHA, `script-keys declared`", "script", "uniform", None, ("--script-keys", "declared")),
    Row("cores_log_set", "SET with the AOF", "set", "uniform", None, ("--appendonly", "yes")),
    Row("cores_shards_get", "GET, uniform keys, `shards 128`", "get", "uniform", None, ("--shards", "128")),
    Row("cores_sockets_get", "GET, uniform keys, with time for sockets", "get", "uniform", socket_us=SOCKET_US),
    Row("cores_sockets_zipf_set", "SET, Zipf 0.99, with time for sockets", "set", "zipf", socket_us=SOCKET_US),
]
ROW_NAMES = [row.name for row in ROWS]


def thread_counts(cores: int) -> list[int]:
    """The powers of two below the number of cores, and that number."""
    return [1 << power for power in range((cores - 1).bit_length())] + [cores]


def figure_of(words: list[str]) -> float:
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, check=False, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(words)}: {done.stderr[-500:]}")
    return float(done.stdout.splitlines()[-1].split()[0])


def per_second(program: str, row: Row, threads: int, keys: int, run_ms: int) -> float:
    with tempfile.TemporaryDirectory() as folder:
        return figure_of([program, row.command, row.choice, str(keys), str(run_ms), str(row.socket_us),
                          "--threads", str(threads), "--dir", folder, *row.options])


def scaling_figure(row: Row, rates: list[float]) -> Figure:
    """The gain of the second thread comes first, because the limits are about it."""
    if len(rates) == 1:
        return Figure(row.case, [NONE, *rates])
    return Figure(row.case, [rates[1] / rates[0], *rates], row.limits)


def measure(wanted: Callable[[str], bool], steady_writes: str, rounds: int, keys: int,
            amount: Callable[[int], int]) -> list[Table]:
    """With one core, there are no ratios and no cache line changes cores."""
    program = os.path.join(os.path.dirname(steady_writes), "cores")
    counts = thread_counts(len(os.sched_getaffinity(0)))
    run_ms = min(amount(RUN_MS), RUN_MS)
    figures, handovers = [], []
    for row in filter(lambda row: wanted(row.name), ROWS):
        print(row.name, file=sys.stderr, flush=True)
        rates = load.medians(counts, rounds, lambda threads: per_second(program, row, threads, keys, run_ms))
        figures.append(scaling_figure(row, rates))
        handovers.append(figure_of([program, "handover"]) if len(counts) > 1 else NONE)
    columns = ["2 threads against 1", *(f"{count} thread{'s' * (count > 1)}" for count in counts)]
    handover = Figure("a cache line moves from one core to another",
                      [statistics.median(handovers), min(handovers), max(handovers)])
    return [Table("threads", "commands per second, without sockets", figures, columns),
            Table("cache line", "ns", [handover], ["median", "least", "most"])]


def run(wanted: Callable[[str], bool], steady_writes: str, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    if any(map(wanted, ROW_NAMES)):
        print(f"\n{pages.for_terminal(measure(wanted, steady_writes, rounds, keys, amount))}", flush=True)
