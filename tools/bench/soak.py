"""A cache that is full for a long time: `make soak`, or `python3 -m tools.bench.soak --seconds 60`.

Clients write strings from 10 bytes to 5 % of maxmemory, collections and keys that expire, and delete some, far more
than maxmemory holds: by single commands, in transactions and in scripts. Nothing may be refused, and the process has to
stay below maxmemory, 5 % of it (at least 32 MB), what clients are owed and what scripts take. Ends with the errors, the
highest resident memory, and how long the longest command, eviction and expiry took.
"""
import argparse
import collections
import multiprocessing
import os
import random
import sys
import time
from collections.abc import Iterator
from typing import Any

from tests.harness import ROOT, Client, resp

from .kinds import Metered, cobnut

MB = 1 << 20
MAXMEMORY_MB = 512
CLIENTS = 4
PIPELINE = 32
KEYS = 200_000  # names of each type
LARGE_SHARE = 1 / 3000  # of the values have 1 MB to 5 % of maxmemory: together as many bytes as the others
SCRIPT = b"redis.call('SET', KEYS[1], ARGV[1]) return redis.call('APPEND', KEYS[2], ARGV[2])"

Request = list[object]


def value(draw: random.Random) -> bytes:
    """As many values of 10 to 100 bytes as of 100 KB to 1 MB would be no cache: small ones are more frequent."""
    if draw.random() < LARGE_SHARE:
        return b"x" * draw.randrange(MB, MAXMEMORY_MB * MB // 20)
    exponent = min(draw.uniform(1, 6), draw.uniform(1, 6), draw.uniform(1, 6))
    return b"x" * int(10**exponent)


def command(draw: random.Random) -> Request:
    number = str(draw.randrange(KEYS)).encode()
    member = str(draw.randrange(1000)).encode()
    kind = draw.random()
    if kind < 0.45:
        return ["SET", b"string:" + number, value(draw)]
    if kind < 0.60:
        return ["SET", b"string:" + number, value(draw), "PX", str(draw.randrange(1, 20_000))]
    if kind < 0.70:
        return ["GET", b"string:" + number]
    if kind < 0.78:
        return ["HSET", b"hash:" + number[:4], member, value(draw)[:1000]]
    if kind < 0.84:
        return ["RPUSH", b"list:" + number[:4], value(draw)[:1000]]
    if kind < 0.90:
        return ["ZADD", b"zset:" + number[:4], member, b"m" + member]
    if kind < 0.95:
        return ["APPEND", b"string:" + number, b"y" * 100]
    return ["DEL", b"string:" + number, b"list:" + number[:4]]


def requests_of(draw: random.Random) -> list[Request]:
    """A command, a transaction or a script."""
    kind = draw.random()
    if kind < 0.05:
        return [["MULTI"], *(command(draw) for _ in range(draw.randrange(1, 6))), ["EXEC"]]
    if kind < 0.10:
        keys = [b"string:%d" % draw.randrange(KEYS) for _ in range(2)]
        return [["EVAL", SCRIPT, "2", *keys, value(draw), b"z" * 100]]
    return [command(draw)]


def errors_in(replies: list[Any]) -> Iterator[str]:
    """Those inside the reply to EXEC too."""
    for reply in replies:
        if isinstance(reply, list):
            yield from errors_in(reply)
        elif resp.is_error(reply):
            yield str(reply)


def write_on(port: int, seed: int, until: float, results: Any) -> None:
    """One client: its errors by text, and its commands."""
    draw = random.Random(seed)
    errors: "collections.Counter[str]" = collections.Counter()
    commands = 0
    with Client(port, timeout=60) as client:
        while time.monotonic() < until:
            requests = [request for _ in range(PIPELINE) for request in requests_of(draw)]
            errors.update(errors_in(client.call_all(requests)))
            commands += len(requests)
    results.put((errors, commands))


def bytes_of_clients(server: Metered) -> int:
    """What docs/caching/memory.md allows beside maxmemory and its overhead."""
    return server.number("memory", "mem_clients_normal", "used_memory_scripts")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", default=os.path.join(ROOT, "build", "cobnut"))
    parser.add_argument("--seconds", type=int, default=600)
    options = parser.parse_args()
    results: Any = multiprocessing.Queue()
    limit = MAXMEMORY_MB * MB
    allowed = limit + max(limit // 20, 32 * MB)
    most = most_beyond = 0
    with cobnut(options.binary).server(threads=2) as server:
        for option, setting in (("maxmemory-policy", "allkeys-lru"), ("maxmemory", str(limit)),
                                ("latency-monitor-threshold", "1")):
            server.order("CONFIG", "SET", option, setting)
        until = time.monotonic() + options.seconds
        clients = [multiprocessing.Process(target=write_on, args=(server.port, seed, until, results))
                   for seed in range(CLIENTS)]
        for client in clients:
            client.start()
        while time.monotonic() < until:
            time.sleep(0.2)
            besides = bytes_of_clients(server)  # before and after, since a buffer may come or go meanwhile
            rss = server.rss_bytes()
            besides = max(besides, bytes_of_clients(server))
            most = max(most, rss)
            most_beyond = max(most_beyond, rss - allowed - besides)
        outcomes = [results.get() for _ in clients]
        for client in clients:
            client.join()
        evicted = server.number("stats", "evicted_keys")
        events = server.slowest_ms()
    errors: "collections.Counter[str]" = sum((errors for errors, _ in outcomes), collections.Counter())
    refused = sum(count for text, count in errors.items() if "OOM" in text or "EXECABORT" in text)
    print(f"{sum(commands for _, commands in outcomes)} commands, {evicted} keys evicted, "
          f"{errors.total()} errors, {refused} of them for want of memory: {dict(errors.most_common(5))}")
    print(f"highest resident memory: {most / MB:.0f} MB, with maxmemory {MAXMEMORY_MB} MB")
    print(f"slowest, in ms: {events or 'all below 1'}")
    if most_beyond > 0:
        print(f"that is {most_beyond / MB:.0f} MB too much")
    return 1 if errors or most_beyond > 0 or evicted == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
