"""A write changes only what it names, and the schema may change. Each scenario runs with each SQL database."""
import random
from collections.abc import Sequence

from tests.harness.mysql import trigger_sql

from .fixture import FUTURE_MS, PostgresFixture, SqlFixture, fails

PEOPLE = ("CREATE TABLE t (id integer PRIMARY KEY, name text, city text DEFAULT 'Oslo', n integer DEFAULT (3 + 4),"
          " ends bigint)")


def put(key: object, scope: str = "PATCH", expiry: object = "KEEP", removed: Sequence[str] = (),
        **fields: object) -> list[object]:
    return ["PUT", key, scope, expiry, len(fields), *(word for pair in fields.items() for word in pair), *removed]


def trigger(fixture: SqlFixture, name: str, when: str, body: str, result: str = "NEW") -> None:
    """`when` is like "BEFORE INSERT ON t", and `body` is one statement. PostgreSQL's trigger returns `result`."""
    if fixture.kind == "sqlite":
        fixture.sql(f"CREATE TRIGGER {name} {when} BEGIN {body}; END; SELECT 1")
    elif fixture.kind == "mysql":
        fixture.sql(trigger_sql(name, when, body))
    else:
        fixture.sql(f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; RETURN {result};"
                    f" END $$; CREATE TRIGGER {name} {when} FOR EACH ROW EXECUTE FUNCTION {name}()")


def test_scopes(fixture: SqlFixture) -> None:
    """what PATCH, CREATE and REPLACE do with a row that lives, has expired or is absent"""
    fixture.sql(PEOPLE)
    client = fixture.start(columns="id, *, ends")
    live, expired, fresh = f"Ann|Rome|1|{FUTURE_MS}", "Ann|Rome|1|5", "Bo|Oslo|7|"
    for before, write, reply, after in [
            (live, put(1, name="Bo"), 1, f"Bo|Rome|1|{FUTURE_MS}"),
            (live, put(1, expiry="NONE", removed=["city", "gone"], n=2), 1, "Ann||2|"),
            (live, put(1, expiry=FUTURE_MS + 1), 1, f"Ann|Rome|1|{FUTURE_MS + 1}"),
            (live, put(1), 0, live),
            (live, put(1, "CREATE", name="Bo"), 2, f"Bo|Rome|1|{FUTURE_MS}"),
            (live, put(1, "REPLACE", "NONE", name="Bo"), 2, fresh),
            (live, put(1, "REPLACE", removed=["city", "n"], name="Bo"), 1, f"Bo|||{FUTURE_MS}"),
            (expired, put(1, name="Bo"), 1, "Bo|Rome|1|5"),
            (expired, put(1, "CREATE", FUTURE_MS, name="Bo"), 2, f"{fresh}{FUTURE_MS}"),
            (expired, put(1, "REPLACE", name="Bo"), 2, fresh),
            (None, put(1, name="Bo"), 2, fresh),
            (None, put(1, "CREATE", FUTURE_MS, removed=["city"], n=0), 1, f"||0|{FUTURE_MS}"),
            (None, put(1, expiry=FUTURE_MS, removed=["name"]), 0, None)]:
        cells = before and ", ".join(f"'{cell}'" for cell in before.split("|"))
        fixture.sql("DELETE FROM t" + (f"; INSERT INTO t VALUES (1, {cells})" if before else ""))
        assert client.call(*write) == reply, write
        assert fixture.sql("SELECT name, city, n, ends FROM t") == ([after] if after else []), write
    assert client.batch(put(1, n=1), ["DEL", 1], put(1, name="a"), put(1, city="b")) == [2, 1, 2, 1]
    assert fixture.sql("SELECT * FROM t") == ["1|a|b|7|"]
    fixture.sql("UPDATE t SET ends = 5")
    assert fixture.start(columns="id, (city, n), ends").call(*put(1, "CREATE", FUTURE_MS, n=1)) == 2
    assert fixture.sql("SELECT * FROM t") == [f"1|a|Oslo|1|{FUTURE_MS}"]


def test_scope_update(fixture: SqlFixture) -> None:
    """UPDATE patches a row, and refuses one that is missing or goes during the batch"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, n integer,"
                " parent integer REFERENCES t (id) ON DELETE CASCADE); INSERT INTO t VALUES (1, 0, NULL), (2, 0, 1)")
    client = fixture.start(columns="id, *")
    assert client.batch(put(2, "UPDATE", n=1), put(2, "UPDATE", n=1)) == [1, 1]
    for write in (put(3, "UPDATE", n=2), put(3, "UPDATE", removed=["n"]), put(2, "UPDATE", n=2)):
        fails(client.batch(["DEL", 1], write), "ERR", "no longer exists")
    assert fixture.sql("SELECT * FROM t ORDER BY id") == ["1|0|", "2|1|1"]


def test_other_columns(fixture: SqlFixture) -> None:
    """SET leaves the columns outside of the map alone, and runs only the triggers of what it does"""
    fixture.sql("CREATE TABLE t (id text PRIMARY KEY, body text, mail text NOT NULL, ends bigint);"
                "CREATE TABLE log (x text);"
                "CREATE TABLE u (id text PRIMARY KEY, body text, since text NOT NULL DEFAULT 'today');"
                "INSERT INTO t VALUES ('k', 'old', 'k@example', NULL)")
    trigger(fixture, "inserts", "BEFORE INSERT ON u", "INSERT INTO log VALUES ('insert ' || NEW.body)")
    trigger(fixture, "updates", "BEFORE UPDATE ON u", "INSERT INTO log VALUES ('update ' || NEW.body)")
    client = fixture.start(columns="id, body, ends")
    client.ok("SET k new")
    assert client.batch(put("k", expiry=FUTURE_MS), ["PUT", "k", "PATCH", "KEEP", 1, "", "newer"]) == [1, 1]
    fails(client.call("SET", "other", "v"), "ERR", "mail")
    assert fixture.sql("SELECT * FROM t") == [f"k|newer|k@example|{FUTURE_MS}"]
    fixture.start(table="u").ok("SET k 1", "SET k 2")
    assert fixture.sql("SELECT * FROM u") == ["k|2|today"] and fixture.sql("SELECT * FROM log") == ["insert 1",
                                                                                                    "update 2"]


def test_many_shapes(fixture: SqlFixture) -> None:
    """a batch with more sets of fields than a session keeps statements"""
    names = [f"c{bit}" for bit in range(9)]
    fixture.sql(f"CREATE TABLE t (id integer PRIMARY KEY, {', '.join(name + ' integer DEFAULT 0' for name in names)})")
    client = fixture.start(columns="id, *")
    for value, reply in ((2, 2), (1, 1)):
        writes = [put(key, "PATCH", "KEEP", (), **{name: value for bit, name in enumerate(names) if key >> bit & 1})
                  for key in range(1, 400)]
        assert client.batch(*writes) == [reply] * 399
    bits = " + ".join(f"{name} * {1 << bit}" for bit, name in enumerate(names))
    assert fixture.sql(f"SELECT count(*) FROM t WHERE id = {bits}") == ["399"]


def test_new_columns(fixture: SqlFixture) -> None:
    """each connection sees a changed table at its next request, and none fails"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, n integer, a text); INSERT INTO t VALUES (1, 1, 'a')")
    writer, loader, asker = fixture.start(columns="id, *"), fixture.client(), fixture.client()
    writer.ok("FENCE users")
    replace = ("CREATE TABLE u (z text, n bigint, id bigint PRIMARY KEY); INSERT INTO u VALUES ('z', 0, 1);"
               "DROP TABLE t; ALTER TABLE u RENAME TO t")
    for count, (change, others) in enumerate([
            ("SELECT 1", {b"a": b"a"}),
            ("ALTER TABLE t ADD mail text; UPDATE t SET mail = 'm'", {b"a": b"a", b"mail": b"m"}),
            ("ALTER TABLE t DROP COLUMN a", {b"mail": b"m"}),
            ("ALTER TABLE t RENAME COLUMN mail TO post", {b"post": b"m"}),
            (replace, {b"z": b"z"})]):
        fixture.sql(change)
        assert writer.call(*put(1, n=count)) == 1
        assert loader.hash(1) == others | {b"n": b"%d" % count}
        assert sorted(asker.call("COLUMNS")) == sorted([b"n", *others])
    assert writer.call(*put(2**40, n=2**40)) == 1 and loader.hash(2**40) == {b"n": b"%d" % 2**40}


def test_new_columns_own_sql(fixture: SqlFixture) -> None:
    """SQL of one's own goes on without a column that it does not know"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, a text)")
    saver = fixture.start(columns="id, *",
                          save="INSERT INTO t (id, a) VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET a = $2")
    loader = fixture.start(columns="id, *", load=f"SELECT id, a FROM t WHERE id {fixture.keys_are_asked}")
    for change, value in (("SELECT 1", b"x"), ("ALTER TABLE t ADD b text; UPDATE t SET b = 'b'", b"y")):
        fixture.sql(change)
        assert saver.batch(["DEL", 1], ["HSET", 1, "a", value]) == [1, 1] and loader.hash(1) == {b"a": value}
    assert fixture.sql("SELECT * FROM t") == ["1|y|b"]


def test_exact_values(fixture: SqlFixture) -> None:
    """a load has all digits of a number, and the write of a field leaves them in the others"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, x double precision, n integer)")
    if isinstance(fixture, PostgresFixture):
        fixture.sql(f"ALTER DATABASE {fixture.name} SET extra_float_digits = -3")
    client = fixture.start(columns="id, *")
    generator = random.Random(1)
    numbers = [1766831523.123456, 0.1 + 0.2, *(generator.random() * 10.0 ** power for power in range(-300, 300))]
    client.batch(*(put(key, x=repr(number)) for key, number in enumerate(numbers)))
    client.batch(*(put(key, n=1) for key in range(len(numbers))))
    assert [float(words[3]) for words in client.call_all([["HGETALL", key] for key in range(len(numbers))])] == numbers


def test_order(fixture: SqlFixture) -> None:
    """inserts, updates and deletes run in the order of the batch"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, parent integer REFERENCES t (id), seat integer UNIQUE);"
                "INSERT INTO t VALUES (50, NULL, 1)")
    client = fixture.start(columns="id, *")
    chain = [put(key, parent=key + 1) for key in range(49, 9, -1)]
    assert client.batch(*chain, put(50, seat=2), put(1, seat=1), put(10, parent=1), ["DEL", 11]) == [1] * 44
    assert client.batch(["DEL", 10], ["DEL", 1], put(2, seat=1), put(50, parent=2)) == [1] * 4


def test_row_goes_meanwhile(fixture: SqlFixture) -> None:
    """a row that is deleted after the batch has found it is inserted again"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, body integer REFERENCES t (id) ON DELETE CASCADE);"
                "INSERT INTO t VALUES (1, NULL), (2, 1), (3, 3)")
    assert fixture.start().batch(["DEL", 1], ["SET", 2, 3]) == [1, b"OK"]
    assert fixture.sql("SELECT * FROM t ORDER BY id") == ["2|3", "3|3"]


def test_idle_save(fixture: SqlFixture) -> None:
    """an own save that changes no row is refused, unless the row is right already or a trigger does the work"""
    fixture.sql("CREATE TABLE t (id text PRIMARY KEY, body text); CREATE VIEW v AS SELECT * FROM t;"
                "INSERT INTO t VALUES ('k', 'old')")
    client = fixture.start(save="UPDATE t SET body = $2 WHERE id = $1")
    fails(client.batch(["SET", "k", "lost"], ["SET", "absent", "v"]), "ERR", "changed no row for the key 'absent'")
    client = fixture.start(save="INSERT INTO t VALUES ($1, $2) ON CONFLICT DO NOTHING")
    client.ok("SET new v", "SET new v")
    fails(client.call("SET", "k", "lost"), "ERR", "changed no row")
    assert fixture.sql("SELECT * FROM t ORDER BY id") == ["k|old", "new|v"]
    if fixture.kind == "mysql":  # its views have no triggers
        return
    trigger(fixture, "instead", "INSTEAD OF INSERT ON v", "UPDATE t SET body = body || NEW.body WHERE id = NEW.id",
            "NULL")
    fixture.start(save="INSERT INTO v VALUES ($1, $2)").ok("SET k +1", "SET k +2")
    assert fixture.sql("SELECT body FROM t WHERE id = 'k'") == ["old+1+2"]


def test_check_rows(fixture: SqlFixture) -> None:
    """--check names the mistakes with which a store runs, but answers wrongly"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, body text, ends bigint);"
                "CREATE TABLE loose (id text, body text);"
                "CREATE VIEW sums AS SELECT id, max(body) AS body FROM loose GROUP BY id;"
                "INSERT INTO loose VALUES ('a', '1'), ('b', '2'), ('b', '3')")
    fixture.check(1, "all keys begin with 'user:'; set strip-prefix", key_prefix="user:")
    fixture.check(0, key_prefix="7")
    fixture.check(0, table="sums", read_only="yes", key_prefix="user:")
    fixture.check(1, "sums" if fixture.kind == "mysql" else "view", table="sums")
    fixture.check(1, "not unique: several rows have 'b'", table="loose", read_only="yes")
    fixture.check(1, "not unique", table="loose", save="INSERT INTO loose VALUES ($1, $2)")
    for time, status, unit in ((1_766_831_523, 1, "Unix seconds"), (2_461_000.5, 1, "Julian days"), (FUTURE_MS, 0, "")):
        fixture.sql(f"DELETE FROM t; INSERT INTO t VALUES (1, 'v', NULL), (2, 'v', {time})")
        fixture.check(status, unit, columns="id, body, ends")
    wrong, right = ("= ANY($1)", "'= $1'") if fixture.kind != "postgres" else ("= $1", "'= ANY($1)'")
    for table in ("t", "sums"):
        fixture.check(1, "write " + right, table=table, read_only="yes", load=f"SELECT * FROM {table} WHERE id {wrong}")


def test_malformed_requests(fixture: SqlFixture) -> None:
    """a PUT, FENCE or CLAIM with wrong arguments is refused, and so is the transaction around it"""
    fixture.sql(PEOPLE)
    client = fixture.start(columns="id, name")
    for line in ("PUT 1 PATCH KEEP", "PUT 1 WHOLE KEEP 0", "PUT 1 PATCH soon 0", "PUT 1 PATCH KEEP -1",
                 "PUT 1 PATCH KEEP 1 f", f"PUT 1 PATCH KEEP {2**63 - 1} f v", "PUT 1 PATCH KEEP 2 f v g w",
                 "PUT 1 PATCH KEEP 0 name", "CLAIM users", "FENCE users ann bob", "FENCE users " + "x" * 201):
        fails(client.call(*line.split()), "ERR", "wrong arguments")
        fails(client.batch(["SET", 2, "Bo"], line.split()), "ERR")
    assert fixture.sql("SELECT id FROM t") == []
