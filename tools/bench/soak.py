#!/usr/bin/env python3
"""A cache that is full for a long time: `make soak`, or `tools/bench/soak.py --seconds 60`.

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
import socket
import sys
import time
from typing import Any

import servers
from facts import info, number_in, slowest

MB = 1 << 20
MAXMEMORY_MB = 512
CLIENTS = 4
PIPELINE = 32
KEYS = 200_000  # names of each type
LARGE_SHARE = 1 / 3000  # of the values have 1 MB to 5 % of maxmemory: together as many bytes as the others
SCRIPT = b"redis.call('SET', KEYS[1], ARGV[1]) return redis.call('APPEND', KEYS[2], ARGV[2])"


def value(draw: random.Random) -> bytes:
    """As many values of 10 to 100 bytes as of 100 KB to 1 MB would be no cache: small ones are more frequent."""
    if draw.random() < LARGE_SHARE:
        return b"x" * draw.randrange(MB, MAXMEMORY_MB * MB // 20)
    exponent = min(draw.uniform(1, 6), draw.uniform(1, 6), draw.uniform(1, 6))
    return b"x" * int(10**exponent)


def command(draw: random.Random) -> bytes:
    number = str(draw.randrange(KEYS)).encode()
    member = str(draw.randrange(1000)).encode()
    kind = draw.random()
    if kind < 0.45:
        return bytes(servers.encode("SET", b"string:" + number, value(draw)))
    if kind < 0.60:
        return bytes(servers.encode("SET", b"string:" + number, value(draw), "PX", str(draw.randrange(1, 20_000))))
    if kind < 0.70:
        return bytes(servers.encode("GET", b"string:" + number))
    if kind < 0.78:
        return bytes(servers.encode("HSET", b"hash:" + number[:4], member, value(draw)[:1000]))
    if kind < 0.84:
        return bytes(servers.encode("RPUSH", b"list:" + number[:4], value(draw)[:1000]))
    if kind < 0.90:
        return bytes(servers.encode("ZADD", b"zset:" + number[:4], member, b"m" + member))
    if kind < 0.95:
        return bytes(servers.encode("APPEND", b"string:" + number, b"y" * 100))
    return bytes(servers.encode("DEL", b"string:" + number, b"list:" + number[:4]))


def request(draw: random.Random) -> tuple[bytes, int]:
    """A command, a transaction or a script, and how many replies it gets."""
    kind = draw.random()
    if kind < 0.05:
        commands = [command(draw) for _ in range(draw.randrange(1, 6))]
        return b"".join([servers.encode("MULTI"), *commands, servers.encode("EXEC")]), len(commands) + 2
    if kind < 0.10:
        keys = [b"string:%d" % draw.randrange(KEYS) for _ in range(2)]
        return bytes(servers.encode("EVAL", SCRIPT, "2", *keys, value(draw), b"z" * 100)), 1
    return command(draw), 1


def read_replies(stream: Any, count: int, errors: "collections.Counter[str]") -> None:
    while count > 0:
        count -= 1
        line = stream.readline()
        if not line:
            raise OSError("the server has closed the connection")
        if line.startswith(b"-"):
            errors[line.decode(errors="replace").strip()] += 1
        elif line.startswith(b"$") and line != b"$-1\r\n":
            stream.read(int(line[1:]) + 2)
        elif line.startswith(b"*"):  # of EXEC: the replies of its commands follow
            count += max(int(line[1:]), 0)


def write_on(port: int, seed: int, until: float, results: Any) -> None:
    """One client: its errors by text, and its commands."""
    draw = random.Random(seed)
    errors: "collections.Counter[str]" = collections.Counter()
    commands = 0
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection, connection.makefile("rb") as stream:
        while time.monotonic() < until:
            requests = [request(draw) for _ in range(PIPELINE)]
            connection.sendall(b"".join(words for words, _ in requests))
            replies = sum(count for _, count in requests)
            read_replies(stream, replies, errors)
            commands += replies
    results.put((errors, commands))


def bytes_of_clients(server: servers.Server) -> int:
    """What MEMORY.md allows beside maxmemory and its overhead."""
    memory = info(server, "memory")
    return number_in(memory, "mem_clients_normal") + number_in(memory, "used_memory_scripts")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", default=os.path.join(servers.ROOT, "build", "cobnut"))
    parser.add_argument("--seconds", type=int, default=600)
    options = parser.parse_args()
    results: Any = multiprocessing.Queue()
    limit = MAXMEMORY_MB * MB
    allowed = limit + max(limit // 20, 32 * MB)
    most = most_beyond = 0
    with servers.our_kind(options.binary).start(threads=2) as server:
        for option, setting in (("maxmemory-policy", "allkeys-lru"), ("maxmemory", str(limit)),
                                ("latency-monitor-threshold", "1")):
            server.ask("CONFIG", "SET", option, setting)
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
        evicted = number_in(info(server, "stats"), "evicted_keys")
        events = slowest(server)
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
