"""What many threads and their default shards cost: memory, CPU while idle, and commands about the whole server."""
import contextlib
import random
import statistics
import time
from collections.abc import Sequence

from tests.harness import resp, until, within

from ...clients import load
from ...clients.log_writes import WAIT_SECONDS_MAX
from ...compare.run import VALUE_BYTES, Run, say
from ...kinds import NO_SAVE_OR_LIMIT, OK, Metered
from ...report.figures import Figure, Limits, Result, Table, at_most
from .setting import Setting, median_ratio

MB = 1 << 20
MANY_THREADS = 64
KEYS = 100_000  # they take 11 MB
SMALL_MB, LARGE_MB, HOST_MB = 100, 2048, 48 * 1024  # values of maxmemory
WRITES_PER_MB = 3500  # about 1.7 times the keys that fit
SETTLE_SECONDS = 5
IDLE_MS = {1: (4, 1), MANY_THREADS: (15, 4)}  # the must and the aim


def threads_text(threads: int) -> str:
    return f"{threads} thread{'s' * (threads > 1)}"


def server_of(run: Run, threads: int, maxmemory_mb: int = 0) -> Metered:
    cache = ["--maxmemory", f"{maxmemory_mb}mb", "--maxmemory-policy", "allkeys-lru"] if maxmemory_mb else []
    return Metered(run.ours.program, ["--threads", threads, *NO_SAVE_OR_LIMIT, *cache])


def fill_cache(server: Metered, prefix: str, writes: int) -> None:
    """Sets new keys with a TTL. Their values have 20 to 2,000 bytes, evenly spread in the logarithm.

    The connections take turns, so that every thread works.
    """
    depth, chance = 100, random.Random(1)
    place = "#" * 10  # of the pipeline's number in each key

    def request(i: int) -> bytes:
        return resp.encode(("SET", f"{prefix}:{place}{i:02d}", "x" * round(20 * 100 ** chance.random()), "EX", 100_000))

    pipelines = [b"".join(map(request, range(depth))).split(place.encode()) for _ in range(100)]
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.connect(WAIT_SECONDS_MAX)) for _ in range(MANY_THREADS)]
        for number in range(writes // depth):
            client = clients[number % len(clients)]
            client.socket.sendall((b"%010d" % number).join(pipelines[number % len(pipelines)]))
            if (got := client.file.read(len(OK) * depth)) != OK * depth:
                raise RuntimeError(f"{server.name} refused to be loaded: {got.replace(OK, b'')[:200]!r}")


# ---- a quiet server


def idle_ms(servers: Sequence[Metered], seconds: int) -> list[float]:
    """The CPU of each server in a second. It is a mean, so that timers with a long period count."""
    before = [server.cpu_ns() for server in servers]
    time.sleep(seconds)
    return [(server.cpu_ns() - began) / 1e6 / seconds for server, began in zip(servers, before)]


def idle(setting: Setting) -> Result:
    run = setting.run
    figures, targets = [], []
    states = {"empty": (50, 35), "11 MB of data": (80, 50), f"a full cache of {SMALL_MB} MB": None}  # limits of RSS
    for threads, limits in IDLE_MS.items():
        with server_of(run, threads) as empty, server_of(run, threads) as used, \
                server_of(run, threads, SMALL_MB) as full:
            used.load_strings(KEYS, VALUE_BYTES)
            fill_cache(full, "key", SMALL_MB * WRITES_PER_MB)
            time.sleep(SETTLE_SECONDS)
            servers = [empty, used, full]
            for state, server, ms in zip(states, servers, idle_ms(servers, run.rounds)):
                case, rss_mb = f"{threads_text(threads)}, {state}", server.rss_bytes() / MB
                figures.append(Figure(case, [rss_mb, ms]))
                targets.append(Figure(f"{case}: ms of CPU in a second", [ms], Limits(*limits, is_ratio=False)))
                if threads == MANY_THREADS and (of_rss := states[state]):
                    targets.append(Figure(f"{case}: MB", [rss_mb], Limits(*of_rss, is_ratio=False)))
    return Result(Table("", "an idle server", figures, ["RSS, MB", "ms of CPU in a second"]), targets)


def asking_us(server: Metered, command: str) -> float:
    """Asks for a fixed time, since the costs of these commands differ widely."""
    seconds, pipeline, asked = 0.03, [command.split()] * 64, 0
    with server.connect() as client:
        before, end = server.cpu_ns(), time.monotonic() + seconds
        while not asked or time.monotonic() < end:
            assert not any(map(resp.is_error, client.call_all(pipeline))), f"{command} has failed"
            asked += len(pipeline)
        return (server.cpu_ns() - before) / asked / 1000


def asking(setting: Setting) -> Result:
    run = setting.run
    musts_us, info_must = {"DBSIZE": 10, "RANDOMKEY": 20}, 3
    figures, targets = [], []
    with server_of(run, 1) as one, server_of(run, MANY_THREADS) as many:
        for server in (one, many):
            server.load_strings(KEYS, VALUE_BYTES)
        for command in (*musts_us, "INFO", "INFO memory"):
            of_one, of_many = load.side_by_side([one, many], run.turns, lambda server: asking_us(server, command))
            us, case = statistics.median(of_many), f"{command}, {MANY_THREADS} threads"
            figures.append(Figure(command, [statistics.median(of_one), us]))
            targets.append(Figure(case, [us], at_most(musts_us[command])) if command in musts_us else
                           Figure(f"{case} against 1", [median_ratio(of_many, of_one)], at_most(info_must)))
    return Result(Table("", "µs of server CPU", figures, [threads_text(1), threads_text(MANY_THREADS)]), targets)


# ---- a full cache


def bound_mb(maxmemory_mb: int) -> float:
    """What docs/operating/sizing.md allows for the program, fragmentation and late eviction, without the threads."""
    return round(1.01 * maxmemory_mb + max(32, 0.05 * maxmemory_mb))


def filled(run: Run, threads: int, size_mb: int) -> tuple[float, int]:
    """The peak of the RSS in MB, and the keys that the cache keeps."""
    with server_of(run, threads, size_mb) as server:
        fill_cache(server, "key", size_mb * WRITES_PER_MB)
        return server.memory_bytes("VmHWM") / MB, server.ask("DBSIZE")


def lowered(run: Run, threads: int, size_mb: int) -> tuple[float, int]:
    """The RSS in MB and the keys, if the server has chosen its shards for much more memory."""
    with server_of(run, threads, HOST_MB) as server:
        fill_cache(server, "key", size_mb * WRITES_PER_MB)
        with server.connect(WAIT_SECONDS_MAX) as client:
            client.ok(f"CONFIG SET maxmemory {size_mb}mb")
        until("eviction has caught up", lambda: server.number("memory", "used_memory") <= 1.01 * size_mb * MB,
              WAIT_SECONDS_MAX, 0.1)
        fill_cache(server, "new", size_mb * WRITES_PER_MB // 10)
        within(SETTLE_SECONDS + size_mb / 100, lambda: server.rss_bytes() / MB <= bound_mb(size_mb), 0.1)
        return server.rss_bytes() / MB, server.ask("DBSIZE")


def full_cache(run: Run, size_mb: int, thread_counts: Sequence[int]) -> Result:
    """The first of `thread_counts` is 1."""
    figures, targets = [], []
    for how, measure in (("from the start", filled), ("lowered", lowered)):
        kept = []
        for threads in thread_counts:
            say(case := f"{how}, {threads_text(threads)}")
            rss_mb, keys = measure(run, threads, size_mb)
            kept.append(keys)
            figures.append(Figure(case, [rss_mb, keys]))
            bound = bound_mb(size_mb)
            targets.append(Figure(f"{case}: MB", [rss_mb], Limits(bound + threads / 2, bound, is_ratio=False)))
            if threads > 1:
                targets.append(Figure(f"{case}: % of the keys of 1", [100 * keys / kept[0]],
                                      Limits(95, 98, is_ratio=False)))
    return Result(Table("", f"`maxmemory {size_mb}mb`", figures, ["RSS, MB", "keys"]), targets)


def small_cache(setting: Setting) -> Result:
    return full_cache(setting.run, SMALL_MB, (1, 2, 8, 16, MANY_THREADS))


def large_cache(setting: Setting) -> Result:
    return full_cache(setting.run, setting.run.at_most(LARGE_MB), (1, MANY_THREADS))
