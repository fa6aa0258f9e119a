"""What only SQLite has, and what is the same for all kinds: the command line, the socket and the protocol."""
import contextlib
import os
import socket
import sqlite3
import stat
import subprocess

from tests.harness import WAIT_SECONDS, resp

from .fixture import ALL_BYTES, SqliteFixture, StoreClient, fails, flags_of
from .tables import STRINGS


def test_files(fixture: SqliteFixture) -> None:
    """a file that is missing, no database, locked or replaced"""
    for name in ("app.db", ":memory:", "file:app.db?mode=rwc"):
        fixture.check(1, f"the SQLite file {name} does not exist", address=name)
    assert os.listdir(fixture.folder) == []
    client = fixture.start()
    fails(client.call("PING"), "TRYAGAIN", "does not exist")
    fixture.path("text").write_text("no database " * 100)
    fixture.check(1, "not a database", address="text")
    fixture.sql(STRINGS)
    client.ok("SET k v", "TIMEOUT 500")
    with contextlib.closing(sqlite3.connect(fixture.file)) as other:
        other.execute("BEGIN EXCLUSIVE")
        fails(client.call("SET", "k", "w"), "TRYAGAIN", "locked")
        fixture.check(2, "locked", timeout_ms=50)
    client.ok("TIMEOUT 10000")
    assert client.call("GET", "k") == b"v"
    fixture.file.unlink()
    fixture.sql(STRINGS + "; INSERT INTO t VALUES ('k', 'new file')")
    assert client.call("GET", "k") == b"new file"
    endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT $1 AS id, count(*) AS body FROM n"
    fails(fixture.start(load=endless, timeout_ms=50).call("GET", "k"), "LATER", "more than 50 ms")


def test_loose_columns(fixture: SqliteFixture) -> None:
    """columns without a type, and keys that ignore case"""
    fixture.sql("CREATE TABLE t (id PRIMARY KEY COLLATE NOCASE, body); INSERT INTO t VALUES (x'00', 1), ('n', 1.5)")
    client = fixture.start()
    assert client.batch(["SET", "a", "text"], ["SET", "b", ALL_BYTES]) == [b"OK"] * 2
    assert client.call("MGET", "A", "b", "n") == [None, ALL_BYTES, b"1.5"]
    fails(client.call("SET", "A", "v"), "ERR", "for another one")
    assert client.call("DEL", "A") == 0
    assert fixture.sql("SELECT body, typeof(body) FROM t WHERE id = 'a'") == ["text|text"]
    assert client.call("SCAN", 0, "COUNT", 4) == [b"0", [b"a", b"b", b"n"]]
    client.ok("FENCE users")
    assert fixture.sql("SELECT name FROM sqlite_master WHERE type = 'table'") == ["t"]
    fails(fixture.start(read_only="yes").call("FENCE", "users"), "ERR", "unknown command")


def test_started_by_server(fixture: SqliteFixture) -> None:
    """an inherited socket, settings from stdin, and the end of stdin"""
    fixture.sql(STRINGS)
    settings = resp.encode([word for pair in fixture.settings.items() for word in pair] + ["password-file", ""])
    assert fixture.run("sqlite", "--check", "--settings-from-stdin", stdin=settings) == (0, "")
    path = str(fixture.path("socket"))
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        listener.listen()
        listener.setblocking(False)
        words = [fixture.program, "sqlite", "--listen-fd", str(listener.fileno()), "--settings-from-stdin"]
        with subprocess.Popen(words, stdin=subprocess.PIPE, bufsize=0, pass_fds=[listener.fileno()]) as process:
            assert process.stdin
            process.stdin.write(settings[:9])
            with StoreClient(path) as client:
                process.stdin.write(settings[9:])
                client.ok("SET k v")
                process.stdin.close()
                assert process.wait(WAIT_SECONDS) == 0 and client.is_closed()


def test_command_line(fixture: SqliteFixture) -> None:
    """wrong settings end the program at once"""
    good = ["sqlite", *flags_of(fixture.settings)]
    assert "usage" in fixture.run()[1]
    for cause, words in [("postgres, mysql, sqlite or http", ["oracle", "--check"]), ("exactly one", good),
                         ("needs a value", [*good, "--listen"]), ("not a flag", [*good, "secret"]),
                         ("no setting password", [*good, "--check", "--password=secret"]),
                         ("listening socket", [*good, "--listen-fd", "0"]), ("107", [*good, "--listen", "x" * 200])]:
        status, told = fixture.run(*words)
        assert status == 1 and cause in told and "secret" not in told, (words, status, told)
    for stdin in (b"", b"address x\r\n", b"*2\r\n$1\r\na\r\n", b"*x\r\n", resp.encode(["address"])):
        assert fixture.run(*good, "--check", "--settings-from-stdin", stdin=stdin)[0] == 1
    for columns in ("(a, a)", "id,", "*, id", "id, body, *", "a, b, c, d", 'id, "body', 'id, "a"b', "id, id"):
        fixture.check(1, "columns ", columns=columns)
    fixture.check(1, "table must be", table="a.b.c")
    fixture.check(1, "table is missing", table="")
    fixture.check(1, "address is missing", address="")
    fixture.check(1, "sqlite has no setting password-file", password_file="x")
    fixture.check(1, "timeout-ms must be", timeout_ms=0)
    fixture.check(1, "require read-only = no", read_only="yes", save="x")


def test_socket(fixture: SqliteFixture) -> None:
    """the Unix socket: its mode, redis-cli, a second start, and the limit of clients"""
    fixture.sql(STRINGS)
    fixture.start().close()
    assert stat.S_IMODE(os.stat(fixture.socket).st_mode) == 0o600
    assert subprocess.check_output(["redis-cli", "-s", fixture.socket, "SET", "k", "v"]) == b"OK\n"
    for path in (fixture.socket, str(fixture.file)):
        assert "in use" in fixture.run("sqlite", *flags_of(fixture.settings), "--listen", path)[1]
    killed = fixture.processes.pop()
    killed.kill()
    killed.wait()
    clients = [fixture.start(), *(fixture.client() for _ in range(63))]  # on the socket that was left behind
    assert [client.call("GET", "k") for client in clients] == [b"v"] * 64
    fails(fixture.client().read(), "TRYAGAIN", "too many clients")
    clients[0].socket.shutdown(socket.SHUT_WR)
    assert clients[0].is_closed() and fixture.client().call("GET", "k") == b"v"


def test_wrong_requests(fixture: SqliteFixture) -> None:
    """each wrong request gets one error in its place, and a transaction with one writes nothing"""
    fixture.sql(STRINGS)
    client = fixture.start()
    for wrong in (["FLUSHALL"], ["a\r\nb"], ["GET"], ["GET", "a", "b"], ["MGET"], ["MGET", *range(1001)], ["SET", "k"],
                  ["SET", "k", "v", "EX", 1], ["SET", "k", "v", "PXAT", "x"], ["DEL"], ["DEL", "a", "b"], ["FENCE"],
                  ["PEXPIREAT", "k"], ["HGETALL", "k"], ["HSET", "k"], ["COLUMNS"], ["PING", "x"]):
        before, error, after = client.call_all([["GET", "k"], wrong, ["PEXPIRETIME", "k"]])
        assert (before, after) == (None, -2)
        fails(error, "ERR")
        fails(client.batch(["SET", "k", "v"], wrong), "ERR")
    fails(client.call("EXEC"), "ERR", "without MULTI")
    fails(client.batch(["MULTI"]), "ERR")
    assert client.call_all([["MULTI"], ["SET", "k", "v"], ["DISCARD"], ["get", "k"]]) == [b"OK", b"QUEUED", b"OK", None]
    client.ok("MULTI")
    for _ in range(31):
        client.call_all([["SET", "k", "v"]] * 1000)
    fails(client.call("EXEC"), "ERR", "at most 30000")
    client.socket.sendall(b"*1\r\n$99999999999\r\n")
    fails(client.read(), "ERR", "Protocol error")
    assert client.is_closed() and fixture.sql("SELECT * FROM t") == []
