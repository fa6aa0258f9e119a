"""Tables whose rows depend on each other, each with a map of its name: c cascades from b, and b from a."""
from __future__ import annotations

import contextlib
import itertools
from collections.abc import Iterator
from typing import Any

from tests.harness import Client, until
from tests.harness.fixtures.databases import BAD, AnyTable, MysqlTable, PostgresTable
from tests.harness.fixtures.maps import Maps
from tests.harness.fixtures.stores import BEHIND, StoreFixture, StoreNode
from tests.harness.requests import fields_of, lines, run
from tests.harness.resp import is_error
from tests.harness.sql_session import SqlSession

COLUMNS = f"id integer PRIMARY KEY, v text CHECK (v <> '{BAD}'), n integer CHECK (n >= 0)"
SCHEMA = f"""
CREATE TABLE a ({COLUMNS});
CREATE TABLE b ({COLUMNS}, p integer, pos integer UNIQUE, FOREIGN KEY (p) REFERENCES a (id) ON DELETE CASCADE);
CREATE TABLE c ({COLUMNS}, p integer, FOREIGN KEY (p) REFERENCES b (id) ON DELETE CASCADE)"""
ROWS = """
DELETE FROM c; DELETE FROM b; DELETE FROM a;
INSERT INTO a VALUES (1, 'old', 10), (2, 'old', 10);
INSERT INTO b VALUES (1, 'old', 10, 1, 1), (2, 'old', 10, 2, 2), (3, 'old', 10, 2, 3);
INSERT INTO c VALUES (1, 'old', 10, 1), (2, 'old', 10, 2)"""


def new_rows(number: int) -> list[str]:
    """The requests for a new row in each table, with the parent first."""
    return [f"HSET a:{number} v new", f"HSET b:{number} p {number}", f"HSET c:{number} p {number}"]


class Chain:
    """`node` is the server that the methods ask. Each map's name begins with `tag`."""

    node: StoreNode
    client: Client

    def __init__(self, fixture: StoreFixture, table: AnyTable, tag: str = "") -> None:
        self.fixture, self.table, self.tag = fixture, table, tag
        self.columns = dict.fromkeys("abc", "id,*") | {"texts": "id,body"}  # no other table is related to `texts`
        self.marks = itertools.count()
        table.sql(f"{SCHEMA};{ROWS}")

    def name(self, table: str) -> str:
        return f"{self.tag}{table}:*"

    def maps(self, mode: str = BEHIND, **modes: str) -> Maps:
        return {self.name(table): f"{self.table.fields(table, columns)} strip-prefix yes store-timeout 15s "
                                  f"{modes.get(table, mode)}" for table, columns in self.columns.items()}

    def serve(self, mode: str = BEHIND, *flags: object, **modes: str) -> Chain:
        self.use(self.fixture.serve_maps(self.maps(mode, **modes), *flags)[0])
        self.await_health()
        return self

    def use(self, node: StoreNode) -> None:
        self.node, self.client = node, self.fixture.connect(node)

    def await_health(self) -> None:
        """Each map has sent a first batch."""
        probes = [(command, f"{self.tag}{table}:0") for command in ("EXISTS", "DEL") for table in self.columns]
        until("all maps take writes", lambda: not any(map(is_error, self.client.call_all(probes))))
        self.await_sent()

    def reset(self) -> None:
        self.table.sql(ROWS)
        run(self.client, [("MAP.CLEAR", self.name(table)) for table in "abc"])

    def write(self, text: str) -> None:
        """Sends the requests of `HSET a:1 v x; DEL b:1` as one pipeline. None may fail."""
        run(self.client, [[name, *(self.tag + str(key) for key in words[:1]), *words[1:]]
                          for name, *words in lines(text)])

    def store(self, table: str) -> dict[str, Any]:
        return fields_of(self.client.call("MAP.STORE", self.name(table)))

    def total(self, figure: str) -> int:
        return sum(self.store(table)[figure] for table in self.columns)

    def await_sent(self, set_aside: int = 0) -> None:
        until("all writes are sent or set aside", lambda: all(
            store["outbox-keys"] == store["set-aside"] for store in map(self.store, self.columns)))
        assert self.total("set-aside") == set_aside, [self.store(table)["set-aside-keys"] for table in self.columns]

    def delay(self, duration: str, *tables: str) -> None:
        self.client.ok(*(f"MAP.SET {self.name(table)} write-delay {duration}" for table in tables))

    def hold(self, *tables: str) -> None:
        """These maps send nothing for an hour, unless something hurries them."""
        self.delay("1h", *tables or "abc")

    def let_writers_run(self) -> None:
        """Two writes of an unrelated map arrive, one after the other. What was due has had its turn by then."""
        for mark in itertools.islice(self.marks, 2):
            self.write(f"SET texts:mark {mark}")
            until("an unrelated write arrives", lambda: not self.store("texts")["outbox-keys"])

    def release(self, *tables: str) -> None:
        """Ends the delays in this order. The default has the children first."""
        for table in tables or "cba":
            self.delay("1ms", table)
            self.let_writers_run()

    def expect(self, query: str, *rows: str) -> None:
        found = self.table.sql(query)
        assert sorted(found) == sorted(rows), f"{query}: {found}, and not {list(rows)}"

    @contextlib.contextmanager
    def open_transaction(self, statement: str) -> Iterator[None]:
        """The application runs the statement, and commits after the block."""
        if isinstance(self.table, MysqlTable):
            with self.table.server.holding(statement):
                yield
        elif isinstance(self.table, PostgresTable):
            with contextlib.closing(SqlSession(self.table.server.address(), self.table.server.password)) as session:
                session.run(f"BEGIN; {statement}")
                yield
                session.run("COMMIT")
        else:
            self.table.sql(f"BEGIN IMMEDIATE; {statement}")
            yield
            self.table.sql("COMMIT")
