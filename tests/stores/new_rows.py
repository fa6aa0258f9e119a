"""What a write takes from its table: the defaults of a new row, decimal columns, and maps that never insert."""
from tests.harness.fixtures.databases import AnyTable
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, follow, map_of, with_each
from tests.harness.marks import long
from tests.harness.requests import script

from .children import check_config

COMPUTED = "STORE the database computes the default of the column 'n'*"
NO_ROW = "STORE *has no row, and its map never inserts one*"
SELECT_USERS = "SELECT id, name, credits, role FROM users ORDER BY id"


def users(table: AnyTable) -> str:
    table.sql("""CREATE TABLE users (id integer PRIMARY KEY, name text, credits integer DEFAULT 100,
        role varchar(9) DEFAULT 'user'); INSERT INTO users VALUES (9, NULL, NULL, NULL)""")
    return table.fields("users", "id,*")


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_constant_defaults(fixture: StoreFixture, table: AnyTable) -> None:
    """writes build on the defaults of a row that is not inserted yet; a replica and the log have the same keys"""
    node, client = fixture.serve_maps(map_of(users(table), BEHIND), *DURABLE)
    replica = follow(fixture, node)
    replica.await_synced(node)
    node.delay_writes("m:0")
    script(client, """
        HSET m:1 name a -> 1
        HINCRBY m:1 credits -1 -> 99
        HDEL m:1 role -> 1
        HINCRBY m:2 credits -2 -> 98
        HSETNX m:3 role admin -> 1
        HSETNX m:3 credits 0 -> 0
        HINCRBYFLOAT m:4 credits -4 -> 96
        HINCRBY m:9 credits -9 -> -9""")
    hashes = "\n".join(f"HMGET m:{key} credits role -> [{fields}]" for key, fields in
                       {1: "99 None", 2: "98 user", 3: "100 admin", 4: "96 user", 9: "-9 None"}.items())
    replica.await_synced(node)
    script(fixture.connect(replica), hashes)
    script(node.restart(node.terminate), hashes)
    node.tune("write-delay 1ms")
    node.await_sent()
    assert table.sql(SELECT_USERS) == ["1|a|99|", "2||98|user", "3||100|admin", "4||96|user", "9||-9|"]


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_defaults_in_transactions(fixture: StoreFixture, table: AnyTable) -> None:
    """a write-through EXEC or script builds on the defaults of the row that it makes or replaces"""
    _, client = fixture.serve_maps(map_of(users(table), THROUGH))
    script(client, """
        MULTI -> OK
        HSET m:1 name a -> QUEUED
        HINCRBY m:1 credits -1 -> QUEUED
        HDEL m:1 role -> QUEUED
        DEL m:9 -> QUEUED
        HINCRBY m:9 credits -9 -> QUEUED
        EXEC -> [1 99 1 0 91]
        EVAL redis.call('HSET',KEYS[1],'name','b');return(redis.call('HINCRBY',KEYS[1],'credits',-2)) 1 m:2 -> 98""")
    assert table.sql(SELECT_USERS) == ["1|a|99|", "2|b|98|user", "9||91|user"]


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_computed_defaults(fixture: StoreFixture, table: AnyTable) -> None:
    """a write that builds on a computed default waits for the insert, which it hurries, or is refused"""
    table.sql("CREATE TABLE tickets (id integer PRIMARY KEY, name text, n integer DEFAULT (length(current_date) * 4))"
              if "postgres" not in table.source.split() else
              "CREATE SEQUENCE s START 40 CYCLE MINVALUE 40 MAXVALUE 80 INCREMENT 99;"
              "CREATE TABLE tickets (id integer PRIMARY KEY, name text, n integer DEFAULT nextval('s'))")
    node, client = fixture.serve_maps(map_of(table.fields("tickets", "id,*"), BEHIND))
    node.delay_writes("m:0")
    script(client, f"""
        HINCRBY m:1 n 1 -> {COMPUTED}
        HSET m:1 name a -> 1
        EVAL return(redis.call('HINCRBY',KEYS[1],'n',1)) 1 m:1 -> *{COMPUTED}
        HINCRBY m:1 n 1 -> 41
        HSET m:2 name b -> 1
        HSETNX m:2 n 0 -> 0
        HSET m:3 name c -> 1
        EVAL return(redis.call('HDEL',KEYS[1],'n')) 1 m:3 -> 0""")
    node.tune("write-delay 1ms")
    node.await_sent()
    assert table.sql("SELECT * FROM tickets ORDER BY id") == ["1|a|41", "2|b|40", "3|c|"]


@long.on("mysql")
@with_each("postgres", "mysql")
def test_decimal_increments(fixture: StoreFixture, table: AnyTable) -> None:
    """an increment of a numeric column is exact, and is rounded to its scale; a replica gets the same value"""
    any_scale = "numeric" if "postgres" in table.source.split() else "decimal(30,20)"
    table.sql(f"CREATE TABLE pay (id integer PRIMARY KEY, cents numeric(9,2), total {any_scale});"
              "INSERT INTO pay VALUES (1, 5200.00, 5200.00), (2, 0, 5200.00)")
    strings = map_of(table.fields("pay", "id,total"), THROUGH)[MAP]
    node, client = fixture.serve_maps(map_of(table.fields("pay", "id,*"), THROUGH) | {"s:*": strings})
    replica = follow(fixture, node)
    replica.await_synced(node)
    script(client, """
        HINCRBYFLOAT m:1 total 10.43 -> 5210.43
        HINCRBYFLOAT m:1 cents 10.435 -> 5210.44
        INCRBYFLOAT s:2 0.1 -> 5200.1""")
    assert table.sql("SELECT cents FROM pay WHERE total IN (5210.43, 5200.1) ORDER BY id") == ["5210.44", "0.00"]
    replica.await_synced(node)
    script(fixture.connect(replica), "HMGET m:1 total cents -> [5210.43 5210.44] \n GET s:2 -> 5200.1")


@with_each("sqlite")
def test_scripts_after_restart(fixture: StoreFixture, table: AnyTable) -> None:
    """after a start from the log, scripts write NULL fields and documents of keys that they have not declared"""
    table.put({"a": '{"n":1}', "wei": '{"n":1,"wei":123456789012345678901}'})
    documents = map_of(table.fields(), f"{THROUGH} value-type json")[MAP]
    node, client = fixture.serve_maps(map_of(users(table), THROUGH) | {"j:*": documents}, *DURABLE)
    table.sql("UPDATE users SET name = 'a'")
    client.expect("EXISTS m:9 j:a j:wei", "3")
    table.sql("UPDATE users SET role = 'admin'")
    script(node.restart(node.terminate), """
        EXISTS m:9 j:a -> 2
        EVAL return(redis.call('HINCRBY','m:9','credits',5)) 0 -> 5
        EVAL return(redis.call('HDEL','m:9','role')) 0 -> 0
        EVAL return(redis.call('JSON.NUMINCRBY','j:a','$.n',1)) 0 -> [2]
        EVAL return(redis.call('JSON.NUMINCRBY','j:wei','$.n',1)) 0 -> STORE *not stored*""")
    assert table.sql(SELECT_USERS) == ["9|a|5|"]
    assert table.rows() == {"a": '{"n":2}', "wei": '{"n":1,"wei":123456789012345678901}'}


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_never_inserts(fixture: StoreFixture, table: AnyTable) -> None:
    """with insert = false, no write makes a row, and a transaction that needs one does not run"""
    table.put({"a": "1"})
    strings = map_of(table.fields(), f"{THROUGH} insert no")[MAP]
    _, client = fixture.serve_maps(map_of(users(table), f"{THROUGH} insert no") | {"s:*": strings})
    script(client, f"""
        HINCRBY m:1 credits 1 -> {NO_ROW}
        HSET m:1 name a credits 1 role b -> {NO_ROW}
        HDEL m:1 name -> 0
        HINCRBY m:9 credits 1 -> 1
        MULTI -> OK
        HINCRBY m:9 credits -1 -> QUEUED
        HINCRBY m:1 credits 1 -> QUEUED
        EXEC -> *{NO_ROW}
        MULTI -> OK
        DEL m:9 -> QUEUED
        HSET m:9 name a -> QUEUED
        EXEC -> *{NO_ROW}
        EVAL return(redis.call('HSET',KEYS[1],'name','a')) 1 m:1 -> *{NO_ROW}
        SET s:a 2 -> OK
        SET s:b 2 -> STORE *no longer exists*
        INCR s:b -> {NO_ROW}
        SET s:b 2 XX -> None""")
    assert table.sql(SELECT_USERS) == ["9||1|"] and table.rows() == {"a": "2"}
    table.sql("DELETE FROM users")
    script(client, f"HSET m:9 name a credits 1 role b -> STORE *no longer exists* \n HINCRBY m:9 credits 1 -> {NO_ROW}")
    assert table.sql(SELECT_USERS) == []


def test_never_inserts_needs_sql(fixture: StoreFixture) -> None:
    """only generated SQL can promise that it inserts nothing"""
    for store in ("store unix:/none", "store sqlite store-address a.db table t save UPDATE"):
        assert "insert = false is only for" in check_config(fixture, f"{store} insert no")[1]
