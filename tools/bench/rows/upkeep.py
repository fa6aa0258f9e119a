"""What becomes of memory and of time limits when nobody looks: rows of `make bench`.

after_deletes    RSS after 90 % of 2M keys were deleted at random, over that of a server that only ever had the others
after_flushall   RSS 30 s after FLUSHALL of 1M keys
expiry           1M keys that all expire within 10 s: for how long some stay in memory after their time, and how long a
                 GET took meanwhile
"""
import random
import statistics
import time
from typing import Callable, Iterator, NamedTuple

from ..clients.load import SERVER_CORE
from ..kinds import Kind, Metered, key, shuffled
from ..report import judged

VALUE_BYTES = 64
KEEP_ONE_OF = 10
SETTLE_SECONDS = 30
EXPIRY_SECONDS = 10


class Row(NamedTuple):
    name: str
    label: str
    must: float
    aim: float
    measure: Callable[[Kind, int], tuple[float, ...]]  # of a kind of server and a number of keys, one figure a row
    keys: int


def set_commands(numbers: list[int]) -> Iterator[tuple[object, ...]]:
    return (("SET", key(i), b"x" * VALUE_BYTES) for i in numbers)


def lowest_rss(server: Metered, seconds: int) -> float:
    """MB once a server has had time to give memory back."""
    lowest = server.rss_bytes()
    for _ in range(seconds):
        time.sleep(1)
        lowest = min(lowest, server.rss_bytes())
    return lowest / 1e6


def after_deletes(kind: Kind, keys: int) -> tuple[float, ...]:
    order = list(shuffled(keys))
    kept = order[:keys // KEEP_ONE_OF]
    with kind.server(core=SERVER_CORE) as server:
        server.load(set_commands(kept))
        ideal = lowest_rss(server, 5)
    gone = order[keys // KEEP_ONE_OF:]
    random.Random(2).shuffle(order)
    with kind.server(core=SERVER_CORE) as server:
        server.load(set_commands(order))
        server.load(("DEL", key(i)) for i in gone)
        return (lowest_rss(server, SETTLE_SECONDS) / ideal,)


def after_flushall(kind: Kind, keys: int) -> tuple[float, ...]:
    with kind.server(core=SERVER_CORE) as server:
        server.load_strings(keys, VALUE_BYTES)
        server.ask("FLUSHALL")
        time.sleep(SETTLE_SECONDS)
        return (server.rss_bytes() / 1e6,)


def expiry(kind: Kind, keys: int) -> tuple[float, ...]:
    """Worst lag and p99.9 of a GET, ms. The lag is a lower bound: it takes for granted that keys go in their order."""
    with kind.server(core=SERVER_CORE) as server, server.connect() as client:
        first_ms = int(time.time() * 1000) + max(5, keys // 20_000) * 1000  # when all are there
        deadlines = [first_ms + i * EXPIRY_SECONDS * 1000 // keys for i in range(keys)]
        server.load(("SET", key(i), b"x" * VALUE_BYTES, "PXAT", deadlines[i]) for i in shuffled(keys))
        if time.time() * 1000 > first_ms:
            raise RuntimeError(f"{server.name} took too long to load {keys} keys")
        time.sleep(max(0.0, first_ms / 1000 - time.time()))
        worst_ms = 0.0
        probes = []
        left = keys
        while left > 0 and time.time() * 1000 < deadlines[-1] + 60_000:
            for _ in range(20):
                begin = time.perf_counter()
                client.call("GET", "nothing")
                probes.append((time.perf_counter() - begin) * 1000)
                time.sleep(0.0005)
            asked_ms = time.time() * 1000
            left = client.call("DBSIZE")
            if left > 0:
                worst_ms = max(worst_ms, asked_ms - deadlines[keys - left])
        return worst_ms, statistics.quantiles(probes, n=1000)[-1]


ROWS = [
    Row("after_deletes", "RSS after deleting 90 %, over the ideal", 1.5, 1.2, after_deletes, 2_000_000),
    Row("after_flushall", "MB of RSS 30 s after FLUSHALL", 30, 20, after_flushall, 1_000_000),
    Row("expiry", "expiry: worst lag, ms", 250, 100, expiry, 1_000_000),
]
PROBE_LABEL, PROBE_MUST, PROBE_AIM = "expiry: p99.9 of a GET meanwhile, ms", 5, 2


def print_rows(ours: Kind, peer: Kind, third_kind: Callable[[], Kind | None], wanted: Callable[[str], bool],
               quick: bool) -> None:
    """`third_kind` tells of a third server, or None."""
    rows = [row for row in ROWS if wanted(row.name)]
    if not rows:
        return
    kinds = [kind for kind in (ours, peer, third_kind()) if kind is not None]
    names = [kind.name for kind in kinds]
    print("\n| figure | " + " | ".join(names) + " | must | aim | verdict |\n" + "|---" * (len(names) + 4) + "|")
    for row in rows:
        keys = row.keys // 10 if quick else row.keys
        figures = [row.measure(kind, keys) for kind in kinds]
        limits = [(row.label, row.must, row.aim), (PROBE_LABEL, PROBE_MUST, PROBE_AIM)]
        for (label, must, aim), values in zip(limits, zip(*figures)):
            cells = [f"{value:.2f}" if value < 10 else f"{value:.0f}" for value in values]
            verdict = judged.verdict(values[0], must, aim)
            print(f"| {label} | {' | '.join(cells)} | {must} | {aim} | {verdict} |", flush=True)
