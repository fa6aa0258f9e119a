"""Starts whose configuration gives a map another store than the one from which its keys came."""
from __future__ import annotations

import contextlib
import os
import time

from tests.harness import WAIT_SECONDS, Client, Server, until
from tests.harness.failover_group import PATIENT_MS, Group
from tests.harness.fixtures.databases import SqliteTable
from tests.harness.fixtures.maps import DURABLE, NO_MAPS, Maps, check_equal, syncs_of
from tests.harness.fixtures.stores import BEHIND, MAP, StoreFixture, follow, map_of
from tests.harness.requests import script
from tests.harness.resp import is_error


def two_tables(fixture: StoreFixture) -> SqliteTable:
    """The row 1 is `first` in the table `texts`, and `second` in `others`."""
    table: SqliteTable = fixture.database("sqlite")
    table.put({"1": "first"})
    table.sql("CREATE TABLE others (id text PRIMARY KEY, body text, expires bigint);"
              "INSERT INTO others VALUES ('1', 'second', NULL)")
    return table


def reading(table: SqliteTable, name: str, more: str = "") -> Maps:
    return map_of(table.fields(name), more)


def first_value_of_master(*servers: Server) -> object:
    """The first value of m:1 that one of them serves as a master. It asks without a pause, to meet a short window."""
    deadline = time.monotonic() + WAIT_SECONDS
    while time.monotonic() < deadline:
        for server in servers:
            with contextlib.suppress(OSError), Client(server.port) as client:
                role, value = client.call_all([("ROLE",), ("GET", "m:1")])
                if role[0] == b"master" and not is_error(value):
                    return value
    raise AssertionError("no master serves m:1")


def test_other_table_after_log(fixture: StoreFixture) -> None:
    """a start from the AOF drops the keys of the former table once, and no other key"""
    table = two_tables(fixture)
    unchanged = {"m:same:*": reading(table, "texts")[MAP], "m:plain:*": ""}
    node, client = fixture.serve_maps(reading(table, "texts") | unchanged, *DURABLE)
    script(client, "MGET m:1 m:same:1 -> [first first] \n MSET m:plain:1 1 plain 1 -> OK")
    node.compact()
    with node.restart(node.kill, reading(table, "others") | unchanged) as client:
        assert node.in_memory() == ["m:plain:1", "m:same:1"]
        script(client, "MGET m:1 plain -> [second 1] \n SET m:own 1 -> OK")
    node.restart(node.kill).close()
    assert node.in_memory() == ["m:1", "m:own", "m:plain:1", "m:same:1"]
    with node.restart(node.terminate, reading(table, "texts") | unchanged) as client:
        client.expect("GET m:1", "first")


def test_other_source_after_dump(fixture: StoreFixture) -> None:
    """a start from dump.rdb drops the keys after a change of the query, the kind of store or the map that has them"""
    table, store = two_tables(fixture), fixture.own_store()
    store.put({"1": "third"})
    query = table.fields() + ' load "SELECT id, body, expires FROM others WHERE id = $1"'
    longer = map_of(store.fields()) | {"m:1*": table.fields()}
    table.put({"m:1": "fourth"})
    node, client = fixture.serve(table)
    client.expect("GET m:1", "first")
    for maps, value in ((map_of(query), "second"), (map_of(store.fields()), "third"), (longer, "fourth")):
        node.order("SAVE")
        with node.restart(node.kill, maps) as client:
            client.expect("GET m:1", value)


def test_same_rows_keep_keys(fixture: StoreFixture) -> None:
    """keys stay after a start with other tuning or another address, without the map, and with their first store"""
    table = two_tables(fixture)
    node, client = fixture.serve(table, "", *DURABLE)
    client.ok("SET m:1 own")
    tuned = reading(table, "texts", "store-absent-ttl 5s max-size 100")
    moved = map_of(table.fields().replace("/app.db", "/./app.db"))
    for maps in (tuned, moved, NO_MAPS, reading(table, "others")):
        with node.restart(node.terminate, maps) as client:
            client.expect("GET m:1", "own")


def test_other_database_at_new_address(fixture: StoreFixture) -> None:
    """MAP.CLEAR drops the keys that a new address has kept, and touches no row"""
    table = two_tables(fixture)
    node, client = fixture.serve(table, "", *DURABLE)
    client.expect("GET m:1", "first")
    table.put({"1": "moved"})
    with node.restart(node.terminate, map_of(table.fields().replace("/app.db", "/./app.db"), BEHIND)) as client:
        script(client, f"GET m:1 -> first \n MAP.CLEAR {MAP} -> 1 \n GET m:1 -> moved")


def test_store_changed_at_run_time(fixture: StoreFixture) -> None:
    """the data know of a change by MAP.SET: a start with that store keeps the keys, and one with the old drops them"""
    table = two_tables(fixture)
    node, client = fixture.serve(table, "", "--enable-protected-configs", "yes", *DURABLE)
    script(client, f"MAP.SET {MAP} table others -> OK \n SET m:1 own -> OK")
    with node.restart(node.kill, reading(table, "others")) as client:
        script(client, f"GET m:1 -> own \n MAP.SET {MAP} table texts -> OK \n SET m:1 own -> OK")
    with node.restart(node.kill) as client:
        client.expect("GET m:1", "second")


def test_pending_write_after_new_address(fixture: StoreFixture) -> None:
    """pending writes are served and stored after a start with another address of the same database"""
    table = two_tables(fixture)
    node, client = fixture.serve(table, BEHIND, *DURABLE)
    node.delay_writes()
    script(client, "SET m:2 pending -> OK \n DEL m:1 -> *")
    moved = table.fields().replace("/app.db", "/./app.db")
    with table.away():
        with node.restart(node.kill, map_of(moved, BEHIND)) as client:
            client.expect("MGET m:1 m:2", "[None pending]")
        node.restart(node.kill).close()
        node.await_store(outbox_keys=2, set_aside=0)
    node.await_sent()
    assert table.rows() == {"2": "pending"}


def test_replica_follows_changed_store(fixture: StoreFixture) -> None:
    """a replica with another store keeps its master's keys, and loses them when the master drops them"""
    table = two_tables(fixture)
    master, client = fixture.serve(table, "", *DURABLE)
    client.expect("GET m:1", "first")
    replica = follow(fixture, master, *DURABLE)
    replica.restart(replica.terminate, reading(table, "others")).close()
    check_equal(master, replica)
    assert replica.in_memory() == ["m:1"]
    master.restart(master.terminate, reading(table, "others")).close()
    check_equal(master, replica)
    assert replica.in_memory() == [] and syncs_of(master) == (0, 1)


def test_promoted_replica_hides_former_keys(fixture: StoreFixture) -> None:
    """no read that follows the promotion sees a key of the former table, not even while writes are paused"""
    table = two_tables(fixture)
    master, client = fixture.serve(table, "", *DURABLE)
    client.expect("GET m:1", "first")
    quick, paused = replicas = [follow(fixture, master, *DURABLE) for _ in range(2)]
    for replica in replicas:
        replica.restart(replica.terminate, reading(table, "others")).close()
        check_equal(master, replica)
    with quick.connect() as reader:
        replies = reader.call_all([("GET", "m:1"), ("REPLICAOF", "NO", "ONE"), ("KEYS", "m:*"), ("GET", "m:1")])
        assert replies == [b"first", b"OK", [], b"second"], replies
    paused.order("CLIENT", "PAUSE", 600_000, "WRITE")
    paused.order("REPLICAOF", "NO", "ONE")
    reader = fixture.begin(paused, "GET m:1")
    until("the read waits", lambda: paused.info("clients")["blocked_clients"] == "1")
    paused.order("CLIENT", "UNPAUSE")
    assert reader.read() == b"second"


def test_group_changes_store(fixture: StoreFixture) -> None:
    """in a rolling restart, the first member with the new table that leads serves no old key, and all lose them"""
    table = two_tables(fixture)
    group = Group(fixture.binary, fixture.folder)
    group.servers, group.endings = fixture.servers, fixture.endings
    group.form(flags=["--map", f"{MAP} {reading(table, 'texts')[MAP]}"], timeout_ms=PATIENT_MS)
    assert group.ask("GET", "m:1") == b"first"
    group.order("SET", "plain", 1)
    for member in group.replicas():
        until("the member has the digest of the maps", lambda: member.info("maps")["maps_differ_from_master"] == "0")
        member.set_flag("map", f"{MAP} {reading(table, 'others')[MAP]}")
        member.restart()
        group.await_whole()
    assert group.ask("DBSIZE") == 2
    successors = group.replicas()
    group.order_failover(group.master())
    assert first_value_of_master(*successors) == b"second"
    group.await_whole()
    assert group.ask("MAP.EVICT", "m:1") == 1
    for member in group.present():
        until(f"{member.name} has one key", lambda: member.info("keyspace").get("db0", "").startswith("keys=1,"))
    assert group.ask("MGET", "m:1", "plain") == [b"second", b"1"]


def test_cluster_changes_store(fixture: StoreFixture) -> None:
    """a master in a cluster serves no key of the former table after its start, even if it may read while down"""
    table = two_tables(fixture)
    fixture.flags += [*DURABLE, "--enable-protected-configs", "yes"]
    node, = fixture.cluster([reading(table, "texts")])
    assert node.ask("GET", "m:1") == b"first"
    for name, value, reads_when_down in (("others", b"second", "no"), ("texts", b"first", "yes")):
        node.flags += ["--cluster-allow-reads-when-down", reads_when_down]
        node.restart(node.terminate, reading(table, name)).close()
        assert first_value_of_master(node) == value


def test_cluster_replica_takes_over(fixture: StoreFixture) -> None:
    """a replica with the new table serves no key of the former one after CLUSTER FAILOVER"""
    table = two_tables(fixture)
    fixture.flags += [*DURABLE, "--enable-protected-configs", "yes"]
    master, replica = fixture.cluster([reading(table, "texts")] * 2, [0])
    assert master.ask("GET", "m:1") == b"first"
    replica.restart(replica.terminate, reading(table, "others")).close()
    until("the replica has the key", lambda: replica.info("replication")["master_link_status"] == "up" and
          replica.ask("DBSIZE") == 1)
    replica.order("CLUSTER", "FAILOVER", "TAKEOVER")
    assert first_value_of_master(replica) == b"second"


def test_master_without_slots_changes_store(fixture: StoreFixture) -> None:
    """a master without slots never gets to drop keys, and its clients do not wait for that"""
    table = two_tables(fixture)
    fixture.flags += [*DURABLE, "--enable-protected-configs", "yes"]
    node, = fixture.cluster([reading(table, "texts")])
    node.order("FLUSHALL")
    node.order("CLUSTER", "FLUSHSLOTS")
    node.restart(node.terminate, reading(table, "others")).close()
    until("DBSIZE is answered", lambda: node.ask("DBSIZE") == 0)


def test_former_store_unknown(fixture: StoreFixture) -> None:
    """the data of an --old-binary load whole, and it reads those of this server"""
    table, program = two_tables(fixture), fixture.old_release()
    node = fixture.server(reading(table, "texts"), *DURABLE, program=program)
    node.order("SET", "m:1", "own")
    for each in (fixture.binary, program):
        node.program = os.path.abspath(each)
        with node.restart(node.terminate, reading(table, "others")) as client:
            client.expect("GET m:1", "own")
