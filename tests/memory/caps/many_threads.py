"""A full cache with the threads of a large host: the process stays within what docs/operating/sizing.md promises."""
import random

from tests.harness import Fixture, until
from tests.harness.capped import MB, Capped

THREADS = 64
MAXMEMORY_MB = 16
ALLOWED_MB = MAXMEMORY_MB * 1.01 + 32 + THREADS / 2
DEPTH = 50
VALUES = [b"v" * int(20 * 100 ** (step / 500)) for step in range(500)]  # 20 to 2,000 bytes, 430 on average


def cache(fixture: Fixture, *flags: str) -> Capped:
    return Capped(fixture, [*flags, "--maxmemory-policy", "allkeys-lru"], addresses_mb=16384)


def fill(server: Capped) -> None:
    """Writes half as much again as the cache holds, over a connection for each thread."""
    clients = [server.client() for _ in range(THREADS)]
    draws = random.Random(1)
    for turn in range(3 * MAXMEMORY_MB * MB // (2 * 470 * DEPTH)):
        client = clients[turn % THREADS]
        client.socket.sendall(b"".join(
            b"*4\r\n$5\r\nSETEX\r\n$8\r\n%08d\r\n$4\r\n3600\r\n$%d\r\n%s\r\n" % (key, len(value), value)
            for key, value in enumerate(draws.choices(VALUES, k=DEPTH), turn * DEPTH)))
        assert client.file.read(5 * DEPTH) == b"+OK\r\n" * DEPTH


def test_full_cache_of_many_threads(fixture: Fixture) -> None:
    with cache(fixture, "--threads", str(THREADS), "--maxmemory", f"{MAXMEMORY_MB}mb") as server:
        fill(server)
        assert server.peak_mb() <= ALLOWED_MB, f"{server.peak_mb():.0f} MB were resident"
        assert int(server.field("used_memory")) > MAXMEMORY_MB * MB * 0.8, "the cache is full"


def test_many_shards_follow_a_lower_maxmemory(fixture: Fixture) -> None:
    shards, gaps_of_shard = 256, 16 << 10
    with cache(fixture, "--shards", str(shards)) as server:
        fill(server)
        server.ok("CONFIG", "SET", "maxmemory", f"{MAXMEMORY_MB}mb")
        until("eviction has caught up", lambda: int(server.field("used_memory")) <= MAXMEMORY_MB * MB)
        until("the pools have shrunk",
              lambda: int(server.field("cobnut_pool_held")) <= MAXMEMORY_MB * MB + shards * gaps_of_shard)
