"""Replicas, promotions and fencing, outside of clusters."""
from tests.harness import HOST, until
from tests.harness.fixtures.databases import Database
from tests.harness.fixtures.maps import DURABLE, check_equal, syncs_of
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, follow, in_hours, with_each
from tests.harness.marks import long
from tests.harness.programs import redis_server
from tests.harness.requests import lines, run, script

from .restarts import ROWS, change, check_arrival, check_entries


def check_promotion(fixture: StoreFixture, database: Database, sync: str) -> None:
    database.put(ROWS)
    master, client = fixture.serve(database, BEHIND)
    client.expect("GET m:kept", "1")
    with database.away():
        if sync == "full":
            change(client)
        replica = follow(fixture, master, *DURABLE)
        if sync == "partial":
            with fixture.paused(replica):
                client.expect("CLIENT KILL TYPE replica", "1")
                change(client)
        elif sync == "stream":
            change(client)
        replica.await_synced(master)
        assert syncs_of(master) == (1, sync == "partial")
        replica.await_store(outbox_keys=103)
        master.order("FAILOVER")
        until("the replica leads", lambda: replica.info("replication")["role"] == "master")
        check_entries(replica)
        assert "m:kept" not in replica.in_memory()
    check_arrival(replica, database)


@long.on("postgres", "mysql")
@with_each("own", "postgres", "mysql")
def test_promotion(fixture: StoreFixture, database: Database) -> None:
    """after FAILOVER the new master sends the entries that its master could not, and drops the keys without one"""
    check_promotion(fixture, database, "stream")


def test_full_sync(fixture: StoreFixture) -> None:
    """after FAILOVER the new master sends the entries that a full sync has brought"""
    check_promotion(fixture, fixture.own_store(), "full")


@long
def test_partial_sync(fixture: StoreFixture) -> None:
    """after FAILOVER the new master sends the entries that a partial sync has brought"""
    check_promotion(fixture, fixture.own_store(), "partial")


@long
def test_sync_replaces_entries(fixture: StoreFixture) -> None:
    """a master that becomes a replica loses its own entries with its keys, and never sends them"""
    store = fixture.own_store()
    with store.away():
        (node, client), (master, _) = fixture.serve(store, BEHIND), fixture.serve(store, BEHIND)
        change(client)
        node.order("REPLICAOF", HOST, master.port)
        node.await_synced(master)
        node.await_sent()
    client.ok("REPLICAOF NO ONE", "SET m:a 1")
    node.await_sent()
    assert store.rows() == {"a": "1"}


def test_equal_replicas(fixture: StoreFixture) -> None:
    """Cobnut and Redis as replicas get the loaded keys; a replica neither loads nor writes, and says so"""
    store = fixture.own_store()
    store.put(ROWS | {"a": 1, "b": 1, "c": 1}, in_hours(9))
    master, client = fixture.serve(store, f"{BEHIND} ttl 20h")
    replica, redis = follow(fixture, master), fixture.replica(master, {}, "--save", "", program=redis_server())
    with store.holding("EXEC"):
        change(client)
        run(client, lines("GET m:a; INCR m:b; MULTI; APPEND m:c x; GET m:n; EXEC"))
        check_equal(master, replica, redis, fixture.replica(master, {}, "--save", "", program=redis_server()))
    for node in (master, replica):
        node.await_sent()
    check_equal(master, replica, redis)
    script(fixture.connect(replica), f"""
        GET m:b -> 2
        GET m:kept -> STORE only the master*
        EXISTS m:none -> STORE only the master*
        MAP.LOAD {MAP} -> STORE only the master*
        DEL m:a -> READONLY *""")
    replica.await_store(loads=0, rows_written=0)
    assert syncs_of(master) == (3, 0) and "CRITICAL" not in redis.log()


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_fencing(fixture: StoreFixture, database: Database) -> None:
    """of two servers with one name, the later sends nothing and says so; RETRY turns that around"""
    first, early = fixture.serve(database, BEHIND)
    early.ok("SET m:a first")
    first.await_sent()
    second, late = fixture.serve(database, THROUGH)
    second.await_store(state="fenced")
    second.await_log("another server writes")
    script(late, "SET m:a refused -> STORE another server writes* \n GET m:a -> first")
    first.delay_writes()
    early.ok("SET m:a stale")
    late.expect(f"MAP.STORE {MAP} RETRY", "0")
    second.await_store(state="up")
    late.ok("SET m:a second")
    first.await_store(state="fenced", outbox_keys=1, set_aside=1)
    _, third = fixture.serve(database, f"{THROUGH} store-writer third")
    for client in (third, late):
        client.ok("SET m:b 1")
    early.expect("MGET m:a m:b", "[second 1]")
    early.expect(f"MAP.STORE {MAP} RETRY", "1")
    first.await_store(state="up", outbox_keys=0)
    second.await_store(state="fenced")
    assert database.rows()["a"] == "stale"


@long
def test_fence_comes_first(fixture: StoreFixture) -> None:
    """no load and no batch reaches the store before FENCE has its answer"""
    store = fixture.own_store()
    with store.holding("FENCE") as hold:
        node, client = fixture.serve(store, f"{BEHIND} store-writer shop")
        client.ok("SET m:a 1")
        hold.wait()
        node.tune("store-timeout 100ms")
        client.expect("GET m:b", "STORE timeout")
        assert [words for words in store.requests if words != [b"PING"]] == [[b"FENCE", b"m:* shop"]]
    node.await_sent()
    with store.away():
        client.ok("SET m:a 2")
        node.await_store(state="away")
        store.requests.clear()
    node.await_sent()
    assert [words[0] for words in store.requests if words != [b"PING"]][:2] == [b"FENCE", b"MULTI"]
