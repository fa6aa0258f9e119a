"""BGREWRITEAOF with appendonly no, and what a later start makes of its files."""
from tests.harness import until
from tests.harness.fixtures.log import LogFixture, LogNode
from tests.harness.marks import smoke
from tests.harness.preload import DISK_FULL, WRITES_FAIL
from tests.harness.values import digest

from .full_disks import MB, as_element, as_field, as_string, on_small_disk, status, write

LACKS_CHANGES = "It lacks the changes that were made with appendonly no"


def start_with(node: LogNode, appendonly: str) -> None:
    node.flags += ["--appendonly", appendonly]
    node.restart(node.terminate).close()


@smoke
def test_rewrite_without_log(fixture: LogFixture) -> None:
    """a start with appendonly yes has the keys of the last rewrite, and warns that later changes are missing"""
    node = fixture.unlogged()
    for value in "old", "new":
        node.order("SET", "x", value)
        node.compact()
    info = node.info("persistence")
    assert (info["aof_enabled"], info["aof_rewrites"], info["aof_last_bgrewrite_status"]) == ("0", "2", "ok")
    node.order("SET", "later", 1)
    start_with(node, "yes")
    assert node.ask("MGET", "x", "later") == [b"new", None] and LACKS_CHANGES in node.log()


def test_rewrite_without_log_beside_writes(fixture: LogFixture) -> None:
    """large values that change meanwhile are whole, and CONFIG SET can turn the AOF on in the middle"""
    node = fixture.unlogged()
    write(node, as_element, 3 * MB)
    write(node, as_field, 3 * MB)
    with node.connect() as client:
        client.call("BGREWRITEAOF")
        until("the rewrite has ended", lambda: b"aof_rewrite_in_progress:0" in client.call_all(
            [("MULTI",), ("LMOVE", "queue", "queue", "LEFT", "RIGHT"), ("LMOVE", "queue", "queue", "RIGHT", "LEFT"),
             ("INFO", "persistence"), ("EXEC",)])[-1][-1], pause=0.002)
        before = digest(node)
        client.ok("DEBUG LOADAOF")
        assert digest(node) == before
        client.call("BGREWRITEAOF")
        until("the rewrite has begun", lambda: node.info("persistence")["aof_rewrite_scheduled"] == "0")
        client.ok("CONFIG SET appendonly yes")
        node.await_compacted()
        client.ok("SET later 1")
    before = digest(node)
    start_with(node, "yes")
    assert digest(node) == before and LACKS_CHANGES not in node.log()


def test_newer_dump(fixture: LogFixture) -> None:
    """a dump that is saved after the rewrite wins"""
    node = fixture.unlogged()
    node.order("SET", "x", "rewritten")
    node.compact()
    node.order("SET", "x", "saved")
    node.order("SAVE")
    start_with(node, "yes")
    assert node.ask("GET", "x") == b"saved"


def test_rewrite_without_log_fails(fixture: LogFixture) -> None:
    """a disk that refuses the rewrite makes it fail, and refuses no write"""
    disk = fixture.disk()
    node = fixture.unlogged()
    for fault in DISK_FULL, WRITES_FAIL:
        with disk.at(fault):
            node.compact()
            assert status(node) == "err"
            node.order("SET", "x", fault)
        node.compact()
        assert status(node) == "ok"
    start_with(node, "yes")
    assert node.ask("GET", "x") == b"%d" % WRITES_FAIL


def test_rewrite_without_log_lacks_room(fixture: LogFixture) -> None:
    """a rewrite that does not fit gives its space back, and the rewrite before it still counts"""
    node, disk = on_small_disk(fixture, 16 * MB, "--appendonly", "no")
    node.order("SET", "x", 1)
    node.compact()
    write(node, as_string, 14 * MB)
    node.compact()
    assert status(node) == "err"
    until("its space is back", lambda: disk.free() > 15 * MB)
    node.order("SET", "x", 2)
    start_with(node, "yes")
    assert node.ask("KEYS", "*") == [b"x"] and node.ask("GET", "x") == b"1"
