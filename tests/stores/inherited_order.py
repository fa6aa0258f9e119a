"""A node that takes over pending writes keeps their order, also against the writes that it gets itself."""
from __future__ import annotations

from collections.abc import Callable

from tests.harness import until
from tests.harness.fixtures.databases import BAD, AnyTable, PostgresTable
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, MAP, StoreFixture, StoreNode, follow, map_of, with_each
from tests.harness.marks import long
from tests.harness.requests import lines, run

from .chain import Chain
from .order import REQUEST_FORMS, serve_lines, with_each_sql
from .upgrades import released
from .whole_requests import BALANCED

Takeover = Callable[[], StoreNode]


def restart(node: StoreNode) -> StoreNode:
    node.restart(node.kill).close()
    return node


def compact_and_restart(node: StoreNode) -> StoreNode:
    node.compact()
    return restart(node)


def fail_over(master: StoreNode, replica: StoreNode) -> StoreNode:
    replica.await_synced(master)
    master.order("FAILOVER")
    until("the replica leads", lambda: replica.info("replication")["role"] == "master")
    return replica


def check_prices(chain: Chain, take_over: Takeover) -> None:
    """The successor's first write goes to a key whose pending step is not the last one."""
    chain.table.sql("DELETE FROM line")
    chain.reset()
    chain.hold("a", "line")
    chain.write("HSET a:1 n 20; SET line:1 x")
    with chain.table.slow():
        chain.use(take_over())
        chain.write("HSET a:1 n 30; SET line:2 x; HSET a:1 n 40")
    chain.release("a", "line")
    chain.await_sent()
    chain.expect("SELECT id, price FROM line", "1|20", "2|30")


@with_each_sql
def test_prices_after_restart(fixture: StoreFixture, table: AnyTable) -> None:
    """after kill -9, also with a compaction, a trigger copies the value that was current at its pending write"""
    chain = serve_lines(fixture, table, BEHIND, *DURABLE)
    check_prices(chain, lambda: restart(chain.node))
    check_prices(chain, lambda: compact_and_restart(chain.node))


@with_each_sql
def test_prices_after_failover(fixture: StoreFixture, table: AnyTable) -> None:
    """so it does after FAILOVER, whether a full sync or the stream has brought the write"""
    chain = serve_lines(fixture, table, BEHIND)
    first = chain.node
    check_prices(chain, lambda: fail_over(first, follow(fixture, first)))
    check_prices(chain, lambda: fail_over(chain.node, first))


@long
@with_each_sql
def test_prices_after_upgrade(fixture: StoreFixture, table: AnyTable) -> None:
    """so it does with the pending writes of 0.7.0, from its log and as its replica; 0.7.0 skips the new records"""
    def upgrade() -> StoreNode:
        chain.node.program = fixture.binary
        return restart(chain.node)

    chain = serve_lines(fixture, table, BEHIND, *DURABLE)
    first = chain.node
    for take_over in (upgrade, lambda: fail_over(first, follow(fixture, first))):
        chain.hold("a", "line")
        chain.write("MULTI; HSET a:2 n 1; DEL line:9; EXEC")
        first.program = released(fixture, "0.7.0")
        chain.use(restart(first))
        chain.await_sent()
        check_prices(chain, take_over)


@with_each_sql
def test_replacement_after_takeover(fixture: StoreFixture, table: AnyTable) -> None:
    """a write replaces the row of a DEL within write-delay, and follows its cascade later, whichever node gets it"""
    def check(delay: str, take_over: Takeover, *children: str) -> None:
        chain.reset()
        chain.hold("b")
        chain.write("DEL b:1")
        with table.slow():
            chain.use(take_over())
            chain.delay(delay, "b")
            chain.write("HSET b:1 v new n 0 p 1 pos 1")
        chain.release("b")
        chain.await_sent()
        chain.expect("SELECT id FROM c", *children)

    chain = Chain(fixture, table).serve(BEHIND, *DURABLE)
    check("1ms", lambda: restart(chain.node), "2")
    check("5m", lambda: restart(chain.node), "1", "2")


@with_each("postgres")
def test_requests_after_restart(fixture: StoreFixture, table: PostgresTable) -> None:
    """a refused write among balanced transactions and scripts splits none of them, also after kill -9"""
    table.sql(BALANCED)
    node, client = fixture.serve_maps(map_of(table.fields(), BEHIND) |
                                      {"b:*": map_of(table.fields("bookings", "id,*"), BEHIND)[MAP]}, *DURABLE)
    node.delay_writes()
    client.ok("MAP.SET b:* write-delay 1h")
    for pair in range(20):
        run(client, REQUEST_FORMS[pair % 2](
            f"HSET b:{2 * pair} pair {pair} amount 5; HSET b:{2 * pair + 1} pair {pair} amount -5"))
        if pair in (6, 13):
            run(client, lines(f"SET m:{pair} {BAD}"))
        if pair == 10:
            node.compact()
    restart(node).await_store(set_aside=2)
    until("all bookings are stored", lambda: table.sql("SELECT count(*) FROM bookings") == ["40"])
