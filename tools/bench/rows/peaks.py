"""The peak of resident memory while large values are built and dropped: rows of `make bench`.

peak_resync        a replica with 300 hashes of 500 KB gets them again by a full sync
peak_import        a start from an AOF of Redis that fills a list with 5 MB and deletes it, 60 times
peak_import_large  the same with 50 MB, 6 times, so that the size of the program matters less
peak_store         one pipeline stores a sorted set of 5 MB and deletes it, 60 times, with `maxmemory 50mb`
"""
from collections.abc import Callable
from pathlib import Path

from tests.harness import HOST, resp

from ..kinds import Kind, Metered
from ..report import judged
from ..report.figures import Limits

MB = 1 << 20
ROUNDS = 60
TEXT = "x" * 1000
LIMITS = Limits(1.2, 1.0)


def peak_mb(server: Metered) -> float:
    return server.memory_bytes("VmHWM") / MB


def resync(kind: Kind) -> float:
    fields = [word for number in range(500) for word in (f"field:{number}", TEXT)]
    with kind.server(options=["--repl-diskless-sync-delay", "0"]) as master, kind.server() as replica:
        for number in range(300):
            master.load([("HSET", f"hash:{number}", *fields)])
        for _ in range(2):
            replica.load([("REPLICAOF", "NO", "ONE"), ("SET", "own", 1), ("REPLICAOF", HOST, master.port)])
            replica.await_link()
        if master.number("stats", "sync_full") != 2:
            raise RuntimeError(f"{kind.name} has not made two full syncs")
        return peak_mb(replica)


def aof_import(kind: Kind, list_mb: int = 5) -> float:
    server = kind.server(options=["--appendonly", "yes"])
    one_round = resp.encode(("RPUSH", "list", *[TEXT] * 50)) * 20 * list_mb + resp.encode(("DEL", "list"))
    with Path(server.folder, "appendonly.aof").open("wb") as file:
        file.writelines([*[one_round] * (300 // list_mb), resp.encode(("SET", "last", 1))])
    with server:
        if server.ask("GET", "last") != b"1":
            raise RuntimeError(f"{kind.name} has not loaded the AOF")
        return peak_mb(server)


def store(kind: Kind) -> float:
    with kind.server(options=["--maxmemory", "50mb", "--maxmemory-policy", "allkeys-lru"]) as server:
        server.load(("ZADD", "source", number, f"{number}{TEXT}") for number in range(5000))
        server.load([("ZUNIONSTORE", "result", 2, "source", "none"), ("DEL", "result")] * ROUNDS)
        return peak_mb(server)


ROWS: dict[str, Callable[[Kind], float]] = {
    "peak_resync": resync, "peak_import": aof_import,
    "peak_import_large": lambda kind: aof_import(kind, 50), "peak_store": store}


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind) -> None:
    names = list(filter(wanted, ROWS))
    if names:
        judged.header("large values that are dropped")
    for name in names:
        judged.beside_any(f"{name}: MB resident at most", ROWS[name](ours), ROWS[name](peer), LIMITS)
