"""Steady orders meet stops, failovers, kills, power cuts, lost answers and restarts of the database (../shop.py).

Beside them an application restocks products, and ships or deletes the orders that it finds paid. Its statements commute
with the orders, so the twin gets them after each round. Then all tables must be equal, also the audit table.
"""
from __future__ import annotations

import contextlib
import itertools
import os
import random
import signal
import sqlite3
import threading
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple, cast

from tests.harness import WAIT_SECONDS, Client, Server, until
from tests.harness.backups.power_cut import cut_log
from tests.harness.failover_group import Group
from tests.harness.fixtures.databases import MysqlTable, PostgresTable, ServerTable, SqliteTable
from tests.harness.fixtures.stores import THROUGH, StoreNode
from tests.harness.mysql import DATABASE
from tests.harness.requests import Request, lines
from tests.harness.resp import is_error
from tests.harness.runner import Counts

from ..shop import NOTE, Shop, run_script, schema_for
from .sessions import MysqlSession, PostgresSession, SqliteSession

PAUSE_SECONDS = 0.008  # between two requests, and five times that between two statements of the application
ORDERS_AROUND_EVENT = 6  # so many are acknowledged before an event, and as many after it
TABLES = {"p": "1", "o": "1", "l": "1", "audit": "1, 2, 3"}  # with the columns by which they are sorted


class Sale(NamedTuple):
    requests: list[Request]
    statements: list[str]
    trace: str  # the condition of its row in the audit table
    is_acknowledged: bool = False


class ShopTrial:
    node_timeout_ms = 2500

    def __init__(self, shop: Shop, seed: int, in_group: bool) -> None:
        self.shop, self.table, self.dice = shop, shop.table, random.Random(seed)
        self.is_through = THROUGH in shop.maps["p:*"]
        self.numbers, self.counts = itertools.count(1), Counts()
        self.group: Group | None = shop.form_group(timeout_ms=self.node_timeout_ms) if in_group else None
        self.node: Server = self.group.master() if self.group else shop.serve()
        if isinstance(self.table, SqliteTable):
            self.twin_path = os.path.join(shop.fixture.folder, "twin.db")
            with contextlib.closing(sqlite3.connect(self.twin_path)) as twin:
                twin.executescript(schema_for(self.table))
        else:
            self.table.server.sql("CREATE DATABASE twin")
            run_script(self.table, schema_for(self.table), "twin")
        self.database_lock = threading.Lock()  # The application holds it for each statement.
        self.connect_sessions()
        self.sales: list[Sale] = []
        self.statements: list[str] = []  # those of the application
        self.may_lose_sales = False

    def connect_sessions(self) -> None:
        sessions: list[Any]
        if isinstance(self.table, PostgresTable):
            sessions = [PostgresSession(self.table.server, name) for name in ("postgres", "twin")]
        elif isinstance(self.table, MysqlTable):
            sessions = [MysqlSession(self.table.server, name) for name in (DATABASE, "twin")]
        else:
            sessions = [SqliteSession(path) for path in (self.table.path, self.twin_path)]
        self.primary, self.twin = (self.shop.fixture.endings.enter_context(contextlib.closing(session))
                                   for session in sessions)

    # ---- the load

    def new_sales(self, dice: random.Random, unpaid: int | None) -> tuple[int, list[Sale]]:
        """An order with its line. It may also pay an earlier one, set a price, and change the stock as the line does.

        Under write-through that increment would fail for the line's trigger, so there it is a request of its own.
        """
        number, product, quantity = next(self.numbers), dice.randint(1, 3), dice.randint(1, 2)
        steps = [(f"HSET o:{number} state 0 total 0 note {NOTE}", f"INSERT INTO o VALUES ({number}, 0, 0, '{NOTE}')")]
        if dice.random() < 0.3:
            price = dice.randint(1, 99)
            steps.append((f"HSET p:{product} price {price}", f"UPDATE p SET price = {price} WHERE id = {product}"))
        steps.append((f"HSET l:{number} o {number} p {product} qty {quantity}",
                      f"INSERT INTO l (id, o, p, qty) VALUES ({number}, {number}, {product}, {quantity})"))
        amount = 100 + number if self.is_through else dice.choice([-quantity, quantity])
        restock = (f"HINCRBY p:{product} stock {amount}", f"UPDATE p SET stock = stock + {amount} WHERE id = {product}")
        steps += [restock] * (not self.is_through)
        if unpaid:
            steps.append((f"HSET o:{unpaid} state 1", f"UPDATE o SET state = 1 WHERE id = {unpaid}"))
        commands, statements = zip(*steps)
        sales = [Sale(lines(f"MULTI; {'; '.join(commands)}; EXEC"), list(statements),
                      f"what = 'line' AND id = {number}")]
        if self.is_through:
            sales.append(Sale(lines(restock[0]), [restock[1]], f"what = 'stock' AND amount = {amount}"))
        return number, sales

    def sell(self, dice: random.Random, end: threading.Event) -> None:
        """After an error it tries the next server, and builds on nothing that it has sent before."""
        ports = itertools.cycle([member.port for member in self.group.members] if self.group else [self.node.port])
        while not end.wait(5 * PAUSE_SECONDS):
            with contextlib.suppress(OSError), Client(next(ports), timeout=WAIT_SECONDS) as client:
                unpaid = None
                while not end.wait(PAUSE_SECONDS):
                    unpaid, sales = self.new_sales(dice, unpaid)
                    for sale in sales:
                        self.sales.append(sale)
                        reply = client.call_all(sale.requests)[-1]
                        if any(map(is_error, reply if isinstance(reply, list) else [reply])):
                            raise ConnectionError(reply)
                        self.sales[-1] = sale._replace(is_acknowledged=True)

    def run_application(self, dice: random.Random, end: threading.Event) -> None:
        while not end.wait(5 * PAUSE_SECONDS):
            with self.database_lock:
                statements = [f"UPDATE p SET stock = stock + {dice.choice([-1, 1, 7])} WHERE id = {dice.randint(1, 3)}"]
                for (paid,) in self.primary.run("SELECT id FROM o WHERE state = 1 ORDER BY id DESC LIMIT 1"):
                    statements.append(dice.choice(["UPDATE o SET state = 2", "DELETE FROM o"]) + f" WHERE id = {paid}")
                for statement in statements:
                    try:
                        self.primary.run(statement)
                        self.statements.append(statement)
                    except AssertionError as error:
                        assert "eadlock" in str(error), error

    @contextlib.contextmanager
    def under_load(self) -> Iterator[None]:
        end = threading.Event()
        threads = [threading.Thread(target=work, args=(random.Random(self.dice.random()), end))
                   for work in (self.sell, self.run_application)]
        for thread in threads:
            thread.start()
        try:
            yield
            assert all(thread.is_alive() for thread in threads)
        finally:
            end.set()
            for thread in threads:
                thread.join()

    def await_orders(self) -> None:
        before = len(self.sales)
        until("orders are acknowledged",
              lambda: sum(sale.is_acknowledged for sale in self.sales[before:]) >= ORDERS_AROUND_EVENT)

    # ---- events

    def find_master(self) -> None:
        self.node = self.group.await_whole() if self.group else self.node

    def stop(self) -> None:
        self.node.stop()
        self.node.start()

    def failover(self) -> None:
        group, old = cast(Group, self.group), self.node
        group.order_failover(group.master())
        until("another member leads", lambda: group.agreed_master() not in (None, old))

    def kill(self, meanwhile: Callable[[Server], object] = lambda _: None) -> None:
        victim = self.group.kill_master() if self.group else self.node
        if not self.group:
            victim.kill()
        meanwhile(victim)
        if self.group and self.dice.random() < 0.5:  # Otherwise it may be back before another one is elected.
            self.group.master()
        victim.start()

    def power_cut(self) -> None:
        self.may_lose_sales = not self.group and not self.is_through
        self.kill(lambda victim: cut_log(victim.folder, self.dice))

    def kill_after_commit(self) -> None:
        with self.shop.at_commits("hold answer") as hit:
            until("a batch is committed", lambda: hit)
            if self.dice.random() < 0.5:
                self.kill()
            else:
                self.power_cut()

    def lost_answers(self) -> None:
        with self.shop.at_commits(self.dice.choice(["lose answer", "lose answer", "lose request"]), 2) as hit:
            until("two commits are disturbed", lambda: len(hit) >= 2)

    def restart_of_database(self) -> None:
        with self.database_lock:
            with cast(ServerTable, self.table).away():
                pass
            self.connect_sessions()

    def kill_of_driver(self) -> None:
        for pid in StoreNode.children(cast(StoreNode, self.node)):
            os.kill(pid, signal.SIGKILL)

    def planned_events(self) -> list[Callable[[], None]]:
        return [self.stop, *[self.failover] * bool(self.group)]

    def all_events(self) -> list[Callable[[], None]]:
        remote = [self.kill_after_commit, self.lost_answers, self.restart_of_database]
        return [*self.planned_events(), self.kill, self.power_cut, self.kill_of_driver,
                *remote * isinstance(self.table, ServerTable)]

    # ---- the judge

    def compare(self) -> None:
        self.twin.run("BEGIN")
        for sale in self.sales:
            is_stored = bool(self.primary.run(f"SELECT 1 FROM audit WHERE {sale.trace}"))
            assert is_stored or not sale.is_acknowledged or self.may_lose_sales, f"a write is lost: {sale.requests}"
            for statement in sale.statements * is_stored:
                self.twin.run(statement)
            self.counts["stored requests"] += is_stored
        for statement in [*self.statements, "COMMIT"]:
            self.twin.run(statement)
        self.compare_tables(TABLES)

    def compare_tables(self, tables: Iterable[str]) -> None:
        """Afterwards both databases have no orders and no audit."""
        for table in tables:
            query = f"SELECT * FROM {table} ORDER BY {TABLES[table]}"
            ours, twins = self.primary.run(query), self.twin.run(query)
            assert ours == twins, (f"the tables `{table}` differ. Only Cobnut's has {Counts(ours) - Counts(twins)}, "
                                   f"and only the twin's {Counts(twins) - Counts(ours)}")
        for session, table in itertools.product((self.primary, self.twin), ("o", "audit")):
            session.run(f"DELETE FROM {table}")

    def play(self, event: Callable[[], None]) -> None:
        self.sales, self.statements, self.may_lose_sales = [], [], False
        with self.under_load():
            self.await_orders()
            event()
            self.find_master()
            self.await_orders()
        self.shop.await_health(self.node)
        self.compare()

    def run(self, events: list[Callable[[], None]], count: int) -> Counts:
        laps = (event for _ in itertools.count() for event in self.dice.sample(events, len(events)))
        for number, event in enumerate(itertools.islice(laps, count)):
            try:
                self.play(event)
                assert not any(store["lost-commits"] for store in self.shop.stores(self.node))
            except AssertionError as error:
                raise AssertionError(f"event {number}, {event.__name__}: {error}") from error
            self.counts[event.__name__.replace("_", " ")] += 1
        return self.counts
