"""Tables that do not fit, and large ones."""
from tests.harness import until
from tests.harness.fixtures.stores import MAP, StoreNode
from tests.harness.marks import long, needs
from tests.harness.needs import DIRECT_IO
from tests.harness.requests import fill

from . import events
from .fixture import COUNT, NOT_WHOLE, MirrorFixture, answered, check_equal
from .table import ROWS
from .trials import try_events

FIRST, LAST = 1001, 3000  # These large rows take 16 MB.
LARGE_BODY = "repeat(md5(n::text), 250)"
ROOM_BYTES = 6 << 20
OPEN_TRANSACTIONS = """SELECT query FROM pg_stat_activity WHERE backend_type = 'client backend'
                       AND pid <> pg_backend_pid() AND (xact_start IS NOT NULL OR backend_xmin IS NOT NULL)"""


def limit_memory(node: StoreNode) -> None:
    node.order("CONFIG", "SET", "maxmemory", int(node.info("memory")["used_memory"]) + ROOM_BYTES)


def overfill(fixture: MirrorFixture, node: StoreNode) -> None:
    """The map must say that it is full, refuse queries, and serve each row."""
    items, client = fixture.items, fixture.connect(node)
    items.insert(FIRST, LAST, LARGE_BODY)
    until("the map says why it is full", lambda: (facts := node.store())["mirror"] == "full" and facts["mirror-cause"])
    items.change(events.COMMITS)
    with fixture.reader() as reader:
        answered(reader.sync)
        client.ok("MULTI")
        client.expect(COUNT, "QUEUED")
        client.expect("EXEC", f"[{NOT_WHOLE}*]")
        check_equal("reads", reader.read(range(20, LAST + 1, 20)), items.prices("id % 20 = 0"))


def check_full_server(fixture: MirrorFixture, policy: str) -> None:
    items = fixture.create()
    node = fixture.mirror("", "--maxmemory-policy", policy)
    fixture.judge()
    limit_memory(node)
    overfill(fixture, node)
    items.sql(f"DELETE FROM items WHERE id >= {FIRST}")
    fixture.judge()
    overfill(fixture, node)
    node.order("CONFIG", "SET", "maxmemory", 0)
    fixture.judge()


def test_wide_rows_leave_room(fixture: MirrorFixture) -> None:
    """a mirror leaves room for other keys, also if one batch of its rows could fill the server"""
    items = fixture.create()
    node = fixture.mirror("", "--maxmemory-policy", "noeviction")
    fixture.judge()
    limit_memory(node)
    items.insert(FIRST, FIRST + 99, "repeat(md5(n::text), 3000)")
    until("the map is full", lambda: node.store()["mirror"] == "full")
    node.order("SET", "other", "value")
    assert int(node.info("memory")["used_memory"]) < int(node.info("memory")["maxmemory"])


def test_full_server(fixture: MirrorFixture) -> None:
    """under noeviction a mirror says that it is full, serves reads, and fills when rows go or the limit rises"""
    check_full_server(fixture, "noeviction")


@long
def test_full_cache(fixture: MirrorFixture) -> None:
    """the same under allkeys-lru"""
    check_full_server(fixture, "allkeys-lru")


@long
def test_max_size(fixture: MirrorFixture) -> None:
    """the same at max-size, in keys and in bytes"""
    items = fixture.create()
    node = fixture.mirror()
    for limit in ("1000", "4mb"):
        node.tune(f"max-size {limit}")
        overfill(fixture, node)
        assert node.stats(MAP)["keys"] < LAST - FIRST
        node.tune("max-size none")
        fixture.judge()
        items.sql(f"DELETE FROM items WHERE id >= {FIRST}")
        fixture.judge()


def test_flood(fixture: MirrorFixture) -> None:
    """a flood of other keys evicts no row, and new rows evict other keys"""
    items = fixture.create()
    node = fixture.mirror("", "--maxmemory-policy", "allkeys-lru")
    fixture.judge()
    limit_memory(node)
    with items.locked():
        fill(fixture.connect(node), "other:", 3000, "x" * 4000)
        assert int(node.info("stats")["evicted_keys"]) > 0 and len(node.in_memory()) == ROWS
    items.insert(FIRST, FIRST + 100, LARGE_BODY)
    fixture.judge()


@long
@needs(DIRECT_IO)
def test_tier(fixture: MirrorFixture) -> None:
    """a table that exceeds maxmemory is whole with the tier"""
    items = fixture.create()
    node = fixture.mirror("tier yes", "--tier-dir", fixture.folder, "--tier-size", "128mb", "--tier-segment-size",
                          "256kb", "--hash-max-listpack-value", 10_000)
    fixture.judge()
    limit_memory(node)
    items.insert(FIRST, LAST, LARGE_BODY)
    fixture.judge()
    assert int(node.info("tier")["tier_cold_keys"]) > 0
    try_events(fixture, [events.commits, events.update_all, events.alter, events.clear])


@long
def test_large_table(fixture: MirrorFixture) -> None:
    """a scan holds no transaction open, and sees changes made meanwhile; an UPDATE of all rows ends whole"""
    def is_in_scan() -> bool:
        if (facts := node.store())["mirror"] == "whole":
            node.ask("MAP.CLEAR", MAP)
        return facts["mirror"] == "filling" and 0 < facts["mirror-scanned"] < rows // 2

    rows = 100_000  # Their keys exceed the queue of reported keys.
    items = fixture.create(rows=rows)
    node = fixture.mirror()
    until("the scan is under way", is_in_scan)
    with fixture.paused(node):
        until("no transaction is open", lambda: not items.sql(OPEN_TRANSACTIONS))
        items.sql("UPDATE items SET price = price + 1 WHERE id % 50 = 0; UPDATE items SET id = -id WHERE id % 70 = 0")
    with fixture.reader() as reader:
        answered(reader.sync)
        fixture.judge_totals(reader)
        events.update_all(fixture)
        answered(reader.sync)
        fixture.judge_totals(reader)
    node.await_store(mirror="whole", mirror_pending=0)
