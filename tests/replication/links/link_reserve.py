"""Temporary files on a disk with 8 MB free: they leave the log its reserve."""
import os

from tests.harness import HOST, until
from tests.harness.preload import DISK_SMALL, disk_switch
from tests.harness.resp import is_error
from tests.harness.values import digest, write

from .fixture import LinkFixture, Linked

RESERVE = "the data log needs its reserve"
VALUES = {f"key:{number}": b"%7d" % number * 10_000 for number in range(100)}  # 7 MB


def on_small_disk(fixture: LinkFixture, name: str, *flags: str) -> Linked:
    disk = disk_switch(os.path.join(fixture.folder, f"{name}.fault"))
    disk.set(DISK_SMALL)
    return fixture.start(name, "--appendonly", "yes", "--min-free-disk", "2mb", "--rdbcompression", "no", *flags,
                         environment=disk.environment)


def test_reserve_of_master(fixture: LinkFixture) -> None:
    """A snapshot that does not fit refuses no write, and moves to memory."""
    master, replica = on_small_disk(fixture, "master"), fixture.start("replica")
    write(master, VALUES)
    replica.order("REPLICAOF", HOST, master.port)
    replica.await_link()
    assert "kept in memory" in master.log() and "are refused" not in master.log()
    assert digest(replica) == digest(master)


def test_reserve_of_replica(fixture: LinkFixture) -> None:
    """A replica gives up a snapshot that does not fit, and keeps its keys."""
    master, replica = fixture.start("master", "--rdbcompression", "no"), on_small_disk(fixture, "replica")
    write(master, VALUES)
    replica.order("SET", "old", 1)
    replica.order("REPLICAOF", HOST, master.port)
    until("the sync has failed or ended", lambda: RESERVE in replica.log() or replica.is_linked())
    assert not replica.is_linked() and "are refused" not in replica.log()
    assert replica.ask("KEYS", "*") == [b"old"]


def test_reserve_and_backlog(fixture: LinkFixture) -> None:
    """The file of the backlog stops at the reserve."""
    master = on_small_disk(fixture, "master", "--repl-backlog-size", "16mb",
                           "--client-output-buffer-limit", "replica 0 1mb 600")
    fixture.start("replica").follow(master)
    write(master, VALUES)
    until("the file has stopped or is too large",
          lambda: RESERVE in master.log() or master.number("cobnut_repl_backlog_disk_bytes") > 4 << 20)
    assert RESERVE in master.log()
    master.order("SET", "more", 1)


def test_reserve_and_saves(fixture: LinkFixture) -> None:
    """Saves stop at the reserve and writes go on. A shutdown and a server without a log may use it."""
    node = on_small_disk(fixture, "node", "--save", "3600 1")
    write(node, VALUES)
    assert is_error(node.ask("SAVE"))
    node.ask("BGSAVE")
    until("BGSAVE has failed", lambda: node.info("persistence")["rdb_last_bgsave_status"] == "err")
    assert node.log().count(RESERVE) == 2
    node.order("SET", "more", 1)
    node.stop()
    node.flags += ["--appendonly", "no"]
    node.start()
    assert fixture.connect(node).call("DBSIZE") == len(VALUES) + 1
    node.order("SAVE")
