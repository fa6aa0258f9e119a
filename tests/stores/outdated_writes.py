"""Writes that may be outdated wait for the operator, while clients go on writing their keys."""
from __future__ import annotations

import random
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import cast

from tests.harness import HOST, until
from tests.harness.compactions import DEBUG, Compactor
from tests.harness.fixtures.databases import AnyTable
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, StoreNode, follow, map_of, with_each
from tests.harness.marks import long, unsanitized
from tests.harness.migrations.moves import await_end
from tests.harness.migrations.one_slot import TAG, atomically, begin_atomic
from tests.harness.preload import SYNCS_HANG, Disk, disk_switch
from tests.harness.requests import lines, run
from tests.harness.resp import is_error

from .clusters import take_slot_by_force
from .shop import Shop, order, run_script

PRODUCTS = "SELECT stock, price FROM p WHERE id < 3 ORDER BY id"
FAR_MS = 4_000_000_000_000


def await_answers(shop: Shop, node: StoreNode) -> None:
    until("only dead letters are left", lambda: all(each["oldest-key"] is None for each in shop.stores(node)))


def promote_after(shop: Shop, writes: str, are_stored: bool = False, flags: Sequence[object] = ()) -> StoreNode:
    """Returns a former replica that has these writes as dead letters. It has not heard that they `are_stored`."""
    master = shop.serve(*flags)
    replica = follow(shop.fixture, master, "--appendonly", "yes", *flags)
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


@with_each("sqlite")
def test_dead_letters_under_load(fixture: StoreFixture, table: AnyTable) -> None:
    """outdated writes outlive eight threads that write their keys, compactions and kills; RETRY comes under load"""
    numbers, clients, rounds = range(10, 210), 4, 3
    shop = Shop(fixture, table)
    run_script(table, "INSERT INTO p VALUES " + ", ".join(f"({number}, 0, 0)" for number in numbers))
    node = promote_after(shop, "; ".join(f"HINCRBY p:{n} stock 1000; HSET p:{n} price 7" for n in numbers),
                         flags=[*DEBUG, "--threads", 8, "--appendfsync", "always"])

    def add_one_to_each(seed: int) -> None:
        with node.connect() as client:
            for number in random.Random(seed).sample(numbers, len(numbers)):
                assert not is_error(client.call("HINCRBY", f"p:{number}", "stock", 1))

    for lap in range(rounds):
        with Compactor(lambda: [node], [2048]), ThreadPoolExecutor(clients) as pool:
            ends = pool.map(add_one_to_each, range(lap * clients, (lap + 1) * clients))
            while lap == rounds - 1 and node.ask("MAP.STORE", "p:*", "RETRY"):
                pass
            list(ends)
        node.restart(node.kill)
    shop.await_sent(node)
    assert table.sql("SELECT DISTINCT stock, price FROM p WHERE id >= 10") == [f"{1000 + clients * rounds}|7"]


@long
@with_each("sqlite")
def test_dead_letter_holds_its_slot(fixture: StoreFixture, table: AnyTable) -> None:
    """a slot with an outdated write does not move, also after a later write of its key, until RETRY"""
    run_script(table, "CREATE TABLE t (id text PRIMARY KEY, a integer, b integer);"
                      f"INSERT INTO t VALUES ('{TAG}', 0, 0)")
    fixture.flags += ["--map", f"{MAP} {map_of(table.fields('t', 'id,*'), BEHIND)[MAP]}"]
    source, target = cast(list[StoreNode], fixture.cluster([{}] * 2))
    source.delay_writes(f"m:{TAG}none")
    source.ask("HINCRBY", f"m:{TAG}", "a", 5)
    take_slot_by_force(fixture, target, source)
    take_slot_by_force(fixture, source, target)
    source.await_store(set_aside=1)
    source.tune("write-delay 1ms")
    source.ask("HSET", f"m:{TAG}", "b", 1)
    await_rows(table, "SELECT a, b FROM t", "0|1")
    begin_atomic(source, target)
    await_end(fixture, source, b"failed")
    assert source.ask("MAP.STORE", MAP, "RETRY") == 1
    atomically(fixture, source, target)
    assert table.sql("SELECT a, b FROM t") == ["5|1"] and target.ask("HGET", f"m:{TAG}", "a") == b"5"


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


def shop_with_texts(fixture: StoreFixture, table: AnyTable, value: str, more: str = "") -> Shop:
    """The rows 1 and 2 of the map t:* have this value."""
    run_script(table, "CREATE TABLE t (id integer PRIMARY KEY, value text);"
                      f"INSERT INTO t VALUES (1, '{value}'), (2, '{value}')")
    shop = Shop(fixture, table)
    shop.maps["t:*"] = f"{shop.maps['p:*'].replace('table p', 'table t columns id,value')} {more}"
    return shop


@with_each("sqlite")
def test_edits_of_dead_string(fixture: StoreFixture, table: AnyTable) -> None:
    """RETRY keeps a later APPEND, and reports an edit that it cannot keep before it overwrites that"""
    shop = shop_with_texts(fixture, table, "row")
    node = promote_after(shop, "APPEND t:1 A; SET t:2 new")
    run(fixture.connect(node), lines("APPEND t:1 B; SETRANGE t:2 0 c"))
    await_answers(shop, node)
    assert node.ask("MAP.STORE", "t:*", "RETRY") == 2
    await_answers(shop, node)
    assert table.sql("SELECT value FROM t ORDER BY id") == ["rowAB", "cow"]
    assert node.ask("MAP.STORE", "t:*", "RETRY") == 1
    await_rows(table, "SELECT value FROM t ORDER BY id", "rowAB", "new")


@with_each("sqlite")
def test_pending_edits_of_dead_letters(fixture: StoreFixture, table: AnyTable) -> None:
    """RETRY keeps patches of several kinds that are still pending, also if they have outlived a kill"""
    shop = shop_with_texts(fixture, table, '{"n":100}', "value-type json")
    node = promote_after(shop, "JSON.NUMINCRBY t:1 $.n 1; JSON.NUMINCRBY t:2 $.n 1", flags=["--appendfsync", "always"])
    node.ask("JSON.GET", "t:1")
    with table.slow():
        run(fixture.connect(node), lines("JSON.NUMINCRBY t:1 $.n 1; JSON.SET t:1 $.k 5"))
        node.kill()
    node.restart(node.kill)
    await_answers(shop, node)
    shop.delay(node, "1h")
    run(fixture.connect(node), lines("JSON.NUMINCRBY t:2 $.n 10; JSON.SET t:2 $.k 5; MAP.STORE t:* RETRY"))
    shop.await_sent(node)
    assert table.sql("SELECT value FROM t ORDER BY id") == ['{"n":102,"k":5}', '{"n":111,"k":5}']


@with_each("sqlite")
def test_conflict_with_pending_edit(fixture: StoreFixture, table: AnyTable) -> None:
    """RETRY reports a conflict with a pending SETRANGE, and with an increment of what was no number"""
    shop = shop_with_texts(fixture, table, "100")
    node = promote_after(shop, "APPEND t:1 1; SET t:2 abc")
    shop.delay(node, "1h")
    run(fixture.connect(node), lines("SETRANGE t:1 0 9; INCR t:2; MAP.STORE t:* RETRY"))
    until("both are dead letters again", lambda: shop.stores(node)[3]["set-aside"] == 2)
    assert table.sql("SELECT value FROM t ORDER BY id") == ["900", "101"]


def check_edits_of_document(fixture: StoreFixture, table: AnyTable, are_stored: bool) -> None:
    shop = shop_with_texts(fixture, table, '{"n":1,"a":[],"s":0,"price":19.90}', "value-type json")
    node = promote_after(shop, "JSON.NUMINCRBY t:1 $.n 2; JSON.ARRAPPEND t:2 $.a 1; JSON.SET t:2 $.s 1", are_stored)
    for patches in ("JSON.NUMINCRBY t:1 $.n 10; JSON.ARRAPPEND t:2 $.a 2", "JSON.SET t:1 $.s 5; JSON.SET t:2 $.s 5"):
        run(fixture.connect(node), lines(patches))
        await_answers(shop, node)
    assert node.ask("MAP.STORE", "t:*", "RETRY") == 2
    shop.await_sent(node)
    assert table.sql("SELECT value FROM t ORDER BY id") == ['{"n":13,"a":[],"s":5,"price":19.90}',
                                                            '{"n":1,"a":[1,2],"s":5,"price":19.90}']


@with_each("sqlite")
def test_edits_of_dead_document(fixture: StoreFixture, table: AnyTable) -> None:
    """RETRY keeps the later patches of a document"""
    check_edits_of_document(fixture, table, are_stored=False)


@with_each("sqlite")
def test_edits_of_stored_document(fixture: StoreFixture, table: AnyTable) -> None:
    """the same if the old master has stored its patches, which then do not count twice"""
    check_edits_of_document(fixture, table, are_stored=True)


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
