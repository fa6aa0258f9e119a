"""A shop whose trigger books each order line, and whose audit table has a row for each run of a trigger.

The maps p:*, o:* and l:* have products, orders and lines. A line takes its quantity from the product's stock, gets the
product's price, and adds to the total of its order. So a write that is lost, repeated or late leaves a trace.
"""
from __future__ import annotations

import contextlib
import subprocess
from collections.abc import Iterator
from typing import Any, cast

from tests.harness import WAIT_SECONDS, Relay, Server, until
from tests.harness.failover_group import PATIENT_MS, Group
from tests.harness.fixtures.databases import AnyTable, MysqlTable, PostgresTable, ServerTable, SqliteTable
from tests.harness.fixtures.maps import Maps
from tests.harness.fixtures.stores import BEHIND, StoreFixture, StoreNode
from tests.harness.mysql import trigger_sql
from tests.harness.pgbouncer import PgBouncer
from tests.harness.relay import Link, Pipe
from tests.harness.requests import Request, fields_of, lines
from tests.harness.resp import is_error

NOTE = "shop-order"  # Each order has this text, by which the relay knows a transaction that writes one.
SCHEMA = """
CREATE TABLE p (id integer PRIMARY KEY, stock integer, price integer);
CREATE TABLE o (id integer PRIMARY KEY, state integer, total integer DEFAULT 0, note text);
CREATE TABLE l (id integer PRIMARY KEY, o integer, p integer, qty integer, price integer,
                FOREIGN KEY (o) REFERENCES o (id) ON DELETE CASCADE, FOREIGN KEY (p) REFERENCES p (id));
CREATE TABLE audit (what varchar(9), id integer, amount integer);
INSERT INTO p VALUES (1, 1000, 10), (2, 1000, 20), (3, 1000, 30)"""
PRICE = "(SELECT price FROM p WHERE id = NEW.p)"
BOOKING = ("UPDATE p SET stock = stock - NEW.qty WHERE id = NEW.p;"
           f"UPDATE o SET total = total + NEW.qty * {PRICE} WHERE id = NEW.o")
AUDITS = {"INSERT ON l": "'line', NEW.id, NEW.qty", "INSERT ON o": "'order', NEW.id, NEW.state",
          "UPDATE ON o": "'state', NEW.id, NEW.state", "UPDATE ON p": "'stock', NEW.id, NEW.stock - OLD.stock"}


def run_script(table: AnyTable, script: str, database: str = "") -> None:
    """Runs SQL as it is. `database` is another one on the table's server."""
    if isinstance(table, SqliteTable):
        table.connection.executescript(script)
    else:
        table.server.sql(script, *filter(None, [database]))


def schema_for(table: AnyTable) -> str:
    """SQLite cannot change NEW, so there the line's price stays NULL."""
    triggers = {f"AFTER {event}": f"INSERT INTO audit (what, id, amount) VALUES ({row})"
                for event, row in AUDITS.items()}
    if isinstance(table, PostgresTable):
        triggers["BEFORE INSERT ON l"] = f"NEW.price = {PRICE}; {BOOKING}"
        return SCHEMA + ";" + "".join(
            f"CREATE FUNCTION f{n}() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN {body}; RETURN NEW; END$$;"
            f"CREATE TRIGGER t{n} {when} FOR EACH ROW EXECUTE FUNCTION f{n}();"
            for n, (when, body) in enumerate(triggers.items()))
    if isinstance(table, MysqlTable):
        triggers["BEFORE INSERT ON l"] = f"SET NEW.price = {PRICE}; {BOOKING}"
        return SCHEMA + ";" + "".join(trigger_sql(f"t{n}", *each) for n, each in enumerate(triggers.items()))
    triggers["BEFORE INSERT ON l"] = BOOKING
    return SCHEMA + ";" + "".join(f"CREATE TRIGGER t{n} {when} BEGIN {body}; END;"
                                  for n, (when, body) in enumerate(triggers.items()))


def flags_of(maps: Maps) -> list[str]:
    return [word for name, fields in maps.items() for word in ("--map", f"{name} {fields}")]


def print_sql(fixture: StoreFixture, maps: Maps) -> subprocess.CompletedProcess[str]:
    return subprocess.run([fixture.binary, "--print-sql", *flags_of(maps)], cwd=fixture.folder, capture_output=True,
                          encoding="utf-8", check=False)


def order(number: int, more: str = "", quantity: int = 1) -> list[Request]:
    """A transaction with an order and its line of product 1, and then with the commands of `more`."""
    return lines(f"MULTI; HSET o:{number} state 0 total 0 note {NOTE}; HSET l:{number} o {number} p 1 qty {quantity};"
                 f"{more and more + ';'} EXEC")


class Shop:
    """A remote database is reached through a relay, and with `is_pooled` through PgBouncer."""

    def __init__(self, fixture: StoreFixture, table: AnyTable, mode: str = BEHIND, *, has_table: bool = True,
                 is_pooled: bool = False) -> None:
        self.fixture, self.table = fixture, table
        run_script(table, schema_for(table))
        source = table.source
        if isinstance(table, ServerTable):
            port = table.server.port
            if is_pooled:
                port = fixture.endings.enter_context(PgBouncer(cast(PostgresTable, table).server, "transaction")).port
            self.relay = fixture.endings.enter_context(contextlib.closing(Relay()))
            source = table.fields_at(self.relay.listen(port)).partition(" table ")[0]
        self.maps = {f"{name}:*": f"{source} table {name} strip-prefix yes store-timeout 60s {mode}" for name in "pol"}
        if has_table:
            self.create_writers_table()

    def create_writers_table(self) -> None:
        """An earlier release has no --print-sql. It then runs without the table."""
        run_script(self.table, print_sql(self.fixture, self.maps).stdout or "SELECT 1")

    # ---- servers

    def serve(self, *flags: object) -> StoreNode:
        node = self.fixture.serve_maps(self.maps, "--appendonly", "yes", *flags)[0]
        self.await_health(node)
        return node

    def form_group(self, timeout_ms: int = PATIENT_MS) -> Group:
        group = Group(self.fixture.binary, self.fixture.folder)
        group.servers, group.endings = self.fixture.servers, self.fixture.endings
        group.share_no_settings()  # A successor must not have the write-delay of `delay`.
        for member in group.prepare(3, flags_of(self.maps), timeout_ms=timeout_ms):
            member.start()
        self.await_health(group.await_whole())
        return group

    def stores(self, node: Server) -> list[dict[str, Any]]:
        with node.connect(WAIT_SECONDS) as client:
            return list(map(fields_of, client.call_all([("MAP.STORE", name) for name in self.maps])))

    def await_sent(self, node: Server) -> None:
        def is_sent() -> bool:
            stores = self.stores(node)
            assert not any(store["set-aside"] for store in stores), stores
            return not any(store["outbox-keys"] for store in stores)

        until("all outboxes are empty", is_sent)

    def await_health(self, node: Server) -> None:
        """Each map has sent a batch. No table has a row 0."""
        until("all maps take writes", lambda: not any(is_error(node.ask("DEL", f"{name}:0")) for name in "pol"))
        self.await_sent(node)

    def delay(self, node: Server, duration: str) -> None:
        for name in self.maps:
            node.order("MAP.SET", name, "write-delay", duration)

    # ---- the database

    def expect_orders(self, count: int, stock: int, quantity: int = 1) -> None:
        """Each order was inserted once, and has its line once."""
        found = [self.table.sql(query) for query in (
            f"SELECT count(*) FROM o WHERE total = {10 * quantity}", "SELECT stock FROM p WHERE id = 1",
            "SELECT what, count(*) FROM audit WHERE what <> 'stock' GROUP BY what ORDER BY what")]
        assert found == [[str(count)], [str(stock)], [f"{what}|{count}" for what in ("line", "order", "state")]], found

    @contextlib.contextmanager
    def at_commits(self, action: str, most: int = 1) -> Iterator[list[Link]]:
        """Disturbs the COMMIT of so many transactions with an order, and yields their links.

        The action is "lose request", "lose answer" or "hold answer". A held answer passes after the block.
        """
        def watch(pipe: Pipe, data: bytes) -> None:
            if pipe.is_from_caller and pipe.link in writing and b"COMMIT" in data and len(hit) < most:
                writing.remove(pipe.link)
                committing.add(pipe.link)
            elif pipe.is_from_caller and NOTE.encode() in data:
                writing.add(pipe.link)
            if pipe.link in committing and pipe.is_from_caller == (action == "lose request"):
                committing.remove(pipe.link)
                hit.append(pipe.link)
                if action != "hold answer":
                    self.relay.cut(lambda each: each is pipe)

        writing: set[Link] = set()
        committing: set[Link] = set()
        hit: list[Link] = []
        with self.relay.watching(watch), self.relay.holding(lambda pipe: not pipe.is_from_caller and pipe.link in hit):
            yield hit
