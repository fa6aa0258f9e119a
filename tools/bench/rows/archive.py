"""The archive, in a directory: what a lost disk loses, what archiving costs, and what a restore takes."""
import contextlib
import os
import shutil
import signal
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.harness import Fixture, programs
from tests.harness.archive import archive_info, await_archived, restore
from tests.harness.s3 import BUCKET, KEYS
from tests.harness.s3_mocks import MockS3, Reply, Request

from ..clients import load
from ..clients.load import SERVER_CORE, R
from ..compare.run import VALUE_BYTES, Run
from ..kinds import Metered, cpu_ns_of, key
from ..report.figures import NONE, Figure, Result, Table, at_least, at_most

PAGE = "docs/benchmarks/archive.md"
LOGGED = ["--appendonly", "yes"]
SET = ["SET", f"key:{R}", (R * 5).ljust(VALUE_BYTES, "x")]  # equal values would leave next to nothing to send
PIPELINE = 16
MB = 1_000_000
POLL_SECONDS = 0.005
LATENCY_SECONDS = 0.03
SPARE_SECONDS, CPU_RATIO, RESTORE_MB, TENFOLD_RATIO, SPEEDUP = 3, 1.10, 150, 12, 8  # the musts


@contextlib.contextmanager
def archiving(run: Run, core: int | None = None) -> Iterator[tuple[Metered, str]]:
    """A server, and its archive."""
    with (tempfile.TemporaryDirectory(prefix="cobnut-archive-") as url,
          run.ours.server(core=core, options=[*LOGGED, "--archive-url", url]) as server):
        await_archived(server)
        yield server, url


def family_of(pid: int) -> list[int]:
    """The process and its children."""
    return [pid, *(int(child) for path in Path(f"/proc/{pid}/task").glob("*/children")
                   for child in path.read_text(encoding="ascii").split())]


def seconds_lost(run: Run, is_loaded: bool, seconds: float) -> float:
    """A client writes the time into a key, until the server and its children are killed."""
    with archiving(run) as (server, url), server.connect() as client, contextlib.ExitStack() as stack:
        if is_loaded:
            words = load.benchmark(server, SET, PIPELINE, 2_000_000_000, run.keys)
            stack.callback(stack.enter_context(programs.spawn(words, os.devnull, url)).kill)
        began = time.monotonic()
        while (passed := time.monotonic() - began) < seconds:
            client.ok(f"SET passed {passed}")
            time.sleep(POLL_SECONDS)
        for pid in family_of(server.pid)[::-1]:
            os.kill(pid, signal.SIGKILL)
        server.kill()
        shutil.rmtree(server.folder)
        restore(run.ours.program, url, server.folder)
        server.start()
        restored = float(server.ask("GET", "passed") or 0)
    return passed - restored


def loss(run: Run) -> Result:
    with archiving(run) as (server, _):
        interval = int(archive_info(server)["interval_seconds"])
    kills = [interval * (1.98 - turn / run.rounds) for turn in range(run.rounds)]
    figures = [Figure(case, [max(seconds_lost(run, is_loaded, seconds) for seconds in kills)],
                      at_most(interval + SPARE_SECONDS))
               for case, is_loaded in (("one slow client", False), ("pipelined SETs at full speed", True))]
    return Result(Table("", f"seconds lost, with an interval of {interval} s", figures,
                        [f"worst of {run.rounds} kills"]), figures)


def cpu_parts_ns(server: Metered) -> tuple[int, int]:
    """The CPU time of the server and its children without compression, and that of compression."""
    compression = int(float(archive_info(server).get("compression_cpu_seconds", 0)) * 1e9)
    ended_ticks = sum(map(int, Path(f"/proc/{server.pid}/stat").read_bytes().rpartition(b")")[2].split()[13:15]))
    ended = ended_ticks * 1_000_000_000 // os.sysconf("SC_CLK_TCK")
    return sum(map(cpu_ns_of, family_of(server.pid))) + ended - compression, compression


def cpu(run: Run) -> Result:
    """The figures are sums over all turns, because a median would leave out compactions and bases."""
    operations, turns = load.whole_rounds(run.amount(1_000_000), PIPELINE), load.turns_of(run.rounds, PIPELINE)
    with archiving(run, SERVER_CORE) as (archived, _), run.ours.server(core=SERVER_CORE, options=LOGGED) as plain:
        servers = [archived, plain]
        for server in servers:
            server.load_strings(run.keys, VALUE_BYTES)
        await_archived(archived)
        before = [cpu_parts_ns(server) for server in servers]
        load.side_by_side(servers, turns,
                          lambda server: load.run(server, load.benchmark(server, SET, PIPELINE, operations, run.keys)))
        await_archived(archived)
        (own, compression), (without, _) = (
            [(end - start) / (operations * turns) for start, end in zip(starts, cpu_parts_ns(server))]
            for server, starts in zip(servers, before))
        if archive_info(archived)["gaps"] != "0":
            raise RuntimeError("the archive has not kept up, so its cost is unknown")
    figures = [Figure("the server and its children, compression aside", [own, without]),
               Figure("compression", [compression, NONE])]
    return Result(Table("", f"CPU ns per SET, pipeline {PIPELINE}", figures, ["AOF and archive", "AOF"]),
                  [Figure("with the archive, as a ratio", [own / without], at_most(CPU_RATIO))])


def proportional_bytes(pid: int) -> int:
    """A page that several processes share counts in part."""
    return int(Path(f"/proc/{pid}/smaps_rollup").read_bytes().split(b"Pss:")[1].split()[0]) << 10


def timed_restore(run: Run, url: str, *flags: str) -> tuple[float, float]:
    """Its seconds, and the peak of all its processes in MB."""
    peak = 0
    with tempfile.TemporaryDirectory(prefix="cobnut-restore-") as folder:
        began = time.monotonic()
        process = programs.spawn([run.ours.program, "--restore", url, "--dir", "data", *flags], f"{folder}/output",
                                 folder, os.environ | KEYS)
        while process.poll() is None:
            with contextlib.suppress(OSError, IndexError):  # a process has just ended
                peak = max(peak, sum(map(proportional_bytes, family_of(process.pid))))
            time.sleep(4 * POLL_SECONDS)
        if process.returncode != 0:
            raise RuntimeError(f"the restore has failed: {Path(folder, 'output').read_text(encoding='utf-8')}")
        return time.monotonic() - began, peak / MB


def restore_of(run: Run, count: int, value_bytes: int) -> list[float]:
    """The median seconds and the highest peak. The values cannot be compressed, so objects have their full size."""
    with archiving(run) as (server, url):
        server.load(("SET", key(number), os.urandom(value_bytes)) for number in range(count))
        await_archived(server)
        server.kill()
        seconds, peaks = zip(*(timed_restore(run, url) for _ in range(run.rounds)))
    return [statistics.median(seconds), max(peaks)]


def restores(run: Run) -> Result:
    value_bytes, huge_bytes = 1000, 200 * run.keys
    small, large = (Figure(f"{count * value_bytes // MB:,} MB in values of 1 KB", restore_of(run, count, value_bytes))
                    for count in (run.keys // 10, run.keys))
    figures = [small, large, Figure(f"one value of {huge_bytes // MB} MB", restore_of(run, 1, huge_bytes))]
    targets = [Figure(f"peak MB, {figure.case}", figure.values[1:], at_most(RESTORE_MB)) for figure in figures]
    targets.append(Figure("time of ten times the data", [large.values[0] / small.values[0]], at_most(TENFOLD_RATIO)))
    return Result(Table("", "a restore", figures, ["seconds", "peak MB, with its children"]), targets)


class DistantS3(MockS3):
    latency_seconds = 0.0

    def take(self, request: Request) -> Reply:
        time.sleep(self.latency_seconds)
        return super().take(request)


def latency(run: Run) -> Result:
    """A quiet server sends a small piece in each interval. One request at a time takes their sum of latencies."""
    pieces, url = max(run.keys // 500, 20), f"s3://{BUCKET}/shop"
    with tempfile.TemporaryDirectory(prefix="cobnut-latency-") as folder:
        fixture = Fixture(run.ours.program, folder)
        with fixture.endings:
            s3 = DistantS3(fixture)
            s3.page_keys, endpoint = 1000, ["--archive-endpoint", s3.url]
            flags = [*LOGGED, "--archive-url", url, *endpoint, "--archive-interval", "100ms"]
            with fixture.running(flags, environment=KEYS) as server:
                while sum("/stream-" in name for name in list(s3.objects)) < pieces:
                    server.ask("INCR", "counter")
                    time.sleep(4 * POLL_SECONDS)
            s3.latency_seconds = LATENCY_SECONDS
            seconds, peak = timed_restore(run, url, *endpoint)
    serial = pieces * LATENCY_SECONDS
    figure = Figure(f"{pieces:,} pieces", [seconds, serial, peak])
    table = Table("", "a restore, with 30 ms for each request", [figure],
                  ["seconds", "seconds of all requests in a row", "peak MB, with its children"])
    return Result(table, [Figure("times as fast as requests in a row", [serial / seconds], at_least(SPEEDUP)),
                          Figure("peak MB", [peak], at_most(RESTORE_MB))])


ROWS: dict[str, Callable[[Run], Result]] = {"archive_loss": loss, "archive_cpu": cpu, "archive_restore": restores,
                                            "archive_latency": latency}
