"""The archive beside other features of the log and of memory."""
import os
import pathlib

from tests.harness import until
from tests.harness.archive import await_archive, await_archived, restored_by
from tests.harness.marks import long, needs
from tests.harness.needs import DIRECT_IO
from tests.harness.preload import DISK_FULL, SYNCS_FAIL, SYNCS_HANG, WRITES_FAIL
from tests.harness.requests import fill

from .fixture import ArchiveFixture


def test_log_off_and_on(fixture: ArchiveFixture) -> None:
    """the time without appendonly is a failure in INFO, and a gap in the list"""
    node = fixture.archiving("--appendfsync", "no")
    before = fixture.archived_point(node)
    fixture.write(node)
    node.order("CONFIG", "SET", "appendonly", "no")
    fixture.write(node)
    missed = fixture.point(node)
    assert "appendonly" in await_archive(node, state="failing")["error"]
    node.order("CONFIG", "SET", "appendonly", "yes")
    fixture.check_points(before, fixture.archived_point(node))
    assert not fixture.check_unless_in_gap(missed)


def test_other_directory(fixture: ArchiveFixture) -> None:
    """the archive follows the log to another dir"""
    node = fixture.archiving("--enable-protected-configs", "yes")
    before = fixture.archived_point(node)
    (other := pathlib.Path(fixture.folder, "other")).mkdir()
    node.order("CONFIG", "SET", "dir", other)
    fixture.write(node)
    moving = fixture.point(node)
    fixture.check_points(before, fixture.archived_point(node))
    fixture.check_unless_in_gap(moving)
    until("the old directory has no links", lambda: not any(node.data_log.glob("archive/[0-9]*")))


def test_map_gets_persistence(fixture: ArchiveFixture) -> None:
    """the archive has the keys of a map only while the log has them, and never some of them"""
    disk = fixture.watched_disk()
    node = fixture.archiving("--appendfsync", "everysec", maps={"x:*": "persistence no"})
    node.set_file_bytes(8 << 20)
    fill(fixture.connect(node), "x:", 2000)
    node.order("SET", "durable", 1)
    await_archived(node)
    restored_by(fixture.try_restore())
    assert fixture.target.ask("KEYS", "*") == [b"durable"]
    with disk.failing(SYNCS_HANG) as is_hit:
        node.order("SET", "durable", 2)
        until("the log's thread waits for the disk", is_hit)
        node.order("MAP.SET", "x:*", "persistence", "yes")
        assert node.ask("INCR", "x:1") == 1
        refilling = fixture.point(node)
    node.await_compacted()
    fixture.check_points(fixture.archived_point(node))
    fixture.check_unless_in_gap(refilling)


@long
def test_failed_disk(fixture: ArchiveFixture) -> None:
    """the archive goes on after the log's disk was full or broken"""
    disk = fixture.disk()
    node = fixture.archiving("--appendfsync", "everysec")
    for fault in (DISK_FULL, WRITES_FAIL, SYNCS_FAIL):
        before = fixture.archived_point(node)
        with disk.at(fault):
            until("writes are refused", lambda: node.ask("SET", os.urandom(8).hex(), "v" * 200) != b"OK")
            failing = fixture.point(node)
        until("writes are accepted", lambda: node.ask("SET", "healed", fault) == b"OK")
        fixture.check_points(before, fixture.archived_point(node))
        fixture.check_unless_in_gap(failing)


def test_without_syncs(fixture: ArchiveFixture) -> None:
    """with appendfsync no, changes in the open file reach the archive too"""
    node = fixture.archiving("--appendfsync", "no")
    node.set_file_bytes(8 << 20)
    fixture.write(node)
    fixture.check_newest(node)


@long
@needs(DIRECT_IO)
def test_tier(fixture: ArchiveFixture) -> None:
    """a server without a tier gets the cold values"""
    node = fixture.archiving("--tier-dir", fixture.folder, "--tier-size", "32mb", "--tier-segment-size", "256kb",
                             "--tier-debug", "always")
    fill(fixture.connect(node), "cold:", 50, "v" * 2000)
    node.compact()
    node.restart(node.kill).close()
    fixture.write(node)
    fixture.check_newest(node)


@long
def test_eviction_and_expiry(fixture: ArchiveFixture) -> None:
    """evicted keys stay away, and keys expire by the clock of the restored server"""
    fixture.clock().set(-7200)
    node = fixture.archiving("--maxmemory-policy", "allkeys-lru")
    node.set_file_bytes(1 << 20)
    fill(client := fixture.connect(node), "old:", 100, "v" * 20_000)
    client.ok(f"CONFIG SET maxmemory {node.info('memory')['used_memory']}")
    until("keys are evicted",
          lambda: client.call("SET", os.urandom(8).hex(), "v" * 200_000) and int(node.info("stats")["evicted_keys"]))
    client.ok("CONFIG SET maxmemory 0", "SET brief 1 EX 3600", "SET lasting 1 EX 36000")
    await_archived(node)
    restored_by(fixture.try_restore())
    assert set(fixture.target.ask("KEYS", "*")) == set(node.ask("KEYS", "*")) - {b"brief"}
