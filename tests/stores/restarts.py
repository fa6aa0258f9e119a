"""The outbox through kills, stops, compactions and old files."""
import os
import shutil

from tests.harness import Client
from tests.harness.fixtures.databases import BAD, Database, OwnStore
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, MAP, MAY_HAPPEN, THROUGH, StoreFixture, StoreNode, in_hours, with_each
from tests.harness.marks import long, smoke
from tests.harness.requests import fields_of, fill, lines, names, run, script

ROWS = {"gone": 1, "kept": 1}
LATE = in_hours(9)


def change(client: Client) -> None:
    """Makes 103 entries without a load. One of their keys leaves the memory."""
    fill(client, "m:", 100)
    run(client, lines(f"DEL m:gone; SET m:n 1; INCR m:n; MAP.EVICT m:n; SET m:timed 1 PXAT {LATE}"))


def check_entries(node: StoreNode, set_aside: int = 0) -> None:
    """Entries that may be older than their rows are not served."""
    node.await_store(outbox_keys=103, set_aside=set_aside)
    assert node.ask("MGET", "m:gone", "m:n", "m:0") == ([b"1", None, None] if set_aside else [None, b"2", b"0"])


def check_arrival(node: StoreNode, database: Database) -> None:
    node.await_sent()
    assert database.rows() == dict.fromkeys(names("", 100), "0") | {"kept": "1", "n": "2", "timed": "1"}
    assert database.expiry("timed") == LATE


@smoke.on("own")
@long.on("sqlite", "postgres", "mysql")
@with_each()
def test_log(fixture: StoreFixture, database: Database) -> None:
    """entries outlast kill -9, a compaction and a stop, also without persistence; those that were sent stay sent"""
    database.put(ROWS)
    node, client = fixture.serve(database, BEHIND, *DURABLE)
    with database.away():
        change(client)
        for end, compacts in ((node.kill, False), (node.kill, True), (node.terminate, False)):
            if compacts:
                node.compact()
            node.restart(end).close()
            check_entries(node)
        node.restart(node.kill, {MAP: node.maps[MAP] + " persistence no"}).close()
        node.compact()
        node.restart(node.kill).close()
        check_entries(node)
    check_arrival(node, database)
    node.terminate()
    database.put({"0": "outside"})
    with node.restart(node.kill) as client:
        client.expect("GET m:0", "outside")
    node.await_store(outbox_keys=0, rows_written=0)


@long
def test_kills_under_load(fixture: StoreFixture) -> None:
    """after each kill between writes and compactions, cache and store agree and have every acknowledged write"""
    store = fixture.own_store()
    node, client = fixture.serve(store, f"{BEHIND} max-size 100 eviction lru", *DURABLE)
    keys = names("m:", 300)
    for round_number in range(1, 5):
        client.call("BGREWRITEAOF")
        assert set(run(client, [("INCR", key) for key in keys])) == {round_number}
        client = fixture.endings.enter_context(node.restart(node.kill))
    node.await_sent()
    assert store.rows() == dict.fromkeys(names("", 300), "4")


def test_unanswered_write(fixture: StoreFixture) -> None:
    """after a kill, a write-through that got no OK is not sent, and its key is loaded again"""
    store = fixture.own_store()
    node, client = fixture.serve(store, THROUGH, *DURABLE)
    client.ok("SET m:a old")
    node.tune("store-timeout 20ms")
    with store.holding("EXEC") as hold:
        client.expect(f"SET m:a {BAD}", MAY_HAPPEN)
        hold.wait()
        client.ok("SET plain 1")
        node.kill()
    with node.restart(node.kill) as client:
        client.expect("MGET m:a plain", "[old 1]")
    node.await_store(outbox_keys=0, rows_refused=0)


@long
def test_reload(fixture: StoreFixture) -> None:
    """after DEBUG RELOAD, no entry of a write-through stays for ever, and the cache has what the store has"""
    store = fixture.own_store()
    node, client = fixture.serve(store, THROUGH, "--enable-debug-command", "yes")
    client.ok("SET m:a old")
    node.tune("store-timeout 20ms")
    with store.holding("EXEC"):
        script(client, f"SET m:a {BAD} -> {MAY_HAPPEN} \n DEBUG RELOAD -> OK")
    node.tune("store-timeout 15s")
    node.await_sent()
    client.expect("GET m:a", "old")


@smoke
def test_graceful_stop(fixture: StoreFixture) -> None:
    """a stop sends all entries first; with the log the keys stay in memory, and after a crash they do not"""
    store = fixture.own_store()
    for flags in (["--appendonly", "no"], [*DURABLE, "--appendfsync", "everysec"]):
        store.texts.clear()
        store.put(ROWS)
        node, client = fixture.serve(store, BEHIND, *flags)
        node.delay_writes()
        change(client)
        node.restart(node.terminate).close()
        check_arrival(node, store)
    store.put({"0": "outside"})
    assert node.ask("GET", "m:0") == b"0"
    with node.restart(node.kill) as client:
        client.expect("GET m:0", "outside")


@long
def test_refused_stop(fixture: StoreFixture) -> None:
    """without a log, a stop is refused after the store has been away for 60 s, and the server goes on"""
    store = fixture.own_store()
    store.put(ROWS)
    node, client = fixture.serve(store, BEHIND)
    node.await_log("a crash loses the writes")
    with store.away(), node.client() as stopper:
        change(client)
        stopper.expect("SHUTDOWN", "ERR *")
        client.ok("SET m:0 0")
    check_arrival(node, store)


def check_set_aside(node: StoreNode, store: OwnStore) -> None:
    check_entries(node, set_aside=103)
    assert "may be newer" in str(fields_of(node.store()["set-aside-keys"]).popitem()) and store.batches == []
    assert node.ask("MAP.STORE", MAP, "RETRY") == 103
    assert node.ask("MGET", "m:gone", "m:n", "m:0") == [None, b"2", b"0"]
    check_arrival(node, store)


def test_dump(fixture: StoreFixture) -> None:
    """entries from a dump.rdb are set aside until RETRY"""
    store = fixture.own_store()
    store.put(ROWS)
    node, client = fixture.serve(store, BEHIND)
    with store.away():
        change(client)
        client.ok("SAVE")
        node.kill()
    node.restart(node.kill).close()
    check_set_aside(node, store)


def test_log_snapshot(fixture: StoreFixture) -> None:
    """entries from a log snapshot are set aside until RETRY, also after a further restart"""
    store = fixture.own_store()
    store.put(ROWS)
    node, client = fixture.serve(store, BEHIND, *DURABLE)
    with store.away():
        change(client)
        run(client, lines("BACKUP monday"))
        node.kill()
    shutil.rmtree(log := os.path.join(node.folder, "log"))
    shutil.copytree(os.path.join(node.folder, "backups", "monday"), log)
    node.restart(node.kill).close()
    check_entries(node, set_aside=103)
    node.restart(node.terminate).close()
    check_set_aside(node, store)


@long
def test_start_without_map(fixture: StoreFixture) -> None:
    """entries that a start finds without their map are set aside until it is back and RETRY comes"""
    store = fixture.own_store()
    store.put(ROWS)
    node, client = fixture.serve(store, BEHIND, *DURABLE)
    maps = node.maps
    with store.away():
        change(client)
        node.restart(node.kill, {}).close()
    node.await_log("103 writes are dead-lettered")
    node.compact()
    node.restart(node.terminate, maps).close()
    check_entries(node, set_aside=103)
    assert node.ask("MAP.STORE", MAP, "RETRY") == 103
    check_arrival(node, store)
