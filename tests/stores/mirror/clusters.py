"""A query reads the mirrors of all masters."""
import itertools
import signal
from typing import Any

from tests.harness import until
from tests.harness.fixtures.databases import Table
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import MAP, StoreNode, map_of
from tests.harness.resp import is_error
from tests.harness.slots import slot_of
from tests.harness.stores import signalled, store_programs
from tests.harness.values import await_sync

from .ages import deliver_sync
from .column_types import EVENTS, ask, create_index, load_all, sync
from .fixture import COUNT, MIRROR, NOT_WHOLE, MirrorFixture
from .rules import await_whole
from .table import ROWS

EVENT_ROWS = 20


def two_masters(fixture: MirrorFixture, source: str, fields: str = MIRROR) -> tuple[StoreNode, StoreNode]:
    fixture.flags += ["--map", f"{MAP} {map_of(source, fields)[MAP]}"]
    one, other = fixture.mirrors = [node for node in fixture.cluster([{}] * 2) if isinstance(node, StoreNode)]
    return one, other


def two_mirrors(fixture: MirrorFixture, fields: str = "") -> tuple[StoreNode, StoreNode]:
    one, other = two_masters(fixture, fixture.create().fields, f"{MIRROR} {fields}")
    fixture.prepare(one, other)
    await_whole(one)
    await_whole(other)
    assert ask(one, *COUNT.split()) == [ROWS]
    return one, other


def search(query: str) -> list[object]:
    return ["FT.SEARCH", "items", query, "LIMIT", 0, 0]


def aggregation(query: str) -> list[object]:
    return ["FT.AGGREGATE", "items", query, "GROUPBY", 0, "REDUCE", "COUNT", 0, "AS", "rows"]


def count_in(reply: Any) -> int:
    return int(reply[0] if len(reply) == 1 else reply[1][1])


def await_error(node: StoreNode, query: list[object], ending: str) -> None:
    def has_come() -> bool:
        reply = node.ask(*query)
        return is_error(reply, NOT_WHOLE) and bool(reply.endswith(ending))

    until(f"the error ends with {ending}", has_come)


def await_undelivered_sync(node: StoreNode, lagging: StoreNode, price: int) -> None:
    await_error(node, [*search(f"@price:[{price} {price}]"), "TIMEOUT", 1000],
                f"it may lack commits from before MAP.SYNC (on the master {lagging.address})")


def add_master(fixture: MirrorFixture, *masters: StoreNode) -> StoreNode:
    new = fixture.start_node()
    assert isinstance(new, StoreNode)
    fixture.cli("add-node", new.address, masters[0].address)
    fixture.settle()
    for node in (*masters, new):
        await_whole(node)
    return new


def test_cluster_sync(fixture: MirrorFixture) -> None:
    """after MAP.SYNC at one master, its queries show the commit in the rows of the other one too, or name that one"""
    one, other = two_mirrors(fixture)
    for price, query in enumerate([search, aggregation] * 5, 1000):
        fixture.items.sql(f"UPDATE items SET price = {price}")
        sync(one)
        assert count_in(ask(one, *query(f"@price:[{price} {price}]"))) == ROWS
    with signalled(store_programs(other), signal.SIGSTOP):
        fixture.items.sql("UPDATE items SET price = 7")
        assert ask(one, *COUNT.split()) == [ROWS], "an earlier MAP.SYNC must hold up no query"
        sync(one)
        for query in (search, aggregation):
            await_error(one, [*query("@price:[7 7]"), "TIMEOUT", 1000],
                        f"it may lack commits from before MAP.SYNC (on the master {other.address})")
    assert ask(one, *search("@price:[7 7]")) == [ROWS]


def check_sync_by_passes(fixture: MirrorFixture, database: Table, source: str) -> None:
    """No pass is due by itself, and no stream reports a commit."""
    one, other = two_masters(fixture, source, f"{MIRROR} max-stale 1h")
    create_index(one, "price NUMERIC", "items")
    empty = add_master(fixture, one, other)
    for price, (node, query) in enumerate(itertools.product((one, empty), (search, aggregation)), 1000):
        database.sql(f"UPDATE prices SET price = {price}")
        sync(node)
        assert count_in(ask(node, *query(f"@price:[{price} {price}]"))) == EVENT_ROWS
    with signalled(store_programs(other), signal.SIGSTOP):
        database.sql("UPDATE prices SET price = 7")
        assert ask(one, *COUNT.split()) == [EVENT_ROWS], "an earlier MAP.SYNC must hold up no query"
        sync(one)
        await_undelivered_sync(one, other, 7)
    assert ask(one, *search("@price:[7 7]")) == [EVENT_ROWS]


def prices_in(fixture: MirrorFixture, kind: str) -> Table:
    database = fixture.database(kind)
    rows = ", ".join(f"({row}, 1)" for row in range(EVENT_ROWS))
    database.sql(f"CREATE TABLE prices (id int PRIMARY KEY, price int); INSERT INTO prices VALUES {rows}")
    return database


def test_cluster_sync_of_compared_view(fixture: MirrorFixture) -> None:
    """the same holds for a view that only a pass keeps right, also at a master without slots"""
    database = prices_in(fixture, "postgres")
    database.sql("""CREATE TABLE t AS SELECT id FROM prices; ALTER TABLE t ADD PRIMARY KEY (id);
                    CREATE FUNCTION price_of(int) RETURNS int STABLE LANGUAGE sql
                        AS 'SELECT price FROM prices WHERE id = $1';
                    CREATE VIEW offers AS SELECT id, price_of(id) AS price FROM t;
                    CREATE PUBLICATION cobnut FOR TABLE t""")
    check_sync_by_passes(fixture, database, f"{database.source} table offers columns id,* follow-tables t.id")


def test_cluster_sync_of_mariadb(fixture: MirrorFixture) -> None:
    """the same holds for a table of MariaDB"""
    database = prices_in(fixture, "mysql")
    check_sync_by_passes(fixture, database, f"{database.source} table prices")


def test_sync_outlasts_master(fixture: MirrorFixture) -> None:
    """a MAP.SYNC that no query has carried to the other master holds after a kill, and after a failover"""
    fixture.create()
    fixture.flags += DURABLE
    fixture.mirror_in_cluster()
    first, second, replica = fixture.mirrors
    await_whole(second)
    for price, successor in ((7, first), (8, replica)):
        await_whole(first)
        assert ask(first, *COUNT.split()) == [ROWS]
        with signalled(store_programs(second), signal.SIGSTOP):
            fixture.items.sql(f"UPDATE items SET price = {price}")
            sync(first)
            if successor is first:
                first.restart(first.kill).close()
                fixture.settle()
            else:
                await_sync(first, replica)
                fixture.fail_over(replica)
            await_undelivered_sync(successor, second, price)
        assert ask(successor, *search(f"@price:[{price} {price}]")) == [ROWS]


def test_sync_outlasts_its_record(fixture: MirrorFixture) -> None:
    """it also holds at a replica that has taken over without the record of that MAP.SYNC"""
    fixture.create()
    fixture.flags += DURABLE
    fixture.mirror_in_cluster()
    first, second, replica = fixture.mirrors
    await_whole(first)
    await_whole(second)
    deliver_sync(first)
    await_sync(first, replica)
    replica.terminate()
    with signalled(store_programs(second), signal.SIGSTOP):
        fixture.items.sql("UPDATE items SET price = 7")
        sync(first)
        first.kill()
        replica.restart(replica.kill).close()
        replica.order("CLUSTER", "FAILOVER", "TAKEOVER")
        await_undelivered_sync(replica, second, 7)
    assert ask(replica, *search("@price:[7 7]")) == [ROWS]


def test_sync_without_slots(fixture: MirrorFixture) -> None:
    """it also holds after a restart of a master without slots"""
    one, other = two_mirrors(fixture)
    empty = add_master(fixture, one, other)
    with signalled(store_programs(other), signal.SIGSTOP):
        fixture.items.sql("UPDATE items SET price = 7")
        sync(empty)
        empty.restart(empty.terminate).close()
        await_undelivered_sync(empty, other, 7)
    assert ask(empty, *search("@price:[7 7]")) == [ROWS]


def await_mismatch(mirror: StoreNode, cache: StoreNode) -> None:
    ending = f"the master {mirror.address} mirrors it, but the master {cache.address} does not"
    for node, query in itertools.product((mirror, cache), (search, aggregation)):
        await_error(node, query("*"), ending)


def test_master_without_mirror(fixture: MirrorFixture) -> None:
    """a query fails at each master if only one mirrors the map, and works if none does, or both"""
    fixture.flags += ["--enable-protected-configs", "yes"]
    one, other = two_mirrors(fixture)
    other.order("MAP.SET", MAP, "mirror", "no")
    await_mismatch(one, other)
    key = max((f"m:{row}" for row in range(1, ROWS)), key=slot_of)
    until("its keys are refused", lambda: is_error(other.ask("EXISTS", key), f"STORE map '{MAP}' lacks mirror"))
    other.order("MAP.SET", MAP, "mirror", "yes")
    assert ask(one, *COUNT.split()) == [ROWS]
    assert other.ask("MAP.DEL", MAP) == 1
    await_mismatch(one, other)
    one.order("MAP.SET", MAP, "mirror", "no", "follow", "no")
    until("the other master knows that", lambda: not is_error(other.ask(*COUNT.split())))
    for node in (one, other):
        assert count_in(ask(node, *COUNT.split())) <= ROWS  # An index of a cache has only the keys in memory.


def events_table(fixture: MirrorFixture) -> str:
    database = fixture.database("postgres")
    database.sql(EVENTS)
    return f"{database.source} table t"


def test_drop_index_of_mirror(fixture: MirrorFixture) -> None:
    """FT.DROPINDEX DD drops an index with types of columns in a cluster, and the mirror keeps its keys"""
    one, other = two_masters(fixture, events_table(fixture))
    for name, schema in (("times", "at NUMERIC"), ("lists", "tags TAG"), ("i", "id NUMERIC")):
        create_index(one, schema, name)
    for node, name in ((one, "times"), (other, "lists")):
        await_whole(one)
        await_whole(other)
        assert ask(node, "FT.SEARCH", name, "*", "LIMIT", 0, 0) == [EVENT_ROWS]
        with signalled([*store_programs(one), *store_programs(other)], signal.SIGSTOP):
            node.order("FT.DROPINDEX", name, "DD")
            assert node.ask("FT.SEARCH", "i", "*", "LIMIT", 0, 0) == [EVENT_ROWS]
    assert one.ask("FT._LIST") == [b"i"]


def test_drop_typed_documents(fixture: MirrorFixture) -> None:
    """FT.DROPINDEX DD removes the cached keys that are documents only by the types of their columns"""
    node, _ = fixture.serve_maps(map_of(events_table(fixture)))
    load_all(node, EVENT_ROWS)
    create_index(node, "at NUMERIC")
    until("the index has the types", lambda: ask(node, "FT.SEARCH", "i", "*", "LIMIT", 0, 0) == [EVENT_ROWS])
    node.order("FT.DROPINDEX", "i", "DD")
    assert node.ask("DBSIZE") == 0
