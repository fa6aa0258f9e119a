"""What else it takes to keep data on disk: rows of `make bench`.

log_restart      seconds from the start of the process until all keys of 200 bytes are there: from our log, and from
                 redis-server's dump.rdb
log_overwrite    1M keys are overwritten at random, ten times as often as there are keys: bytes written to the disk over
                 those of the changes, and the most that the files took over one change for each key
log_turn         while clients write: ms of the slowest command or background step of a thread (LATENCY), and of the
                 slowest GET as a client sees it. First alone, for the noise of the machine; then while the log is
                 written anew, and during BGSAVE; then these two again with a hash of 1M fields
"""
import os
import random
import string
import subprocess
import threading
import time
from collections.abc import Callable
from typing import NamedTuple

from tests.harness import resp, until

from . import load, report
from .kinds import Kind, Metered, key
from .load import R

ROW_NAMES = ["log_restart", "log_overwrite", "log_turn"]
OVERWRITTEN_KEYS = 1_000_000  # also with --quick: a log of less than 64 MB is never written anew
OVERWRITTEN_TIMES = 10
RESTART_SECONDS_MAX = 300
LOG = ["--appendonly", "yes", "--appendfsync", "everysec"]


def text_of(size: int) -> bytes:
    """Nothing that dump.rdb could compress."""
    return "".join(random.Random(1).choices(string.ascii_letters + string.digits, k=size)).encode()


def fill(server: Metered, keys: int, value: bytes) -> None:
    server.load(("SET", key(i), value) for i in range(keys))


# ---- restart


def restart_s(server: Metered, keys: int) -> float:
    def has_all_keys() -> bool:
        with server.client() as client:  # unlike `ask`, this does not wait for the end of the loading
            return bool(client.call("DBSIZE") == keys)

    server.stop()
    begin = time.perf_counter()
    server.start()
    server.await_listening()
    until(f"{server.name} has brought back {keys} keys", has_all_keys, RESTART_SECONDS_MAX, 0.005)
    return time.perf_counter() - begin


def restart(ours: Kind, peer: Kind, rounds: int, keys: int) -> None:
    value = text_of(200)
    with ours.server(threads=2, options=LOG) as mine, peer.server() as its:
        fill(mine, keys, value)
        fill(its, keys, value)
        with its.connect(RESTART_SECONDS_MAX) as client:
            client.ok("SAVE")
        one, other = load.medians([mine, its], rounds, lambda server: restart_s(server, keys))
    report.rate(f"log_restart: {keys} keys, keys a second", keys / one, keys / other, 1.5, 2.0)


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


def overwrite_ratios(kind: Kind) -> tuple[float, float]:
    keys, value = OVERWRITTEN_KEYS, text_of(64)
    with kind.server(core=load.SERVER_CORE, options=LOG + ["--auto-aof-rewrite-percentage", "0"]) as server:
        fill(server, keys, value)
        one_each = server.number("persistence", "aof_current_size")
        server.ask("CONFIG", "SET", "auto-aof-rewrite-percentage", "100")
        before = written_bytes(server)
        watch = Watch(server.folder)
        watch.start()
        operations = load.whole_rounds(OVERWRITTEN_TIMES * keys, 16)
        load.run(server, load.benchmark(server, ["SET", f"key:{R}", value.decode()], 16, operations, keys))
        watch.ended.set()
        watch.join()
        return (written_bytes(server) - before) / (one_each * operations / keys), watch.most / one_each


def overwrite(ours: Kind, peer: Kind) -> None:
    (written, disk), (its_written, its_disk) = (overwrite_ratios(kind) for kind in (ours, peer))
    report.line("log_overwrite: bytes written, over those of the changes", written, its_written, 2.0, None)
    report.line("log_overwrite: most disk used, over one change for each key", disk, its_disk, 3.1, None)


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
        return f"{self.step_ms or '< 1'}, GET {report.shown(self.get_ms)}"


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


def slowest_of_phases(kind: Kind, keys: int) -> dict[str, Slowest]:
    # On any core: on one, the threads of a server would wait for each other.
    options = ["--latency-monitor-threshold", "1", "--auto-aof-rewrite-percentage", "0"]
    with kind.server(options=LOG + options) as server:
        fill(server, keys, text_of(64))
        words = load.benchmark(server, ["SET", f"key:{R}", text_of(64).decode()], 16, keys, keys, options=["-l"])
        with subprocess.Popen(["nice", "-n", "19", *words], stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL) as writing:
            try:
                found = {phase: slowest(server, phase, keys) for phase in PHASES}
                server.load(("HSET", "large", f"field:{i}", "v") for i in range(keys))
                found |= {f"{phase}, large hash": slowest(server, phase, keys)
                          for phase in PHASES if PHASES[phase][0]}
            finally:
                writing.terminate()
        return found


def turn(ours: Kind, peer: Kind, keys: int) -> None:
    mine, its = slowest_of_phases(ours, keys), slowest_of_phases(peer, keys)
    for phase, figure in mine.items():
        report.row(f"log_turn, {phase}: ms of the slowest step, and GET", figure.shown(), its[phase].shown(), "10", "2",
                   report.verdict(figure.step_ms, 10, 2))


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind, rounds: int, keys: int,
        restart_keys: int) -> None:
    if not any(wanted(name) for name in ROW_NAMES):
        return
    report.header("data on disk")
    if wanted("log_restart"):
        restart(ours, peer, rounds, restart_keys)
    if wanted("log_overwrite"):
        overwrite(ours, peer)
    if wanted("log_turn"):
        turn(ours, peer, keys)
