"""A node that takes over pending writes keeps their order, also against the writes that it gets itself."""
from __future__ import annotations

import copy
from collections.abc import Callable
from typing import cast

from tests.harness import until
from tests.harness.fixtures.databases import BAD, AnyTable, PostgresTable
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, MAP, StoreFixture, StoreNode, follow, map_of, with_each
from tests.harness.marks import long
from tests.harness.migrations.one_slot import TAG, atomically, key_by_key, open_slot
from tests.harness.requests import lines, run, script
from tests.harness.resp import is_error

from .chain import Chain
from .order import REQUEST_FORMS, chain_with_lines, with_each_sql
from .shop import flags_of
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
    chain = chain_with_lines(fixture, table).serve(BEHIND, *DURABLE)
    check_prices(chain, lambda: restart(chain.node))
    check_prices(chain, lambda: compact_and_restart(chain.node))


@with_each_sql
def test_prices_after_failover(fixture: StoreFixture, table: AnyTable) -> None:
    """so it does after FAILOVER, whether a full sync or the stream has brought the write"""
    chain = chain_with_lines(fixture, table).serve(BEHIND)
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

    chain = chain_with_lines(fixture, table).serve(BEHIND, *DURABLE)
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


# ---- slot migrations

def chains_in_cluster(fixture: StoreFixture, table: AnyTable) -> tuple[Chain, Chain]:
    """The source holds a price and a line, and the target sends at once."""
    source = chain_with_lines(fixture, table, TAG)
    target = copy.copy(source)
    fixture.flags += flags_of(source.maps())
    for chain, node in zip((source, target), fixture.cluster([{}, {}])):
        chain.use(cast(StoreNode, node))
    source.await_health()
    source.hold("a", "line")
    source.write("HSET a:1 n 20; SET line:1 x")
    return source, target


def write_in_open_slot(source: Chain, target: Chain, *words: object) -> None:
    reply = source.client.call(*words)
    if is_error(reply, "ASK"):
        reply = target.client.call_all([("ASKING",), words])[1]
    assert not is_error(reply), (words, reply)


def send_in_turn(*chains: Chain) -> None:
    for chain in chains:
        chain.delay("1ms", "a", "line")
        chain.await_sent()


@with_each_sql
def test_prices_in_open_slot(fixture: StoreFixture, table: AnyTable) -> None:
    """while a slot migrates key by key, neither of its two nodes overtakes the pending writes of the other"""
    source, target = chains_in_cluster(fixture, table)
    source.client.expect(f"EXISTS {TAG}a:2", "1")
    open_slot(source.node, target.node)
    write_in_open_slot(source, target, "SET", f"{TAG}line:2", "x")
    send_in_turn(target, source)
    target.hold("a", "line")
    write_in_open_slot(source, target, "SET", f"{TAG}line:3", "x")
    write_in_open_slot(source, target, "HSET", f"{TAG}a:1", "n", 30)
    write_in_open_slot(source, target, "EVAL", "return redis.call('HINCRBY', KEYS[1], 'n', 1)", 1, f"{TAG}a:2")
    send_in_turn(source, target)
    key_by_key(fixture, source.node, target.node)
    target.expect("SELECT id, price FROM line", "1|20", "2|20", "3|20")
    target.expect("SELECT n FROM a", "30", "11")


@with_each("sqlite")
def test_requests_in_open_slot(fixture: StoreFixture, table: AnyTable) -> None:
    """a transaction and a pipeline also get ASK for keys in memory, once the source has sent its writes"""
    source, _ = chains = chains_in_cluster(fixture, table)
    source.client.expect(f"EXISTS {TAG}b:1 {TAG}b:2 {TAG}b:3", "3")
    open_slot(*(chain.node for chain in chains))
    *_, of_exec, first, second = source.client.call_all(
        lines(f"MULTI; HSET {TAG}a:1 n 30; HSET {TAG}b:1 n 1; EXEC; HSET {TAG}b:2 n 1; DEL {TAG}b:3"))
    assert all(is_error(reply, "ASK") for reply in (of_exec, first, second)), (of_exec, first, second)
    source.expect("SELECT a.n, b.n, price FROM a, b, line WHERE a.id = 1", *["20|10|20"] * 3)
    assert source.total("outbox-keys") == 0


@with_each("sqlite")
def test_open_slot_in_outage(fixture: StoreFixture, table: AnyTable) -> None:
    """while the source of an open slot cannot send its writes, it serves reads, and refuses writes without a trace"""
    source, target = chains_in_cluster(fixture, table)
    source.client.ok(*(f"MAP.SET {source.name(name)} store-timeout 50ms" for name in ("a", "line")))
    with table.slow():
        open_slot(source.node, target.node)
        script(source.client, f"""
            SET {TAG}line:2 x -> STORE the store has to catch up*
            HSET {TAG}a:1 n 30 -> STORE the store has to catch up*
            HGET {TAG}a:1 n -> 20
            GET {TAG}line:2 -> ASK *
            SET {TAG}other x -> ASK *""")
    send_in_turn(source)
    source.expect("SELECT line.id, price, n FROM line, a WHERE a.id = 1", "1|20|20")


@with_each_sql
def test_prices_after_atomic_migration(fixture: StoreFixture, table: AnyTable) -> None:
    """the first write at the target of an atomic migration follows the pending writes of its source"""
    source, target = chains_in_cluster(fixture, table)
    atomically(fixture, source.node, target.node)
    target.write("HSET a:1 n 30; SET line:2 x; HSET a:1 n 40")
    send_in_turn(target, source)
    target.expect("SELECT id, price FROM line", "1|20", "2|30")
