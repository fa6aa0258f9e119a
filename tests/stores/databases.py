"""What stands behind the map in a scenario: a table of a SQL database, or a store of the test's own.

Each has rows of a key, a text and an expiry, refuses the text `bad`, and can be slow or away.
"""
import contextlib
import dataclasses
import os
import re
import socket
import socketserver
import sqlite3
import threading
from collections.abc import Callable, Iterator
from typing import Any

from tests.harness import resp, until
from tests.harness.mysql import Mysql, in_mysql
from tests.harness.postgres import Postgres

BAD = "bad"
SCHEMA = f"""
CREATE TABLE texts (id text PRIMARY KEY, body text CHECK (body <> '{BAD}'), expires bigint);
CREATE TABLE people (id integer PRIMARY KEY, name text, city text, expires bigint);
CREATE TABLE pets (owner integer REFERENCES people (id) ON DELETE CASCADE);
"""
Words = list[bytes]


class Table:
    """The table `texts`. An expiry of -1 is none."""

    source = ""  # the fields of a map that name the database

    def sql(self, statements: str) -> list[str]:
        """The rows of the last statement. Their columns are joined by |, and NULL is empty."""
        raise NotImplementedError

    def fields(self, table: str = "texts", columns: str = "id,body,expires") -> str:
        return f"{self.source} table {table} columns {columns}"

    def put(self, rows: dict[str, Any], expiry: int = -1) -> None:
        values = ", ".join(f"('{key}', '{text}', nullif({expiry}, -1))" for key, text in rows.items())
        self.sql(f"INSERT INTO texts VALUES {values} "
                 "ON CONFLICT (id) DO UPDATE SET body = excluded.body, expires = excluded.expires")

    def rows(self) -> dict[str, str]:
        return dict(line.split("|", 1) for line in self.sql("SELECT id, body FROM texts"))

    def expiry(self, key: str) -> int:
        return int(self.sql(f"SELECT coalesce(expires, -1) FROM texts WHERE id = '{key}'")[0])


class SqliteTable(Table):
    def __init__(self, folder: str, endings: contextlib.ExitStack) -> None:
        self.path = os.path.join(folder, "app.db")
        self.source = f"store sqlite store-address {self.path}"
        self.connection = sqlite3.connect(self.path, timeout=60, isolation_level=None)
        endings.callback(self.connection.close)
        self.connection.executescript("PRAGMA synchronous = OFF;" + SCHEMA)

    def sql(self, statements: str) -> list[str]:
        rows = [self.connection.execute(each).fetchall() for each in statements.split(";")][-1]
        return ["|".join("" if column is None else str(column) for column in row) for row in rows]

    @contextlib.contextmanager
    def slow(self) -> Iterator[None]:
        self.sql("BEGIN EXCLUSIVE")
        yield
        self.sql("COMMIT")

    @contextlib.contextmanager
    def away(self) -> Iterator[None]:
        self.sql("ALTER TABLE texts RENAME TO hidden")
        yield
        self.sql("ALTER TABLE hidden RENAME TO texts")


class ServerTable(Table):
    server: Postgres | Mysql

    def fields_at(self, port: int) -> str:
        """As `fields()`, with another port."""
        return re.sub(rf"(?<=[=:]){self.server.port}\b", str(port), self.fields())

    @contextlib.contextmanager
    def slow(self) -> Iterator[None]:
        self.server.pause()
        yield
        self.server.resume()

    @contextlib.contextmanager
    def away(self) -> Iterator[None]:
        self.server.kill()
        yield
        self.server.start()


class PostgresTable(ServerTable):
    server: Postgres

    def __init__(self, _: str, endings: contextlib.ExitStack) -> None:
        self.server = endings.enter_context(Postgres())
        self.source = (f'store postgres store-address "{self.server.address()}" '
                       f"store-password-file {self.server.password_file}")
        self.sql(SCHEMA)

    def sql(self, statements: str) -> list[str]:
        return self.server.sql(statements)


class MysqlTable(ServerTable):
    server: Mysql

    def __init__(self, _: str, endings: contextlib.ExitStack) -> None:
        self.server = endings.enter_context(Mysql())
        self.source = (f"store mysql store-address {self.server.address()} "
                       f"store-password-file {self.server.password_file}")
        self.sql(SCHEMA)

    def sql(self, statements: str) -> list[str]:
        return self.server.sql(in_mysql(statements))


@dataclasses.dataclass
class Hold:
    """Requests with one of these names stop here."""

    names: tuple[bytes, ...]
    is_reached: bool = False
    end: threading.Event = dataclasses.field(default_factory=threading.Event)

    def wait(self) -> None:
        until(f"the store holds {self.names}", lambda: self.is_reached)


def bulk(text: str | None) -> bytes:
    return b"$-1\r\n" if text is None else b"$%d\r\n%s\r\n" % (len(data := text.encode()), data)


class Session(socketserver.StreamRequestHandler):
    server: "OwnStore"

    def handle(self) -> None:
        self.queue: list[Words] | None = None
        self.server.sockets.append(self.request)
        with contextlib.suppress(OSError):
            while not self.server.is_away:
                words = resp.read(self.rfile)
                self.server.requests.append(words)
                self.wfile.write(self.server.intercept(words) or self.answer(words))

    def answer(self, words: Words) -> bytes:
        """A read is held when it has seen the rows, and a batch before it changes them."""
        if words[0] == b"MULTI":
            self.queue = []
            return b"+OK\r\n"
        if self.queue is None:
            reply = self.server.read(words)
            self.server.pass_holds(words[0])
            return reply
        if words[0] != b"EXEC":
            self.queue.append(words)
            return b"+QUEUED\r\n"
        self.server.pass_holds(words[0])
        batch, self.queue = self.queue, None
        return self.server.write(batch)


class OwnStore(socketserver.ThreadingUnixStreamServer):
    """It runs in threads of the test. `intercept` may answer a request in its place, or raise OSError to hang up."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, folder: str, endings: contextlib.ExitStack) -> None:
        self.path = os.path.join(folder, "store.sock")
        super().__init__(self.path, Session)
        self.texts: dict[str, str] = {}
        self.expiries: dict[str, int] = {}
        self.requests: list[Words] = []
        self.batches: list[list[Words]] = []  # those that it has taken
        self.holds: list[Hold] = []
        self.sockets: list[socket.socket] = []
        self.is_away = False
        self.intercept: Callable[[Words], bytes | None] = lambda _: None
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        endings.callback(self.server_close)
        endings.callback(self.shutdown)

    def fields(self) -> str:
        return f"store unix:{self.path}"

    def put(self, rows: dict[str, Any], expiry: int = -1) -> None:
        self.texts |= {key: str(text) for key, text in rows.items()}
        self.expiries |= dict.fromkeys(rows, expiry)

    def rows(self) -> dict[str, str]:
        return dict(self.texts)

    def expiry(self, key: str) -> int:
        return self.expiries[key] if key in self.texts else -2

    def loaded(self) -> list[str]:
        """The keys of all questions so far."""
        return [key.decode() for words in list(self.requests) if words[0] == b"MGET" for key in words[1:]]

    def read(self, words: Words) -> bytes:
        match [word.decode() for word in words]:
            case ["PING"] | ["FENCE", _]:
                return b"+OK\r\n"
            case ["MGET", *keys]:
                return b"*%d\r\n" % len(keys) + b"".join(bulk(self.texts.get(key)) for key in keys)
            case ["PEXPIRETIME", key]:
                return b":%d\r\n" % self.expiry(key)
            case ["SCAN", cursor, "COUNT", count]:
                keys, end = sorted(self.texts), int(cursor) + int(count)
                return b"*2\r\n" + bulk(str(end if end < len(keys) else 0)) + resp.encode(keys[int(cursor):end])
        return b"-ERR unknown command\r\n"

    def write(self, batch: list[Words]) -> bytes:
        if any(words[2:3] == [BAD.encode()] for words in batch):
            return b"-ERR this value breaks a check\r\n"
        for words in batch:
            match [word.decode() for word in words]:
                case ["SET", key, text, *expiry]:
                    self.put({key: text}, int(expiry[1]) if expiry else -1)
                case ["PEXPIREAT", key, when]:
                    self.expiries[key] = int(when)
                case ["DEL", key]:
                    self.texts.pop(key, None)
        self.batches.append(batch)
        return b"*%d\r\n" % len(batch) + b":1\r\n" * len(batch)

    def pass_holds(self, name: bytes) -> None:
        for hold in list(self.holds):
            if name in hold.names:
                hold.is_reached = True
                hold.end.wait()

    @contextlib.contextmanager
    def holding(self, *names: str) -> Iterator[Hold]:
        self.holds.append(hold := Hold(tuple(map(str.encode, names))))
        yield hold
        hold.end.set()

    def slow(self) -> contextlib.AbstractContextManager[Hold]:
        return self.holding("MGET", "EXEC")

    @contextlib.contextmanager
    def away(self) -> Iterator[None]:
        """It ends its connections, and each new one."""
        self.is_away = True
        while self.sockets:
            with contextlib.suppress(OSError):
                self.sockets.pop().shutdown(socket.SHUT_RDWR)
        yield
        self.is_away = False


RemoteTable = PostgresTable | MysqlTable
AnyTable = SqliteTable | RemoteTable
Database = AnyTable | OwnStore
KINDS: dict[str, type[Database]] = {"own": OwnStore, "sqlite": SqliteTable, "postgres": PostgresTable,
                                    "mysql": MysqlTable}
