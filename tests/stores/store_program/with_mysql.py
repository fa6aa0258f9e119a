"""What only the tables of MySQL and MariaDB have: their types, collations, errors and locks."""
from tests.harness import until
from tests.harness.mysql import IS_MARIADB, raise_sql, trigger_sql

from .changes import put, trigger
from .fixture import FUTURE_MS, MysqlFixture, fails
from .tables import STRINGS

UUID = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"


def test_key_types(fixture: MysqlFixture) -> None:
    """a key fits if its column gives it back"""
    cases = [("tinyint", "-128", "128"), ("mediumint unsigned", "16777215", "-1"), ("int(5) zerofill", "7", "00007"),
             ("bigint unsigned", str(2**64 - 1), str(2**64)), ("int AUTO_INCREMENT", "0", "x"),
             ("char(36)", UUID[:8], "a "), ("varchar(3)", "äö😀", "abc "), ("varchar(3) CHARSET latin1", "äöü", "abcd"),
             ("binary(4)", "a\0b\0", "a\0b"), ("varbinary(2)", "ä", "äa"), *[("uuid", UUID, UUID.upper())] * IS_MARIADB]
    for n, (kind, fit, unfit) in enumerate(cases):
        fixture.sql(f"CREATE TABLE t{n} (id {kind} PRIMARY KEY, body TEXT)")
        client = fixture.start(table=f"t{n}")
        assert client.call_all([["SET", fit, "old"], ["SET", fit, "v"], ["SET", fit, "v"]]) == [b"OK"] * 3, kind
        assert client.call("MGET", unfit, fit) == [None, b"v"], kind
        cursor, keys = client.call("SCAN", 0, "COUNT", 1)
        assert keys == [fit.encode()] and client.call("SCAN", cursor) == [b"0", []], kind
        fails(client.call("SET", unfit, "v"), "ERR", "does not fit")
    assert fixture.start(table="t3").call("DEL", 2**64 - 2) == 0
    fixture.sql("CREATE TABLE t (id set('b', 'a') PRIMARY KEY, body TEXT)")
    fixture.check(1, "the key column 'id' must hold")


def test_value_types(fixture: MysqlFixture) -> None:
    """values come back with all their digits, and those that do not fit are refused"""
    good = {"float": "1.2345678", "decimal(65,30)": "9" * 35 + "." + "1" * 30, "json": '{"a": "ä"}', "bit(8)": "\0",
            "datetime(6)": "2020-02-01 12:00:00.000001", "date": "2020-02-01", "time": "-800:00:01", "year": "2020",
            "enum('a','b')": "b", "set('a','b')": "a,b", "varchar(64)": "x" * 64, "int": "-5", "tinytext": "😀"}
    columns = ", ".join(f"c{n} {kind}" for n, kind in enumerate(good))
    fixture.sql(f'CREATE TABLE t (id int PRIMARY KEY, {columns}, "a`?" datetime DEFAULT now())')
    client = fixture.start(columns="id, *")
    client.ok("FENCE users")
    fields = {f"c{n}": value for n, value in enumerate(good.values())} | {"a`?": "2020-01-01 00:00:00"}
    assert client.call(*put(1, "PATCH", "KEEP", (), **fields)) == 1
    for name in fields:
        fails(client.call("PUT", 1, "PATCH", "KEEP", 1, name, "x" * 300), "ERR")
    assert (row := client.hash(1)) == {name.encode(): value.encode() for name, value in fields.items()}, row


def test_expiry_types(fixture: MysqlFixture) -> None:
    """the ends of each type of expiry"""
    fixture.sql(
        "CREATE TABLE t (id int PRIMARY KEY, body TEXT, a timestamp NULL, b datetime, c bigint unsigned, d int)")
    for column, latest in (("a", 2_147_483_647_000), ("b", 253_402_300_799_000), ("c", 2**63 - 1)):
        client = fixture.start(columns=f"id, body, {column}")
        client.ok(f"SET 1 v PXAT {latest if column == 'a' else 2**63 - 1}")
        assert client.call("PEXPIRETIME", 1) == latest
        assert client.call("PEXPIREAT", 1, -1) == 1 and client.call("GET", 1) is None
    fails(fixture.start(columns="id, body, a").call("SET", 1, "v", "PXAT", 2 * FUTURE_MS), "ERR", "1292")
    fixture.check(1, "must be a timestamp, or a bigint", columns="id, body, d")


def test_spellings(fixture: MysqlFixture) -> None:
    """a key never meets the row of another spelling, and one that the character set lacks fails no other"""
    for charset in ("utf8mb4", "utf8mb3", "latin1"):
        fixture.sql(f"CREATE TABLE {charset} (id varchar(9) PRIMARY KEY, body TEXT) COLLATE {charset}_general_ci;"
                    f"INSERT INTO {charset} VALUES ('Änn', 'hers'), ('?', 'mark')")
        client = fixture.start(table=charset)
        assert client.call("MGET", "änn", "Änn ", "😀", "Änn") == [None, None, None, b"hers"]
        for key in ("änn", "Änn "):
            fails(client.call("SET", key, "stolen"), "ERR", "Duplicate")
            assert client.call("DEL", key) == 0
        if charset != "utf8mb4":
            fails(client.call("SET", "😀", "v"), "ERR")
            fails(client.call("SET", "Änn", "😀"), "ERR")
        client.ok("SET Änn new")
        assert fixture.sql(f"SELECT * FROM {charset} ORDER BY body") == ["?|mark", "Änn|new"]
    fixture.check(1, "there is no column 'ID' among id, body", table="latin1", columns="ID, body")


def test_one_row_fails(fixture: MysqlFixture) -> None:
    """a second unique column, a trigger, a view's check and a row that cannot be read end no session"""
    fixture.sql("CREATE TABLE t (id int PRIMARY KEY, body text UNIQUE); INSERT INTO t VALUES (1, 'a'), (2, 'b');"
                "CREATE VIEW small AS SELECT * FROM t WHERE id < 9 WITH CHECK OPTION;"
                "CREATE VIEW v AS SELECT id, IF(exp(id * 500) > 0, body, NULL) AS body FROM t;"
                + trigger_sql("odd", "BEFORE INSERT ON t", raise_sql("NEW.body = 'odd'", "not so")))
    client = fixture.start()
    client.ok("FENCE users")
    fails(client.batch(["SET", 4, "d"], ["SET", 3, "a"]), "ERR", "Duplicate")
    fails(client.batch(["SET", 4, "d"], ["SET", 3, "odd"]), "FAILED", "not so")
    assert client.call("MGET", 1, 3, 4) == [b"a", None, None]
    fails(fixture.start(table="small", save="INSERT INTO small VALUES ($1, $2)").call("SET", 9, "v"), "FAILED", "CHECK")
    reader = fixture.start(table="v", read_only="yes")
    good, bad = reader.call("MGET", 1, 2)
    fails(bad, "ERR", "out of range")
    assert good == b"a" and not fixture.describe()
    assert (page := reader.call("SCAN", 0)) == [b"0", [b"1", b"2"]], page


def test_engines(fixture: MysqlFixture) -> None:
    """only InnoDB takes writes"""
    fixture.sql("CREATE TABLE t (id int PRIMARY KEY, body TEXT) ENGINE MyISAM")
    fixture.check(1, "needs InnoDB")
    fails(fixture.start().call("SET", 1, "v"), "TRYAGAIN", "needs InnoDB")
    fixture.check(0, read_only="yes")


def test_locked_rows(fixture: MysqlFixture) -> None:
    """only the writes of a locked row have to wait"""
    fixture.sql(STRINGS + "; INSERT INTO t VALUES ('a', 'old'), ('b', 'old')")
    client = fixture.start()
    client.ok("FENCE users")
    with fixture.holding("UPDATE t SET body = 'theirs' WHERE id = 'a'; INSERT INTO t VALUES ('new', 'theirs')"):
        for write in (["SET", "a", "v"], ["DEL", "a"]):
            fails(client.batch(["SET", "lost", "v"], write), "LATER", "has locked the row")
        fails(client.batch(["SET", "lost", "v"], ["SET", "new", "v"]), "LATER", "1205")
        assert client.batch(["SET", "b", "v"], ["SET", "c", "v"]) == [b"OK"] * 2 and client.call("GET", "a") == b"old"
    client.ok("SET a v")
    assert fixture.sql("SELECT * FROM t ORDER BY id") == ["a|v", "b|v", "c|v", "new|theirs"]


def test_row_comes_meanwhile(fixture: MysqlFixture) -> None:
    """a row that another session inserts during the batch is updated"""
    fixture.sql(STRINGS)
    trigger(fixture, "waits", "BEFORE INSERT ON t", "DO IF(NEW.body = 'ours', GET_LOCK(database(), 90), 0)")
    client = fixture.start(timeout_ms=90_000)
    with fixture.holding("DO GET_LOCK(database(), 0)"):
        client.send_batch(["SET", "k", "ours"])
        until("the INSERT waits", lambda: fixture.sessions("state = 'User lock'"))
        fixture.sql("INSERT INTO t VALUES ('k', 'theirs')")
    assert client.read() == [b"OK"] and fixture.sql("SELECT * FROM t") == ["k|ours"]


def test_placeholders(fixture: MysqlFixture) -> None:
    """quotes, names and comments have no parameters, and a procedure may save"""
    fixture.sql(STRINGS + "; ALTER TABLE t ADD a$3 int;\nDELIMITER //\n"
                "CREATE PROCEDURE keep(k TEXT, v TEXT) BEGIN INSERT INTO t VALUES (k, upper(v), 0);"
                f" SELECT 1; SELECT 'a', 2; {raise_sql('v = k', 'not so')}; END//\n"
                "CREATE PROCEDURE hasty(k TEXT) COMMIT//")
    fixture.start(save=r"""INSERT INTO t (body, id, a$3) /* $3 ' */ VALUES (concat('$3?\'', "$4", $2, $2), # $5 '
                         $1, 1) -- $6""").ok("SET a $1")
    client = fixture.start(save="/* ours */ call keep($1, $2)", delete="CALL hasty($1)")
    client.ok("FENCE users", "SET b v")
    fails(client.call("SET", "same", "same"), "FAILED", "not so")
    client.ok("SET c w")
    assert fixture.sql("SELECT body FROM t ORDER BY id") == ["$3?'$4$1$1", "V", "W"]
    fails(client.call("DEL", "a"), "TRYAGAIN", "must not end the transaction")
    fixture.check(1, "must be called $1", delete="DELETE FROM t WHERE id = ?")
    fixture.check(1, "mysql has no setting follow", follow="yes")
    fixture.check(1, "requires follow = yes", load="none")
