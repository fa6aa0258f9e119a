"""Snapshots whose disk hangs or is slow, beside clients that write."""
from __future__ import annotations

import os
import pathlib
import sys

from tests.harness import HOST, Client, Fixture, Runner, Server, Suite, until
from tests.harness.marks import sanitized
from tests.harness.preload import DUMP_HANGS, DUMP_SLOW, Disk, disk_switch
from tests.harness.runner import tests_in

# With this limit, writers pause at 1 MiB of old values.
FLAGS = ["--threads", 2, "--maxmemory", "96mb", "--repl-diskless-sync-delay", 0, "--shutdown-timeout", 0]
KEYS, PIPELINE, VALUE_BYTES = 400, 20, 10_000
GIVEN_UP = "is given up: its disk has made no progress for 2 seconds"


def started(fixture: Fixture, *flags: object) -> tuple[Server, Client, Disk]:
    """The server has a save point, so a failed save would make it refuse writes."""
    disk = Disk(disk_switch(f"{fixture.folder}/disk_fault"))
    server = fixture.add(Server(fixture.binary, [*FLAGS, "--save", "3600 1", *flags], name=fixture.next_name(),
                                parent=fixture.folder, environment=disk.switch.environment))
    client = fixture.connect(server)
    overwrite(client, b"old")
    return server, client, disk


def overwrite(client: Client, mark: bytes) -> None:
    """The values are four times as large as the queue, and cannot be compressed."""
    for first in range(0, KEYS, PIPELINE):
        requests = [("SET", f"key:{first + i}", mark + os.urandom(VALUE_BYTES)) for i in range(PIPELINE)]
        assert client.call_all(requests) == [b"OK"] * PIPELINE


def marks_of_keys(server: Server) -> set[bytes]:
    with server.connect() as client:
        return set(client.call_all([("GETRANGE", f"key:{number}", 0, 2) for number in range(KEYS)]))


def marks_after_kill(server: Server) -> set[bytes]:
    server.kill()
    server.start()
    return marks_of_keys(server)


def persistence(server: Server, field: str) -> str:
    return server.info("persistence")[field]


def kept_bytes(server: Server) -> int:
    return int(server.info("memory")["cobnut_save_values_bytes"])


def await_idle(server: Server) -> None:
    until("no snapshot runs", lambda: persistence(server, "rdb_bgsave_in_progress") == "0")


def check_given_up(server: Server) -> None:
    server.await_log(f"BGSAVE {GIVEN_UP}")
    assert persistence(server, "rdb_last_bgsave_status") == "err" and kept_bytes(server) == 0
    server.order("SET", "later", 1)


@sanitized
def test_hanging_bgsave(fixture: Fixture) -> None:
    """all writes succeed while the write of BGSAVE hangs, and the save is tried again afterwards"""
    server, client, disk = started(fixture)
    with disk.failing(DUMP_HANGS) as is_hit:
        client.expect("BGSAVE", "Background saving started")
        until("the save hangs", is_hit)
        overwrite(client, b"new")
        check_given_up(server)
    await_idle(server)
    server.order("SET", "later", 2)
    until("the save has succeeded", lambda: persistence(server, "rdb_last_bgsave_status") == "ok")
    assert marks_after_kill(server) == {b"new"}


def test_hanging_save_point(fixture: Fixture) -> None:
    """the UNLINK of one large list stops no write while a save point cannot create its file"""
    server, client, disk = started(fixture)
    client.call("RPUSH", "list", *(os.urandom(1000) for _ in range(3000)))
    client.ok("SAVE", "SET changed 1")
    disk.set_state(Disk.NEXT_STOPS)
    server.order("CONFIG", "SET", "save", "1 1")
    until("the save hangs", disk.standing_call)
    client.expect("UNLINK list", "1")
    client.ok("SET key:0 new")
    check_given_up(server)
    disk.set_state(Disk.FREE)
    await_idle(server)
    assert not list(pathlib.Path(server.folder).glob("temp-*"))


@sanitized
def test_hanging_full_sync(fixture: Fixture) -> None:
    """all writes succeed while the file of a full sync hangs, and the replica gets them afterwards"""
    server, client, disk = started(fixture)
    with disk.failing(DUMP_HANGS) as is_hit:
        replica = fixture.add(Server(fixture.binary, [*FLAGS, "--replicaof", HOST, server.port],
                                     name=fixture.next_name(), parent=fixture.folder))
        until("the snapshot hangs", is_hit)
        overwrite(client, b"new")
        server.await_log(f"full sync {GIVEN_UP}")
        assert persistence(server, "rdb_last_bgsave_status") == "ok" and kept_bytes(server) == 0
    replica.await_link()
    assert marks_of_keys(replica) == {b"new"}


@sanitized
def test_cancel(fixture: Fixture) -> None:
    """BGSAVE CANCEL releases the writers while the save hangs in a large list, and the old dump stays"""
    server, client, disk = started(fixture)
    client.ok("SAVE")
    client.call("RPUSH", "list", *(os.urandom(1000) for _ in range(3000)))
    with disk.failing(DUMP_HANGS) as is_hit:
        # The list is put aside at once, and pauses the writers.
        client.call_all([("MULTI",), ("BGSAVE",), ("UNLINK", "list"), ("EXEC",)])
        until("the save hangs", is_hit)
        writer = fixture.connect(server)
        writer.send_requests([("SET", "key:0", "new")])
        client.expect("BGSAVE CANCEL", "Background saving cancelled")
        assert kept_bytes(server) == 0 and writer.read() == b"OK"
        overwrite(client, b"new")
    await_idle(server)
    assert marks_after_kill(server) == {b"old"}


def test_cancel_of_rename(fixture: Fixture) -> None:
    """BGSAVE CANCEL is answered while the save hangs in the sync of its directory"""
    server, client, disk = started(fixture)
    disk.set_state(Disk.NEXT_STOPS)
    client.expect("BGSAVE", "Background saving started")

    def steps_to_directory() -> bool:
        call = disk.standing_call()
        if call and call != ("sync", server.name):
            disk.set_state(Disk.NEXT_STOPS)
        return call == ("sync", server.name)

    until("the save syncs its directory", steps_to_directory)
    client.expect("BGSAVE CANCEL", "Background saving cancelled")
    client.ok("SET key:0 new")
    disk.set_state(Disk.FREE)
    await_idle(server)


def test_slow_disk(fixture: Fixture) -> None:
    """a save ends on a disk that needs three seconds for one value, while writers wait"""
    large_bytes = 3_000_000
    server, client, disk = started(fixture)
    client.call("SET", "large", os.urandom(large_bytes))
    with disk.failing(DUMP_SLOW):
        client.call_all([("MULTI",), ("BGSAVE",), ("SET", "large", "small"), ("EXEC",)])
        overwrite(client, b"new")
    await_idle(server)
    assert persistence(server, "rdb_last_bgsave_status") == "ok" and GIVEN_UP not in server.log()
    assert marks_after_kill(server) == {b"old"} and server.ask("STRLEN", "large") == large_bytes


SUITE = Suite(__doc__, tests_in(sys.modules[__name__]), jobs=3, seconds=15)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
