"""What the scenarios work with: a store's process, its clients, and a database of any kind."""
import contextlib
import os
import pathlib
import socket
import sqlite3
import subprocess
from collections.abc import Iterator, Sequence
from typing import Any

from tests.harness import WAIT_SECONDS, Client, Fixture, resp, until
from tests.harness.mysql import Mysql, in_mysql
from tests.harness.needs import library
from tests.harness.postgres import Postgres
from tests.harness.programs import spawn

FUTURE_MS = 4_102_444_800_123  # 2100-01-01 00:00:00.123 UTC
ODD_KEYS = [b"'; DROP TABLE t; --", b'"}', b"a,b", b"\\", b"NULL", b" ", b"$1", b"%s", b"../../x", b"/", b".", b"..",
            b"a?b#c&d", b"{key}", b"%2F", b"a\r\nb", "größe".encode()]
ALL_BYTES = bytes(range(256))


class StoreClient(Client):
    def __init__(self, path: str) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(WAIT_SECONDS)
        self.socket.connect(path)
        self.file = self.socket.makefile("rb")

    def send_batch(self, *requests: Sequence[object]) -> None:
        self.send_requests([["MULTI"], *requests])
        assert [self.read() for _ in range(len(requests) + 1)] == [b"OK"] + [b"QUEUED"] * len(requests)
        self.send_requests([["EXEC"]])

    def batch(self, *requests: Sequence[object]) -> Any:
        """The reply to EXEC."""
        self.send_batch(*requests)
        return self.read()

    def question(self, *keys: object) -> list[tuple[Any, Any]]:
        """The value and the expiry of each key, asked for as the server does."""
        values, *expiries = self.call_all([["MGET", *keys], *(["PEXPIRETIME", key] for key in keys)])
        assert isinstance(values, list), values
        return list(zip(values, expiries, strict=True))

    def hash(self, key: object) -> dict[bytes, bytes]:
        words = self.call("HGETALL", key)
        assert isinstance(words, list), words
        return dict(zip(words[::2], words[1::2]))


def fails(reply: object, code: str, cause: str = "") -> None:
    assert resp.is_error(reply, code + " ") and cause in str(reply), f"{reply!r}, and not {code} with {cause!r}"


def listens(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        if probe.connect_ex(path) != 0:
            return False
        probe.shutdown(socket.SHUT_WR)
        while probe.recv(100):  # afterwards the store counts it as a client no more
            pass
        return True


def flags_of(settings: dict[str, object]) -> list[str]:
    return [word for name, value in settings.items() for word in ("--" + name.replace("_", "-"), str(value))]


class ProgramFixture(Fixture):
    """`settings` hold for every store that the scenario starts, unless it names others."""

    kind = "http"
    old_binary = ""  # the server of an earlier release

    def __init__(self, binary: str, folder: str) -> None:
        super().__init__(binary, folder)
        self.program = os.path.join(os.path.dirname(binary), "cobnut-store")
        self.log = pathlib.Path(folder, "log")
        self.settings: dict[str, object] = {}
        self.processes: list[subprocess.Popen[bytes]] = []
        self.socket = ""  # of the last store

    def path(self, name: str) -> pathlib.Path:
        return pathlib.Path(self.folder, name)

    def launch(self, *words: str) -> StoreClient:
        self.socket = str(self.path(f"{len(self.processes)}.sock"))
        process = spawn([*words, "--listen", self.socket], str(self.log), self.folder)
        self.processes.append(process)
        self.endings.callback(process.wait)
        self.endings.callback(process.kill)
        until("the store listens", lambda: listens(self.socket) or process.poll() is not None)
        return self.client()

    def start(self, **settings: object) -> StoreClient:
        library(self.kind).require()
        return self.launch(self.program, self.kind, *flags_of(self.settings | settings))

    def client(self) -> StoreClient:
        return self.endings.enter_context(StoreClient(self.socket))

    def run(self, *words: str, stdin: bytes = b"") -> tuple[int, str]:
        run = subprocess.run([self.program, *words], input=stdin, capture_output=True, cwd=self.folder, check=False,
                             timeout=WAIT_SECONDS)
        return run.returncode, run.stderr.decode()

    def check(self, status: int, cause: str = "", **settings: object) -> str:
        """--check must exit with this status, and name the cause in one line. Warnings and a script may join it."""
        library(self.kind).require()
        got, told = self.run(self.kind, "--check", *flags_of(self.settings | settings))
        lines = [line for line in told.partition("-- Run this")[0].splitlines() if not line.startswith("-- warning: ")]
        assert got == status and cause in told and len(lines) == (status != 0), (got, told)
        return told

    def finish(self) -> None:
        assert all(process.poll() is None for process in self.processes), "a store has ended"

    def describe(self) -> str:
        return self.log.read_text(encoding="utf-8") if self.log.exists() else ""


class SqlFixture(ProgramFixture):
    bytes_type = ""
    keys_are_asked = ""  # follows the key column in a `load` of one's own
    schema = ""
    time_types = ("timestamp", "timestamptz")

    def __init__(self, binary: str, folder: str) -> None:
        super().__init__(binary, folder)
        self.settings = {"table": "t", "columns": "id, body"}

    def sql(self, statements: str) -> list[str]:
        """The rows of the last statement. Their columns are joined by |, and NULL is empty."""
        raise NotImplementedError


class SqliteFixture(SqlFixture):
    kind, bytes_type, keys_are_asked, schema = "sqlite", "blob", "= $1", "main"

    def __init__(self, binary: str, folder: str) -> None:
        super().__init__(binary, folder)
        library(self.kind).require()
        self.file = self.settings["address"] = self.path("app.db")

    def sql(self, statements: str) -> list[str]:
        earlier, _, last = statements.rpartition(";")
        with contextlib.closing(sqlite3.connect(self.file, isolation_level=None)) as database:
            database.executescript("PRAGMA synchronous = OFF;" + earlier)
            return ["|".join("" if cell is None else str(cell) for cell in row) for row in database.execute(last)]


class MysqlFixture(SqlFixture):
    """Each scenario has a database of its own. Its statements and its `save` are translated."""

    kind, bytes_type, keys_are_asked = "mysql", "blob", "= $1"
    time_types = ("datetime(3)", "datetime(6)")

    def __init__(self, shared: Mysql, binary: str, folder: str) -> None:
        super().__init__(binary, folder)
        self.name = self.schema = f"fixture_{os.getpid()}"
        self.use(shared)

    def use(self, server: Mysql) -> None:
        self.server = server
        server.sql(f"DROP DATABASE IF EXISTS {self.name}; CREATE DATABASE {self.name}")
        self.settings |= {"address": server.address(self.name), "password_file": server.password_file}

    def start(self, **settings: object) -> StoreClient:
        return super().start(**settings | {"save": in_mysql(str(settings.get("save", "")))})

    def sql(self, statements: str) -> list[str]:
        return self.server.sql(in_mysql(statements), self.name)

    def holding(self, statement: str) -> contextlib.AbstractContextManager[None]:
        return self.server.holding(statement, self.name)

    def sessions(self, condition: str = "true") -> list[str]:
        """The ids of the stores' sessions. In a trigger, a session may show another user."""
        return self.sql("SELECT id FROM information_schema.processlist"
                        f" WHERE db = database() AND host <> 'localhost' AND {condition}")


class PostgresFixture(SqlFixture):
    """Each scenario has a database of its own, in the server that all share."""

    kind, bytes_type, keys_are_asked, schema = "postgres", "bytea", "= ANY($1)", "public"

    def __init__(self, shared: Postgres, binary: str, folder: str) -> None:
        super().__init__(binary, folder)
        self.name = f"fixture_{os.getpid()}"
        self.use(shared)

    def use(self, server: Postgres, options: str = "") -> None:
        self.server = server
        server.sql(f"DROP DATABASE IF EXISTS {self.name}; CREATE DATABASE {self.name} {options}")
        self.settings |= {"address": server.address(self.name), "password_file": server.password_file}

    def sql(self, statements: str) -> list[str]:
        return self.server.sql(statements, self.name)

    @contextlib.contextmanager
    def holding(self, statement: str) -> Iterator[None]:
        """Another session keeps the locks of this statement during the block."""
        with self.server.psql(self.name) as session:
            assert session.stdin and session.stdout
            print(f"BEGIN; {statement}; SELECT 'held';", file=session.stdin, flush=True)
            assert session.stdout.readline() == "held\n"
            yield

    def waiting_sessions(self) -> int:
        return len(self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
                            " AND datname = current_database()"))
