"""The order of writes over several maps, WAS, KEEP and REORDER. Each scenario runs with each SQL database."""
from __future__ import annotations

import contextlib
import random
import sqlite3

from tests.harness import resp, until
from tests.harness.relay import Relay

from .changes import put, trigger
from .fixture import FUTURE_MS, MysqlFixture, PostgresFixture, SqlFixture, fails
from .many_maps import TABLES, A, B, C, connect

CHAIN = ("CREATE TABLE a (id integer PRIMARY KEY, p integer UNIQUE, n integer);" + "".join(
    f"CREATE TABLE {name} (id integer PRIMARY KEY, p integer, n integer,"
    f" FOREIGN KEY (p) REFERENCES {parent} (id) ON DELETE CASCADE);" for name, parent in zip("bc", "ab")))
ALL_ROWS = " UNION ALL ".join(f"SELECT '{name}', id, p, n FROM {name}" for name in "abc") + " ORDER BY 1, 2"


def was(key: object, field: str, *value: object) -> list[object]:
    return ["WAS", key, field, *value]


def test_order_over_maps(fixture: SqlFixture) -> None:
    """random transactions with cascades, repeated keys and conditions give the rows of plain SQL"""
    fixture.sql(CHAIN)
    client, choices = connect(fixture, "a", "b", "c", owner="ann"), random.Random(1)
    judge = fixture.endings.enter_context(contextlib.closing(sqlite3.connect(":memory:", isolation_level=None)))
    judge.executescript("PRAGMA foreign_keys = ON;" + CHAIN)
    for _ in range(60):
        requests: list[list[object]] = []
        judge.execute("BEGIN")
        is_valid = True
        while is_valid and choices.random() < 0.93:
            number, key, parent, value = (choices.randrange(limit) for limit in (3, 3, 3, 99))
            table = "abc"[number]
            old = judge.execute(f"SELECT n FROM {table} WHERE id = {key}").fetchone()
            words: list[list[object]] = [was(key, "n", *(old or ()))] if choices.random() < 0.4 else []
            if choices.random() < 0.2:
                statement, words = f"DELETE FROM {table} WHERE id = {key}", [["DEL", key]]
            else:
                statement = (f"INSERT INTO {table} VALUES ({key}, {parent}, {value})"
                             f" ON CONFLICT (id) DO UPDATE SET p = {parent}, n = {value}")
                words.append(put(key, choices.choice(["PATCH", "UPDATE" if old else "CREATE"]), p=parent, n=value))
            try:
                judge.execute(statement)
            except sqlite3.IntegrityError:
                if choices.random() < 0.9:
                    continue
                is_valid = False
            requests += [["USE", number], *words]
        judge.execute("COMMIT" if is_valid else "ROLLBACK")
        reply = client.batch(*requests)
        assert all(each in (0, 1) for each in reply) if is_valid else resp.is_error(reply, "ERR "), (reply, requests)
    assert fixture.sql(ALL_ROWS) == ["|".join(map(str, row)) for row in judge.execute(ALL_ROWS)]


def test_effects_of_triggers(fixture: SqlFixture) -> None:
    """a later write finds the row that a trigger has inserted, and the cell that it has changed"""
    fixture.sql(TABLES + "CREATE TABLE d (id integer PRIMARY KEY, n integer NOT NULL, m integer)")
    trigger(fixture, "adds", "AFTER INSERT ON a", "INSERT INTO d VALUES (NEW.id, 7, NULL)")
    trigger(fixture, "counts", "AFTER INSERT ON b", "UPDATE d SET n = n + 1")
    client = connect(fixture, "a", "b", "d", owner="ann")
    for key, write in enumerate((put(0, m=1), put(1, "UPDATE", m=1), put(2, removed=["m"]))):
        assert client.batch(A, put(key, n=0), C, write) == [1, 1]
    assert client.batch(B, put(1, n=0), C, was(1, "n", 7), put(1, n=8)) == [None, [b"n", b"8"]]
    assert client.batch(B, put(1, n=0), C, was(1, "n", 8), put(1, n=9)) == [1, 1]
    assert fixture.sql("SELECT * FROM d ORDER BY id") == ["0|8|1", "1|9|1", "2|8|"]


def test_conditions(fixture: SqlFixture) -> None:
    """WAS compares in any spelling; if it fails, nothing is stored and the reply has the present cells"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, n numeric(9, 2) CHECK (n < 500), doc json, ends bigint);"
                """INSERT INTO t VALUES (1, 10, '{"a": 1, "b": 2}', NULL), (2, 5, NULL, 5), (3, 3.25, NULL, NULL)""")
    client = fixture.start(columns="id, *, ends")
    assert client.batch(was(1, "n", "10.0"), was(1, "doc", '{"b":2.0,"a":1}'), put(1, "UPDATE", n=11)) == [1]
    cases: list[tuple[list[list[object]], list[object]]] = [
        ([was(3, "n", 4), was(3, "doc")], [b"n", b"3.25"]),
        ([was(3, "n"), was(3, "doc", "{}")], [b"n", b"3.25", b"doc", None])]
    for guards, failed in cases:
        assert client.batch(*guards, put(3, n=900)) == [failed]
        assert client.batch(put(1, n=0), *guards, put(3, n=900), put(4, n=1)) == [None, failed, None]
    assert client.batch(was(4, "n", 1), put(4, n=2)) == [[b"n", None]]
    assert client.batch(was(2, "n", 5), put(2, "CREATE", FUTURE_MS, n=6)) == [[b"n", None]]
    fails(client.batch(put(1, n=0), was(4, "n", 1), put(4, "UPDATE", n=2)), "ERR", "no longer exists")
    for wrong in ("PUT 2 PATCH KEEP 1 n 1", "DEL 1", "REORDER"):
        fails(client.batch(was(1, "n"), wrong.split()), "ERR", "must follow WAS")
    assert client.batch(was(2, "n"), put(2, "CREATE", FUTURE_MS, n=1), was(4, "n"), put(4, n=1)) == [1, 1]
    hot = [words for n in range(11, 267) for words in (was(1, "n", n), put(1, "UPDATE", n=n + 1))]
    assert client.batch(*hot) == [1] * 256
    strings = fixture.start(columns="id, n", load=f"SELECT id, n + 1 AS n FROM t WHERE id {fixture.keys_are_asked}")
    assert strings.batch(was(4, "", 2), ["PUT", 4, "PATCH", "KEEP", 1, "", 7]) == [1]
    assert [float(n) for n in fixture.sql("SELECT n FROM t ORDER BY id")] == [267, 1, 3.25, 7]


def test_expired_rows(fixture: SqlFixture) -> None:
    """only a whole value or a TTL renews an expired row"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, scope text, uses integer, ends bigint);"
                "INSERT INTO t VALUES (1, 'all', 3, 5), (2, 'all', 3, 5), (3, 'all', 3, 5), (4, 'all', 3, 5)")
    client = fixture.start(columns="id, *, ends")
    for count in (0, 2):  # a repeated key makes a pipeline
        others = [put(9, uses=1)] * count
        for expiry in ("KEEP", "NONE"):
            fails(client.batch(*others, put(1, "CREATE", expiry, uses=1)), "ERR", "has expired")
            fails(client.batch(*others, put(1, "UPDATE", expiry, uses=1)), "ERR", "no longer exists")
    assert client.batch(was(1, "uses", 3), put(1, "UPDATE", uses=4), put(2, "CREATE", FUTURE_MS, uses=1),
                        put(3, "REPLACE", uses=1), put(4, "UPDATE", FUTURE_MS, uses=4)) == [1] * 4
    assert fixture.sql("SELECT * FROM t ORDER BY id") == ["1|all|4|5", f"2||1|{FUTURE_MS}", "3||1|",
                                                          f"4|all|4|{FUTURE_MS}"]


def test_keep(fixture: SqlFixture) -> None:
    """a delete is refused only if it removes a kept row"""
    fixture.sql(CHAIN + "INSERT INTO a VALUES (1, 1, 0), (2, 2, 0); INSERT INTO b VALUES (1, 1, 0), (2, 2, 0);"
                "INSERT INTO c VALUES (1, 1, 0), (2, 2, 0)")
    client = connect(fixture, "a", "b", "c", owner="ann")
    keeps: list[list[object]] = [C, ["KEEP", 1], ["KEEP", "007"], *(["KEEP", key] for key in range(9, 2000))]
    for delete in ([A, ["DEL", 1]], [A, put(3, n=1), B, ["DEL", 1]]):
        fails(client.batch(*keeps, *delete), "ERR", "an earlier write of map 'c', which is set aside")
    assert client.batch(A, ["DEL", 2], *keeps) == [1]
    assert fixture.sql(ALL_ROWS) == ["a|1|1|0", "b|1|1|0", "c|1|1|0"]


def test_reorder(fixture: SqlFixture) -> None:
    """REORDER lets children come first and unique values move, and still refuses the whole transaction"""
    fixture.sql(CHAIN + "INSERT INTO a VALUES (1, 1, 0), (2, 2, 0), (3, 3, 0)")
    client = connect(fixture, "a", "b", "c", owner="ann")
    children = [C, put(1, p=5, n=1), was(1, "n", 1), put(1, n=2), B, put(5, p=5, n=0), A, put(5, p=9, n=0)]
    fails(client.batch(*children), "ERR")
    fails(client.batch(["REORDER"], *children, C, put(2, p=8)), "ERR")
    assert client.batch(["REORDER"], *children, was(1, "n", 1), put(1, n=2))[-1] == [b"n", b"0"]
    assert client.batch(["REORDER"], *children) == [1] * 4
    assert client.batch(["REORDER"], A, put(1, p=2), put(2, p=3), put(3, p=4)) == [1] * 3
    assert client.batch(["REORDER"], B, put(6, p=6), A, put(6, n=0), ["DEL", 6]) == [1] * 3
    assert fixture.sql(ALL_ROWS) == ["a|1|2|0", "a|2|3|0", "a|3|4|0", "a|5|9|0", "b|5|5|0", "c|1|5|2"]


def condition_waits(fixture: PostgresFixture | MysqlFixture) -> None:
    """a condition sees the update or the insert of a session that commits while it waits"""
    fixture.sql(TABLES + "INSERT INTO a VALUES (1, 10)")
    client = connect(fixture, "a", "b", owner="ann", timeout_ms=60_000)
    cases = [("INSERT INTO a VALUES (2, 0)", [was(2, "n"), put(2, n=9)]),
             ("INSERT INTO a VALUES (3, 0)", [B, put(1, n=1), A, was(3, "n"), put(3, n=9)]),
             ("UPDATE a SET n = 0 WHERE id = 1", [was(1, "n", 10), put(1, "UPDATE", n=9)])]
    for statement, writes in cases:
        with (fixture.server.psql(fixture.name) if isinstance(fixture, PostgresFixture) else
              fixture.server.session(fixture.name)) as other:
            assert other.stdin and other.stdout
            print(f"BEGIN; {statement}; SELECT 'held';", file=other.stdin, flush=True)
            assert other.stdout.readline() == "held\n"
            requests: list[list[object]] = [["MULTI", 60_000, 0], *writes, ["EXEC"]]
            client.send_requests(requests)
            if isinstance(fixture, PostgresFixture):  # MySQL gives up after a second, which this might miss
                until("it waits", fixture.waiting_sessions)
            print("COMMIT;", file=other.stdin, flush=True)
        assert [client.read() for _ in requests][-1][-1] == [b"n", b"0"]
    assert fixture.sql("SELECT n FROM a UNION ALL SELECT n FROM b") == ["0"] * 3


def round_trips(fixture: PostgresFixture) -> None:
    """writes that alternate between maps or repeat a key cost a few round trips in all"""
    fixture.sql(CHAIN + "INSERT INTO c VALUES (1, NULL, 0)")
    relay = fixture.endings.enter_context(contextlib.closing(Relay()))
    client = connect(fixture, "a", "b", "c", owner="ann",
                     address=f"{fixture.settings['address']} port={relay.listen(fixture.server.port)} sslmode=disable")
    orders = [words for n in range(100) for words in (
        A, put(n, "CREATE", n=0), B, put(n, "CREATE", p=n), ["DEL", n + 1], C, was(1, "n", n),
        put(1, "UPDATE", n=n + 1))]
    hot = [words for n in range(100, 356) for words in (was(1, "n", n), put(1, "UPDATE", n=n + 1))]
    sent = bytearray()
    for writes, most in ((orders, 5), (hot, 3)):
        sent.clear()
        with relay.watching(lambda pipe, data: sent.extend(data if pipe.is_from_caller else b"")):
            assert set(client.batch(*writes)) <= {0, 1}
        assert 0 < sent.count(b"S\0\0\0\4") <= most  # the message that ends a pipeline
