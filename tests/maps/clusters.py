"""Failovers, and slot migrations of both kinds."""
from tests.harness import Client, until
from tests.harness.cluster import QUICK_FAILOVER
from tests.harness.fixtures.map_functions import CRAWL_KEYS, begin_crawl, keys_done, load_functions, visited
from tests.harness.fixtures.maps import DURABLE, MapFixture, MapNode, Maps, full, has_map_ttl
from tests.harness.loads.transfers import going_on
from tests.harness.marks import long
from tests.harness.migrations.moves import is_idle
from tests.harness.migrations.one_slot import (SLOT, STAYING_TAG, TAG, Migration, atomically, begin_atomic,
                                               finish_atomic, hold_atomic, key_by_key, migrate, open_slot)
from tests.harness.requests import fill, lines, run
from tests.harness.resp import is_error

from .lifetimes import IDLES, await_old, check_idle_restarts


def pair(fixture: MapFixture, at_source: Maps, at_target: Maps) -> tuple[MapNode, MapNode, Client, Client]:
    """Two masters, and a connection to each."""
    fixture.flags += ["--cluster-manual-failover-timeout", "60000"]
    source, target = fixture.cluster([at_source, at_target])
    for node in (source, target):
        load_functions(node)
    return source, target, fixture.connect(source), fixture.connect(target)


def check_travels(fixture: MapFixture, migration: Migration) -> None:
    fixture.flags += DURABLE
    source, target, old, new = pair(fixture, {"m:*": "ttl 1h", "cache:*": "persistence no", "idle:*": "max-idle 1h"},
                                    {"m:*": "ttl 5h ttl-on write", "cache:*": "", "idle:*": IDLES})
    run(old, lines(f"SET m:{TAG}ttl 1; SET m:{TAG}none 1; PERSIST m:{TAG}none; SET cache:{TAG} 1"))
    fill(old, f"idle:{TAG}", 100)
    await_old(source, f"idle:{TAG}99")
    check_idle_restarts(target, "idle:*", 100, lambda: migration(fixture, source, target))
    for name, keys in (("m:*", 2), ("cache:*", 1)):
        target.await_keys(name, keys)
        source.await_keys(name, 0)
    assert has_map_ttl(new, f"m:{TAG}ttl") and new.call("TTL", f"m:{TAG}none") == -1
    with target.restart(target.terminate) as client:
        fixture.settle()
        client.expect(f"GET cache:{TAG}", "1")


@long
def test_atomic_migration(fixture: MapFixture) -> None:
    """keys keep their TTLs, join the target's maps and restart their idle times"""
    check_travels(fixture, atomically)


def test_migration_by_keys(fixture: MapFixture) -> None:
    """keys that MIGRATE moves keep their TTLs, join the target's maps and restart their idle times"""
    check_travels(fixture, key_by_key)


def test_during_migration(fixture: MapFixture) -> None:
    """changes at the source travel as they are; the target's maps and walks leave importing keys alone"""
    source, target, old, new = pair(fixture, {"m:*": "ttl 1h", "gone:*": ""},
                                    {"m:*": "ttl 5h ttl-on write", "gone:*": "", "idle:*": IDLES})
    keys = fill(old, f"m:{TAG}", 100)
    for prefix in (f"gone:{TAG}", f"gone:{STAYING_TAG}", f"idle:{TAG}"):
        fill(old, prefix, 100)
    gate = hold_atomic(fixture, source, target, "SNAPSHOT-EOF")
    until("the target has the keys", lambda: new.call("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 300)
    assert run(new, lines("MAP.CLEAR m:*; MAP.FCALL add MATCH m:* NORESULT")) == [0, 0]
    changes = f"PERSIST {keys[0]}; MAP.CLEAR gone:*; MAP.FCALL add MATCH m:* NORESULT; SET m:{TAG}new 1"
    assert (replies := run(old, lines(changes))) == [1, 200, 100, b"OK"], replies
    await_old(source, f"idle:{TAG}99")
    check_idle_restarts(target, "idle:*", 100, lambda: finish_atomic(fixture, source, gate))
    assert visited(new, keys) == 100 and new.call("KEYS", "gone:*") == []
    assert new.call("TTL", keys[0]) == -1 and has_map_ttl(new, keys[1]) and has_map_ttl(new, f"m:{TAG}new")


@long
def test_walk_loses_slot(fixture: MapFixture) -> None:
    """MAP.FCALL ends with an error when its slot leaves, and the target has exactly the calls that it counts"""
    source, target, old, new = pair(fixture, {"m:*": ""}, {"m:*": ""})
    keys, walker = fill(old, f"m:{TAG}", CRAWL_KEYS), fixture.connect(source)
    gate = hold_atomic(fixture, source, target, "SNAPSHOT-EOF")
    begin_crawl(source, walker, "m:*")
    finish_atomic(fixture, source, gate)
    with going_on(old):
        assert keys_done(walker.read()) == visited(new, keys)


@long
def test_walk_loses_keys(fixture: MapFixture) -> None:
    """MAP.FCALL ends with an error when MIGRATE takes its keys, and the target has exactly the calls it counts"""
    source, target, old, new = pair(fixture, {"m:*": ""}, {"m:*": ""})
    keys, walker = fill(old, f"m:{TAG}", CRAWL_KEYS), fixture.connect(source)
    begin_crawl(source, walker, "m:*")
    key_by_key(fixture, source, target)
    with going_on(old):
        assert keys_done(walker.read()) == visited(new, keys)


@long
def test_walks_during_handover(fixture: MapFixture) -> None:
    """MAP.CLEAR and MAP.FCALL change nothing at the source that the target does not get"""
    source, target, old, new = pair(fixture, {"gone:*": ""}, {"gone:*": ""})
    keys, doomed = fill(old, f"m:{TAG}", 100), fill(old, f"gone:{TAG}", 100)
    gate = hold_atomic(fixture, source, target, "PAUSED")
    walkers = [fixture.connect(source) for _ in range(2)]
    for walker, request in zip(walkers, lines("MAP.CLEAR gone:*; MAP.FCALL add MATCH m:* NORESULT")):
        walker.send_requests([request])
    until("both walks wait", lambda: source.info("clients")["blocked_clients"] == "2")
    finish_atomic(fixture, source, gate)
    deleted, calls = (keys_done(reply) if is_error(reply) else reply for reply in map(Client.read, walkers))
    assert (new.call("EXISTS", *doomed), visited(new, keys)) == (100 - deleted, calls)


@long
def test_full_target(fixture: MapFixture) -> None:
    """a migration into a map that is full and cannot evict loses no key"""
    source, target, old, new = pair(fixture, {}, {"queue:*": "max-size 10 eviction none"})
    keys = fill(old, f"queue:{TAG}", 100)
    open_slot(source, target)
    migrate(source, target, keys)
    assert sum(node.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) for node in (source, target)) == 100
    for node in (source, target):
        node.order("CLUSTER", "SETSLOT", SLOT, "STABLE")
    new.ok("FLUSHALL")
    source.order("CLUSTER", "SETSLOT", SLOT, "NODE", source.id)
    fill(old, f"queue:{TAG}", 100)
    begin_atomic(source, target)
    until("the migration has ended", lambda: is_idle(source) and is_idle(target))
    fixture.settle()
    assert 100 in (old.call("EXISTS", *keys), new.call("EXISTS", *keys))


def test_failover(fixture: MapFixture) -> None:
    """the backup of a killed master has its keys and expiry times, and enforces the maps from then on"""
    fixture.flags += [*QUICK_FAILOVER, "--backup-count", "1"]
    maps = {"m:*": "ttl 1h", "page:*": "max-size 10 eviction lru", "queue:*": "max-size 10 eviction none"}
    master, _, _, backup = fixture.cluster([maps | {"idle:*": "max-idle 1h"}, {}, {}, maps | {"idle:*": IDLES}], [0])
    until("the master has its backup", lambda: master.info("cluster")["cluster_backups_missing"] == "0" and
          master.info("cluster")["cluster_roster_settled"] == "1")
    master.order("MAP.SET", "page:*", "ttl", "1h")
    client = fixture.connect(master)
    for prefix, count in (("idle:", 100), ("m:", 100), ("page:", 100), ("queue:", 10)):
        fill(client, prefix + TAG, count)
    until("the backup reports other maps", lambda: backup.info("maps")["maps_differ_from_master"] == "1")
    await_old(master, f"idle:{TAG}99")
    deadlines = [("PEXPIRETIME", key) for key in client.call("KEYS", "[mpq]*")]
    before = run(client, deadlines)
    fixture.kill(master)
    until("the backup serves", lambda: backup.is_master() and backup.ask("SET", f"page:{TAG}99", 1, "KEEPTTL") == b"OK")
    client = fixture.connect(backup)
    assert run(client, deadlines) == before and backup.info("maps")["maps_differ_from_master"] == "0"
    client.expect(f"SET queue:{TAG}new 1", full("queue:*"))
    client.ok(f"SET page:{TAG}new 1")
    backup.await_keys("page:*", 10)
    backup.await_keys("idle:*", 0)
