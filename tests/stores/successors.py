"""An entry that may be older than its row is neither sent nor served, and no start ends another server's session."""
import contextlib
import pathlib
from collections.abc import Iterator
from typing import cast

from tests.harness import HOST, Client, sentinel, until
from tests.harness.fixtures.databases import Database, RemoteTable
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import (BEHIND, MAP, MAY_HAPPEN, THROUGH, StoreFixture, StoreNode, follow,
                                           group_with_backup, map_of, with_each)
from tests.harness.marks import long, not_under_tsan
from tests.harness.migrations.one_slot import TAG
from tests.harness.programs import redis_server
from tests.harness.relay import Relay
from tests.harness.requests import fields_of, script


def leave_pending(node: StoreNode, client: Client, database: Database) -> None:
    """The store lacks a SET of m:a and a DEL of m:b."""
    database.put({"a": "first", "b": "first"})
    node.delay_writes()
    script(client, "SET m:a old -> OK \n DEL m:b -> 0")


def promote_and_write(fixture: StoreFixture, replica: StoreNode) -> None:
    replica.order("REPLICAOF", "NO", "ONE")
    fixture.connect(replica).ok("MSET m:a new m:b new")
    replica.await_sent()


def check_outdated(node: StoreNode, database: Database, rows: dict[str, str]) -> None:
    node.await_store(outbox_keys=2, set_aside=2)
    assert all("may be newer" in reason for reason in fields_of(node.store()["set-aside-keys"]).values())
    until("the rows are served", lambda: node.ask("MGET", "m:a", "m:b") == [
        rows[key].encode() if key in rows else None for key in "ab"])
    assert database.rows() == rows


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_killed_master_returns(fixture: StoreFixture, database: Database) -> None:
    """a killed master that returns neither overwrites its successor's rows nor fences it, also after a restart"""
    old, client = fixture.serve(database, BEHIND, *DURABLE)
    replica = follow(fixture, old)
    leave_pending(old, client, database)
    replica.await_synced(old)
    old.kill()
    promote_and_write(fixture, replica)
    for _ in range(2):
        old.restart(old.kill).close()
        old.await_store(state="fenced")
        check_outdated(old, database, {"a": "new", "b": "new"})
    replica.order("SET", "m:c", 1)
    replica.await_store(state="up", outbox_keys=0)


@long.on("own")
@with_each("own", "sqlite")
def test_successor_has_gone(fixture: StoreFixture, database: Database) -> None:
    """a killed master that returns overwrites no row of a successor that has stopped and left the name free"""
    old, client = fixture.serve(database, BEHIND, *DURABLE)
    replica = follow(fixture, old)
    leave_pending(old, client, database)
    old.kill()
    promote_and_write(fixture, replica)
    replica.kill()
    old.restart(old.kill).close()
    check_outdated(old, database, {"a": "new", "b": "new"})


def test_replica_returns(fixture: StoreFixture) -> None:
    """a restarted master whose replica follows it again sends its entries by itself"""
    store = fixture.own_store()
    master, client = fixture.serve(store, BEHIND, *DURABLE)
    follow(fixture, master)
    leave_pending(master, client, store)
    master.restart(master.kill).close()
    master.await_sent()
    assert store.rows() == {"a": "old"}


@contextlib.contextmanager
def cut_off_master(fixture: StoreFixture, table: RemoteTable) -> Iterator[tuple[StoreNode, StoreNode]]:
    """During the block the master reaches neither its replica nor the database, and has two entries."""
    relay = Relay()
    fixture.endings.callback(relay.close)
    fields = table.fields_at(relay.listen(table.server.port))
    old, client = fixture.serve_maps(map_of(fields, BEHIND))
    replica = cast(StoreNode, fixture.server(map_of(table.fields(), BEHIND), "--save", "",
                                             "--replicaof", HOST, relay.listen(old.port)))
    leave_pending(old, client, table)
    replica.await_synced(old)
    with relay.refusing():
        old.tune("write-delay 1ms")
        until("the master has failed to fence", lambda: old.store()["failures"] >= 3)
        yield old, replica


@long.on("mysql")
@with_each("postgres", "mysql")
def test_cut_master_returns(fixture: StoreFixture, table: RemoteTable) -> None:
    """a master that was cut off finds its successor, and stands back"""
    with cut_off_master(fixture, table) as (old, replica):
        promote_and_write(fixture, replica)
    old.await_store(state="fenced")
    check_outdated(old, table, {"a": "new", "b": "new"})
    replica.order("SET", "m:c", 1)
    replica.await_store(state="up", outbox_keys=0)


@long
@with_each("postgres", "mysql")
def test_cut_master_misses_successor(fixture: StoreFixture, table: RemoteTable) -> None:
    """a master that was cut off sends nothing old, even if its successor has come and gone"""
    with cut_off_master(fixture, table) as (old, replica):
        promote_and_write(fixture, replica)
        replica.terminate()
        replica.kill()
    check_outdated(old, table, {"a": "new", "b": "new"})


@long.on("mysql")
@with_each("postgres", "mysql")
def test_cut_without_failover(fixture: StoreFixture, table: RemoteTable) -> None:
    """a master that was cut off sends its entries if its replica is still its replica"""
    with cut_off_master(fixture, table) as (old, _):
        pass
    old.await_store(state="up", outbox_keys=0)
    assert table.rows() == {"a": "old"}


@long.on("mysql")
@not_under_tsan.on("postgres")
@with_each("sqlite", "postgres", "mysql")
def test_newcomer_waits(fixture: StoreFixture, database: Database) -> None:
    """a new server that starts beside its predecessor becomes the writer when that one stops"""
    first, client = fixture.serve(database, THROUGH)
    client.ok("SET m:n 1")
    second, late = fixture.serve(database, THROUGH)
    script(late, "GET m:n -> 1")
    client.expect("INCR m:n", "2")
    first.terminate()
    first.kill()
    second.await_store(state="up")
    late.expect("INCR m:n", "3")


@long
@with_each("postgres", "mysql")
def test_under_sentinel(fixture: StoreFixture, table: RemoteTable) -> None:
    """real Sentinels promote a replica; the old master returns, and changes no row before they make it a replica"""
    old, client = fixture.serve(table, BEHIND, *DURABLE)
    heir = follow(fixture, old)
    watchers = sentinel.supervise(fixture, redis_server(), old, {heir: 100})
    leave_pending(old, client, table)
    heir.await_synced(old)
    old.kill()
    for watcher in watchers:
        watcher.order("SENTINEL", "SET", sentinel.GROUP, "down-after-milliseconds", sentinel.BRISK_MS)
    until("all name the heir", lambda: all(sentinel.master_known_to(each) == heir.port for each in watchers))
    for watcher in watchers:
        watcher.order("SENTINEL", "SET", sentinel.GROUP, "down-after-milliseconds", sentinel.PATIENT_MS)
    script(fixture.connect(heir), f"SET m:a new -> OK \n MAP.STORE {MAP} RETRY -> 1")
    heir.await_sent()
    old.start()
    until("the old master follows the heir", lambda: sentinel.follows(old, heir))
    heir.order("SET", "m:c", "new")
    heir.await_store(state="up", outbox_keys=0)
    assert table.rows() == {"a": "new", "c": "new"}
    for watcher in watchers:
        watcher.stop()
        watcher.kill()


def test_replica_misses_writes(fixture: StoreFixture) -> None:
    """a promoted replica neither deletes a newer row, nor brings back one that was deleted since"""
    store = fixture.own_store()
    master, client = fixture.serve(store, BEHIND)
    replica = follow(fixture, master)
    leave_pending(master, client, store)
    replica.await_synced(master)
    replica.order("REPLICAOF", HOST, 0)
    script(client, "DEL m:a -> 1 \n SET m:b 10 -> OK")
    master.tune("write-delay 1ms")
    master.await_sent()
    master.kill()
    replica.order("REPLICAOF", "NO", "ONE")
    check_outdated(replica, store, {"b": "10"})
    assert replica.ask("INCR", "m:b") == 11
    replica.await_store(outbox_keys=1)
    assert store.rows() == {"b": "11"}


def test_replica_starts_as_master(fixture: StoreFixture) -> None:
    """the log of a replica that has stopped gracefully has neither the newest keys nor the newest entries"""
    store = fixture.own_store()
    store.put({"n": 1})
    master, client = fixture.serve(store, BEHIND)
    replica = follow(fixture, master, *DURABLE)
    client.expect("GET m:n", "1")
    leave_pending(master, client, store)
    replica.await_synced(master)
    replica.terminate()
    client.ok("MSET m:a new m:b new m:n 100")
    master.tune("write-delay 1ms")
    master.await_sent()
    master.kill()
    at = replica.flags.index("--replicaof")
    replica.flags = replica.flags[:at] + replica.flags[at + 3:]
    replica.restart(replica.kill).close()
    check_outdated(replica, store, {"a": "new", "b": "new", "n": "100"})
    assert replica.ask("INCR", "m:n") == 101


def test_log_was_off(fixture: StoreFixture) -> None:
    """the log of a server that has run without it meanwhile has neither the newest keys nor the newest entries"""
    store = fixture.own_store()
    node, client = fixture.serve(store, BEHIND, *DURABLE)
    client.ok("SET m:n 1")
    node.await_sent()
    store.put({"a": "first", "b": "first"})
    with store.away():
        script(client, "SET m:a old -> OK \n DEL m:b -> 0")
        node.terminate()
    flags, node.flags = node.flags, [*node.flags, "--appendonly", "no"]
    with node.restart(node.kill) as client:
        client.ok("MSET m:a new m:b new m:n 100")
    node.terminate()
    node.flags = flags
    node.restart(node.kill).close()
    check_outdated(node, store, {"a": "new", "b": "new", "n": "100"})
    assert node.ask("INCR", "m:n") == 101


def test_file_of_tenure(fixture: StoreFixture) -> None:
    """a log without stores.conf is trusted, as version 0.1.0 has left it; with a damaged one it is not"""
    store = fixture.own_store()
    node, client = fixture.serve(store, BEHIND, *DURABLE)
    file = pathlib.Path(node.folder, "stores.conf")
    leave_pending(node, client, store)
    node.kill()
    file.unlink()
    client = node.restart(node.kill)
    node.await_sent()
    assert store.rows() == {"a": "old"}
    leave_pending(node, client, store)
    node.kill()
    file.write_bytes(b"\0\0\0")
    node.restart(node.kill).close()
    check_outdated(node, store, {"a": "first", "b": "first"})


def test_successor_fences_first(fixture: StoreFixture) -> None:
    """a successor keeps the write-through of its predecessor until it has fenced, since that batch may still land"""
    store = fixture.own_store()
    master, backup = group_with_backup(fixture, store, THROUGH)
    master.tune("store-timeout 50ms")
    with store.holding("EXEC", "FENCE"):
        until("a write waits", lambda: master.ask("SET", f"m:{TAG}", "late") == MAY_HAPPEN)
        fixture.fail_over(backup)
        until("the successor has taken the map over", lambda: backup.ask("MAP.STATS", MAP) and not backup.in_memory())
        assert backup.store()["outbox-keys"] == 1
    backup.await_sent()
