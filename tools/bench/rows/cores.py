"""What further threads gain and cost: rows of `make bench`.

cores_NAME          commands per second without sockets, by the program cores.cc; ROWS has the names
cores_sockets_NAME  the same with the time that sockets would take
cores_cpu           server CPU with 2 and 8 threads against one, over sockets, with the load on the same cores
cores_eval          server CPU for a short serial script on one thread, beside the peers
"""
import contextlib
import hashlib
import os
import statistics
import subprocess
import tempfile
from collections.abc import Callable, Sequence
from typing import NamedTuple

from ..clients import load
from ..clients.load import R
from ..compare.run import VALUE_BYTES, Run, say
from ..kinds import NO_SAVE_OR_LIMIT, Metered
from ..report import pages
from ..report.figures import LEAST, MOST, NONE, Figure, Limits, Table

RUN_MS = 700
SOCKET_US = 10  # about what receiving a pipeline and sending its replies take


class Gains(NamedTuple):
    """What two threads must reach against one."""
    must: float
    must_with_sockets: float | None  # None: it is not measured so
    aim: float  # without sockets


READS, HOT_READS, WRITES = Gains(1.6, 1.85, 1.9), Gains(1.4, 1.7, 1.7), Gains(1.3, 1.8, 1.7)
CONTENDED, UNDISTURBED = Gains(0.9, 1.1, 1.3), Gains(0.8, None, 0.95)
SHARED_WRITES, PARALLEL_SCRIPTS = Gains(1.0, 1.1, 1.3), Gains(1.6, 1.6, 1.9)


class Row(NamedTuple):
    name: str
    case: str
    load: str
    choice: str  # of keys
    gains: Gains | None = None
    options: tuple[str, ...] = ()

    def full_name(self, has_sockets: bool) -> str:
        return f"cores_{'sockets_' * has_sockets}{self.name}"


ROWS = [
    Row("get", "GET, uniform keys", "get", "uniform", READS),
    Row("zipf_get", "GET, Zipf 0.99", "get", "zipf", READS),
    Row("mget", "MGET of 10 uniform keys", "mget", "uniform", READS),
    Row("mget100", "MGET of 100 uniform keys", "mget100", "uniform", READS),
    Row("hot_get", "GET, one hot key", "get", "hot", HOT_READS),
    Row("mixed_get", "GET with one SET in eight, Zipf 0.99", "get+set", "zipf", HOT_READS),
    Row("mixed_mget", "MGET of 10 with one SET in eight, Zipf 0.99", "mget+set", "zipf", HOT_READS),
    Row("set", "SET, uniform keys", "set", "uniform", WRITES),
    Row("zipf_set", "SET, Zipf 0.99", "set", "zipf", CONTENDED),
    Row("hot_set", "SET, one hot key", "set", "hot"),
    Row("log_set", "SET with the AOF", "set", "uniform", SHARED_WRITES, ("--appendonly", "yes")),
    Row("mset", "MSET of 10 uniform keys", "mset", "uniform", SHARED_WRITES),
    Row("multi", "MULTI of 5 SETs", "multi", "uniform", CONTENDED),
    Row("script", "EVALSHA of a proven script", "script", "uniform", PARALLEL_SCRIPTS),
    Row("serial_script", "EVALSHA of a serial script", "serial-script", "uniform", CONTENDED),
    Row("declared_script", "the same with `script-keys declared`", "serial-script", "uniform", None,
        ("--script-keys", "declared")),
    Row("beside_scripts", "GET beside scripts", "get-beside-scripts", "uniform", UNDISTURBED),
]
SOCKET_ROWS = [row for row in ROWS if row.gains and row.gains.must_with_sockets]
CPU_ROW, EVAL_ROW = "cores_cpu", "cores_eval"
ROW_NAMES = [*(row.full_name(False) for row in ROWS), *(row.full_name(True) for row in SOCKET_ROWS), CPU_ROW, EVAL_ROW]


class Command(NamedTuple):
    case: str
    words: list[str]  # for redis-benchmark
    pipeline: int
    operations: int  # of one run


INCR = "return redis.call('INCR', KEYS[1] .. '')"  # It computes its key, so it runs serially.
COUNTERS = 100_000
EVAL = Command("EVAL of one INCR, pipeline depth 16", ["EVAL", INCR, "1", f"counter:{R}"], 16, 64_000)
EVALSHA = EVAL._replace(case="EVALSHA of one INCR, pipeline depth 16",
                        words=["EVALSHA", hashlib.sha1(INCR.encode()).hexdigest(), *EVAL.words[2:]])
MGET = Command("MGET of 100, no pipeline", ["MGET", *[f"key:{R}"] * 100], 1, 5000)
CPU_MUSTS = {2: 1.25, 8: 1.5}  # of so many threads against one
EVAL_MUST = 0.75  # against the best peer


def thread_counts(cores: int) -> list[int]:
    """The powers of two below the number of cores, and that number."""
    return [1 << power for power in range((cores - 1).bit_length())] + [cores]


def figure_of(words: Sequence[object]) -> float:
    """The first number on the last line that a program prints."""
    texts = list(map(str, words))
    done = subprocess.run(texts, stdin=subprocess.DEVNULL, capture_output=True, check=False, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(texts)}: {done.stderr[-500:]}")
    return float(done.stdout.splitlines()[-1].split()[0])


def per_second(program: str, row: Row, keys: int, run_ms: int, has_sockets: bool, threads: int) -> float:
    with tempfile.TemporaryDirectory() as folder:
        return figure_of([program, row.load, row.choice, keys, run_ms, SOCKET_US * has_sockets,
                          "--threads", threads, "--dir", folder, *NO_SAVE_OR_LIMIT, *row.options])


def scaling_figure(row: Row, has_sockets: bool, rates: Sequence[float]) -> Figure:
    """The gain of the second thread comes first, because the limits are about it."""
    if len(rates) == 1:
        return Figure(row.case, [NONE, *rates])
    limits = None
    if row.gains and not has_sockets:
        limits = Limits(row.gains.must, row.gains.aim, is_ratio=False)
    elif row.gains and row.gains.must_with_sockets:
        limits = Limits(row.gains.must_with_sockets, MOST, is_ratio=False)
    return Figure(row.case, [rates[1] / rates[0], *rates], limits)


def scaling(wanted: Callable[[str], bool], run: Run) -> list[Table]:
    """With one core, there are no ratios and no cache line changes cores."""
    counts = thread_counts(len(os.sched_getaffinity(0)))
    handovers = []

    def figure(row: Row, has_sockets: bool) -> Figure:
        say(row.full_name(has_sockets))
        handovers.append(figure_of([run.client("cores"), "handover"]) if len(counts) > 1 else NONE)
        rates = load.medians(counts, run.rounds, lambda threads: per_second(
            run.client("cores"), row, run.keys, run.at_most(RUN_MS), has_sockets, threads))
        return scaling_figure(row, has_sockets, rates)

    without = [figure(row, False) for row in ROWS if wanted(row.full_name(False))]
    with_sockets = [figure(row, True) for row in SOCKET_ROWS if wanted(row.full_name(True))]
    if not handovers:
        return []
    columns = ["2 threads against 1", *(f"{count} thread{'s' * (count > 1)}" for count in counts)]
    handover = Figure("a cache line moves from one core to another",
                      [statistics.median(handovers), min(handovers), max(handovers)])
    return [Table("threads", "commands per second, without sockets", without, columns),
            Table("threads with sockets", f"commands per second, with {SOCKET_US} µs for the sockets of each pipeline",
                  with_sockets, columns),
            Table("", "ns", [handover], ["median", "least", "most"])]


def cpu_us(run: Run, servers: Sequence[Metered], command: Command, core: int | None) -> list[float]:
    """For each server, the median of its CPU for an operation. `core`: that of the load."""
    say(command.case)
    operations = load.whole_rounds(run.amount(command.operations), command.pipeline)
    keys = run.keys if command is MGET else min(run.keys, COUNTERS)
    return load.medians(servers, run.turns, lambda server: load.cpu_us(
        server, load.benchmark(server, command.words, command.pipeline, operations, keys), operations, core))


def cpu_of_threads(run: Run) -> Table:
    figures = []
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Metered(run.ours.program, ["--threads", count, *NO_SAVE_OR_LIMIT]))
                   for count in (1, *CPU_MUSTS)]
        for server in servers:
            server.load_strings(run.keys, VALUE_BYTES)
        for command in (EVAL, MGET):
            one, *others = cpu_us(run, servers, command, None)
            figures += [Figure(f"{command.case}: {threads} threads", [several / one],
                               Limits(must, LEAST, is_ratio=False))
                        for (threads, must), several in zip(CPU_MUSTS.items(), others)]
    return Table("cpu of threads", "server CPU per operation", figures, ["against 1 thread"])


def short_scripts(run: Run) -> Table:
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(kind.server(core=load.SERVER_CORE)) for kind in run.kinds]
        for server in servers:
            server.ask("SCRIPT", "LOAD", INCR)
        figures = [Figure(command.case, cpu_us(run, servers, command, load.LOAD_CORE), Limits(EVAL_MUST, LEAST))
                   for command in (EVALSHA, EVAL)]
    return Table("", "µs of server CPU per operation, one thread", figures)


def measure(wanted: Callable[[str], bool], run: Run) -> list[Table]:
    tables = scaling(wanted, run)
    tables += [part(run) for name, part in ((CPU_ROW, cpu_of_threads), (EVAL_ROW, short_scripts)) if wanted(name)]
    return [table for table in tables if table.figures]


def print_rows(wanted: Callable[[str], bool], run: Run) -> None:
    if run.ours.is_cobnut and (tables := measure(wanted, run)):
        print(f"\n{pages.for_terminal(tables, [kind.name for kind in run.kinds])}", flush=True)
