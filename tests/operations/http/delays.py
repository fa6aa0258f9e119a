"""Servers whose requests a test can delay, one for each kind of wait.

Each has one thread. So once it has answered a later PING, it has read the requests, and their wait lasts HOLD_SECONDS.
"""
from __future__ import annotations

import contextlib
import itertools
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from tests.harness import Client, until
from tests.harness.fixtures.databases import OwnStore
from tests.harness.fixtures.http import HttpFixture, Observed
from tests.harness.http_store import HttpStore
from tests.harness.needs import DIRECT_IO
from tests.harness.preload import DISK_HANGS, SYNCS_HANG, TIER_READS_HANG, FaultSwitch, disk_switch, tier_switch
from tests.harness.resp import is_error

HOLD_SECONDS = 0.4
CLIENTS = 3
ONE_THREAD = ("--threads", "1", "--enable-debug-command", "yes")
LIBRARY = """#!lua name=delays
redis.register_function('append', function(keys) return redis.call('APPEND', keys[1], 'x') end)
redis.register_function('exists', function(keys) return redis.call('EXISTS', keys[1]) end)"""
Hold = Callable[[], contextlib.AbstractContextManager[object]]


class Delay(NamedTuple):
    server: Observed
    part: str  # as INFO requests calls it
    words: str  # as the console and LATENCY DOCTOR do
    clients: list[Client]
    request: Callable[[int], Sequence[object]]  # Each call gets a new number.
    hold: Hold
    numbers: Iterator[int]
    stops_thread: bool = False

    def cause(self) -> list[float]:
        """Delays one request of each client. Returns the seconds that each has waited for its reply."""
        sent = []
        with self.hold():
            for client in self.clients:
                sent.append(time.monotonic())
                client.send_requests([self.request(next(self.numbers))])
            if not self.stops_thread:
                self.server.ask("PING")
            time.sleep(HOLD_SECONDS)
        seconds = []
        for client, began in zip(self.clients, sent):
            assert not is_error(reply := client.read()), reply
            seconds.append(time.monotonic() - began)
        return seconds


def delay(fixture: HttpFixture, server: Observed, part: str, words: str, request: Callable[[int], Sequence[object]],
          hold: Hold) -> Delay:
    clients = [fixture.connect(server) for _ in range(CLIENTS)]
    return Delay(server, part, words, clients, request, hold, itertools.count())


def get(number: int) -> Sequence[object]:
    return "GET", f"key:{number}"


def put(number: int) -> Sequence[object]:
    return "SET", f"key:{number}", "value"


def with_faults(fixture: HttpFixture, make_switch: Callable[[str], FaultSwitch],
                *flags: str) -> tuple[Observed, FaultSwitch]:
    switch = make_switch(f"{tempfile.mkdtemp(dir=fixture.folder)}/fault")
    server = fixture.launch(*ONE_THREAD, *flags, environment=switch.environment)
    server.await_ready()
    return server, switch


def slow_command(fixture: HttpFixture) -> Delay:
    server = fixture.server(*ONE_THREAD)
    return Delay(server, "execution", "executing", [fixture.connect(server)],
                 lambda _: ("DEBUG", "SLEEP", HOLD_SECONDS), contextlib.nullcontext, itertools.count(), True)


def busy_thread(fixture: HttpFixture) -> Delay:
    server = fixture.server(*ONE_THREAD)
    sleeper = fixture.connect(server)

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        sleeper.send_requests([("DEBUG", "SLEEP", HOLD_SECONDS)])
        time.sleep(HOLD_SECONDS / 10)  # so that the requests usually have to lie in their sockets
        yield
        sleeper.read()

    return delay(fixture, server, "busy_thread", "waiting for a busy thread", get, hold)._replace(stops_thread=True)


def locked_key(fixture: HttpFixture) -> Delay:
    server = fixture.server(*ONE_THREAD, "--busy-reply-threshold", "0")
    runner = fixture.connect(server)

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        runner.send_requests([("EVAL", "while true do end", 1, "key")])
        server.ask("PING")
        yield
        until("the script is killed", lambda: server.ask("SCRIPT", "KILL") == b"OK")
        runner.read()

    return delay(fixture, server, "lock", "waiting for locked keys", lambda _: ("GET", "key"), hold)


def paused_writes(fixture: HttpFixture) -> Delay:
    server = fixture.server(*ONE_THREAD)

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        server.order("CLIENT", "PAUSE", 600_000, "WRITE")
        yield
        server.order("CLIENT", "UNPAUSE")

    return delay(fixture, server, "pause", "waiting for CLIENT PAUSE to end", put, hold)


def slow_replica(fixture: HttpFixture) -> Delay:
    master, replica = fixture.cluster(1, *ONE_THREAD, "--backup-count", "1", "--repl-diskless-sync-delay", "0",
                                      "--cluster-node-timeout", "60000")
    wanted = {"cluster_backups_missing": "0", "cluster_roster_settled": "1", "cluster_serving": "1"}
    until("the replica is in sync", lambda: wanted.items() <= master.info("cluster").items())

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        replica.pause()
        yield
        replica.resume()

    return delay(fixture, master, "replicas", "waiting for replicas", put, hold)


def catching_up(fixture: HttpFixture, command: str) -> Delay:
    """The command holds writes until a replica has caught up, which stands still."""
    master = fixture.server(*ONE_THREAD)
    replica = fixture.server(*ONE_THREAD, "--replicaof", f"127.0.0.1 {master.port}")
    replica.await_link()
    operator = fixture.connect(master)
    until("the replica is online", lambda: "state=online" in master.text("INFO", "replication"))

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        replica.pause()
        master.order("SET", "missed", 1)
        master.order("CONFIG", "SET", "shutdown-timeout", 600)
        operator.send_requests([(command,)])
        until("writes are held", lambda: holds_writes(fixture.connect(master), master))
        yield
        master.order(command, "ABORT")
        operator.read()
        master.order("CONFIG", "SET", "shutdown-timeout", 0)
        replica.resume()

    return delay(fixture, master, "failover", "waiting for a failover or shutdown", put, hold)


def holds_writes(client: Client, server: Observed) -> bool:
    client.send_requests([("SET", "probe", 1)])
    return server.info("clients")["blocked_clients"] != "0"


def pending_failover(fixture: HttpFixture) -> Delay:
    return catching_up(fixture, "FAILOVER")


def pending_shutdown(fixture: HttpFixture) -> Delay:
    return catching_up(fixture, "SHUTDOWN")


def slow_syncs(fixture: HttpFixture) -> Delay:
    server, switch = with_faults(fixture, disk_switch, "--appendonly", "yes", "--appendfsync", "always")
    return delay(fixture, server, "disk", "waiting for the disk", put, lambda: switch.at(SYNCS_HANG))


def slow_writes(fixture: HttpFixture) -> Delay:
    server, switch = with_faults(fixture, disk_switch, "--appendonly", "yes", "--appendfsync", "everysec")
    slow = delay(fixture, server, "disk", "waiting for the disk", put, lambda: switch.at(DISK_HANGS))
    return slow._replace(stops_thread=True)


def slow_loads(fixture: HttpFixture) -> Delay:
    store = fixture.endings.enter_context(HttpStore())
    server = fixture.server(*ONE_THREAD, "--map", f"key:* store http store-address {store.address} store-timeout 10m")

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        end = threading.Event()

        def answer_late(_: object) -> None:
            end.wait()

        store.intercept = answer_late
        yield
        end.set()

    return delay(fixture, server, "store", "waiting for a store", get, hold)


def slow_write_through(fixture: HttpFixture) -> Delay:
    store = OwnStore(tempfile.mkdtemp(dir=fixture.folder), fixture.endings)
    server = fixture.server(*ONE_THREAD, "--map", f"key:* {store.fields()} write through store-timeout 10m")
    return delay(fixture, server, "store", "waiting for a store", put, lambda: store.holding("EXEC"))


def slow_entry_processor(fixture: HttpFixture) -> Delay:
    store = OwnStore(tempfile.mkdtemp(dir=fixture.folder), fixture.endings)
    server = fixture.server(*ONE_THREAD, "--map", f"key:* {store.fields()} write through store-timeout 10m")
    server.ask("FUNCTION", "LOAD", LIBRARY)
    server.order("SET", "key:1", 1)
    return Delay(server, "store", "waiting for a store", [fixture.connect(server)],
                 lambda _: ("MAP.FCALL", "append", "MATCH", "key:*"), lambda: store.holding("EXEC"), itertools.count())


def with_tier(fixture: HttpFixture) -> tuple[Observed, FaultSwitch]:
    DIRECT_IO.require()
    server, switch = with_faults(fixture, tier_switch, "--tier-dir", ".", "--tier-size", "64mb", "--tier-segment-size",
                                 "256kb", "--map", "key:* tier yes max-size 1mb eviction lru")
    server.order("DEBUG", "TIER", "TIMEOUT", 600_000)
    return server, switch


def slow_tier(fixture: HttpFixture) -> Delay:
    server, switch = with_tier(fixture)
    fixture.connect(server).call_all([("SET", f"key:{number}", "x" * 4000) for number in range(2000)])
    return delay(fixture, server, "tier", "waiting for cold values", get, lambda: switch.at(TIER_READS_HANG))


def slow_backfill(fixture: HttpFixture) -> Delay:
    server, switch = with_tier(fixture)
    fixture.connect(server).call_all([("HSET", f"key:{number}", "n", number, "filler", "x" * 4000)
                                      for number in range(2000)])

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        server.ask("FT.DROPINDEX", "index")
        with switch.at(TIER_READS_HANG):
            server.order("FT.CREATE", "index", "SCHEMA", "n", "NUMERIC")
            yield

    return delay(fixture, server, "index", "waiting for a search index",
                 lambda _: ("FT.SEARCH", "index", "*", "LIMIT", 0, 0), hold)


DELAYS = [slow_command, busy_thread, locked_key, paused_writes, slow_replica, pending_failover, pending_shutdown,
          slow_syncs, slow_writes, slow_loads, slow_write_through, slow_entry_processor, slow_tier, slow_backfill]
