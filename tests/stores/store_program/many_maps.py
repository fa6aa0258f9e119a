"""Several maps in one session: USE, CLOSE and their names. Each scenario runs with each SQL database."""
from __future__ import annotations

import os
import socket
import subprocess
from unittest import SkipTest

from tests.harness.programs import belong_to_parent_only

from .changes import put
from .fixture import MysqlFixture, PostgresFixture, SqlFixture, StoreClient, fails, flags_of
from .names import await_claim
from .real_postgres import use_pooler

TABLES = "".join(f"CREATE TABLE {name} (id integer PRIMARY KEY, n integer);" for name in "abc")
A, B, C = (["USE", number] for number in range(3))


def settings_of(fixture: SqlFixture, table: str, **more: object) -> list[str]:
    words = flags_of(fixture.settings | {"table": table, "columns": "id, *"} | more)
    return [word if index % 2 else word[2:] for index, word in enumerate(words)]


def connect(fixture: SqlFixture, *tables: str, owner: str = "", **more: object) -> StoreClient:
    """Starts a store for many maps. Its client has a map for each table, which is also the name that it takes."""
    fixture.socket = str(fixture.path(f"{len(fixture.processes)}.sock"))
    with socket.socket(socket.AF_UNIX) as listener, fixture.log.open("ab") as log:
        listener.bind(fixture.socket)
        listener.listen()
        process = fixture.endings.enter_context(subprocess.Popen(
            [fixture.program, fixture.kind, "--many-maps", "--listen-fd", str(listener.fileno())], stderr=log,
            stdin=subprocess.PIPE, pass_fds=[listener.fileno()], preexec_fn=belong_to_parent_only))
    fixture.processes.append(process)
    client = fixture.client()
    client.send_requests([[tables[0]], settings_of(fixture, tables[0], **more)])
    for number, table in enumerate(tables):
        if number > 0:
            assert client.call("USE", number, table, *settings_of(fixture, table, **more)) == b"OK"
        if owner:
            client.expect(f"CLAIM {table} {owner}", "FREE")
    client.ok("USE 0")
    return client


def pings(client: StoreClient, maps: int = 3) -> str:
    """The first word of each map's reply."""
    replies = []
    for number in range(maps):
        client.ok(f"USE {number}")
        replies.append(next(word for word in ("PONG", "TRYAGAIN", "FENCED", "LATER") if word in client.text("PING")))
    return " ".join(replies)


def test_use(fixture: SqlFixture) -> None:
    """one transaction writes to several maps, and no request reaches a map that the client has not chosen"""
    fixture.sql(TABLES)
    for owner in ("", "ann"):
        client = connect(fixture, "a", "b", owner=owner)
        assert client.batch(put(1, n=1), B, put(1, n=2), A, put(2, n=3), B) == [1, 1, 1]
        assert client.hash(1) == {b"n": b"2"}
        fails(client.batch(A, put(1, n=5), B, put("x", n=5)), "ERR", "does not fit")
        fails(client.batch(A, put(1, n=5), C, put(1, n=5)), "ERR", "no map 2")
        for words, code in ((["USE", "2", "c", "table"], "TRYAGAIN"), (["USE", "7"], "ERR"), (["USE", "x"], "ERR"),
                            (["USE", "2", "c", *settings_of(fixture, "c", address="elsewhere")], "TRYAGAIN")):
            client.ok("USE 0")
            fails(client.call(*words), code)
            fails(client.call(*put(1, n=5)), code)
        client.ok("USE 0", "CLOSE 0", "CLOSE 9", "TIMEOUT 20000")
        fails(client.call("HGETALL", 1), "ERR", "closed")
        fails(client.batch(), "ERR", "closed")
        assert client.call("USE", 0, "c", *settings_of(fixture, "c")) == b"OK"
        assert client.batch(put(1, n=4), B, put(2, n=4)) == [1, 1]
        assert fixture.sql("SELECT * FROM a ORDER BY id") == ["1|1", "2|3"]
    fails(fixture.start(table="a", columns="id, n").call("USE", 0), "ERR", "unknown command")


def check_names(fixture: SqlFixture) -> None:
    fixture.sql(TABLES)
    ann, bob = connect(fixture, "a", "b", "c", owner="ann"), connect(fixture, "a", "b", "c")
    for number, name in enumerate("abc"):
        bob.ok(f"USE {number}")
        fails(bob.call("CLAIM", name, "bob"), "FENCED")
    ann.ok("CLOSE 2")
    bob.expect("CLAIM c bob", "USED" if fixture.kind == "sqlite" else "FREE")
    bob.ok("USE 0")
    fails(bob.call("CLAIM", "a", "bob"), "FENCED")
    assert (pings(ann, 2), pings(bob)) == ("PONG PONG", "FENCED FENCED PONG")

    fixture.sql("ALTER TABLE b RENAME TO gone")
    fails(ann.batch(A, put(1, n=1), B, put(1, n=1)), "TRYAGAIN")
    fails(ann.call("CLAIM", "b", "ann"), "TRYAGAIN")
    assert pings(ann, 2) == "PONG TRYAGAIN" and ann.batch(A, put(2, n=2)) == [1]
    fixture.sql("ALTER TABLE gone RENAME TO b; ALTER TABLE b ADD m integer; ALTER TABLE a ADD m integer")
    ann.ok("USE 1")
    ann.expect("CLAIM b ann", "KEPT" if fixture.kind == "sqlite" else "FREE")
    fixture.sql("ALTER TABLE b ADD k integer")
    assert ann.batch(A, put(2, m=3), B, put(1, k=1)) == [1, 1]

    bob.ok("USE 1", "FENCE b bob")
    fails(ann.batch(B, put(1, n=9), A, put(2, n=9)), "FENCED")
    assert pings(ann, 2) == ("PONG FENCED" if fixture.kind == "sqlite" else "TRYAGAIN FENCED")
    ann.ok("USE 0")
    assert await_claim(ann, "a", "ann") and pings(ann, 2) == "PONG FENCED" and pings(bob) == "FENCED PONG PONG"
    assert fixture.sql("SELECT * FROM a") == ["2|2|3"]


def test_many_names(fixture: SqlFixture) -> None:
    """each map takes, loses and gives up its name by itself, also when its table is missing"""
    check_names(fixture)


def test_one_name_twice(fixture: SqlFixture) -> None:
    """two maps of one client fence each other"""
    fixture.sql(TABLES)
    client = connect(fixture, "a", "b", "c", owner="ann")
    client.ok("USE 1")
    fails(client.call("CLAIM", "a", "bob"), "FENCED")
    client.ok("FENCE a bob")
    assert pings(client) == "FENCED PONG PONG"
    client.ok("CLOSE 0")
    fails(connect(fixture, "a").call("CLAIM", "a", "eve"), "FENCED")


def test_old_program(fixture: SqlFixture) -> None:
    """the cobnut-store beside --old-binary and a session with several names fence each other"""
    if not fixture.old_binary:
        raise SkipTest("it needs --old-binary")
    fixture.sql(TABLES)
    new = connect(fixture, "a", "b", owner="ann")
    old = fixture.launch(os.path.join(os.path.dirname(fixture.old_binary), "cobnut-store"), fixture.kind,
                         *flags_of(fixture.settings | {"table": "b", "columns": "id, n"}))
    fails(old.call("CLAIM", "b", "bob"), "FENCED")
    old.ok("FENCE b bob", "SET 1 1")
    fails(new.batch(B, put(1, n=2), A, put(1, n=2)), "FENCED")
    assert await_claim(new, "a", "ann")
    new.ok("USE 1")
    fails(new.call("CLAIM", "b", "ann"), "FENCED")
    new.ok("FENCE b ann")
    fails(old.call("SET", 1, 3), "FENCED")
    assert pings(new, 2) == "PONG PONG" and fixture.sql("SELECT n FROM b") == ["1"]


def table_lock(fixture: PostgresFixture | MysqlFixture) -> None:
    """a locked table gets LATER, and all names stay"""
    fixture.sql(TABLES)
    client = connect(fixture, "a", "b", owner="ann", timeout_ms=600_000)
    assert client.call("USE", 2, "c", *settings_of(fixture, "c", timeout_ms=600_000)) == b"OK"
    with fixture.holding("LOCK TABLE b, c" if fixture.kind == "postgres" else "LOCK TABLES b WRITE, c WRITE"):
        fails(client.call("CLAIM", "c", "ann"), "LATER")
        client.ok("USE 1")
        for line in ("PING", "COLUMNS", "CATALOG", "CLAIM b ann"):
            fails(client.call(*line.split()), "LATER")
        fails(client.batch(A, put(1, n=1), B, put(1, n=1)), "LATER")
        assert client.batch(A, put(2, n=2)) == [1]
    assert fixture.sql("SELECT * FROM a UNION ALL SELECT * FROM b UNION ALL SELECT * FROM c") == ["2|2"]
    assert pings(client) == "PONG PONG TRYAGAIN"


def revoked_grant(fixture: PostgresFixture | MysqlFixture) -> None:
    """a revoked grant ends only the hold of its map, and the whole transaction is rolled back"""
    user, password = f"few_{fixture.name}", fixture.server.password
    login = f"PASSWORD '{password}'" if fixture.kind == "postgres" else f"IDENTIFIED BY '{password}'"
    fixture.sql(f"{TABLES} CREATE USER {user} {login};" + "".join(f"GRANT ALL ON {name} TO {user};" for name in "abc"))
    client = connect(fixture, "a", "b", "c", owner="ann", address=fixture.server.address(fixture.name, user))
    fixture.sql(f"REVOKE INSERT ON b FROM {user}")
    fails(client.batch(A, put(1, n=1), B, put(1, n=1), C, put(1, n=1)), "TRYAGAIN", "denied")
    assert pings(client) == "PONG TRYAGAIN PONG" and client.batch(A, put(2, n=2), C, put(2, n=2)) == [1, 1]
    assert fixture.sql("SELECT * FROM a") == ["2|2"]
    connect(fixture, "b", owner="bob")


def joined_names(fixture: PostgresFixture | MysqlFixture) -> None:
    """a second session joins several names, and ends when one of them is taken"""
    fixture.sql(TABLES)
    first, second = connect(fixture, "a", "b", owner="ann"), connect(fixture, "a", "b", "c")
    second.ok("JOIN a ann", "USE 1", "JOIN b ann", "USE 2")
    fails(second.call("JOIN", "c", "ann"), "TRYAGAIN", "no session")
    assert second.batch(A, put(1, n=1), B, put(1, n=1)) == [1, 1] and pings(first, 2) == "PONG PONG"
    connect(fixture, "b").ok("FENCE b bob")
    assert pings(second, 2) == "TRYAGAIN TRYAGAIN"


def pooled_names(fixture: PostgresFixture) -> None:
    """behind a transaction pooler, all names of a client stay in one session"""
    use_pooler(fixture, "transaction", "server_round_robin = 1", "default_pool_size = 3")
    check_names(fixture)
    assert fixture.sql("SELECT count(DISTINCT pid) FROM pg_locks WHERE locktype = 'advisory' AND database ="
                       " (SELECT oid FROM pg_database WHERE datname = current_database())") == ["2"]
