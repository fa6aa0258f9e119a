"""Writes that may be outdated wait for the operator, while clients go on writing their keys."""
from __future__ import annotations

from tests.harness import HOST, until
from tests.harness.fixtures.databases import AnyTable
from tests.harness.fixtures.stores import BEHIND, THROUGH, StoreFixture, StoreNode, follow, with_each
from tests.harness.marks import long, unsanitized
from tests.harness.preload import SYNCS_HANG, Disk, disk_switch
from tests.harness.requests import lines, run
from tests.harness.resp import is_error

from .shop import Shop, order, run_script

PRODUCTS = "SELECT stock, price FROM p WHERE id < 3 ORDER BY id"
FAR_MS = 4_000_000_000_000


def await_answers(shop: Shop, node: StoreNode) -> None:
    until("only dead letters are left", lambda: all(each["oldest-key"] is None for each in shop.stores(node)))


def promote_after(shop: Shop, writes: str, are_stored: bool = False) -> StoreNode:
    """Returns a former replica that has these writes as dead letters. It has not heard that they `are_stored`."""
    master = shop.serve()
    replica = follow(shop.fixture, master, "--appendonly", "yes")
    replica.flags = master.flags
    shop.delay(master, "1h")
    assert run(shop.fixture.connect(master), lines(f"{writes}; WAIT 1 0"))[-1] == 1
    if are_stored:
        replica.order("REPLICAOF", HOST, 0)
        shop.delay(master, "1ms")
        shop.await_sent(master)
    master.kill()
    replica.order("REPLICAOF", "NO", "ONE")
    await_answers(shop, replica)
    return replica


def await_rows(table: AnyTable, query: str, *rows: str) -> None:
    until(f"{query} gives {rows}", lambda: table.sql(query) == list(rows))


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_writes_spare_dead_letter(fixture: StoreFixture, table: AnyTable) -> None:
    """later writes of a key are stored, and its outdated write outlives them and a kill, until RETRY"""
    shop = Shop(fixture, table)
    node = promote_after(shop, "HINCRBY p:1 stock -1; HSET p:2 price 21")
    run(fixture.connect(node), lines("HINCRBY p:1 stock -1; HSET p:2 stock 7"))
    await_rows(table, PRODUCTS, "999|10", "7|20")
    shop.delay(node, "1h")
    node.ask("HINCRBY", "p:1", "stock", -1)
    assert shop.stores(node)[0]["set-aside"] == 2
    node.restart(node.kill)
    await_rows(table, PRODUCTS, "998|10", "7|20")
    assert node.ask("MAP.STORE", "p:*", "RETRY") == 2
    shop.await_sent(node)
    assert table.sql(PRODUCTS) == ["997|10", "7|21"]


@with_each("sqlite")
def test_stored_dead_letter(fixture: StoreFixture, table: AnyTable) -> None:
    """RETRY does not repeat an increment that the old master has stored, beside a stored or a pending later write"""
    shop = Shop(fixture, table)
    node = promote_after(shop, "HINCRBY p:1 stock 5; HINCRBY p:2 stock 5", are_stored=True)
    node.ask("HSET", "p:1", "price", 11)
    await_answers(shop, node)
    shop.delay(node, "1h")
    node.ask("HINCRBY", "p:2", "stock", 10)
    assert node.ask("MAP.STORE", "p:*", "RETRY") == 2
    shop.delay(node, "1ms")
    shop.await_sent(node)
    assert table.sql(PRODUCTS) == ["1005|11", "1015|20"]


@long.on("postgres")
@with_each("sqlite", "postgres")
def test_dead_letter_keeps_its_place(fixture: StoreFixture, table: AnyTable) -> None:
    """lines that were moved before their order was deleted survive RETRY, beside a stored or a pending later write"""
    shop = Shop(fixture, table)
    run_script(table, "INSERT INTO o (id) VALUES (1), (2); INSERT INTO l VALUES (1, 1, 1, 1, 0), (2, 1, 1, 1, 0)")
    node = promote_after(shop, "HSET l:1 o 2; HSET l:2 o 2; DEL o:1")
    node.ask("HSET", "l:1", "qty", 5)
    await_answers(shop, node)
    shop.delay(node, "1h")
    node.ask("HSET", "l:2", "qty", 6)
    assert run(fixture.connect(node), lines("MAP.STORE l:* RETRY; MAP.STORE o:* RETRY")) == [2, 1]
    shop.delay(node, "1ms")
    await_rows(table, "SELECT id FROM o", "2")
    assert table.sql("SELECT o, qty FROM l ORDER BY id") == ["2|5", "2|6"]


@with_each("sqlite")
def test_dead_letter_keeps_ttl(fixture: StoreFixture, table: AnyTable) -> None:
    """an outdated insert keeps its TTL if a later write makes the row, unless that sets the whole value"""
    run_script(table, "CREATE TABLE t (id integer PRIMARY KEY, value text, ends integer)")
    shop = Shop(fixture, table)
    shop.maps["t:*"] = shop.maps["p:*"].replace("table p", "table t columns id,value,ends")
    node = promote_after(shop, f"SET t:1 5 PXAT {FAR_MS}; SET t:2 5 PXAT {FAR_MS}")
    run(fixture.connect(node), lines("INCR t:1; SET t:2 7"))
    await_answers(shop, node)
    assert node.ask("MAP.STORE", "t:*", "RETRY") == 1
    shop.await_sent(node)
    assert table.sql("SELECT value, ends IS NULL FROM t ORDER BY id") == ["6|0", "7|1"]


@with_each("sqlite")
def test_dead_letters_under_write_through(fixture: StoreFixture, table: AnyTable) -> None:
    """a refused write-through overwrites nothing of a dead letter, and clients can read one that the store refuses"""
    shop = Shop(fixture, table)
    run_script(table, "INSERT INTO o (id) VALUES (1), (2); INSERT INTO l VALUES (1, 1, 1, 1, 0), (2, 1, 1, 1, 0)")
    node = promote_after(shop, "HSET l:1 o 2; HSET l:2 o 99")
    client = node.restart(node.terminate, {name: fields.replace(BEHIND, THROUGH) for name, fields in shop.maps.items()})
    assert is_error(client.call("HSET", "l:1", "o", 99))
    assert client.call("MAP.STORE", "l:*", "RETRY") == 2
    await_rows(table, "SELECT o FROM l ORDER BY id", "2", "1")
    until("the other write is refused", lambda: shop.stores(node)[2]["set-aside"] == 1)
    assert client.call("HGET", "l:2", "o") == b"99"


@unsanitized  # It preloads a library.
@with_each("sqlite")
def test_drop_is_durable(fixture: StoreFixture, table: AnyTable) -> None:
    """with appendfsync always, DROP is answered only when the disk has it"""
    disk = Disk(disk_switch(f"{fixture.folder}/fault"))
    fixture.environment |= disk.switch.environment
    shop = Shop(fixture, table)
    node = shop.serve("--appendfsync", "always")
    shop.delay(node, "1h")
    client = fixture.connect(node)
    client.call("HINCRBY", "p:1", "stock", 5)
    with disk.failing(SYNCS_HANG) as has_hit:
        client.send_requests([["MAP.STORE", "p:*", "DROP", "p:1"]])
        until("the AOF is being synced", has_hit)
        assert not client.has_input()
    assert client.read() == 1


@with_each("sqlite")
def test_stop_after_handover(fixture: StoreFixture, table: AnyTable) -> None:
    """no write is outdated if the old master of a plain pair stops right after its FAILOVER"""
    shop = Shop(fixture, table)
    master = shop.serve()
    replica = follow(fixture, master)
    shop.delay(master, "1h")
    run(fixture.connect(master), order(1))
    master.order("FAILOVER")
    until("the replica leads", lambda: replica.ask("ROLE")[0] == b"master")
    master.kill()
    shop.await_sent(replica)
    shop.expect_orders(1, stock=999)
