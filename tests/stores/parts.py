"""A write changes only what its client has changed, also after a restart or a failover."""
from typing import cast

from tests.harness import HOST, Client, until
from tests.harness.fixtures.databases import AnyTable
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, THROUGH, StoreFixture, StoreNode, follow, in_hours, map_of, with_each
from tests.harness.marks import long, not_under_tsan, smoke
from tests.harness.requests import script

ROW = "SELECT name, city, expires FROM people WHERE id = 1"


def serve_people(fixture: StoreFixture, table: AnyTable, fields: str, *flags: object) -> tuple[StoreNode, Client]:
    table.sql("INSERT INTO people VALUES (1, 'Ada', 'London', NULL), (2, 'Alan', 'Leeds', NULL)")
    return fixture.serve_maps(map_of(table.fields("people", "id,*,expires"), fields), *flags)


@long.on("mysql")
@not_under_tsan.on("postgres")
@with_each("sqlite", "postgres", "mysql")
def test_other_cells_stay(fixture: StoreFixture, table: AnyTable) -> None:
    """cells that another writer has changed since the load stay, whether a client sets, deletes or gives a TTL"""
    _, client = serve_people(fixture, table, THROUGH)
    client.expect("HGET m:1 name", "Ada")
    early, late = in_hours(8), in_hours(9)
    table.sql(f"UPDATE people SET city = 'Paris', expires = {early}")
    client.expect("HSET m:1 name Grace", "0")
    assert table.sql(ROW) == [f"Grace|Paris|{early}"]
    table.sql("UPDATE people SET name = 'Edith'")
    client.expect(f"PEXPIREAT m:1 {late}", "1")
    assert table.sql(ROW) == [f"Edith|Paris|{late}"]
    client.expect("HDEL m:1 city", "1")
    assert table.sql(ROW) == [f"Edith||{late}"]
    client.expect("PERSIST m:1", "1")
    assert table.sql(ROW) == ["Edith||"]


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_ttl_leaves_value(fixture: StoreFixture, table: AnyTable) -> None:
    """a TTL does not write the value of a string, and APPEND does not write its expiry"""
    table.put({"a": "old"})
    _, client = fixture.serve(table, THROUGH)
    client.expect("GET m:a", "old")
    table.put({"a": "outside"})
    client.expect(f"PEXPIREAT m:a {in_hours(8)}", "1")
    assert table.rows() == {"a": "outside"}
    table.put({"a": "outside"}, late := in_hours(9))
    client.expect("APPEND m:a er", "9")
    assert (table.rows(), table.expiry("a")) == ({"a": "outsideer"}, late)


@with_each("sqlite")
def test_parts_are_data(fixture: StoreFixture, table: AnyTable) -> None:
    """the changed fields of an entry outlast kill -9, a compaction, a full sync and a failover"""
    node, client = serve_people(fixture, table, BEHIND, *DURABLE)
    table.sql("ALTER TABLE people ADD mail text")
    node.delay_writes("m:0")
    script(client, "HSET m:1 name Grace -> 0 \n HDEL m:2 city -> 1 \n HSET m:2 mail alan -> 1")
    table.sql("UPDATE people SET city = 'Paris', name = 'outside'; ALTER TABLE people RENAME TO hidden")
    node.restart(node.kill).close()
    node.compact()
    node.restart(node.kill).close()
    replica = follow(fixture, node)
    node.order("FAILOVER")
    until("the replica leads", lambda: replica.info("replication")["role"] == "master")
    table.sql("ALTER TABLE hidden RENAME TO people")
    replica.await_sent()
    assert table.sql("SELECT name, city, mail FROM people ORDER BY id") == ["Grace|Paris|", "outside||alan"]


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_new_rows(fixture: StoreFixture, table: AnyTable) -> None:
    """a new row shows its defaults; one that was deleted or has expired brings no old field back"""
    node, client = serve_people(fixture, table, BEHIND)
    table.sql("ALTER TABLE people ADD grade integer DEFAULT 7; UPDATE people SET grade = 1")
    table.sql("UPDATE people SET expires = 1000000000000 WHERE id = 2")
    script(client, """
        MULTI -> OK
        DEL m:1 -> QUEUED
        HSET m:1 name one -> QUEUED
        EXEC -> [* 1]
        MULTI -> OK
        HSET m:2 name two -> QUEUED
        EXPIRE m:2 86400 -> QUEUED
        EXEC -> [* 1]
        HSET m:3 name three -> 1""")
    node.await_sent()
    assert table.sql("SELECT name, city, grade FROM people ORDER BY id") == ["one||7", "two||7", "three||7"]
    for key in "123":
        client.expect(f"HMGET m:{key} city grade", "[None 7]")


@long.on("mysql")
@not_under_tsan.on("postgres")
@with_each("sqlite", "postgres", "mysql")
def test_columns_change(fixture: StoreFixture, table: AnyTable) -> None:
    """a new column takes writes at once, and a dropped one stops none"""
    node, client = serve_people(fixture, table, BEHIND)
    script(client, "HSET m:1 mail ada -> ERR the table of this map has no column*")
    table.sql("ALTER TABLE people ADD mail text")
    script(client, "HSET m:1 mail ada -> 1")
    table.sql("ALTER TABLE people ADD phone text")
    script(client, "MULTI -> OK \n HSET m:1 phone 1 -> QUEUED \n EXEC -> [1]")
    node.await_sent()
    node.tune("write-delay 1h")
    script(client, "HSET m:1 city Paris name Grace -> 0 \n HSET m:2 name Kurt -> 0")
    table.sql("ALTER TABLE people DROP city")
    node.tune("write-delay 1ms")
    node.await_sent()
    assert table.sql("SELECT name, mail, phone FROM people ORDER BY id") == ["Grace|ada|1", "Kurt||"]
    client.expect("HSET m:1 city Rome", "ERR the table of this map has no column*")


@smoke.on("sqlite")
@long.on("postgres")
@not_under_tsan.on("mysql")
@with_each("sqlite", "postgres", "mysql")
def test_column_lists(fixture: StoreFixture, table: AnyTable) -> None:
    """a key of two columns, and a hash of chosen ones"""
    table.sql("CREATE TABLE orders (tenant text, id integer, name text, cost integer, price integer, expires bigint,"
              " PRIMARY KEY (tenant, id));"
              "INSERT INTO orders VALUES ('a', 1, 'Nut', 2, 3, NULL), ('b', 1, 'Bolt', 4, 5, NULL)")
    node, client = fixture.serve_maps(map_of(table.fields("orders", "(tenant,id),(name,price),expires"), THROUGH))
    late = in_hours(9)
    script(client, f"""
        HGETALL m:a:1 -> [name Nut price 3]
        HINCRBY m:a:1 price 4 -> 7
        HSET m:a:1 cost 0 -> ERR *no column 'cost'
        HSET m:a name x -> STORE *does not fit*
        HSET m:b:2 name Pin -> 1
        PEXPIREAT m:b:2 {late} -> 1
        DEL m:b:1 -> 0
        FLUSHALL -> OK
        MAP.LOAD m:* -> *""")
    assert table.sql("SELECT * FROM orders ORDER BY tenant") == ["a|1|Nut|2|7|", f"b|2|Pin|||{late}"]
    until("the map is filled", lambda: node.in_memory() == ["m:a:1", "m:b:2"])


@long
@with_each("sqlite")
def test_released_version(fixture: StoreFixture, table: AnyTable) -> None:
    """this server sends the entries in the log of --old-binary, which follows it as a replica and reads its log"""
    released = fixture.old_release()
    table.sql("INSERT INTO people VALUES (1, 'Ada', 'London', NULL)")
    maps = map_of(table.fields("people", "id,*,expires"), BEHIND)
    node = cast(StoreNode, fixture.server(maps, "--save", "", *DURABLE, program=released))
    for program, name in ((fixture.binary, "Grace"), (released, "Edith"), (fixture.binary, "Hedy")):
        node.delay_writes("m:0")
        node.ask("HSET", "m:1", "name", name)
        node.kill()
        node.program = program
        node.restart(node.kill).close()
        node.await_sent()
        assert table.sql(ROW) == [f"{name}|London|"]
    replica = cast(StoreNode,
                   fixture.server(maps, "--save", "", "--replicaof", HOST, node.port, program=released))
    replica.await_synced(node)
    node.delay_writes("m:0")
    assert node.ask("HDEL", "m:1", "city") == 1
    replica.await_synced(node)
    node.kill()
    replica.order("REPLICAOF", "NO", "ONE")
    replica.await_store(set_aside=1)
    assert replica.ask("MAP.STORE", "m:*", "RETRY") == 1
    replica.await_store(outbox_keys=0, rows_written=1)
    assert table.sql(ROW) == ["Hedy||"]
