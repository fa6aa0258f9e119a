"""What it costs a SET that the data is kept on disk: rows of `make bench`.

log_everysec    µs of CPU that `appendfsync everysec` adds to a SET, 16 at a time
log_cycle       the same while all keys are written anew, once for as many SETs as there are keys
log_automatic   the same with the rewrites that begin by themselves
log_always      µs that `appendfsync always` adds, and SETs a second, one and 16 at a time

log_tenfold_everysec and log_tenfold_cycle repeat the first two with ten times the keys.
"""
import contextlib
import itertools
import statistics
from collections.abc import Callable
from typing import NamedTuple

from ..clients import load
from ..clients.log_writes import ON_REQUEST, Writer, cpu_ns_with_children, let_rewrite, set_of, tenfold, wait_for_cycle
from ..kinds import Kind, Metered
from ..report import judged

OPERATIONS = {1: 40_000, 16: 400_000}  # of a run, by pipeline
TURNS_OF_ROUND = 2
SET = set_of(64)
NONE, REQUESTED, AUTOMATIC = range(3)  # rewrites


class Setup(NamedTuple):
    fsync: str  # off: nothing is kept
    pipeline: int
    rewrites: int = NONE

    @property
    def server(self) -> tuple[str, bool]:
        """Set-ups share a server if this is equal."""
        return self.fsync, self.rewrites == AUTOMATIC


class Figures(NamedTuple):
    cpu_us: float  # of a SET
    per_second: float


class Row(NamedTuple):
    name: str
    setup: Setup
    added: tuple[float, float] | None = None  # must and aim: µs
    rate: tuple[float, float] | None = None  # must and aim: SETs a second, over redis-server's


ROWS = [
    Row("log_everysec", Setup("everysec", 16), added=(0.25, 0.23)),
    Row("log_cycle", Setup("everysec", 16, REQUESTED), added=(0.45, 0.35)),
    Row("log_automatic", Setup("everysec", 16, AUTOMATIC), added=(0.45, 0.35)),
    Row("log_always_p1", Setup("always", 1), rate=(1.0, 1.3)),
    Row("log_always_p16", Setup("always", 16), rate=(1.5, 3.0)),
]
TENFOLD_ROWS = ROWS[:2]
ROW_NAMES = [row.name for row in ROWS] + [tenfold(row.name) for row in TENFOLD_ROWS]


def server_of(kind: Kind, fsync: str) -> Metered:
    options = [] if fsync == "off" else ["--appendonly", "yes", "--appendfsync", fsync, *ON_REQUEST]
    return kind.server(core=load.SERVER_CORE, options=options)


def measure(server: Metered, setup: Setup, keys: int, operations: int) -> Figures:
    operations = load.whole_rounds(keys if setup.rewrites else operations, setup.pipeline)
    before = cpu_ns_with_children(server)
    if setup.rewrites == REQUESTED:
        server.ask("BGREWRITEAOF")
    output = load.run(server, load.benchmark(server, SET, setup.pipeline, operations, keys))
    if setup.rewrites:
        wait_for_cycle(server)
    return Figures((cpu_ns_with_children(server) - before) / operations / 1000, load.per_second(output))


def measure_all(writer: Writer, rows: list[Row], kinds: list[Kind], turns: int, keys: int,
                amount: Callable[[int], int]) -> dict[tuple[Kind, Row], Figures]:
    """For each row, the µs that it adds to a SET without a log, and its SETs a second."""
    setups = sorted({row.setup for row in rows} | {Setup("off", row.setup.pipeline) for row in rows})
    with contextlib.ExitStack() as stack:
        running = {}
        for kind, (fsync, is_automatic) in itertools.product(kinds, sorted({setup.server for setup in setups})):
            running[kind, (fsync, is_automatic)] = server = stack.enter_context(server_of(kind, fsync))
            writer.fill(server, SET, keys)
            if is_automatic:  # until the log has its usual size and its generations
                let_rewrite(server, keys)
                writer.write(server, SET, keys, 2 * keys)
                wait_for_cycle(server)
        places = list(itertools.product(kinds, setups))
        runs = dict(zip(places, load.side_by_side(places, turns, lambda place: measure(
            running[place[0], place[1].server], place[1], keys, amount(OPERATIONS[place[1].pipeline])))))

    def figures(kind: Kind, row: Row) -> Figures:
        kept, lost = runs[kind, row.setup], runs[kind, Setup("off", row.setup.pipeline)]
        return Figures(statistics.median(a.cpu_us - b.cpu_us for a, b in zip(kept, lost)),
                       statistics.median(figure.per_second for figure in kept))

    return {(kind, row): figures(kind, row) for kind in kinds for row in rows}


def run(wanted: Callable[[str], bool], writer: Writer, ours: Kind, peer: Kind, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    turns, found = rounds * TURNS_OF_ROUND, {}
    if rows := [row for row in ROWS if wanted(row.name)]:
        found = measure_all(writer, rows, [ours, peer], turns, keys, amount)
        judged.header("a SET that is kept on disk")
    for row in rows:
        mine, its = found[ours, row], found[peer, row]
        judged.line(f"{row.name}: µs of CPU added", mine.cpu_us, its.cpu_us, *(row.added or (None, None)))
        if row.rate:
            judged.rate(f"{row.name}: SETs a second", mine.per_second, its.per_second, *row.rate)
    if rows := [row for row in TENFOLD_ROWS if wanted(tenfold(row.name))]:
        found |= measure_all(writer, [row for row in rows if (ours, row) not in found], [ours], turns, keys, amount)
        large = measure_all(writer, rows, [ours], turns, 10 * keys, amount)
        judged.header(f"the same with {10 * keys} keys", f"with {keys}")
    for row in rows:
        judged.line(f"{tenfold(row.name)}: µs of CPU added", large[ours, row].cpu_us, found[ours, row].cpu_us,
                    *(row.added or (None, None)))
