"""Maps with one address share cobnut-store and its connections, and do not hold up each other's loads."""
from __future__ import annotations

import contextlib
import shlex

from tests.harness import Client, until
from tests.harness.fixtures.databases import MysqlTable, PostgresTable, RemoteTable, SqliteTable
from tests.harness.fixtures.stores import MAP, THROUGH, StoreFixture, map_of, with_each
from tests.harness.marks import long
from tests.harness.postgres import has_ended
from tests.harness.slots import tag_of
from tests.harness.sql_session import SqlSession

PROTECTED = ("--enable-protected-configs", "yes")
SESSIONS = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'cobnut-store'"


def patient(store: str) -> str:
    return f"{store} strip-prefix yes store-timeout 1m"


@with_each("sqlite")
def test_maps_come_and_go(fixture: StoreFixture, database: SqliteTable) -> None:
    """one cobnut-store serves each map by its own settings, and ends with the last of them"""
    database.put({"1": "text"})
    database.sql("INSERT INTO people (id, name, city) VALUES (1, 'Ada', 'London')")
    node, client = fixture.serve(database, "", *PROTECTED)
    client.expect("GET m:1", "text")
    children = node.children()
    for table, column, reply in (("people", "name", "Ada"), ("none", "name", "*STORE*"), ("people", "city", "London")):
        node.order("MAP.SET", "p:*", *shlex.split(patient(database.fields(table, f"id,{column}"))))
        client.expect("GET p:1", reply)
    node.await_log("cobnut-store of map 'p:")
    assert "of map 'm:*'" not in node.log()
    client.expect(f"MAP.DEL {MAP}", "*")
    client.expect("GET p:2", "None")
    assert len(children) == 1 and not has_ended(children[0])
    client.expect("MAP.DEL p:*", "*")
    until("cobnut-store has ended", lambda: has_ended(children[0]))


@with_each("postgres")
def test_slow_maps(fixture: StoreFixture, database: PostgresTable) -> None:
    """four maps whose table is locked leave a connection to the others, and all maps together take nine"""
    database.put({"1": "text"})
    slow = {f"slow{number}:*": patient(database.fields("people", "id,name")) for number in range(4)}
    quick = {f"quick{number}:*": patient(database.fields()) for number in range(6)}
    node, client = fixture.serve_maps(slow | quick)
    holder, watcher = (SqlSession(database.server.address(), database.server.password) for _ in range(2))
    fixture.endings.callback(holder.close)
    fixture.endings.callback(watcher.close)
    holder.run("BEGIN; LOCK people")
    waiting: list[Client] = []

    def miss_all() -> bool:
        waiting.extend(fixture.begin(node, f"GET {name[:-1]}{len(waiting)}") for name in slow if len(waiting) < 200)
        return len(waiting) >= 32 and int(watcher.run(f"{SESSIONS} AND wait_event_type = 'Lock'")[0]) >= 4

    until("the slow maps wait", miss_all)
    assert client.call("MGET", *(f"{name[:-1]}1" for name in quick)) == [b"text"] * len(quick)
    until("no further session is open", lambda: int(watcher.run(SESSIONS)[0]) <= 9)
    holder.run("COMMIT")
    assert all(each.read() is None for each in waiting)


@long.on("mysql")
@with_each("postgres", "mysql")
def test_many_slow_maps(fixture: StoreFixture, database: PostgresTable | MysqlTable) -> None:
    """any number of maps whose table is locked leave a connection to the others, and give theirs up afterwards"""
    is_postgres = isinstance(database, PostgresTable)
    sessions = SESSIONS if is_postgres else "SELECT count(*) FROM information_schema.processlist WHERE user = 'admin'"
    locked = "wait_event_type = 'Lock'" if is_postgres else "state LIKE '%metadata lock'"
    database.put({"1": "text"})
    slow = {f"slow{number}:*": patient(database.fields("people", "id,name")) for number in range(14)}
    node, client = fixture.serve_maps(slow | map_of(database.fields()))
    assert not any(client.call("MGET", *(f"{name[:-1]}0" for name in slow)))
    waiting: list[Client] = []
    with contextlib.ExitStack() as lock:
        if isinstance(database, PostgresTable):
            holder = SqlSession(database.server.address(), database.server.password)
            lock.enter_context(contextlib.closing(holder)).run("BEGIN; LOCK people")
        else:
            lock.enter_context(database.server.holding("LOCK TABLES people WRITE"))
        for count in (9, 14):
            waiting += [fixture.begin(node, f"GET {name[:-1]}1") for name in list(slow)[len(waiting):count]]
            until("the slow maps wait", lambda: int(database.sql(f"{sessions} AND {locked}")[0]) >= count)
            client.expect("MAP.EVICT m:1", "*")
            client.expect("GET m:1", "text")
    assert all(each.read() is None for each in waiting)
    until("no further session is open", lambda: int(database.sql(sessions)[0]) <= 9)


@long.on("mysql")
@with_each("postgres", "mysql")
def test_shared_plans(fixture: StoreFixture, database: RemoteTable) -> None:
    """a connection serves a map after columns have changed that it has prepared a statement for"""
    database.sql("INSERT INTO people (id, name) VALUES (1, '7')")
    names = [f"p{number}:*" for number in range(12)]
    client = fixture.serve_maps(dict.fromkeys(names, patient(database.fields("people", "id,name"))))[1]
    keys = [f"{name[:-1]}1" for name in names]
    for kind in ("integer", "text", "integer"):
        change = "ALTER {0} TYPE {1} USING {0}::{1}" if isinstance(database, PostgresTable) else "MODIFY {0} {1}"
        database.sql(f"DROP TABLE IF EXISTS pets; ALTER TABLE people {change.format('id', kind)}, "
                     f"{change.format('name', kind)}")
        for _ in range(8):
            assert client.call("MGET", *keys) == [b"7"] * len(keys)
            client.ok("FLUSHALL")


def test_other_map_changes(fixture: StoreFixture) -> None:
    """a load goes on while another map is cleared, gets a store, or is taken over"""
    store = fixture.own_store()
    store.put({"1": "row"})
    node, client = fixture.serve_maps(map_of(store.fields()) | {"other:*": "ttl 1h"}, *PROTECTED)
    with store.holding("MGET") as hold:
        reader = fixture.begin(node, "GET m:1")
        hold.wait()
        client.expect("MAP.CLEAR other:*", "0")
        client.ok(f"MAP.SET other:* {patient(store.fields())} {THROUGH}", "SET other:2 new")
    assert reader.read() == b"row" and store.loaded() == ["1"]


def test_other_slot_changes(fixture: StoreFixture) -> None:
    """a load goes on while another slot of its shard changes its state"""
    store = fixture.own_store()
    (node,) = fixture.store_cluster(store, "", 1)
    with store.holding("MGET") as hold:
        reader = fixture.begin(node, f"GET m:{tag_of(0)}")
        hold.wait()
        node.order("CONFIG", "SET", "cluster-require-full-coverage", "no")
        node.order("CLUSTER", "DELSLOTSRANGE", 1, 16383)
        node.order("CLUSTER", "ADDSLOTSRANGE", 1, 16383)
        until("the node serves", node.is_ready)
    assert reader.read() is None and len(store.loaded()) == 1
