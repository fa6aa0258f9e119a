"""Outages that the console's first line must report.

Each is a generator. It yields an Outage while all is well, then begins the outage and yields, and then ends it.
"""
from __future__ import annotations

import tempfile
from collections.abc import Callable, Iterator
from typing import NamedTuple, Optional

from tests.harness import HOST, until
from tests.harness.fixtures.follow import FOLLOW, ScriptedStore
from tests.harness.fixtures.http import HttpFixture, Observed

VALUE = "x" * 2000
PREFIX = "<i>queue:"


class Outage(NamedTuple):
    server: Observed
    line: str  # a pattern for "level: finding advice"
    retry: Callable[[], object] = lambda: None  # what a client keeps doing meanwhile


Steps = Iterator[Optional[Outage]]


def full_memory(fixture: HttpFixture) -> Steps:
    server = fixture.server("--maxmemory", "8mb", "--maxmemory-policy", "volatile-lru")
    client = fixture.connect(server)
    yield Outage(server, "bad: Writes fail with OOM: * no key has a TTL*", lambda: client.call("APPEND", 0, VALUE))
    client.call_all([("SETRANGE", number, 20_000, "x") for number in range(600)])
    yield None
    client.ok("FLUSHALL")


def full_map(fixture: HttpFixture) -> Steps:
    server = fixture.server("--map", f"{PREFIX}* max-size 1mb eviction none")
    client = fixture.connect(server)
    yield Outage(server, f"bad: Writes to a map fail with OOM: * The map '{PREFIX}?' is full*",
                 lambda: client.call("APPEND", f"{PREFIX}more", VALUE))
    client.call_all([("SET", f"{PREFIX}{number}", VALUE) for number in range(600)])
    yield None
    client.ok("FLUSHALL")


def script(fixture: HttpFixture, line: str, keys: list[str], *flags: str) -> Steps:
    server = fixture.server(*flags)
    runner, reader, operator = (fixture.connect(server) for _ in range(3))
    yield Outage(server, line, lambda: reader.send_requests([("GET", "key")]))
    runner.send_requests([("EVAL", "while true do end", len(keys), *keys)])
    yield None
    until("the script is killed", lambda: operator.call("SCRIPT", "KILL") == b"OK")


def endless_script(fixture: HttpFixture) -> Steps:
    return script(fixture, "bad: Commands fail with BUSY*SCRIPT KILL*", [])


def locked_key(fixture: HttpFixture) -> Steps:
    return script(fixture, "bad: 1 request is waiting for locked keys*SCRIPT KILL*", ["key"],
                  "--busy-reply-threshold", "0")


def paused_writes(fixture: HttpFixture) -> Steps:
    server = fixture.server()
    writer = fixture.connect(server)
    yield Outage(server, "bad: 1 request is waiting for CLIENT PAUSE*UNPAUSE*",
                 lambda: writer.send_requests([("SET", "key", 1)]))
    server.order("CLIENT", "PAUSE", 600_000, "WRITE")
    yield None
    server.order("CLIENT", "UNPAUSE")


def large_index(fixture: HttpFixture) -> Steps:
    server = fixture.server()
    client = fixture.connect(server)
    client.call_all([("HSET", number, "n", number) for number in range(1100)])
    yield Outage(server, "bad: Searches fail with OOM*", lambda: client.call("FT.SEARCH", "<i>", "*"))
    client.call_all([["MULTI"], "CONFIG SET maxmemory 1".split(), "FT.CREATE <i> SCHEMA n NUMERIC".split(), ["EXEC"]])
    yield None
    client.ok("CONFIG SET maxmemory 0")


def diverged_replica(fixture: HttpFixture) -> Steps:
    master = fixture.server("--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0")
    master.order("SET", "key", "no list")
    replica = fixture.server("--replicaof", HOST, str(master.port))
    replica.await_link()
    yield Outage(replica, "warning: Commands from the master have failed*")
    master.order("DEBUG", "REPLICATE", "LPOP", "key")
    yield None
    replica.order("REPLICAOF", "NO", "ONE", "FORCE")
    replica.order("REPLICAOF", HOST, master.port)
    replica.await_link()


def with_store(fixture: HttpFixture, fields: str) -> tuple[Observed, ScriptedStore]:
    store = ScriptedStore(tempfile.mkdtemp(dir=fixture.folder), fixture.endings)
    return fixture.server("--map", f"{PREFIX}* {store.fields()} {fields}"), store


def lost_change_stream(fixture: HttpFixture) -> Steps:
    server, store = with_store(fixture, FOLLOW)
    until("the map follows its store", lambda: server.ask("MAP.SYNC", f"{PREFIX}*") == b"OK")
    yield Outage(server, f"warning: The map '{PREFIX}?' has no change stream*")
    with store.without_streams():
        yield None


def slow_store(fixture: HttpFixture) -> Steps:
    server, store = with_store(fixture, "store-timeout 10m")
    yield Outage(server, "bad: 1 request is waiting for a store*")
    with store.holding("MGET"):
        fixture.connect(server).send_requests([("GET", f"{PREFIX}1")])
        yield None


def held_reply(fixture: HttpFixture) -> Steps:
    master, replica = fixture.cluster(1, "--backup-count", "1", "--repl-diskless-sync-delay", "0",
                                      "--cluster-node-timeout", "60000")
    wanted = {"cluster_backups_missing": "0", "cluster_roster_settled": "1", "cluster_serving": "1"}
    until("the replica is in sync", lambda: wanted.items() <= master.info("cluster").items())
    writer = fixture.connect(master)
    yield Outage(master, "bad: 1 request is waiting for replicas*")
    replica.pause()
    writer.send_requests([("SET", "key", 1)])
    yield None
    replica.resume()


def sleeping_thread(fixture: HttpFixture) -> Steps:
    server = fixture.server("--enable-debug-command", "yes")
    client = fixture.connect(server)
    yield Outage(server, "bad: 1 thread has stopped*")
    client.send_requests([("DEBUG", "SLEEP", 5)])
    yield None
    client.read()


OUTAGES = [full_memory, full_map, paused_writes, large_index, diverged_replica, lost_change_stream, slow_store,
           locked_key]
SLOW_OUTAGES = [endless_script, held_reply, sleeping_thread]
