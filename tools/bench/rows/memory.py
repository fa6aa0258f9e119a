"""Resident memory for each key and for each element of a collection: rows of `make bench`."""
import time
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from tests.harness import until

from ..clients import load
from ..kinds import KEY_BYTES, Kind, Metered, key, shuffled
from ..report import judged


class KeyRow(NamedTuple):
    """The limits are bytes per key, beyond the key and the value."""
    name: str
    value_bytes: int
    ttl_seconds: int
    must: int | None
    aim: int | None


class ElementRow(NamedTuple):
    """The limits are bytes per element, payload included."""
    name: str
    request: Callable[[int], Sequence[object]]  # adds the element with this number
    must: int | None
    aim: int | None
    ignored_bytes: int = 0
    order: Callable[[int], Iterable[int]] = shuffled  # in which so many elements are added


def small_hash(number: int) -> list[object]:
    fields = [word for field in range(10) for word in (f"f{field}", f"v{number % 1000:03d}")]
    return ["HSET", key(number, "hsh"), *fields]


def time_in_window(number: int) -> list[object]:
    """A rate limiter keeps the times of a user's last 50 requests, each as member and as score."""
    time_ms = 1_798_000_000_000 + 13 * number
    return ["ZADD", f"limit:{number // 50}", time_ms, time_ms]


KEY_ROWS = [
    KeyRow("memory_8", 8, 0, 22, 18),
    KeyRow("memory_64", 64, 0, 28, 22),
    KeyRow("memory_200", 200, 0, 24, 18),
    KeyRow("memory_64_ttl", 64, 100_000, None, None),
]
TTL_MUST, TTL_AIM = 6, 3  # bytes per key on top of memory_64
ELEMENT_ROWS = [
    ElementRow("element_zset", lambda i: ["ZADD", "big", i, f"{i:012d}"], 55, 42),
    ElementRow("element_hash", lambda i: ["HSET", "big", f"{i:012d}", f"{i:08d}"], 42, 32),
    ElementRow("element_set", lambda i: ["SADD", "big", f"m{i:011d}"], 30, 22),
    ElementRow("element_list", lambda i: ["RPUSH", "big", f"v{i:07d}"], None, None),
    ElementRow("element_stream", lambda i: ["XADD", "big", "*", "field1", f"v{i:07d}"], None, None),
    ElementRow("window", time_in_window, 22, 16, order=range),
    ElementRow("window_interleaved", time_in_window, 22, 16),  # All sets grow at the same time.
    ElementRow("small_hash", small_hash, 150, 130, KEY_BYTES),  # the element is a whole hash, without its key
]
ROW_NAMES = [row.name for row in KEY_ROWS] + [row.name for row in ELEMENT_ROWS]


def used_per_key(server: Metered, keys: int, command: str, *arguments: str) -> float:
    """The bytes of used_memory that a key of this command adds. The first keys pay for what all share."""
    used = []
    for numbers in (range(keys // 10), range(keys // 10, keys)):
        server.load((command, key(number), *arguments) for number in numbers)
        until("the client's buffers are freed", lambda: server.number("clients", "connected_clients") == 1)
        used.append(server.number("memory", "used_memory"))
    return (used[1] - used[0]) / len(numbers)


def settled_rss(server: Metered) -> int:
    """The RSS once two readings half a second apart agree within 64 KiB, or after 5 s."""
    last = server.rss_bytes()
    for _ in range(10):
        time.sleep(0.5)
        now = server.rss_bytes()
        if abs(now - last) < 64 << 10:
            return now
        last = now
    return last


def growth(kind: Kind, fill: Callable[[Metered], None]) -> int:
    """Bytes by which the RSS of a new server grows."""
    with kind.server(core=load.SERVER_CORE) as server:
        server.ask("PING")
        before = settled_rss(server)
        fill(server)
        return settled_rss(server) - before


def bytes_per_key(kind: Kind, keys: int, value_bytes: int, ttl_seconds: int = 0) -> float:
    """The key and the value count too."""
    return growth(kind, lambda server: server.load_strings(keys, value_bytes, ttl_seconds)) / keys


def bytes_per_element(kind: Kind, elements: int, row: ElementRow) -> float:
    requests = map(row.request, row.order(elements))
    return growth(kind, lambda server: server.load(requests)) / elements - row.ignored_bytes


def print_row(label: str, mine: float, its: float, must: int | None, aim: int | None) -> None:
    limits = f"{must} B | {aim} B" if must else " | "
    print(f"| {label} | {mine:.1f} | {its:.1f} | {mine / its:.2f} | {limits} | {judged.verdict(mine, must, aim)} |",
          flush=True)


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind, keys: int) -> None:
    overheads = {}
    for name, value_bytes, ttl_seconds, must, aim in KEY_ROWS:
        if wanted(name):
            mine, its = (bytes_per_key(kind, keys, value_bytes, ttl_seconds) - KEY_BYTES - value_bytes
                         for kind in (ours, peer))
            overheads[name] = mine
            print_row(f"{name} B/key beyond key and value", mine, its, must, aim)
    if "memory_64_ttl" in overheads and "memory_64" in overheads:
        extra = overheads["memory_64_ttl"] - overheads["memory_64"]
        print(f"| ttl B/key | {extra:+.1f} | | | +{TTL_MUST} B | +{TTL_AIM} B | "
              f"{judged.verdict(extra, TTL_MUST, TTL_AIM)} |", flush=True)
    for row in ELEMENT_ROWS:
        if wanted(row.name):
            mine, its = (bytes_per_element(kind, keys, row) for kind in (ours, peer))
            print_row(f"{row.name} B", mine, its, row.must, row.aim)
