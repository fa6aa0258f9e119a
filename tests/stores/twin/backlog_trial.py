"""Each takeover of a shop (../shop.py) finds a backlog, and the successor adds to it before the database takes any.

One client sends the writes, and the twin gets them in that order. So the audit tables must be equal row by row.
"""
from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from typing import NamedTuple, cast

from tests.harness import WAIT_SECONDS, until
from tests.harness.failover_group import PATIENT_MS, Group
from tests.harness.fixtures.databases import MysqlTable
from tests.harness.requests import lines, run
from tests.harness.resp import is_error

from ..shop import NOTE, Shop
from .shop_trial import ShopTrial

LOCKED = 3  # Each backlog begins with a write to this product. All other writes wait for it, since they run triggers.
WRITES_AROUND_TAKEOVER = 8  # so many come before a takeover, and as many after it
AUDIT_IN_ORDER = "SELECT what, id, amount FROM audit ORDER BY place"


class Write(NamedTuple):
    key: str
    command: str
    statement: str


class BacklogTrial(ShopTrial):
    node_timeout_ms = PATIENT_MS

    def __init__(self, shop: Shop, seed: int, in_group: bool) -> None:
        super().__init__(shop, seed, in_group)
        self.written: list[Write] = []
        serial = "integer AUTO_INCREMENT PRIMARY KEY" if isinstance(self.table, MysqlTable) else "serial"
        for session in (self.primary, self.twin):
            session.run(f"ALTER TABLE audit ADD place {serial}")

    # ---- the writes

    def set_price(self, product: int) -> Write:
        price = next(self.numbers)
        return Write(f"p:{product}", f"HSET p:{product} price {price}",
                     f"UPDATE p SET price = {price} WHERE id = {product}")

    def any_write(self) -> Write:
        number, product = next(self.numbers), self.dice.randint(1, 2)
        writes = [self.set_price(product),
                  Write(f"p:{product}", f"HINCRBY p:{product} stock {number}",
                        f"UPDATE p SET stock = stock + {number} WHERE id = {product}"),
                  Write(f"o:{number}", f"HSET o:{number} state 0 total 0 note {NOTE}",
                        f"INSERT INTO o VALUES ({number}, 0, 0, '{NOTE}')")]
        for (order,) in self.twin.run("SELECT id FROM o"):
            writes += [Write(f"l:{number}", f"HSET l:{number} o {order} p {product} qty 2",
                             f"INSERT INTO l (id, o, p, qty) VALUES ({number}, {order}, {product}, 2)"),
                       Write(f"o:{order}", f"HSET o:{order} state {number}",
                             f"UPDATE o SET state = {number} WHERE id = {order}")] * 2
            writes.append(Write(f"o:{order}", f"DEL o:{order}", f"DELETE FROM o WHERE id = {order}"))
        return self.dice.choice(writes)

    def pending_product(self) -> int:
        """A write to this product must not merge with its pending one, since others lie between them."""
        keys = {write.key for write in self.written} - {self.written[-1].key}
        return self.dice.choice([product for product in (1, 2, LOCKED) if f"p:{product}" in keys])

    def send(self, first: Write) -> None:
        """No two writes in a row have the same key, since a trigger may see only the second."""
        with self.node.connect(WAIT_SECONDS) as client:
            for count in range(WRITES_AROUND_TAKEOVER):
                write = self.any_write() if count else first
                while self.written and write.key == self.written[-1].key:
                    write = self.any_write()
                run(client, lines(write.command))
                self.twin.run(write.statement)
                self.written.append(write)

    @contextlib.contextmanager
    def locked_row(self) -> Iterator[None]:
        self.primary.run("BEGIN")
        self.primary.run(f"SELECT id FROM p WHERE id = {LOCKED} FOR UPDATE")
        yield
        self.primary.run("COMMIT")

    # ---- takeovers

    def restart(self) -> None:
        victim = self.group.kill_master() if self.group else self.node
        victim.kill()
        victim.start()

    def restart_after_compaction(self) -> None:
        def is_compacted() -> bool:
            info = self.node.info("persistence")
            return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"

        until("a compaction begins", lambda: not is_error(self.node.ask("BGREWRITEAOF")))
        until("the compaction has ended", is_compacted)
        self.restart()

    def failover_after_full_sync(self) -> None:
        group = cast(Group, self.group)
        successor = self.dice.choice(group.replicas())
        successor.empty()
        successor.start()
        group.order_failover(group.await_whole(), "TO", successor.host, successor.port)
        until("that member leads", lambda: group.agreed_master() is successor)

    def takeovers(self) -> list[Callable[[], None]]:
        return [self.restart, self.restart_after_compaction,
                *[self.failover, self.failover_after_full_sync] * bool(self.group)]

    # ---- the judge

    def play(self, event: Callable[[], None]) -> None:
        """With the short delay, the predecessor has tried to send the backlog. With the long one, it has not."""
        self.written = []
        self.shop.delay(self.node, self.dice.choice(["1ms", "1h", "1h"]))
        with self.locked_row():
            self.send(self.set_price(LOCKED))
            event()
            self.find_master()
            self.send(self.set_price(self.pending_product()))
            backlog = sum(store["outbox-keys"] for store in self.shop.stores(self.node))
            assert backlog == len({write.key for write in self.written}), f"only {backlog} keys are pending"
        self.shop.delay(self.node, "1ms")
        self.shop.await_sent(self.node)
        ours, twins = self.primary.run(AUDIT_IN_ORDER), self.twin.run(AUDIT_IN_ORDER)
        commands = "; ".join(write.command for write in self.written)
        assert ours == twins, f"the audits differ after {commands}:\nCobnut's:   {ours}\nthe twin's: {twins}"
        self.counts["audit rows"] += len(ours)
        self.compare_tables("pol")
