"""Slots migrate key by key. Here an error counts as a failure."""
import contextlib
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from tests.harness import HOST, until
from tests.harness.fixtures.stores import MAP, StoreNode
from tests.harness.resp import is_error
from tests.harness.runner import Counts
from tests.harness.slots import SLOTS, slot_of

from .ages import STEADY_SEARCH, steady_prices
from .clusters import add_master, aggregation, count_in, search, two_masters, two_mirrors
from .column_types import ask, sync
from .fixture import COUNT, MIRROR, MirrorFixture, by_row, check_equal
from .rules import await_whole
from .table import ROWS, STEADY

SPARE_ROWS = range(10 * ROWS, 10 * ROWS + 10 * SLOTS)  # The table lacks these.


def check_searches(fixture: MirrorFixture, *nodes: StoreNode) -> None:
    """The first answer after MAP.SYNC equals that of SQL."""
    wanted = fixture.items.prices()
    for node in nodes:
        sync(node)
        reply = node.ask("FT.SEARCH", "items", "*", "RETURN", 1, "price", "LIMIT", 0, 10_000)
        assert not is_error(reply), reply
        check_equal("FT.SEARCH", by_row(reply[1::2], [fields[1] for fields in reply[2::2]]), wanted)
        for query in (search, aggregation):
            assert not is_error(reply := node.ask(*query("*"))) and count_in(reply) == len(wanted), reply


def move_keys(source: StoreNode, target: StoreNode, slot: int, count: int = 100) -> None:
    keys = source.ask("CLUSTER", "GETKEYSINSLOT", slot, count)
    assert source.ask("MIGRATE", HOST, target.port, "", 0, 60_000, "KEYS", *keys) == b"OK"


class OpenSlot:
    """A slot of the second master, with several rows."""

    def __init__(self, fixture: MirrorFixture, fields: str = "") -> None:
        self.fixture = fixture
        self.target, self.source = two_mirrors(fixture, fields)
        self.number = max(slot_of(f"m:{row}") for row in range(1, STEADY + 1))
        self.spare = [row for row in SPARE_ROWS if slot_of(f"m:{row}") == self.number]
        self.rows: list[int] = []
        self.insert()
        self.insert()
        sync(self.source)

    def insert(self) -> None:
        self.rows.append(self.spare.pop())
        self.fixture.items.sql(f"INSERT INTO items (id, price) VALUES ({self.rows[-1]}, 1)")

    def check(self) -> None:
        """Searches are right, also after a row of the slot has come, one has gone, and all have changed."""
        check_searches(self.fixture, self.source, self.target)
        self.insert()
        self.spare.insert(0, self.rows.pop(0))
        self.fixture.items.sql(f"DELETE FROM items WHERE id = {self.spare[0]}; UPDATE items SET price = price + 1")
        check_searches(self.fixture, self.target, self.source)

    def begin_import(self) -> None:
        self.target.order("CLUSTER", "SETSLOT", self.number, "IMPORTING", self.source.id)

    def begin_export(self) -> None:
        self.source.order("CLUSTER", "SETSLOT", self.number, "MIGRATING", self.target.id)

    def ask_target(self, *words: object) -> object:
        client = self.fixture.connect(self.target)
        client.ok("ASKING")
        return client.call(*words)

    def price_of(self, key: str) -> object:
        """Reads as a cluster client does."""
        reply = self.source.ask("HGET", key, "price")
        return self.ask_target("HGET", key, "price") if is_error(reply, "ASK") else reply


def test_open_slot(fixture: MirrorFixture) -> None:
    """searches equal SQL at each step of a migration key by key, however long it stays there, and nothing is scanned"""
    slot = OpenSlot(fixture)
    source, target = slot.source, slot.target
    loads = target.store()["loads"]
    slot.begin_import()
    until("the target has the slot's rows", lambda: target.ask("CLUSTER", "COUNTKEYSINSLOT", slot.number) >= 3)
    assert target.store()["loads"] < loads + 10, target.store()
    slot.check()
    slot.begin_export()
    slot.check()
    move_keys(source, target, slot.number, 1)
    slot.check()
    assert source.ask("CLUSTER", "COUNTKEYSINSLOT", slot.number) == 0  # The changed rows have left.
    for node in (target, source):
        node.order("CLUSTER", "SETSLOT", slot.number, "NODE", target.id)
        slot.check()
    fixture.settle()
    fixture.judge()


def test_cancelled_migration(fixture: MirrorFixture) -> None:
    """searches equal SQL if only the source has opened the slot, and if it closes again after its keys have left"""
    slot = OpenSlot(fixture)
    source, target = slot.source, slot.target
    slot.begin_export()
    slot.check()
    slot.begin_import()
    move_keys(source, target, slot.number)
    for node in (source, target):
        node.order("CLUSTER", "SETSLOT", slot.number, "STABLE")
        slot.check()
    until("the target has no row of it", lambda: target.ask("CLUSTER", "COUNTKEYSINSLOT", slot.number) == 0)


def test_fixed_migration(fixture: MirrorFixture) -> None:
    """redis-cli --cluster fix closes a slot whose rows both masters have"""
    slot = OpenSlot(fixture)
    slot.begin_import()
    slot.check()
    fixture.cli("fix", slot.source.address)
    fixture.settle()
    slot.check()


def test_open_slot_beside_other_keys(fixture: MirrorFixture) -> None:
    """an index that also covers ordinary keys counts those of an open slot once, at either master"""
    slot = OpenSlot(fixture)
    source, target = slot.source, slot.target
    others = [f"other:{{m:{slot.rows[0]}}}:{number}" for number in range(2)]
    for key in others:
        assert source.ask("HSET", key, "price", 1) == 1
    source.order("FT.CREATE", "all", "SCHEMA", "price", "NUMERIC")
    count = ("FT.SEARCH", "all", "*", "LIMIT", 0, 0)
    wanted = [len(fixture.items.prices()) + len(others)]
    slot.begin_import()
    slot.begin_export()
    assert source.ask(*count) == wanted
    assert source.ask("MIGRATE", HOST, target.port, others[0], 0, 60_000) == b"OK"
    assert is_error(reply := source.ask(*count), f"TRYAGAIN two masters serve slot {slot.number}"), reply
    rows = [key for key in source.ask("CLUSTER", "GETKEYSINSLOT", slot.number, 100) if key.startswith(b"m:")]
    assert source.ask("MIGRATE", HOST, target.port, "", 0, 60_000, "KEYS", *rows) == b"OK"
    assert source.ask(*count) == target.ask(*count) == wanted


def check_write_at_target(slot: OpenSlot, key: str) -> None:
    """The table has the key's row. A client that was sent to the target writes there, and reads its write."""
    await_whole(slot.source)
    check_searches(slot.fixture, slot.source, slot.target)
    slot.target.order("MAP.SET", MAP, "write-delay", "1h")
    assert slot.ask_target("HSET", key, "price", 777) == 0
    assert (price := slot.price_of(key)) == b"777", price
    slot.target.order("MAP.SET", MAP, "write-delay", "1ms")
    slot.target.await_sent()
    slot.check()


def test_new_row_in_open_slot(fixture: MirrorFixture) -> None:
    """the source does not load a row that a client has inserted through the target, and goes on writing there"""
    slot = OpenSlot(fixture, "write behind")
    slot.begin_import()
    slot.begin_export()
    key = f"m:{slot.spare.pop()}"
    assert is_error(slot.source.ask("HSET", key, "price", 1), "ASK")
    assert slot.ask_target("HSET", key, "price", 1) == 1
    slot.target.await_sent()
    check_write_at_target(slot, key)


def test_restart_in_open_slot(fixture: MirrorFixture) -> None:
    """a source that restarts does not load the rows that have left, and that clients write at the target"""
    slot = OpenSlot(fixture, "write behind")
    slot.begin_import()
    slot.begin_export()
    move_keys(slot.source, slot.target, slot.number)
    slot.source.restart(slot.source.terminate).close()
    until("searches work", lambda: not is_error(slot.source.ask(*search("*"))))
    check_write_at_target(slot, f"m:{slot.rows[-1]}")


def test_new_master_of_map_that_writes(fixture: MirrorFixture) -> None:
    """it is whole before it has a slot, and then has the rows of its first slots"""
    one, other = two_mirrors(fixture, "write through")
    new = add_master(fixture, one, other)
    fixture.cli("reshard", one.address, "--cluster-from", one.id, "--cluster-to", new.id, "--cluster-slots", 100)
    fixture.settle()
    check_searches(fixture, one, other, new)
    assert new.ask("DBSIZE") > 0


def check_first_slot(fixture: MirrorFixture, kind: str, refresh: str = "") -> None:
    """No pass is due by itself, and no stream reports the new row."""
    items = fixture.create()
    items.sql(f"""CREATE TABLE unpublished (LIKE items INCLUDING ALL);
                  CREATE FUNCTION more() RETURNS SETOF items STABLE LANGUAGE sql AS 'TABLE unpublished';
                  CREATE {kind} offers AS TABLE items UNION ALL SELECT * FROM more()""")
    fields = f"{MIRROR} max-stale 1h" + " follow-tables items.id" * (kind == "VIEW")
    one, other = two_masters(fixture, items.fields.replace("table items", "table offers"), fields)
    fixture.prepare(one, other)
    new = add_master(fixture, one, other)
    row = next(row for row in SPARE_ROWS if slot_of(f"m:{row}") == 0)
    items.sql(f"INSERT INTO unpublished (id) VALUES ({row}); {refresh}")
    for node in (one, other, new):
        sync(node)
    assert ask(one, *COUNT.split()) == [ROWS + 1]
    fixture.cli("reshard", one.address, "--cluster-from", one.id, "--cluster-to", new.id, "--cluster-slots", 1)
    fixture.settle()
    assert (reply := ask(one, *COUNT.split())) == [ROWS + 1], reply


def test_first_slot_of_compared_view(fixture: MirrorFixture) -> None:
    """a commit from before MAP.SYNC stays in the results when its slot goes to a new master"""
    check_first_slot(fixture, "VIEW")


def test_first_slot_of_polled_view(fixture: MirrorFixture) -> None:
    """the same holds for a map without a change stream"""
    check_first_slot(fixture, "MATERIALIZED VIEW", "REFRESH MATERIALIZED VIEW offers")


@contextlib.contextmanager
def exact_searches(fixture: MirrorFixture, nodes: list[StoreNode], rows: int) -> Iterator[Counts]:
    """Prices rise meanwhile. Each answer has all rows once, with the prices from before its MAP.SYNC."""
    def work() -> None:
        while not end.is_set():
            client = clients[counts["rounds"] % len(clients)]
            fixture.items.sql(f"UPDATE items SET price = price + 1 WHERE id <= {STEADY}")
            prices = fixture.items.prices(f"id <= {STEADY}")
            client.ok("MAP.SYNC m:*")
            assert steady_prices(client.call(*STEADY_SEARCH)) == prices
            for query in (search, aggregation):
                assert not is_error(reply := client.call(*query("*"))) and count_in(reply) == rows, reply
            counts["rounds"] += 1

    clients, end, counts = [fixture.connect(node) for node in nodes], threading.Event(), Counts()
    with ThreadPoolExecutor(1) as pool:
        thread = pool.submit(work)
        try:
            yield counts
        finally:
            end.set()
    thread.result()
    assert counts["rounds"] > 0


def test_reshard(fixture: MirrorFixture) -> Counts:
    """no search fails or differs from SQL while redis-cli moves slots to a master without any, and back"""
    rows, slots = 5_000, 40
    one, other = two_masters(fixture, fixture.create(rows=rows).fields)
    fixture.prepare(one, other)
    new = add_master(fixture, one, other)
    assert ask(one, *COUNT.split()) == [rows]
    with exact_searches(fixture, [one, other], rows) as counts:
        for source, target in ((one, new), (new, other), (other, one)):
            fixture.cli("reshard", source.address, "--cluster-from", source.id, "--cluster-to", target.id,
                        "--cluster-slots", slots if source is one else slots // 2)
            fixture.settle()
    return counts
