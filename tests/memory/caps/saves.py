"""All keys are overwritten during a slow BGSAVE or full sync: their old values do not pile up, and none is lost."""
from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from tests.harness import HOST, Fixture, Server, until
from tests.harness.capped import MB
from tests.harness.compression import figure
from tests.harness.preload import Disk, disk_switch
from tests.harness.resp import is_error

KEYS, VALUE_BYTES = 1300, 100_000
PUT_ASIDE_MAX = 64 * MB
SLACK = 32 * MB  # for client buffers, the batch that passes the limit, and the allocator
FOREVER = 2_000_000_000  # microseconds
FLAGS = ["--threads", 2, "--save", "", "--enable-debug-command", "yes", "--rdbcompression", "no",
         "--repl-diskless-sync-delay", 0]

Write = Callable[[str, bytes], Sequence[object]]


def as_string(key: str, value: bytes) -> Sequence[object]:
    return "SET", key, value


def as_hash(key: str, value: bytes) -> Sequence[object]:
    return "HSET", key, "field", value


def start(fixture: Fixture, environment: Mapping[str, str] | None = None) -> Server:
    return fixture.add(Server(fixture.binary, FLAGS, name=fixture.next_name(), parent=fixture.folder,
                              environment=environment))


def write_all(server: Server, write: Write, letter: bytes) -> None:
    with server.connect() as client:
        for first in range(0, KEYS, 10):
            replies = client.call_all([write(f"key:{number}", (b"%d" % number).ljust(VALUE_BYTES, letter))
                                       for number in range(first, first + 10)])
            assert not any(map(is_error, replies)), replies


def is_saving(server: Server) -> bool:
    return server.info("persistence")["rdb_bgsave_in_progress"] == "1"


def await_saved(server: Server) -> None:
    until("the save has ended", lambda: not is_saving(server))
    assert figure(server, "save_values_bytes") == figure(server, "save_names_bytes") == 0


def check_file(server: Server, digest: bytes) -> None:
    await_saved(server)
    server.order("DEBUG", "RELOAD", "NOSAVE")
    assert server.ask("DEBUG", "DIGEST") == digest


def check_growth(server: Server, resident_before: int) -> None:
    growth = server.memory_bytes("VmHWM") - resident_before
    assert growth <= PUT_ASIDE_MAX + SLACK, f"{growth // MB} MB more were resident"


def test_slow_bgsave(fixture: Fixture) -> None:
    """the walk takes the old values from all shards, though it stands at its first keys"""
    server = start(fixture)
    write_all(server, as_string, b"a")
    digest, resident = server.ask("DEBUG", "DIGEST"), server.memory_bytes("VmRSS")
    server.order("CONFIG", "SET", "rdb-key-save-delay", FOREVER)
    server.ask("BGSAVE")
    write_all(server, as_string, b"b")
    check_growth(server, resident)
    assert is_saving(server) and figure(server, "save_names_bytes") > 0
    server.order("CONFIG", "SET", "rdb-key-save-delay", 0)
    check_file(server, digest)


def test_slow_full_sync(fixture: Fixture) -> None:
    """a replica's snapshot takes the old hashes from all shards, though its walk stands at its first keys"""
    master, replica = start(fixture), start(fixture)
    write_all(master, as_hash, b"a")
    resident = master.memory_bytes("VmRSS")
    master.order("CONFIG", "SET", "rdb-key-save-delay", FOREVER)
    replica.order("REPLICAOF", HOST, master.port)
    until("the snapshot has begun", lambda: is_saving(master))
    with master.connect() as client:
        for number in range(KEYS):
            assert client.call("HINCRBY", f"key:{number}", "count", 1) == 1
    check_growth(master, resident)
    master.order("CONFIG", "SET", "rdb-key-save-delay", 0)
    await_saved(master)
    until("the replica has all", lambda: replica.ask("HGET", f"key:{KEYS - 1}", "count") == b"1")
    assert replica.ask("DEBUG", "DIGEST") == master.ask("DEBUG", "DIGEST")


def test_stalled_disk(fixture: Fixture) -> None:
    """writers wait above the limit, and readers do not; they go on when the save goes on, or is cancelled"""
    disk = Disk(disk_switch(os.path.join(fixture.folder, "fault")))
    server = start(fixture, disk.switch.environment)
    write_all(server, as_string, b"a")
    resident = server.memory_bytes("VmRSS")
    for letter, cancels in ((b"b", True), (b"c", False)):
        digest = server.ask("DEBUG", "DIGEST")
        disk.set_state(Disk.NEXT_STOPS)
        server.ask("BGSAVE")
        until("the save stands", disk.standing_call)
        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write_all, server, as_string, letter)
            try:
                until("the writer waits", lambda: writer.done() or server.info("clients")["blocked_clients"] == "1")
                assert not writer.done(), "the writer has not waited"
                assert PUT_ASIDE_MAX < figure(server, "save_values_bytes") <= PUT_ASIDE_MAX + 2 * MB
                assert server.ask("STRLEN", "key:0") == VALUE_BYTES
                if cancels:
                    check_growth(server, resident)
                    assert not is_error(server.ask("BGSAVE", "CANCEL"))
            finally:
                disk.set_state(Disk.FREE)
            writer.result()
        await_saved(server)
    check_file(server, digest)
