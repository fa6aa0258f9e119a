"""Servers whose requests a test can delay, one for each kind of wait.

Most have one thread. So once it has answered a later PING, it has read the requests, and their wait lasts HOLD_SECONDS.
"""
from __future__ import annotations

import contextlib
import ctypes
import itertools
import os
import pathlib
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
from tests.harness.preload import (DISK_HANGS, SYNCS_HANG, TIER_READS_HANG, TIER_WRITES_HANG, Disk, FaultSwitch,
                                   disk_switch, tier_switch)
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
    outlasts_hold: bool = False  # The wait exceeds a second, so the first line reports it while it lasts.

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
        until("writes are held", lambda: is_held(fixture.connect(master), master, "SET", "probe", 1))
        yield
        master.order(command, "ABORT")
        operator.read()
        master.order("CONFIG", "SET", "shutdown-timeout", 0)
        replica.resume()

    return delay(fixture, master, "failover", "waiting for a failover or shutdown", put, hold)


def is_held(client: Client, server: Observed, *request: object) -> bool:
    client.send_requests([request])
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


def slow_settings(fixture: HttpFixture) -> Delay:
    disk = Disk(disk_switch(f"{tempfile.mkdtemp(dir=fixture.folder)}/fault"))
    server, _ = with_faults(fixture, lambda _: disk.switch, "--keep-settings", "yes")

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        disk.set_state(Disk.NEXT_STOPS)
        yield
        disk.set_state(Disk.FREE)

    return delay(fixture, server, "disk", "waiting for the disk", lambda number: ("ACL", "SETUSER", f"user{number}"),
                 hold)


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


def slow_demotion(fixture: HttpFixture) -> Delay:
    """The map is full, and its tier takes no more values."""
    server, switch = with_tier(fixture)
    filler, numbers = fixture.connect(server), itertools.count()

    def is_full() -> bool:
        filler.send_requests([("SET", f"key:filler:{next(numbers)}", "x" * 50_000) for _ in range(10)])
        return is_held(filler, server, "PING")

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        with switch.at(TIER_WRITES_HANG):
            until("writes are held", is_full)
            yield

    return delay(fixture, server, "eviction", "waiting for free memory", put, hold)


def slow_migration(fixture: HttpFixture) -> Delay:
    """MIGRATE closes the slot of its key until the target has answered."""
    source, _ = fixture.cluster(1, *ONE_THREAD, "--cluster-node-timeout", "60000")
    target = fixture.server(*ONE_THREAD)
    operator = fixture.connect(source)

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        source.order("SET", "key", 1)
        target.order("CLIENT", "PAUSE", 600_000, "WRITE")
        operator.send_requests([("MIGRATE", "127.0.0.1", target.port, "key", 0, 600_000, "REPLACE")])
        until("the key is on its way", lambda: target.info("clients")["blocked_clients"] != "0")
        yield
        target.order("CLIENT", "UNPAUSE")
        operator.read()

    return delay(fixture, source, "migration", "waiting for a slot migration", lambda _: ("INCR", "{key}n"), hold)


@contextlib.contextmanager
def stopped_thread(server: Observed, name: str) -> Iterator[None]:
    """A signal would stop all threads."""
    seize, interrupt, detach, any_thread = 0x4206, 0x4207, 17, 0x40000000
    ptrace = ctypes.CDLL(None).ptrace
    thread, = (int(path.parent.name) for path in pathlib.Path(f"/proc/{server.pid}/task").glob("*/comm")
               if path.read_text().strip() == name)
    assert ptrace(seize, thread, None, None) == ptrace(interrupt, thread, None, None) == 0
    os.waitpid(thread, any_thread)
    try:
        yield
    finally:
        ptrace(detach, thread, None, None)


def slow_delivery(fixture: HttpFixture) -> Delay:
    """The subscriber's thread stands still, with more than 64 MB of messages on their way to it."""
    server = fixture.server("--threads", "8", "--client-output-buffer-limit", "pubsub 0 0 0")
    publisher = fixture.connect(server)
    until("no other client is left", lambda: "connected_clients:1\r" in publisher.text("INFO clients"))
    subscriber = [fixture.connect(server) for _ in range(7)][-1]  # Each client gets the first free thread.
    subscriber.call("SUBSCRIBE", "news")

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        while subscriber.has_input():  # Reading it afterwards would delay the clients' measurement.
            subscriber.read()
        with stopped_thread(server, "loop-7"):
            publisher.call("PUBLISH", "news", b"x" * (65 << 20))
            yield

    return delay(fixture, server, "subscribers", "waiting for subscribers", lambda _: ("PUBLISH", "other", "x"), hold)


def lapsed_lease(fixture: HttpFixture) -> Delay:
    """The other masters stand still for longer than the lease, but not for the node timeout."""
    master, *others, _ = fixture.cluster(3, *ONE_THREAD, "--cluster-node-timeout", "8000")
    prober = fixture.connect(master)
    request = ("GET", "b")  # of the first master

    @contextlib.contextmanager
    def hold() -> Iterator[None]:
        for other in others:
            other.pause()
        until("the lease has lapsed", lambda: is_held(prober, master, *request))
        yield
        for other in others:
            other.resume()

    return delay(fixture, master, "lease", "waiting for the other nodes to confirm this master", lambda _: request,
                 hold)._replace(outlasts_hold=True)


DELAYS = [slow_command, busy_thread, locked_key, paused_writes, slow_replica, pending_failover, pending_shutdown,
          slow_syncs, slow_writes, slow_loads, slow_write_through, slow_entry_processor, slow_tier, slow_backfill,
          slow_migration, slow_settings]
LONG_DELAYS = [slow_demotion, slow_delivery, lapsed_lease]  # These take many seconds, or need ptrace.
