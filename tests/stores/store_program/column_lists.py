"""Keys of several columns, and hashes of chosen ones. Each scenario runs with each SQL database."""
import pathlib

from tests.harness import until
from tests.harness.marks import long
from tests.harness.mysql import Mysql

from .changes import put
from .fixture import ALL_BYTES, FUTURE_MS, ODD_KEYS, MysqlFixture, PostgresFixture, SqlFixture, StoreClient, fails

ORDERS = "CREATE TABLE t (id integer, body text, tenant text, ends bigint, PRIMARY KEY (tenant, id))"
BY_TENANT = "(tenant, id), body"
SIDE = 150  # tenants of a large table, and rows of each


def scan_all(client: StoreClient, count: int) -> list[bytes]:
    cursor, keys = client.call("SCAN", 0, "COUNT", count)
    while cursor != b"0":
        cursor, page = client.call("SCAN", cursor, "COUNT", count)
        keys += page
    return keys


def test_key_parts(fixture: SqlFixture) -> None:
    """loads, writes and deletes meet only the row that has all parts of the key"""
    fixture.sql(ORDERS + "; INSERT INTO t (tenant, id, body) VALUES ('a', 1, 'a1'), ('a', 2, 'a2'), ('b', 1, 'b1')")
    client = fixture.start(columns=BY_TENANT + ", ends")
    unfit = ["a", "", "a:", "a:01", "a:1:1", "1:a", b"\xff:1"]
    assert client.call("MGET", "a:2", "b:1", "b:2", "A:1", *unfit) == [b"a2", b"b1"] + [None] * (2 + len(unfit))
    for key in unfit:
        fails(client.call("SET", key, "v"), "ERR", "does not fit the column list ('tenant', 'id')")
    assert client.batch(["SET", "a:1", "new"], ["DEL", "b:2"], ["SET", "b:2", "b2"], ["DEL", "a:2"],
                        ["PEXPIREAT", "b:1", FUTURE_MS]) == [b"OK", 0, b"OK", 1, 1]
    assert fixture.sql("SELECT * FROM t ORDER BY tenant, id") == ["1|new|a|", f"1|b1|b|{FUTURE_MS}", "2|b2|b|"]
    keys = [b"%s:%d" % (tenant, number) for tenant in (b"", *ODD_KEYS) for number in range(7)]
    for mark in (b"inserted in groups ", b"updated "):
        assert client.batch(*(["SET", key, mark + key] for key in keys)) == [b"OK"] * len(keys)
        for count in (1, 2, 10, 11, 101, len(keys)):
            assert client.call("MGET", *keys[:count]) == [mark + key for key in keys[:count]]


def test_key_parts_scan(fixture: SqlFixture) -> None:
    """only the last part may have a colon, and pages get past the rows that have no key"""
    binary = "varbinary(300)" if fixture.kind == "mysql" else fixture.bytes_type
    fixture.sql(f"CREATE TABLE t (a text, b integer, c {binary}, body text, UNIQUE (a, b, c))")
    client = fixture.start(columns="(a, b, c), body")
    keys = [b"%s:%d:%s" % (a, b, c) for a in (b"x", b"y") for b in (-1, 2, 10) for c in (b"", ALL_BYTES, b"2:", b":")]
    assert client.batch(*(["SET", key, "v"] for key in keys)) == [b"OK"] * len(keys)
    fixture.sql("INSERT INTO t SELECT 'x:2', b, c, 'keyless' FROM t WHERE a = 'x';"
                "INSERT INTO t VALUES ('x', NULL, NULL, 'keyless')")
    assert client.call("MGET", *keys, "x:2:10:") == [b"v"] * len(keys) + [None]
    for count in (1, 5, 100):
        assert scan_all(client, count) == keys
    for position in (b"", b"78:", b"zz:31:"):
        fails(client.call("SCAN", "k" + position.hex()), "ERR", "invalid cursor")


def test_key_parts_check(fixture: SqlFixture) -> None:
    """--check judges the whole key"""
    fixture.sql(ORDERS + "; CREATE TABLE loose (tenant text, id integer, body text, x real, UNIQUE (tenant, id, body));"
                "INSERT INTO loose VALUES ('a', 1, '1', 0), ('a', 2, '2', 0), ('a', NULL, '', 0), ('a', NULL, '', 0)")
    fixture.settings["columns"] = BY_TENANT
    for prefix, status in (("", 0), ("acme", 0), ("acme:", 0), ("acme:7", 0), ("order:acme:", 1)):
        fixture.check(status, "set strip-prefix" * status, key_prefix=prefix)
    fixture.check(0, columns="(id, tenant), body")
    fixture.check(1, "set strip-prefix", columns="(id, tenant), body", key_prefix="order:")
    fixture.check(1, "there is no column 'shop'", columns="(tenant, shop), body")
    fixture.check(1, "no unique key", columns="tenant, body")
    fixture.check(1, "no unique key", table="loose")
    fixture.check(1, "the key column 'x' must hold", table="loose", columns="(id, x), body")
    fixture.check(0, table="loose", read_only="yes")
    fixture.sql("INSERT INTO loose VALUES ('a', 2, 'again', 0)")
    fixture.check(1, "several rows have 'a:2'", table="loose", read_only="yes")


def test_key_parts_own_sql(fixture: SqlFixture) -> None:
    """own SQL gets a parameter for each key column, and the fields in the order of their list"""
    fixture.sql(ORDERS)
    one_key = "id = $2 AND tenant = $1"
    all_keys = "(tenant, id) IN (SELECT * FROM unnest($1::text[], $2::bigint[]))"
    own = {"columns": "(tenant, id), (ends, body)",
           "load": f"SELECT * FROM t WHERE {all_keys if fixture.kind == 'postgres' else one_key}",
           "save": "INSERT INTO t VALUES ($2, $4, $1, $3)", "delete": f"DELETE FROM t WHERE {one_key}"}
    for table in ("t", ""):
        client = fixture.start(table=table, **own)
        assert client.batch(["DEL", "a:1"], ["HSET", "a:1", "body", "b", "ends", 7]) == [1, 2]
        assert client.call_all([["HGETALL", "b:1"], ["HGETALL", "a:1"]]) == [[], [b"body", b"b", b"ends", b"7"]]
        assert client.batch(["DEL", "a:2"], ["DEL", "a:1"]) == [0, 1]
    fixture.check(1, "has 1 parameters, and must have 2", columns=BY_TENANT, delete="DELETE FROM t WHERE id = $1")
    if fixture.kind == "postgres":
        fixture.check(1, "unnest", columns=BY_TENANT, load="SELECT * FROM t WHERE tenant = ANY($1) AND id = $2")


def share_read(fixture: SqlFixture) -> float:
    """What the database has read so far, in units of the table t."""
    if fixture.kind == "sqlite":
        read = pathlib.Path(f"/proc/{fixture.processes[-1].pid}/io").read_text(encoding="ascii").split()[1]
        return int(read) / fixture.path("app.db").stat().st_size
    counts = fixture.sql("SHOW GLOBAL STATUS LIKE 'Handler_read%'" if fixture.kind == "mysql" else
                         "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 't'")
    return sum(int(row.split("|")[-1]) for row in counts) / SIDE**2


@long.on("mysql")
def test_key_parts_use_index(fixture: SqlFixture) -> None:
    """no load, write or later page reads the whole table"""
    if isinstance(fixture, MysqlFixture):  # it counts for the whole server
        fixture.use(fixture.endings.enter_context(Mysql()))
    fixture.sql(f"{ORDERS}; CREATE TABLE n (n integer);"
                f"INSERT INTO n VALUES {', '.join(f'({n})' for n in range(SIDE))};"
                "INSERT INTO t SELECT b.n, 'v', 't' || a.n, NULL FROM n a, n b ORDER BY 3, 1")
    fixture.sql("ANALYZE TABLE t" if fixture.kind == "mysql" else "ANALYZE t")
    keys = [f"t{50 + n % 3}:{n}" for n in range(100)]
    late_cursor = "k" + (b"t98".hex() + ":5").encode().hex()
    with fixture.start(columns=BY_TENANT) as client:
        before = share_read(fixture)
        assert client.call("MGET", *keys) == [b"v"] * len(keys) and client.call("GET", keys[0]) == b"v"
        assert client.call("SCAN", late_cursor, "COUNT", 2)[1] == [b"t98:6", b"t98:7"]
        assert client.batch(*(["SET", key, "w"] for key in keys[1:]), ["DEL", keys[0]])[-1] == 1
    if fixture.kind == "postgres":
        until("the session has reported", lambda: fixture.sql("SELECT 1 FROM pg_stat_user_tables WHERE n_tup_del = 1"))
    assert 0 < (share := share_read(fixture) - before) < 0.25, share


def test_chosen_fields(fixture: SqlFixture) -> None:
    """columns outside of the chosen fields are neither read nor written, and need no grant"""
    fixture.sql("CREATE TABLE t (tenant integer, id integer, secret text DEFAULT 'new', price integer DEFAULT 5,"
                " name text, twice integer GENERATED ALWAYS AS (price * 2) STORED, ends bigint, UNIQUE (tenant, id));"
                "INSERT INTO t (tenant, id, secret, price, name) VALUES (1, 1, 'old', 3, 'Nut')")
    fixture.check(1, "'twice' is generated", columns="(tenant, id), (name, twice)")
    fixture.check(1, "there is no column 'nme'", columns="(tenant, id), (price, nme)")
    assert fixture.start(columns="id, (twice)", read_only="yes").hash(1) == {b"twice": b"6"}
    if isinstance(fixture, (PostgresFixture, MysqlFixture)):
        user, used = fixture.name, "(tenant, id, name, price, ends)"
        fixture.sql(f"CREATE USER {user} {'IDENTIFIED BY' if fixture.kind == 'mysql' else 'PASSWORD'}"
                    f" '{fixture.server.password}';"
                    f"GRANT SELECT {used}, INSERT {used}, UPDATE (name, price, ends), DELETE ON t TO {user}")
        fixture.settings["address"] = fixture.server.address(fixture.name, user)
        fixture.check(1, "denied", columns="(tenant, id), *")
    fixture.settings["columns"] = "(tenant, id), (name, price), ends"
    fixture.check(0)
    client = fixture.start()
    assert client.call("COLUMNS") == [b"name", b"price"] and client.hash("1:1") == {b"name": b"Nut", b"price": b"3"}
    fails(client.call(*put("1:1", secret="x")), "ERR", "no field 'secret'")
    assert client.batch(["DEL", "1:1"], ["HSET", "1:1"], ["PEXPIREAT", "1:1", 5000]) == [1, 0, 1]
    assert client.batch(put("1:1", "REPLACE", removed=["secret"], name="Bolt"), put("1:2", price=1)) == [2, 1]
    assert fixture.sql("SELECT secret, price, name, ends FROM t ORDER BY id") == ["old|5|Bolt|", "new|1||"]
    fixture.sql("ALTER TABLE t ADD more text DEFAULT 'x'; ALTER TABLE t DROP COLUMN secret")
    assert client.hash("1:2") == {b"price": b"1"} and client.call("DEL", "1:2") == 1 and scan_all(client, 1) == [b"1:1"]
    fixture.sql("ALTER TABLE t DROP COLUMN name")
    fails(client.call("HGETALL", "1:1"), "TRYAGAIN", "name")
