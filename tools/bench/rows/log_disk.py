"""What else it takes to keep data on disk: rows of `make bench`.

log_overwrite    1M keys are overwritten at random, ten times as often as there are keys: bytes written to the disk over
                 those of the changes, and the most that the files took over one change for each key
log_skewed       the same, with 90 % of the writes to 10 % of the keys
log_counters     the same with INCR, and the files over those that a full rewrite leaves
log_restart      seconds from the start of the process until all keys of 200 bytes are there: from our log, and from
                 redis-server's dump.rdb
log_aged         the same from the logs of both, after random overwrites. Ours has marks and kept files then
log_pause        ms of the slowest GET while clients write and the log is rewritten, with a hash of 1M fields
log_turn         while clients write: ms of the slowest command or background step of a thread (LATENCY), and of the
                 slowest GET as a client sees it. First alone, for the noise of the machine; then while the log is
                 written anew, and during BGSAVE; then these two again with a hash of 1M fields

log_tenfold_overwrite and so on repeat all but log_turn with ten times the keys, and ours beside itself. To be done
sooner, the first three measure only the second and third write to each key, at both sizes.
"""
import contextlib
import functools
import os
import random
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from tests.harness import resp, until

from ..clients import load
from ..clients.load import R
from ..clients.log_writes import (LOG, ON_REQUEST, WAIT_SECONDS_MAX, Writer, cpu_ns_with_children, let_rewrite, set_of,
                                  tenfold, wait_for_cycle)
from ..kinds import Kind, Metered, key
from ..report import judged

TURN = "log_turn"
PASSES, TENFOLD_PASSES = range(10), range(1, 3)  # a pass has as many writes as there are keys; these are measured
AGING_PASSES = 2
GROWTH_MUST, GROWTH_AIM = 1.25, 1.0  # of a figure without limits of its own, with ten times the keys


class Trial(NamedTuple):
    writer: Writer
    kind: Kind
    keys: int
    rounds: int
    passes: range


# ---- restart


def restart_s(server: Metered, keys: int) -> float:
    def has_all_keys() -> bool:
        with server.client() as client:  # unlike `ask`, this does not wait for the end of the loading
            return bool(client.call("DBSIZE") == keys)

    server.stop()
    begin = time.perf_counter()
    server.start()
    server.await_listening()
    until(f"{server.name} has brought back {keys} keys", has_all_keys, WAIT_SECONDS_MAX, 0.005)
    return time.perf_counter() - begin


def millions_a_second(server: Metered, trial: Trial) -> float:
    return trial.keys / 1e6 / statistics.median(restart_s(server, trial.keys) for _ in range(trial.rounds))


def restart(trial: Trial) -> list[float]:
    with trial.kind.server(threads=2, options=LOG if trial.kind.is_cobnut else []) as server:
        trial.writer.fill(server, set_of(200), trial.keys)
        with server.connect(WAIT_SECONDS_MAX) as client:
            client.ok("CONFIG SET auto-aof-rewrite-percentage 0" if server.is_cobnut else "SAVE")
        wait_for_cycle(server)
        server.flags += ON_REQUEST
        return [millions_a_second(server, trial)]


def aged(trial: Trial) -> list[float]:
    writer, keys = trial.writer, trial.keys
    with trial.kind.server(threads=2, options=LOG + ON_REQUEST) as server:
        writer.fill(server, set_of(200), keys)
        let_rewrite(server, keys)
        writer.write(server, set_of(200), keys, AGING_PASSES * keys)
        server.order("CONFIG", "SET", "auto-aof-rewrite-percentage", 0)
        wait_for_cycle(server)
        if server.is_cobnut and not server.number("persistence", "cobnut_log_kept_files"):
            raise server.failure("has no kept files, so this would not be the start that the row is about")
        return [millions_a_second(server, trial)]


# ---- constant overwriting


def written_bytes(server: Metered) -> int:
    """To the disk, by the process and its children that have ended."""
    with open(f"/proc/{server.pid}/io", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("write_bytes:"))


def disk_bytes(folder: str) -> int:
    total = 0
    for path, _, names in os.walk(folder):
        for name in names:
            try:
                total += os.stat(os.path.join(path, name)).st_blocks * 512
            except FileNotFoundError:
                pass  # just deleted
    return total


class Watch(threading.Thread):
    """Looks how much the files of a folder take."""

    def __init__(self, folder: str) -> None:
        super().__init__(daemon=True)
        self.folder, self.most, self.ended = folder, 0, threading.Event()

    def run(self) -> None:
        while not self.ended.wait(0.05):
            self.most = max(self.most, disk_bytes(self.folder))


def overwrite(command: Sequence[str], order: str, trial: Trial) -> list[float]:
    writer, keys, passes = trial.writer, trial.keys, trial.passes
    with trial.kind.server(core=load.SERVER_CORE, options=LOG + ON_REQUEST) as server:
        writer.fill(server, command, keys)
        until("all is written", lambda: not server.number("persistence", "aof_buffer_length"))
        one_each = live = server.number("persistence", "aof_current_size")
        let_rewrite(server, keys)
        writer.write(server, command, keys, passes.start * keys, order)
        written, cpu_ns, watch = -written_bytes(server), -cpu_ns_with_children(server), Watch(server.folder)
        watch.start()
        writer.write(server, command, keys, len(passes) * keys, order)
        watch.ended.set()
        watch.join()
        written += written_bytes(server)
        wait_for_cycle(server)
        cpu_ns += cpu_ns_with_children(server)
        if command[0] == "INCR":  # its record is smaller than that of its value
            server.ask("BGREWRITEAOF")
            wait_for_cycle(server)
            live = server.number("persistence", "aof_current_size")
        return [written / one_each / len(passes), watch.most / live, cpu_ns / 1000 / (len(passes) * keys)]


# ---- the longest turn

# What happens while clients write: the command that begins it, and the fields of INFO that are 1 until it is over.
PHASES = {
    "only writes": ("", ()),
    "log written anew": ("BGREWRITEAOF", ("aof_rewrite_in_progress", "aof_rewrite_scheduled")),
    "BGSAVE": ("BGSAVE", ("rdb_bgsave_in_progress",)),
}


class Slowest(NamedTuple):
    step_ms: int  # as the server tells, 0: less than one
    get_ms: float  # as a client sees it

    def shown(self) -> str:
        return f"{self.step_ms or '< 1'}, GET {judged.shown(self.get_ms)}"


def slowest(server: Metered, phase: str, keys: int) -> Slowest:
    command, signs = PHASES[phase]
    draw = random.Random(1)
    get_ms = 0.0
    server.ask("LATENCY", "RESET")
    end = time.monotonic() + 2
    if command and resp.is_error(server.ask(command)):
        raise RuntimeError(f"{server.name} does not begin {command}")
    with server.connect() as client:
        while time.monotonic() < end or server.number("persistence", *signs):
            for _ in range(50):
                begin = time.perf_counter()
                client.call("GET", key(draw.randrange(keys)))
                get_ms = max(get_ms, (time.perf_counter() - begin) * 1000)
                time.sleep(0.0002)
    return Slowest(max(server.slowest_ms().values(), default=0), get_ms)


@contextlib.contextmanager
def written_to(trial: Trial) -> Iterator[Metered]:
    """It runs on any core: on one, the threads of a server would wait for each other."""
    with trial.kind.server(options=[*LOG, *ON_REQUEST, "--latency-monitor-threshold", "1"]) as server:
        trial.writer.fill(server, set_of(64), trial.keys)
        words = load.benchmark(server, set_of(64), 16, trial.keys, trial.keys, options=["-l"])
        with subprocess.Popen(["nice", "-n", "19", *words], stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL) as writing:
            try:
                yield server
            finally:
                writing.terminate()


def add_large_hash(server: Metered, trial: Trial) -> None:
    trial.writer.fill(server, ["HSET", "large", f"field:{R}", "v"], trial.keys)


def pause(trial: Trial) -> list[float]:
    with written_to(trial) as server:
        add_large_hash(server, trial)
        return [statistics.median(slowest(server, "log written anew", trial.keys).get_ms for _ in range(trial.rounds))]


def slowest_of_phases(trial: Trial) -> dict[str, Slowest]:
    with written_to(trial) as server:
        found = {phase: slowest(server, phase, trial.keys) for phase in PHASES}
        add_large_hash(server, trial)
        return found | {f"{phase}, large hash": slowest(server, phase, trial.keys)
                        for phase in PHASES if PHASES[phase][0]}


def turn(ours: Trial, peer: Trial) -> None:
    mine, its = slowest_of_phases(ours), slowest_of_phases(peer)
    for phase, figure in mine.items():
        judged.row(f"{TURN}, {phase}: ms of the slowest step, and GET", figure.shown(), its[phase].shown(), "10", "2",
                   judged.verdict(figure.step_ms, 10, 2))


# ---- the rows


class Figure(NamedTuple):
    label: str
    must: float | None = None
    aim: float | None = None
    sign: int = 1  # -1: more is better

    def print(self, row: str, ours: float, other: float) -> None:
        must, aim = (limit and self.sign * limit for limit in (self.must, self.aim))
        judged.row(f"{row}: {self.label}", judged.shown(ours), judged.shown(other), str(self.must or ""),
                   str(self.aim or ""), judged.verdict(self.sign * ours, must, aim))

    def print_growth(self, row: str, large: float, small: float) -> None:
        if self.must:
            self.print(row, large, small)
        else:
            judged.row(f"{row}: {self.label}", f"{judged.shown(large)} ({large / small:.2f}x)", judged.shown(small),
                       f"{GROWTH_MUST}x", f"{GROWTH_AIM}x", judged.verdict(large / small, GROWTH_MUST, GROWTH_AIM))


class Row(NamedTuple):
    name: str
    measure: Callable[[Trial], list[float]]
    figures: list[Figure]


WRITTEN, DISK = "bytes written, over those of the changes", "most disk used, over one change for each key"
CPU = Figure("µs of CPU for a write, with its share of the rewrites")
START = Figure("millions of keys a second", 2.2, 2.4, -1)
ROWS = [
    Row("log_overwrite", functools.partial(overwrite, set_of(64), "uniform"),
        [Figure(WRITTEN, 1.5, 1.4), Figure(DISK, 2.4, 2.2), CPU]),
    Row("log_skewed", functools.partial(overwrite, set_of(64), "skewed"),
        [Figure(WRITTEN, 1.4, 1.2), Figure(DISK, 2.4, 2.2), CPU]),
    Row("log_counters", functools.partial(overwrite, ["INCR", f"counter:{R}"], "uniform"),
        [Figure(WRITTEN, 1.8, 1.5), Figure("most disk used, over that after a full rewrite", 2.4, 2.3), CPU]),
    Row("log_restart", restart, [START]),
    Row("log_aged", aged, [START]),
    Row("log_pause", pause, [Figure("ms of the slowest GET in a rewrite, with a large hash", 15, 10)]),
]
ROW_NAMES = [*(row.name for row in ROWS), TURN, *(tenfold(row.name) for row in ROWS)]


def run(wanted: Callable[[str], bool], writer: Writer, ours: Kind, peer: Kind, rounds: int, keys: int,
        restart_keys: int) -> None:
    @functools.cache
    def measured(name: str, kind: Kind, factor: int, passes: range) -> list[float]:
        row = next(row for row in ROWS if row.name == name)
        usual_keys = restart_keys if START in row.figures else keys
        return row.measure(Trial(writer, kind, factor * usual_keys, rounds, passes))

    rows = [row for row in ROWS if wanted(row.name)]
    if rows or wanted(TURN):
        judged.header("data on disk")
    for row in rows:
        for figure, mine, its in zip(row.figures, *(measured(row.name, kind, 1, PASSES) for kind in (ours, peer))):
            figure.print(row.name, mine, its)
    if wanted(TURN):
        turn(*(Trial(writer, kind, keys, rounds, PASSES) for kind in (ours, peer)))
    if rows := [row for row in ROWS if wanted(tenfold(row.name))]:
        judged.header("data on disk, with ten times the keys", "with the usual keys")
    for row in rows:
        passes = TENFOLD_PASSES if CPU in row.figures else PASSES
        for figure, large, small in zip(row.figures, *(measured(row.name, ours, factor, passes) for factor in (10, 1))):
            figure.print_growth(tenfold(row.name), large, small)
