"""Failovers, and slot migrations of both kinds."""
from tests.harness import HOST, until, within
from tests.harness.cluster import QUICK_FAILOVER
from tests.harness.fixtures.databases import Database, OwnStore
from tests.harness.fixtures.stores import BEHIND, StoreFixture, StoreNode, group_with_backup, with_each
from tests.harness.marks import long, smoke
from tests.harness.migrations.moves import await_end
from tests.harness.migrations.one_slot import SLOT, TAG, Migration, atomically, begin_atomic, key_by_key, open_slot
from tests.harness.requests import fill, names, script


def pair_with_entries(fixture: StoreFixture, store: OwnStore) -> tuple[StoreNode, StoreNode]:
    """Of the source's 12 entries, two have no key in memory."""
    store.put({f"{TAG}gone": 1, f"{TAG}row": 1})
    source, target = fixture.store_cluster(store, BEHIND, 2)
    source.delay_writes(f"m:{TAG}none")
    client = fixture.connect(source)
    client.expect(f"GET m:{TAG}row", "1")
    fill(client, f"m:{TAG}", 11)
    script(client, f"DEL m:{TAG}gone -> 0 \n MAP.EVICT m:{TAG}10 -> 1")
    source.await_store(outbox_keys=12)
    return source, target


def check_moved(fixture: StoreFixture, store: OwnStore, source: StoreNode, target: StoreNode) -> None:
    assert store.rows() == dict.fromkeys(names(TAG, 11), "0") | {f"{TAG}row": "1"}
    assert source.store()["outbox-keys"] == 0 and store.loaded() == [f"{TAG}row"]
    assert target.store().items() >= {"outbox-keys": 0, "rows-written": 0}.items()
    script(fixture.connect(target), f"MGET m:{TAG}0 m:{TAG}10 m:{TAG}gone -> [0 0 None] \n INCR m:{TAG}row -> 2")
    target.await_store(outbox_keys=0, rows_written=1)


def check_migration(fixture: StoreFixture, migration: Migration) -> None:
    store = fixture.own_store()
    source, target = pair_with_entries(fixture, store)
    migration(fixture, source, target)
    check_moved(fixture, store, source, target)


@smoke
def test_atomic_migration(fixture: StoreFixture) -> None:
    """the source sends its entries before the slot changes hands; the target neither loads nor writes what it gets"""
    check_migration(fixture, atomically)


def test_migration_by_keys(fixture: StoreFixture) -> None:
    """with MIGRATE, the source sends its entries first, and the target neither loads nor writes what it gets"""
    check_migration(fixture, key_by_key)


@long
def test_atomic_migration_away(fixture: StoreFixture) -> None:
    """the migration fails while the store is away, and the source goes on"""
    store = fixture.own_store()
    source, target = pair_with_entries(fixture, store)
    with store.away():
        begin_atomic(source, target)
        await_end(fixture, source, b"failed")
        script(fixture.connect(source), f"SET m:{TAG}0 0 -> OK \n GET m:{TAG}gone -> None")
    source.tune("write-delay 1ms")
    source.await_sent()
    atomically(fixture, source, target)
    check_moved(fixture, store, source, target)


@long
def test_migration_by_keys_away(fixture: StoreFixture) -> None:
    """the source keeps the slot, and serves the keys with an entry, also those that are not in memory"""
    store = fixture.own_store()
    source, target = pair_with_entries(fixture, store)
    with store.away():
        open_slot(source, target)
        script(fixture.connect(source), f"""
            CLUSTER COUNTKEYSINSLOT {SLOT} -> 13
            MIGRATE {HOST} {target.port} m:{TAG}0 0 100 -> STORE the store still lacks*
            GET m:{TAG}gone -> None
            GET m:{TAG}10 -> 0
            GET m:{TAG}other -> ASK *
            FLUSHALL -> OK
            CLUSTER SETSLOT {SLOT} NODE {target.id} -> ERR *""")
    source.await_sent()
    key_by_key(fixture, source, target)
    check_moved(fixture, store, source, target)


def take_slot_by_force(fixture: StoreFixture, owner: StoreNode, other: StoreNode) -> None:
    # Until the epoch is raised, a message of the other node may take the slot back.
    until(f"{owner.name} has the slot", lambda: owner.ask("CLUSTER", "BUMPEPOCH") and
          owner.ask("CLUSTER", "SETSLOT", SLOT, "NODE", owner.id) == b"OK" and
          str(other.ask("MAP.EVICT", f"m:{TAG}")).startswith("MOVED"))
    fixture.settle()


@long
def test_slot_taken_by_force(fixture: StoreFixture) -> None:
    """the entries of a slot that has left without a migration are set aside, also when it comes back"""
    store = fixture.own_store()
    source, target = pair_with_entries(fixture, store)
    with store.away():
        for owner, other in ((target, source), (source, target)):
            take_slot_by_force(fixture, owner, other)
            source.await_store(outbox_keys=12, set_aside=12)
    source.tune("write-delay 1ms")
    source.order("SET", f"m:{TAG}new", 1)
    source.await_store(outbox_keys=12)
    assert store.rows().keys() == {f"{TAG}{name}" for name in ("gone", "row", "new")}


@long
@with_each("own", "postgres", "mysql")
def test_failover(fixture: StoreFixture, database: Database) -> None:
    """the backup of a killed master sends every acknowledged write"""
    fixture.flags += QUICK_FAILOVER
    master, backup = group_with_backup(fixture, database)
    with database.away():
        fill(fixture.connect(master), f"m:{TAG}", 100)
        fixture.kill(master)
    until("the backup serves", lambda: backup.is_master() and backup.ask("INCR", f"m:{TAG}0") == 1)
    backup.await_sent()
    assert database.rows() == dict.fromkeys(names(TAG, 100), "0") | {f"{TAG}0": "1"}


def test_store_waits_for_backup(fixture: StoreFixture) -> None:
    """the store gets no change that the backup lacks; a load waits for no backup; a successor fences the same name"""
    store = fixture.own_store()
    store.put({TAG: 1})
    master, backup = group_with_backup(fixture, store)
    client = fixture.connect(master)
    client.expect(f"GET m:{TAG}none", "None")
    with fixture.paused(backup):
        client.expect(f"GET m:{TAG}", "1")
        writer = fixture.begin(master, f"SET m:{TAG} 2")
        assert not within(0.3, lambda: store.batches or writer.has_input())
    assert writer.read() == b"OK"
    master.await_sent()
    fence = [b"FENCE", b"m:* " + master.ask("CLUSTER", "MYSHARDID")]
    assert fence in store.requests
    store.requests.clear()
    fixture.fail_over(backup)
    assert backup.ask("INCR", f"m:{TAG}") == 3
    backup.await_sent()
    assert fence in store.requests
