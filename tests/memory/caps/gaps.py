"""A full cache whose values change their size: the process stays within what docs/caching/memory.md promises."""
from tests.harness import Fixture, resp
from tests.harness.capped import MB, Capped

MAXMEMORY_MB = 96
# docs/operating/sizing.md allows 1 %, 32 MB, and 0.5 MB for each of the two threads. The client's buffers take 2 MB.
ALLOWED_MB = MAXMEMORY_MB * 1.01 + 32 + 1 + 2
CACHE = ["--maxmemory", f"{MAXMEMORY_MB}mb", "--maxmemory-policy", "allkeys-lru"]


def write_values(server: Capped, name: bytes, size: int, total_mb: int) -> None:
    """In pipelines of 1 MB, and as fast as the server takes them."""
    request = resp.encode([b"SET", name + b":%08d", b"v" * size]).replace(
        b"$%d\r\n" % (len(name) + 5), b"$%d\r\n" % (len(name) + 9), 1)
    depth = MB // size
    for first in range(0, total_mb * depth, depth):
        server.admin.socket.sendall(b"".join([request % index for index in range(first, first + depth)]))
        assert server.admin.file.read(5 * depth) == b"+OK\r\n" * depth


def expect_promise_kept(server: Capped) -> None:
    assert server.peak_mb() <= ALLOWED_MB, f"{server.peak_mb():.0f} MB were resident"
    assert int(server.field("used_memory")) > MAXMEMORY_MB * MB * 0.9, "the cache is still full"


def test_small_values_give_way_to_large_ones_and_back(fixture: Fixture) -> None:
    with Capped(fixture, CACHE) as server:
        write_values(server, b"small", 200, MAXMEMORY_MB)
        write_values(server, b"large", 20_000, 3 * MAXMEMORY_MB)
        expect_promise_kept(server)
        write_values(server, b"again", 400, MAXMEMORY_MB)
        expect_promise_kept(server)


def test_padding_of_the_heap_counts(fixture: Fixture) -> None:
    """jemalloc adds 4 KB to each of these values."""
    with Capped(fixture, [*CACHE, "--maxmemory", "256mb"]) as server:
        write_values(server, b"large", 16 << 10, 300)
        assert server.peak_mb() <= 256 + 32 + 2, f"{server.peak_mb():.0f} MB were resident"


def test_large_values_follow_deletes(fixture: Fixture) -> None:
    with Capped(fixture, CACHE) as server:
        write_values(server, b"small", 400, MAXMEMORY_MB * 3 // 4)
        server.ok("EVAL", "for i = 0, 190000, 2 do redis.call('DEL', string.format('small:%08d', i)) end", 0)
        write_values(server, b"large", 20_000, MAXMEMORY_MB)
        expect_promise_kept(server)
