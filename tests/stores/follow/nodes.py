"""Restarts, replicas, failovers and slot migrations."""
import threading

from tests.harness import until
from tests.harness.fixtures.databases import Words
from tests.harness.fixtures.follow import FOLLOW, SYNC, FollowFixture, ScriptedStore, commits
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import MAP, StoreNode, follow as replica_of, group_with_backup
from tests.harness.marks import smoke
from tests.harness.migrations.one_slot import TAG, Migration, atomically, finish_atomic, hold_atomic, key_by_key
from tests.harness.programs import redis_server
from tests.harness.requests import script


@smoke
def test_restarts(fixture: FollowFixture) -> None:
    """F4: no key of the map outlasts a start, graceful or not, with a stream or without"""
    store = fixture.scripted(a=0)
    node, client = fixture.follow(store, "", *DURABLE)
    script(client, "GET m:a -> 0 \n SET plain 1 -> OK")
    for version, end in enumerate([node.terminate, node.kill, node.terminate], 1):
        store.put({"a": version})
        store.has_streams = version < 3
        with node.restart(end) as client:
            script(client, f"GET m:a -> {version} \n INCR plain -> {version + 1}")


def test_replicas(fixture: FollowFixture) -> None:
    """replicas get the drops, and ours refuse reads; a successor resets, and its predecessor empties near caches"""
    store = fixture.scripted(a=1, b=1)
    master, client = fixture.follow(store)
    replica = replica_of(fixture, master)
    redis = fixture.replica(master, {}, program=redis_server())
    near = fixture.near_cache(master, "m:a", "m:b", "m:none")
    store.commit({"b": 2})
    script(client, f"{SYNC} \n SET m:own 1 -> OK")
    for each in (replica, redis):
        each.await_synced(master)
        assert each.ask("KEYS", MAP) == [b"m:a"]
    script(fixture.connect(replica), f"GET m:a -> STORE only the master* \n MAP.SYNC {MAP} -> STORE only the master*")
    assert len(store.streams) == 1
    redis.order("REPLICAOF", "NO", "ONE")
    until("one replica is left", lambda: master.info("replication")["connected_slaves"] == "1")
    store.put({"a": 2})
    master.order("FAILOVER")
    until("the replica leads", lambda: replica.info("replication")["role"] == "master")
    assert replica.ask("GET", "m:a") == b"2"
    near.await_empty()
    master.await_store(following=0)
    replica.await_store(following=1)


def test_one_reset_for_each_role(fixture: FollowFixture) -> None:
    """F3: what the first clients of a start or of a successor have loaded outlasts the beginning of the stream"""
    def check(node: StoreNode) -> None:
        near, watcher = fixture.near_cache(node, "m:a"), fixture.watcher(node, "m:b")
        script(fixture.connect(node), SYNC)
        assert node.store()["resets"] == 1, node.store()
        assert near.kept() == ["m:a"] and commits(watcher)

    store = fixture.scripted(a=1, b=1)
    master, _ = fixture.serve(store, FOLLOW)
    check(master)
    replica = replica_of(fixture, master)
    master.order("FAILOVER")
    until("the replica leads", lambda: replica.info("replication")["role"] == "master")
    check(replica)
    assert store.loaded() == ["a", "b"] * 2


def test_late_first_stream(fixture: FollowFixture) -> None:
    """F3: after store-timeout the map is served without its first stream, which then resets it"""
    def hold_stream(words: Words) -> None:
        if words[0] == b"HELLO":
            may_begin.wait()

    store, may_begin = fixture.scripted(a=1), threading.Event()
    store.intercept = hold_stream
    node, client = fixture.serve(store, f"{FOLLOW} store-timeout 200ms")
    until("the map is served", lambda: client.text("GET m:a") == "1")
    store.put({"a": 2})
    may_begin.set()
    node.await_store(following=1, resets=2)
    until("the map shows the change", lambda: client.text("GET m:a") == "2")


def test_backups(fixture: FollowFixture) -> None:
    """a drop waits for no backup; a backup redirects reads, and begins cold as a master"""
    store = fixture.scripted(**{TAG: 1})
    master, backup = group_with_backup(fixture, store, FOLLOW)
    client = fixture.connect(master)
    script(client, f"{SYNC} \n GET m:{TAG} -> 1")
    with fixture.paused(backup):
        store.commit({TAG: 2})
        script(client, f"{SYNC} \n GET m:{TAG} -> 2")
    script(fixture.connect(backup), f"READONLY -> OK \n GET m:{TAG} -> MOVED *")
    store.put({TAG: 3})
    fixture.fail_over(backup)
    assert backup.ask("GET", f"m:{TAG}") == b"3"


def pair(fixture: FollowFixture, store: ScriptedStore, fields: str = "") -> tuple[StoreNode, StoreNode]:
    source, target = fixture.store_cluster(store, f"{FOLLOW} {fields}", 2)
    for node in (source, target):
        node.await_store(following=1)
    return source, target


def check_migration(fixture: FollowFixture, migration: Migration) -> None:
    store = fixture.scripted(**{TAG: 1})
    source, target = pair(fixture, store)
    source.order("SET", f"plain{TAG}", 1)
    near = fixture.near_cache(source, f"m:{TAG}", f"m:{TAG}new")
    store.put({TAG: 2})  # as if only the target had heard of it
    migration(fixture, source, target)
    script(fixture.connect(target), f"DBSIZE -> 1 \n MGET m:{TAG} plain{TAG} -> [2 1]")
    store.commit({f"{TAG}new": 1})
    near.await_empty()


def test_atomic_migration(fixture: FollowFixture) -> None:
    """F7: the map's keys do not come with a slot; the source still tells its near caches"""
    check_migration(fixture, atomically)


def test_migration_by_keys(fixture: FollowFixture) -> None:
    """F7: the map's keys do not come with MIGRATE; the source still tells its near caches"""
    check_migration(fixture, key_by_key)


def test_renames_during_migration(fixture: FollowFixture) -> None:
    """F7: a value that leaves the map during an atomic migration arrives, and one that enters it does not"""
    fixture.flags += ["--cluster-manual-failover-timeout", "60000"]
    source, target = pair(fixture, fixture.scripted(), "load none")
    client = fixture.connect(source)
    for key in (f"m:{TAG}a", f"m:{TAG}b", f"{TAG}c"):
        assert client.call("RPUSH", key, *range(5000)) == 5000
    gate = hold_atomic(fixture, source, target, "SNAPSHOT-EOF")
    script(client, f"""
        RENAME m:{TAG}a {TAG}a -> OK
        RPUSH {TAG}a 1 -> 5001
        RPUSH m:{TAG}b 1 -> 5001
        RENAME {TAG}c m:{TAG}c -> OK""")
    finish_atomic(fixture, source, gate)
    script(fixture.connect(target), f"DBSIZE -> 1 \n LLEN {TAG}a -> 5001")
