"""With appendfsync everysec or no, the kernel has a write before its reply leaves."""
from __future__ import annotations

import argparse
import contextlib
import pathlib
import random
import shutil
import subprocess
from collections.abc import Iterator, Sequence

from tests.harness import HOST, Client, Fixture, Server, until, within
from tests.harness.compactions import DEBUG
from tests.harness.kills import SETUPS, loses_a_write
from tests.harness.marks import long, sanitized
from tests.harness.preload import DISK_HANGS, SYNCS_FAIL, SYNCS_HANG, Disk, disk_switch

LOGGED = ["--appendonly", "yes", "--save", "", *DEBUG]
SMALL_FILES = ("DEBUG", "LOG-FILE-SIZE", 1024)
FILLS_A_FILE = "x" * 1100
SCRIPT = "return redis.call('SET', KEYS[1], ARGV[1])"
LIBRARY = "#!lua name=library\nredis.register_function('{}', function() return 1 end)"


def started(fixture: Fixture, flags: Sequence[object], disk: Disk | None = None) -> Server:
    return fixture.add(Server(fixture.binary, [*LOGGED, *flags], name=fixture.next_name(), parent=fixture.folder,
                              environment=disk.switch.environment if disk else None))


def faulty(fixture: Fixture, *flags: object) -> tuple[Server, Disk]:
    disk = Disk(disk_switch(f"{fixture.folder}/disk_fault"))
    return started(fixture, flags, disk), disk


def log_of(server: Server) -> pathlib.Path:
    return pathlib.Path(server.folder, "log")


def provisional_files(server: Server) -> list[pathlib.Path]:
    return sorted(log_of(server).glob("*.log.new"))


def is_written(server: Server, text: str) -> bool:
    return any(text.encode() in path.read_bytes() for path in log_of(server).glob("*.log*"))


@contextlib.contextmanager
def stuck_in_sync(server: Server, disk: Disk) -> Iterator[None]:
    """The log's thread writes nothing meanwhile, since it syncs the file before a new one."""
    server.order(*SMALL_FILES)
    with disk.failing(SYNCS_HANG) as is_hit:
        for _ in range(2):
            server.order("SET", "filler", FILLS_A_FILE)
        until("a sync hangs", is_hit)
        assert provisional_files(server)
        yield


def kill_often(fixture: Fixture, seed: int, kills: int) -> str:
    chance = random.Random(seed)
    for clients, threads in SETUPS:
        server = started(fixture, ["--threads", threads, "--keep-settings", "no"])  # Each start has everysec.
        for number in range(kills):
            first = (("CONFIG", "SET", "appendfsync", "no"), SMALL_FILES, ("PING",))[number % 3]
            assert not loses_a_write(server, clients, chance, first), (
                f"kill {number} has lost a write, with {clients} clients and {threads} threads after {first}")
        server.kill()
    return f"{kills * len(SETUPS)} kills"


def test_few_kills(fixture: Fixture, options: argparse.Namespace) -> str:
    """no acknowledged INCR is lost, with 1 and 16 clients and with 1 and 8 threads"""
    return kill_often(fixture, options.seed, 3)


@long
def test_many_kills(fixture: Fixture, options: argparse.Namespace) -> str:
    """no acknowledged INCR is lost in 300 kills, each with 1 and 16 clients and with 1 and 8 threads"""
    return kill_often(fixture, options.seed, 300)


def check_served(server: Server, client: Client) -> None:
    """The client that pushes gets no reply, and its map awaits nothing."""
    with server.connect() as pusher:
        client.send_requests([("BLMOVE", "weak:list", "served-target", "LEFT", "LEFT", 0)])
        until("it is blocked", lambda: server.info("clients")["blocked_clients"] == "1")
        pusher.send_requests([("CLIENT", "REPLY", "OFF"), ("RPUSH", "weak:list", "element")])
        assert client.read() == b"element" and is_written(server, "served-target")


def check_queued(server: Server, client: Client) -> None:
    """Its shard is held, so it runs later, maybe on another loop."""
    with server.connect() as sleeper:
        sleeper.send_requests([("DEBUG", "SLEEP", "0.05")])
        for number in range(5):
            assert client.call("SET", "key", f"queued-{number}") == b"OK" and is_written(server, f"queued-{number}")
        sleeper.read()


@sanitized
def test_each_way(fixture: Fixture, _: argparse.Namespace) -> None:
    """while a sync hangs, each kind of write is answered and in the file; weaker maps and reads write nothing"""
    server, disk = faulty(fixture, "--threads", 4)
    client = fixture.connect(server)
    client.ok("MAP.SET weak:* appendfsync no", "MAP.SET same:* appendfsync everysec")
    ways: dict[str, list[Sequence[object]]] = {
        "plain": [("SET", "key", "plain")],
        "many-keys": [("MSET", "a", "many-keys", "b", 1, "c", 2)],
        "transaction": [("MULTI",), ("SET", "key", "transaction"), ("EXEC",)],
        "by-script": [("EVAL", SCRIPT, 1, "key", "by-script")],
        "by_function": [("FUNCTION", "LOAD", LIBRARY.format("by_function"))],
        "same-policy": [("SET", "same:key", "same-policy")],
        "before-flush": [("SELECT", 1), ("SET", "weak:key", "before-flush"), ("FLUSHDB",), ("SELECT", 0)],
    }
    with stuck_in_sync(server, disk):
        server.order("DEBUG", "LOG-FILE-SIZE", 8 << 20)
        for text, requests in ways.items():
            for words in requests:
                client.call(*words)
            assert is_written(server, text), text
        check_served(server, client)
        check_queued(server, client)
        client.call_all([("SET", "weak:key", "unawaited"), ("GET", "weak:key"), ("GET", "key"), ("DBSIZE",)])
        assert not is_written(server, "unawaited")
        server.kill()
    server.start()
    fixture.connect(server).expect("MGET key a same:key", "[queued-4 many-keys same-policy]")


def test_kills_of_everysec_map(fixture: Fixture, options: argparse.Namespace) -> None:
    """on a server with appendfsync always, a map with everysec loses no acknowledged INCR"""
    chance = random.Random(options.seed)
    for clients, threads in SETUPS:
        server = started(fixture, ["--threads", threads, "--appendfsync", "always",
                                   "--map", "counter:* appendfsync everysec"])
        for number in range(3):
            assert not loses_a_write(server, clients, chance), (
                f"kill {number} has lost a write, with {clients} clients and {threads} threads")
        server.kill()


@sanitized
def test_each_way_of_everysec_map(fixture: Fixture, _: argparse.Namespace) -> None:
    """while a sync of `always` hangs, each kind of write to a map with everysec is answered and in the file"""
    server, disk = faulty(fixture, "--threads", 4, "--map", "fast:* appendfsync everysec")
    client, waiter = fixture.connect(server), fixture.connect(server)
    client.ok("CONFIG SET appendfsync always", "SET safe copied")
    ways: dict[str, list[Sequence[object]]] = {
        "plain": [("SET", "fast:key", "plain")],
        "many-keys": [("MSET", "fast:a", "many-keys", "fast:b", 1)],
        "transaction": [("MULTI",), ("SET", "fast:key", "transaction"), ("EXEC",)],
        "beside-read": [("MULTI",), ("GET", "safe"), ("SET", "fast:key", "beside-read"), ("EXEC",)],
        "by-script": [("EVAL", SCRIPT, 1, "fast:key", "by-script")],
        "fast:copy": [("COPY", "safe", "fast:copy")],
        "in-pipeline": [("SETNX", "safe", "unchanged"), ("SETNX", "fast:new", "in-pipeline")],
    }
    with disk.failing(SYNCS_HANG) as is_hit:
        client.ok("SET fast:first 1")
        until("a sync hangs", is_hit)
        for text, requests in ways.items():
            client.call_all(requests)
            assert is_written(server, text), text
        waiter.send_requests([("BLMOVE", "fast:list", "fast:target", "LEFT", "LEFT", 0)])
        until("it is blocked", lambda: server.info("clients")["blocked_clients"] == "1")
        client.send_requests([("CLIENT", "REPLY", "OFF"), ("RPUSH", "fast:list", "element")])
        assert waiter.read() == b"element" and is_written(server, "fast:target")
        server.kill()
    server.start()
    fixture.connect(server).expect("MGET fast:key fast:copy fast:new", "[by-script copied in-pipeline]")


def test_replica(fixture: Fixture, _: argparse.Namespace) -> None:
    """a replica writes a change before it acknowledges it to WAIT"""
    master = started(fixture, ["--repl-diskless-sync-delay", 0])
    replica, disk = faulty(fixture, "--replicaof", f"{HOST} {master.port}")
    replica.await_link()
    client = fixture.connect(master)
    until("the replica's new log is whole", lambda: replica.info("persistence")["aof_rewrites"] != "0")
    replica.order(*SMALL_FILES)
    with disk.failing(SYNCS_HANG):
        for number in range(4):
            assert client.call_all([("SET", "key", f"copied-{number}{FILLS_A_FILE}"), ("WAIT", 1, 0)]) == [b"OK", 1]
            assert is_written(replica, f"copied-{number}")


@sanitized
def test_stalled_write(fixture: Fixture, _: argparse.Namespace) -> None:
    """no write is acknowledged while the kernel does not take it, and all are afterwards"""
    server, disk = faulty(fixture, "--threads", 4)
    clients = [fixture.connect(server) for _ in range(8)]
    with disk.failing(DISK_HANGS):
        for number, client in enumerate(clients):
            client.send_requests([("SET", f"key:{number}", "stalled")])
        assert not within(0.1, lambda: any(client.has_input() for client in clients))
    assert [client.read() for client in clients] == [b"OK"] * len(clients)


def test_stalled_syncs(fixture: Fixture, _: argparse.Namespace) -> None:
    """when eight files wait for their sync, writes wait too, and reads go on"""
    server, disk = faulty(fixture, "--threads", 1)
    writer, reader = fixture.connect(server), fixture.connect(server)
    with stuck_in_sync(server, disk):
        while len(provisional_files(server)) < 8:
            writer.ok(f"SET key {FILLS_A_FILE}")
        writer.send_requests([("SET", "key", "late")])
        until("the write has run", lambda: reader.call("GET", "key") == b"late")
        assert not within(0.05, writer.has_input)
    assert writer.read() == b"OK"


def kill_with_provisional_files(fixture: Fixture) -> Server:
    """The keys 0 to 2 are in three such files."""
    server, disk = faulty(fixture)
    server.order("SET", "first", 1)
    with stuck_in_sync(server, disk):
        for number in range(3):
            server.order("SET", number, FILLS_A_FILE)
        server.kill()
    assert len(provisional_files(server)) == 4
    return server


def test_provisional_files(fixture: Fixture, _: argparse.Namespace) -> None:
    """a start takes over the files that had no final name yet, up to the first gap that a power cut has left"""
    server = kill_with_provisional_files(fixture)
    log, sound = log_of(server), pathlib.Path(fixture.folder, "sound")
    shutil.copytree(log, sound)
    assert subprocess.run([fixture.binary, "--check-log", log], capture_output=True, check=False).returncode == 0
    name = provisional_files(server)[2].name  # It has the key 1.
    content = (log / name).read_bytes()
    for left, keys in ((content, 3), (content[:128], 1), (content[:-8], 1), (content[:-64] + bytes(64), 1),
                       (bytes(128) + content[128:], 1), (b"", 1)):
        shutil.rmtree(log)
        shutil.copytree(sound, log)
        (log / name).write_bytes(left)
        for _start in range(2):
            server.start()
            with server.connect() as client:
                assert client.call("EXISTS", "first", *range(keys)) == client.call("DBSIZE") - 1 == keys + 1
            server.kill()
            assert not provisional_files(server)


@sanitized
def test_failed_sync(fixture: Fixture, _: argparse.Namespace) -> None:
    """what was acknowledged while a sync ran is kept when that sync fails"""
    server, disk = faulty(fixture)
    client = fixture.connect(server)
    with stuck_in_sync(server, disk):
        client.ok(*(f"SET {number} {FILLS_A_FILE}" for number in range(3)))
        disk.switch.set(SYNCS_FAIL)
        until("the sync has failed", lambda: server.info("persistence")["aof_last_write_status"] == "err")
    client.call("BGREWRITEAOF")
    until("writes are served", lambda: client.call("SET", "last", 1) == b"OK")
    server.kill()
    server.start()
    fixture.connect(server).expect("EXISTS 0 1 2 last", "4")
