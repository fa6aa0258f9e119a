"""What it costs a SET that the data is kept on disk: rows of `make bench`.

log_everysec    µs of CPU that `appendfsync everysec` adds to a SET, 16 at a time
log_cycle       the same while all keys are written anew, once for as many SETs as there are keys
log_always      µs that `appendfsync always` adds, and SETs a second, one and 16 at a time
"""
import contextlib
import os
import statistics
from collections.abc import Callable
from typing import NamedTuple

from tests.harness import until

from . import load, report
from .kinds import Kind, Metered
from .load import R

OPERATIONS = {1: 40_000, 16: 400_000}  # of a run, by pipeline
TURNS_OF_ROUND = 2
VALUE = "x" * 64


class Setup(NamedTuple):
    fsync: str  # off: nothing is kept
    pipeline: int
    cycle: bool = False


class Figures(NamedTuple):
    cpu_us: float  # of a SET
    per_second: float


class Row(NamedTuple):
    name: str
    setup: Setup
    added: tuple[float, float] | None = None  # must and aim: µs
    rate: tuple[float, float] | None = None  # must and aim: SETs a second, over redis-server's


ROWS = [
    Row("log_everysec", Setup("everysec", 16), added=(0.30, 0.15)),
    Row("log_cycle", Setup("everysec", 16, True), added=(0.45, 0.30)),
    Row("log_always_p1", Setup("always", 1), rate=(1.0, 1.3)),
    Row("log_always_p16", Setup("always", 16), rate=(1.5, 3.0)),
]


def server_of(kind: Kind, fsync: str) -> Metered:
    """Its log is written anew only when asked."""
    options = [] if fsync == "off" else ["--appendonly", "yes", "--appendfsync", fsync,
                                         "--auto-aof-rewrite-percentage", "0"]
    return kind.server(core=load.SERVER_CORE, options=options)


def cpu_ns_with_children(server: Metered) -> int:
    """redis-server writes its log anew in a child, whose time counts once it has ended."""
    with open(f"/proc/{server.pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    ticks = int(fields[13]) + int(fields[14])  # cutime, cstime
    return server.cpu_ns() + ticks * 1_000_000_000 // os.sysconf("SC_CLK_TCK")


def wait_for_cycle(server: Metered) -> None:
    until(f"{server.name} has rewritten its log",
          lambda: not server.number("persistence", "aof_rewrite_in_progress", "aof_rewrite_scheduled"), pause=0.02)
    if server.info("persistence")["aof_last_bgrewrite_status"] != "ok":
        raise server.failure("could not rewrite its log")


def measure(server: Metered, setup: Setup, keys: int, operations: int) -> Figures:
    operations = load.whole_rounds(keys if setup.cycle else operations, setup.pipeline)
    before = cpu_ns_with_children(server)
    if setup.cycle:
        server.ask("BGREWRITEAOF")
    output = load.run(server, load.benchmark(server, ["SET", f"key:{R}", VALUE], setup.pipeline, operations, keys))
    if setup.cycle:
        wait_for_cycle(server)
    return Figures((cpu_ns_with_children(server) - before) / operations / 1000, load.per_second(output))


def measure_all(setups: list[Setup], kinds: list[Kind], turns: int, keys: int,
                amount: Callable[[int], int]) -> dict[tuple[Kind, Setup], list[Figures]]:
    with contextlib.ExitStack() as stack:
        running = {}
        for kind in kinds:
            for fsync in sorted({setup.fsync for setup in setups}):
                running[kind, fsync] = server = stack.enter_context(server_of(kind, fsync))
                server.load_strings(keys, len(VALUE))
        places = [(kind, setup) for kind in kinds for setup in setups]
        figures = load.side_by_side(places, turns, lambda place: measure(
            running[place[0], place[1].fsync], place[1], keys, amount(OPERATIONS[place[1].pipeline])))
    return dict(zip(places, figures))


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    rows = [row for row in ROWS if wanted(row.name)]
    if not rows:
        return
    setups = sorted({row.setup for row in rows} | {Setup("off", row.setup.pipeline) for row in rows})
    figures = measure_all(setups, [ours, peer], rounds * TURNS_OF_ROUND, keys, amount)
    report.header("a SET that is kept on disk")
    for row in rows:
        added, rates = [], []
        for kind in (ours, peer):
            kept, lost = figures[kind, row.setup], figures[kind, Setup("off", row.setup.pipeline)]
            added.append(statistics.median(a.cpu_us - b.cpu_us for a, b in zip(kept, lost)))
            rates.append(statistics.median(figure.per_second for figure in kept))
        report.line(f"{row.name}: µs of CPU added", added[0], added[1], *(row.added or (None, None)))
        if row.rate:
            report.rate(f"{row.name}: SETs a second", rates[0], rates[1], *row.rate)
