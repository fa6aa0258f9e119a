"""Queries beside MIGRATE, and a flush of one master."""
import concurrent.futures
import contextlib

from tests.harness import HOST, Relay, resp, until
from tests.harness.cluster import Node
from tests.harness.migrations import moves
from tests.harness.migrations.gate import Gate
from tests.harness.requests import run, script
from tests.harness.slots import tag_of

from .clusters import ALL_KEYS, KEYS, MOVING, PASSING, await_whole, is_whole, with_index
from .fixture import CREATE, SearchFixture

SLOT = moves.SLOTS[0]
COUNT = ("FT.SEARCH", "i", "*", "LIMIT", 0, 0, "TIMEOUT", 0)


def open_slot(source: Node, target: Node) -> None:
    target.order("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id)
    source.order("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id)


def test_key_on_both_masters(fixture: SearchFixture) -> None:
    """a key that the target has stored, and the source has yet to remove, does not count twice"""
    source, target = with_index(fixture, 2)
    open_slot(source, target)
    relay = fixture.endings.enter_context(contextlib.closing(Relay()))
    mover = fixture.connect(source)
    with relay.holding(lambda pipe: not pipe.is_from_caller):
        mover.send_requests([("MIGRATE", HOST, relay.listen(target.port), MOVING[0], 0, 600_000)])
        until("the target has the key", lambda: target.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 1)
        assert resp.is_error(reply := source.ask(*COUNT), *PASSING), reply
    assert mover.read() == b"OK"
    await_whole(source, target)


def test_key_between_two_answers(fixture: SearchFixture) -> None:
    """a key is found although its slot opens, and it leaves, between the answers of the target and the source"""
    source, target = with_index(fixture, 2)
    gate = Gate(fixture, source)
    await_whole(target)
    client = fixture.connect(target)
    gate.close_before(b"FT._NODE")
    client.send_requests([(*ALL_KEYS, "TIMEOUT", 0)])
    gate.wait()
    open_slot(source, target)
    source.order("MIGRATE", HOST, target.port, MOVING[0], 0, 60_000)
    gate.open()
    is_whole(client.read())
    await_whole(target)


def test_counts_beside_migrate(fixture: SearchFixture) -> None:
    """each count is exact while one MIGRATE follows the other"""
    source, target = with_index(fixture, 2)
    more = [f"d:{tag_of(SLOT)}more{number}" for number in range(100 * fixture.options.laps)]
    mover, client = fixture.connect(source), fixture.connect(target)
    run(mover, [("HSET", key, "n", 0) for key in more])
    open_slot(source, target)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        moving = pool.submit(run, mover, [("MIGRATE", HOST, target.port, key, 0, 60_000) for key in more])
        while not moving.done():
            reply = client.call(*COUNT)
            assert reply == [len(KEYS) + len(more)] or resp.is_error(reply, *PASSING), reply
        moving.result()


def test_flush_of_one_master(fixture: SearchFixture) -> None:
    """the indexes outlast the flush of one master, and go when the other one is flushed too"""
    one, other = map(fixture.connect, with_index(fixture, 2))
    for flush in ("FLUSHALL", "FLUSHDB ASYNC"):
        one.ok(flush)
        for client in (other, one):
            client.expect("FT._LIST", "[i]")
            assert client.call(*COUNT) == [other.call("DBSIZE")]
    other.ok("FLUSHALL")
    script(one, f"""
        HSET {MOVING[0]} n 1 -> 1
        FT.SEARCH i * -> i: no such index
        {CREATE} -> OK
        FT._LIST -> [i]""")
    assert other.call(*COUNT) == [1]
