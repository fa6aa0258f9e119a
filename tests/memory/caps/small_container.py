"""With the maxmemory of a container of 128 MiB, the queues of replication and snapshots fit into the rest."""
from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor

from tests.harness import HOST, Fixture, Server, resp, until
from tests.harness.capped import MB
from tests.harness.compression import figure
from tests.harness.preload import Disk, disk_switch

QUEUE_BYTES, BACKLOG_BYTES = MB, 2 * MB
FLAGS = ["--threads", 2, "--save", "", "--maxmemory", "96mb", "--enable-debug-command", "yes",
         "--rdbcompression", "no", "--repl-diskless-sync-delay", 0]


def start(fixture: Fixture, environment: Mapping[str, str] | None = None) -> Server:
    return fixture.add(Server(fixture.binary, FLAGS, name=fixture.next_name(), parent=fixture.folder,
                              environment=environment))


def write(server: Server, prefix: str, keys: int, value_bytes: int) -> None:
    with server.connect() as client:
        for first in range(0, keys, 100):
            replies = client.call_all([["SET", f"{prefix}:{number}", b"v" * value_bytes]
                                       for number in range(first, first + 100)])
            assert not any(map(resp.is_error, replies)), replies


@contextlib.contextmanager
def waiting_writer(server: Server, prefix: str, keys: int, value_bytes: int) -> Iterator[None]:
    """The writer waits when the block begins. It must be able to finish when the block ends."""
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write, server, prefix, keys, value_bytes)
        until("the writer waits", lambda: writer.done() or server.info("clients")["blocked_clients"] == "1")
        assert not writer.done(), "the writer has not waited"
        yield
        writer.result()


def check_same(master: Server, replica: Server) -> None:
    replica.await_link()
    until("the replica has caught up", lambda: replica.ask("DEBUG", "DIGEST") == master.ask("DEBUG", "DIGEST"))
    assert master.info("stats")["sync_full"] == "1"


def check_stalled_sync(fixture: Fixture, metric: str, prefix: str, keys: int, value_bytes: int) -> None:
    disk = Disk(disk_switch(os.path.join(fixture.folder, "fault")))
    master, replica = start(fixture, disk.switch.environment), start(fixture)
    master.order("DEBUG", "POPULATE", 3000, "key", 5000)
    disk.set_state(Disk.NEXT_STOPS)
    replica.order("REPLICAOF", HOST, master.port)
    until("the snapshot stands", disk.standing_call)
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(waiting_writer(master, prefix, keys, value_bytes))
            assert figure(master, metric) <= QUEUE_BYTES + MB
        finally:
            disk.set_state(Disk.FREE)
    check_same(master, replica)


def test_small_queue_of_values(fixture: Fixture) -> None:
    """keys are overwritten while the snapshot of a full sync stands still"""
    check_stalled_sync(fixture, "save_values_bytes", "key", 3000, 10)


def test_small_queue_of_names(fixture: Fixture) -> None:
    """new keys arrive while the snapshot of a full sync stands still, and it has to skip their names"""
    check_stalled_sync(fixture, "save_names_bytes", "n" * 1000, 3000, 10)


def test_small_backlog(fixture: Fixture) -> None:
    """what a paused replica lacks goes to the file early, but repl-backlog-size stays in memory"""
    def in_memory() -> int:
        return int(master.info("memory")["mem_replication_backlog"])

    def in_memory_after_write() -> int:
        write(master, "key", 100, 10_000)
        return in_memory()

    master, replica = start(fixture), start(fixture)
    replica.order("REPLICAOF", HOST, master.port)
    replica.await_link()
    replica.pause()
    write(master, "key", 2400, 10_000)
    until("the writes are in the backlog", lambda: int(master.info("replication")["master_repl_offset"]) > 22 * MB)
    assert in_memory() <= BACKLOG_BYTES
    replica.resume()
    master.order("CONFIG", "SET", "repl-backlog-size", "8mb")
    until("the backlog has its new size", lambda: in_memory_after_write() >= 8 * MB)
    check_same(master, replica)
