"""MEMORY CURVE: its predictions, its replies and metrics, and its memory."""
from __future__ import annotations

import functools
import random
from concurrent.futures import ThreadPoolExecutor

from tests.harness import Client, Runner, Suite, until
from tests.harness.fixtures.http import HttpFixture, Observed, parse_metrics
from tests.harness.marks import sanitized, smoke
from tests.harness.runner import named

CACHE = ("--maxmemory-policy", "allkeys-lru", "--save", "")
FACTORS = (0.25, 0.5, 1, 2, 4)
MARGIN = 0.1  # The samples are small, and each server has another seed.


def ratios(server: Observed, *name: str) -> list:
    return [point[5] and float(point[5]) for point in server.ask("MEMORY", "CURVE", *name)]


def metric(server: Observed, name: str) -> dict[tuple[str, ...], float]:
    return {tuple(value for _, value in sorted(labels)): round(reading, 4)
            for (each, labels), reading in parse_metrics(server.get("/metrics").body.decode()).items() if each == name}


def read_through(client: Client, keys: list[str]) -> None:
    """Stores each key that it misses, with 2 to 6 KB."""
    for first in range(0, len(keys), 50):
        batch = keys[first:first + 50]
        lengths = client.call_all([("STRLEN", key) for key in batch])
        client.call_all([("SETRANGE", key, 2000 + int(key.partition(":")[2]) % 5 * 1000, "x")
                         for key, length in zip(batch, lengths) if length == 0])


def drawn(keys: int, count: int, prefix: str = "k") -> list[str]:
    return [f"{prefix}:{number}" for number in random.Random(count).choices(range(keys), k=count)]


@smoke
def replies(fixture: HttpFixture) -> None:
    """the forms of the reply, its errors, its permission, and the option"""
    server = fixture.server(*CACHE, "--map", "free:*", "--map", "k:* max-size 1000")
    client = fixture.connect(server)
    client.expect("MEMORY CURVE", "*maxmemory is not set")
    client.expect("MEMORY CURVE free:*", "*has no max-size*")
    client.expect("MEMORY CURVE other:*", "*no such map")
    client.expect("MEMORY CURVE k:* more", "*syntax error")
    assert [point[3] for point in client.call("MEMORY", "CURVE", "k:*")] == [250, 500, 1000, 2000, 4000]
    client.ok("CONFIG SET maxmemory 8000000")
    assert client.call("MEMORY", "CURVE") == [[b"bytes", 8e6 * by, b"keys", 0, b"hit-ratio", None] for by in FACTORS]
    client.ok("SET k:1 x")
    client.call("MGET", "k:1", "k:2", "a", "b")
    assert ratios(server) == [None, None, 0.25, None, None]
    assert metric(server, "cobnut_curve_hit_ratio") == {("1", ""): 0.25, ("1", "k:*"): 0.5}
    assert [curve["points"][2]["hitRatio"] for curve in server.json("/console/now.json")["curves"]] == [0.25, 0.5]
    client.ok("CONFIG SET maxmemory 9000000")
    assert (ratios(server)[2], ratios(server, "k:*")[2]) == (None, 0.5)
    client.ok("CONFIG SET memory-curve no")
    client.expect("MEMORY CURVE", "*memory-curve is off")
    assert not metric(server, "cobnut_curve_overhead_bytes")
    client.ok("CONFIG SET memory-curve yes", "ACL SETUSER app on >pw +@all -@admin", "AUTH app pw")
    client.expect("MEMORY CURVE", "*NOPERM*")
    assert ratios(server, "k:*") == [None] * 5


def predicts(fixture: HttpFixture) -> None:
    """a server and a map predict the hit ratios of servers and maps of other sizes"""
    def run(megabytes: int, *name: str) -> list:
        limit = ("--map", f"k:* max-size {megabytes}mb") if name else ("--maxmemory", f"{megabytes}mb")
        server = fixture.server(*CACHE, *limit)
        client = fixture.connect(server)
        read_through(client, drawn(8000, 10000))
        client.ok("CONFIG RESETSTAT")
        read_through(client, drawn(8000, 6000))
        return ratios(server, *name)

    for name in ((), ("k:*",)):
        half, whole = run(8, *name), run(16, *name)
        assert whole[2] > half[2] + 1.5 * MARGIN, (half, whole)
        assert abs(half[3] - whole[2]) < MARGIN and abs(whole[1] - half[2]) < MARGIN, (half, whole)


def tagged_keys(fixture: HttpFixture) -> None:
    """a server whose keys share a hash tag predicts the hit ratio of a larger one"""
    def run(megabytes: int) -> list:
        server = fixture.server(*CACHE, "--maxmemory", f"{megabytes}mb")
        client = fixture.connect(server)
        read_through(client, [f"o:{number}" for number in range(megabytes * 300)])
        read_through(client, drawn(4000, 10000, "{k}"))
        client.ok("CONFIG RESETSTAT")
        read_through(client, drawn(4000, 6000, "{k}"))
        return ratios(server)

    half, whole = run(8), run(16)
    assert whole[2] > half[2] + 1.5 * MARGIN and abs(half[3] - whole[2]) < 1.5 * MARGIN, (half, whole)


def lost_keys(fixture: HttpFixture) -> None:
    """more memory would bring back evicted keys, unless they were deleted, flushed or have expired"""
    server = fixture.server(*CACHE, "--maxmemory", "8mb")
    client = fixture.connect(server)
    keys = [f"k:{number}" for number in range(5000)]

    def gain_of_doubling() -> float:
        client.ok("CONFIG RESETSTAT")
        client.call("TOUCH", *keys)
        return float(ratios(server)[3] - ratios(server)[2])

    for removal in (("DEL", *keys), ("FLUSHALL",), ("SWAPDB", 0, 1)):
        read_through(client, keys)
        assert gain_of_doubling() > 0.15
        client.call(*removal)
        assert gain_of_doubling() < 0.05, removal[0]
    client.ok("FLUSHALL", "MAP.SET k:* ttl 300ms")
    read_through(client, keys)
    until("all keys have expired", lambda: client.call("DBSIZE") == 0)
    assert gain_of_doubling() < 0.05


def overhead(fixture: HttpFixture) -> None:
    """all curves together take at most 1 % of maxmemory, and each at most 1 % of its limit"""
    server = fixture.server(*CACHE, "--threads", "16", "--maxmemory", "100mb")
    for number in range(1, 32):
        server.order("MAP.SET", f"{number}:*", "max-size", f"{number}mb")
        taken = metric(server, "cobnut_curve_overhead_bytes")
        assert len(taken) == number + 1 and sum(taken.values()) <= 2 ** 20, taken
        assert taken[f"{number}:*",] <= number * 2 ** 20 / 100, taken


@sanitized
def threads(fixture: HttpFixture) -> None:
    """several loops feed the curves while they are read, flushed and replaced"""
    server = fixture.server(*CACHE, "--threads", "4", "--maxmemory", "12mb", "--map", "m:* max-size 3mb max-idle 1m")
    changes = ["CONFIG SET memory-curve no", "CONFIG SET memory-curve yes", "CONFIG SET maxmemory-policy allkeys-lrm",
               "SWAPDB 0 1", "CONFIG RESETSTAT", "MAP.SET m:* max-size 4mb", "FLUSHALL"]
    clients = [fixture.connect(server) for _ in range(4)]
    loads = [drawn(5000, 800 + number, prefix) + [f"{prefix}:1"] * 50 for number, prefix in enumerate("kkmm")]
    with ThreadPoolExecutor(len(clients)) as pool:
        for change in changes:
            running = pool.map(read_through, clients, loads)
            assert all(0 <= ratio <= 1 for ratio in metric(server, "cobnut_curve_hit_ratio").values())
            server.order(*change.split())
            list(running)
        for _ in range(2):
            list(pool.map(read_through, clients, loads))
    quarter, _, measured, *_ = ratios(server)
    assert quarter < measured


SUITE = Suite(__doc__, named([replies, predicts, tagged_keys, lost_keys, overhead, threads]))


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases(functools.partial(HttpFixture, screenshots="")))
