"""A database may skip a row without an error. Each scenario runs with PostgreSQL and SQLite."""
from .changes import put, trigger
from .fixture import FUTURE_MS, SqlFixture, fails


def skip(fixture: SqlFixture, event: str, condition: str, work: str = "INSERT INTO log VALUES (1)") -> None:
    """A trigger does this work in place of the statement."""
    name, when = f"skips_{event}", f"BEFORE {event} ON t"
    if fixture.kind == "sqlite":
        trigger(fixture, name, f"{when} WHEN {condition}", f"{work}; SELECT RAISE(IGNORE)")
    else:
        trigger(fixture, name, when, f"IF {condition} THEN {work}; RETURN NULL; END IF", "coalesce(NEW, OLD)")


def test_skipped_rows(fixture: SqlFixture) -> None:
    """a skipped write is refused, unless the row has its values in any spelling"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, n numeric(5, 2), doc json, ends bigint);"
                "CREATE TABLE log (x integer); INSERT INTO t VALUES (1, 1.5, '{}', NULL)")
    for event, row in (("INSERT", "NEW"), ("UPDATE", "OLD"), ("DELETE", "OLD")):
        skip(fixture, event, f"{row}.id < 5")
    client = fixture.start(columns="id, *, ends")
    for write in (put(1, n=2), put(1, "UPDATE", n=2), put(1, removed=["n"]), put(1, expiry=FUTURE_MS), put(2, n=2),
                  put(1, "REPLACE", n=1.5), ["PEXPIREAT", 1, 5], ["DEL", 1]):
        fails(client.batch(put(7, n=7), write), "ERR", "has skipped")
    assert client.batch(put(1, n="1.500", doc="{}"), put(1, "UPDATE", "NONE", n=1.5), ["DEL", 2],
                        ["PEXPIREAT", 3, 5], put(4, removed=["n"])) == [1, 1, 0, 0, 0]
    assert fixture.sql("SELECT id, ends FROM t") == ["1|"]
    fixture.sql("ALTER TABLE t ADD kind text DEFAULT 'usual'")
    assert client.call(*put(1, "REPLACE", n=1.5, doc="{}")) == 2


def test_skipped_defaults(fixture: SqlFixture) -> None:
    """a skipped replacement is refused if a cell lacks its default"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, name text, admin boolean DEFAULT false, n integer DEFAULT 1);"
                "CREATE TABLE log (x integer); INSERT INTO t VALUES (1, 'a', true, 1), (2, 'a', false, 2),"
                " (3, 'a', false, 1)")
    skip(fixture, "UPDATE", "NEW.name = OLD.name")
    client = fixture.start(columns="id, *")
    for key in (1, 2):
        fails(client.call(*put(key, "REPLACE", name="a")), "ERR", "has skipped")
    assert client.call(*put(3, "REPLACE", name="a")) == 2


def test_soft_delete(fixture: SqlFixture) -> None:
    """a trigger may mark a row in place of a delete, if loads no longer find it"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, body text, gone integer); INSERT INTO t VALUES (1, 'v', 0)")
    skip(fixture, "DELETE", "true", "UPDATE t SET gone = gone + 1 WHERE id = OLD.id")
    fails(fixture.start().call("DEL", 1), "ERR", "has skipped")
    client = fixture.start(load=f"SELECT * FROM t WHERE id {fixture.keys_are_asked} AND gone = 0")
    assert client.call("DEL", 1) == 0 and fixture.sql("SELECT * FROM t") == ["1|v|1"]
