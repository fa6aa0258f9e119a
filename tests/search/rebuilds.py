"""FT.INFO while an index is rebuilt. Libraries number new keys from its `num_docs`, so that must be exact."""
import os
from unittest import SkipTest

from tests.harness import HOST, Client, Server, until
from tests.harness.marks import unsanitized
from tests.harness.requests import fields_of, lines, names, run

from .clusters import KEYS, with_index
from .fixture import CREATE, SearchFixture, await_indexed, fill, hold_backfill, index_info

COUNT = 300
NO_ROOM = ["--maxmemory", "1"]  # Each backfill rests until CONFIG SET maxmemory 0.


def check_rebuilding(client: Client, documents: int, index: str = "i") -> None:
    info = index_info(client, index)
    assert int(info["indexing"]) == 1 and float(info["percent_indexed"]) < 1, info
    assert int(info["num_docs"]) == documents <= int(info["max_doc_id"]), info


def check_rebuilt(client: Client, documents: int, index: str = "i") -> None:
    """Lets the backfill go on. The count must stay the same through all of it."""
    def has_ended() -> bool:
        info = index_info(client, index)
        assert int(info["num_docs"]) == documents, info
        return int(info["indexing"]) == 0

    client.ok("CONFIG SET maxmemory 0")
    until("the backfill has ended", has_ended)


def restart_without_room(node: Server) -> Client:
    node.order("SAVE")
    node.terminate()
    node.flags += NO_ROOM
    node.start()
    return node.connect()


def test_count_after_restart(fixture: SearchFixture) -> None:
    """the count is whole at once, also in a script and with a short search-timeout, and it follows writes"""
    node, client = fixture.node("--search-timeout", 1)
    client.ok(CREATE)
    fill(client, COUNT)
    client = restart_without_room(node)
    assert fields_of(client.call("EVAL", "return redis.call('FT.INFO', 'i')", 0))["num_docs"] == COUNT
    check_rebuilding(client, COUNT)
    run(client, lines("DEL d:0 d:1 d:2"))
    check_rebuilding(client, COUNT - 3)
    # After its first write, a script may go on above maxmemory.
    writes = "redis.call('DEL', 'd:3') for n = 0, 5 do redis.call('HSET', 'd:' .. n, 'n', 1) end"
    run(client, [("EVAL", writes + " redis.call('HSET', 'd:new', 'n', 1)", 0)])
    check_rebuilding(client, COUNT + 1)
    check_rebuilt(client, COUNT + 1)


def test_count_of_documents_only(fixture: SearchFixture) -> None:
    """keys of another prefix, type or database do not count, nor do those that are filtered out or fail"""
    if os.environ.get("COBNUT_TEST_TIER"):
        raise SkipTest("each cold key counts during a rebuild")
    node, client = fixture.node()
    client.ok("FT.CREATE i PREFIX 1 d: FILTER @n!=7 SCHEMA n NUMERIC", "FT.CREATE j ON JSON SCHEMA $.n AS n NUMERIC")
    fill(client, COUNT)
    run(client, lines("""HSET other n 1; SET d:string 1; HSET d:bad n many; JSON.SET d:json $ {"n":1};
                         JSON.SET bad $ {"n":"many"}; SELECT 1; HSET d:elsewhere n 1"""))
    client = restart_without_room(node)
    check_rebuilding(client, COUNT - 1)
    check_rebuilding(client, 1, "j")
    check_rebuilt(client, COUNT - 1)
    check_rebuilt(client, 1, "j")


def test_count_after_alter_and_reload(fixture: SearchFixture) -> None:
    """FT.ALTER, DEBUG RELOAD and SWAPDB keep the count"""
    client = fixture.connect(fixture.unlogged())
    client.ok(CREATE)
    fill(client, COUNT)
    hold_backfill(client, "FT.ALTER i SCHEMA ADD n AS rank NUMERIC")
    check_rebuilding(client, COUNT)
    check_rebuilt(client, COUNT)
    client.ok("FT.ALTER i SCHEMA ADD tag AS other TAG")
    check_rebuilt(client, COUNT)
    for commands in (["DEBUG RELOAD"], ["SWAPDB 0 1", "SWAPDB 0 1"]):
        client.ok("CONFIG SET maxmemory 1", *commands)
        check_rebuilding(client, COUNT)
        check_rebuilt(client, COUNT)


def test_count_after_sync_and_failover(fixture: SearchFixture) -> None:
    """a replica has the whole count after a full sync, and when it becomes the master"""
    count = 1000  # of long texts, since no limit holds the backfill of a replica
    master, client = fixture.node()
    run(client, [("HSET", f"d:{n}", "text", " ".join(names(f"w{n}x", 200))) for n in range(count)])
    client.ok(CREATE)
    _, client = fixture.node()
    client.ok(f"REPLICAOF {HOST} {master.port}")
    until("the replica has loaded the index", lambda: client.call("FT._LIST") == [b"i"], pause=0.001)
    assert int(index_info(client)["num_docs"]) == count
    client.ok("REPLICAOF NO ONE")
    check_rebuilt(client, count)


@unsanitized
def test_count_in_a_cluster(fixture: SearchFixture) -> None:
    """each node has the whole count while one master rebuilds its part"""
    one, other = with_index(fixture, 2)
    await_indexed(fixture.connect(one))
    restart_without_room(other).close()
    fixture.settle()
    for node in (one, other):
        check_rebuilding(fixture.connect(node), len(KEYS))
    check_rebuilt(fixture.connect(other), len(KEYS))
