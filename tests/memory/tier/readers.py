"""Commands that read values which they do not name: searches, walks over maps, SORT, DEBUG and INFO keysizes."""
import json
import struct
from typing import Any

from tests.harness import until
from tests.harness.marks import smoke
from tests.harness.resp import is_error
from tests.harness.values import send

from .disk import Fault
from .fixture import MAXMEMORY, TierFixture, TierNode, value_of

COUNT = 60
CREATE = ("FT.CREATE i PREFIX 1 h: SCHEMA n NUMERIC tag TAG text TEXT "
          "v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2")
CREATE_JSON = "FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.n AS n NUMERIC"
LIBRARY = """#!lua name=readers
redis.register_function('number', function(keys) return redis.call('HGET', keys[1], 'n') end)
redis.register_function('visit', function(keys) return redis.call('HINCRBY', keys[1], 'visits', 1) end)"""
ROWS = f"FT.SEARCH i * SORTBY n LIMIT 0 {COUNT}"
WALK = "MAP.FCALL number MATCH h:* WHERE n >= 0 NORESULT"


def ask(node: TierNode, line: str, *more: object) -> Any:
    return node.ask(*line.split(), *more)


def run(node: TierNode, *lines: str) -> Any:
    """The reply to the last line. No reply may be an error."""
    return send(node, [tuple(line.split()) for line in lines])[-1]


def total(node: TierNode, query: str = "*") -> int:
    return run(node, f"FT.SEARCH i {query} LIMIT 0 0")[0]


def text_of(key: str) -> bytes:
    return value_of(key, size=40)


def populate(node: TierNode) -> list[str]:
    """Writes a hash, a JSON document and two strings for each element of the list `ids`. Returns their keys."""
    for n in range(COUNT):
        send(node, [("HSET", f"h:{n}", "n", n, "tag", "odd" if n % 2 else "even", "text", text_of(f"h:{n}"),
                     "v", struct.pack("2f", n, 1)),
                    ("JSON.SET", f"j:{n}", "$", json.dumps({"n": n})),
                    ("MSET", f"s:{n}", b"x" * 200 + text_of(f"s:{n}"), f"w:{n}", f"{-n}.5"), ("RPUSH", "ids", n)])
    send(node, [("FUNCTION", "LOAD", LIBRARY)])
    return [f"{kind}:{n}" for kind in "hjsw" for n in range(COUNT)]


def cold_server(fixture: TierFixture, *flags: object, indexed: bool = True, faulty: bool = False) -> TierNode:
    node = fixture.server(*flags, faulty=faulty)
    if indexed:
        run(node, CREATE)
    node.make_cold(*populate(node))
    return node


@smoke
def test_readers_reply_the_same_cold_as_hot(fixture: TierFixture) -> None:
    """each reads only the values that it needs, and promotes none"""
    node = fixture.server()
    run(node, CREATE, CREATE_JSON)
    keys = populate(node)
    costs = {  # reads, and those in place
        ROWS: (COUNT, 0),
        "FT.SEARCH i @tag:{odd} SORTBY text LIMIT 0 3": (COUNT // 2 + 3, 0),
        "FT.SEARCH i @tag:{odd} NOCONTENT": (0, 0),
        f"FT.SEARCH i {text_of('h:1')[:20].decode()}* SUMMARIZE HIGHLIGHT": (1, 0),
        "FT.SEARCH j * NOCONTENT": (0, 0),
        "FT.SEARCH j * SORTBY n DESC": (10, 0),
        "FT.AGGREGATE i * LOAD 1 @text SORTBY 1 @text": (COUNT, 0),
        "INFO keysizes": (COUNT, 0),
        "SORT ids BY w:* GET # GET h:*->text GET h:*->none GET s:* GET j:* LIMIT 0 2": (COUNT + 6, COUNT + 6),
        "SORT_RO ids BY s:* ALPHA": (COUNT, COUNT),
        "SORT ids BY h:*->text ALPHA DESC": (COUNT, COUNT),
        "DEBUG DIGEST": (len(keys), len(keys)),
        "DEBUG DIGEST-VALUE h:1 j:1 s:1 none ids": (3, 3),
        **{f"OBJECT ENCODING {kind}:1": (0, 0) for kind in "hjsw"},
    }

    def others() -> list[Any]:
        return [run(node, "MULTI", ROWS, "EXEC"), run(node, "DEBUG OBJECT h:1").split()[2:5],
                run(node, "SORT ids GET s:* STORE out", "LPOP out 100"),
                send(node, [("EVAL", "return redis.call('SORT', 'ids', 'GET', 's:*')", 0)])]

    knn = ("FT.SEARCH", "i", "*=>[KNN 3 @v $v]", "PARAMS", 2, "v", struct.pack("2f", 7.2, 1), "DIALECT", 2)
    hot, hot_others, nearest = {line: run(node, line) for line in costs}, others(), send(node, [knn])
    node.make_cold(*keys)
    assert send(node, [knn]) == nearest and node.figure("reads_in_place") == 0
    for line, cost in costs.items():
        with node.reading(*cost):
            assert run(node, line) == hot[line], line
    assert others() == hot_others
    with node.reading(0):
        cursor, hashes = run(node, "SCAN 0 COUNT 100 TYPE hash")
        while cursor != b"0":
            cursor, more = run(node, f"SCAN {int(cursor)} COUNT 100 TYPE hash")
            hashes += more
    assert len(set(hashes)) == COUNT
    assert node.figure("cold_keys") == len(keys), "a reader has promoted a value"


def test_walks_read_ahead(fixture: TierFixture) -> None:
    """a backfill, MAP.FCALL and FT.DROPINDEX DD read each value once, outside of its shard"""
    node = cold_server(fixture, indexed=False)
    with node.reading(COUNT):
        run(node, CREATE)
        assert total(node, "@tag:{odd}") == COUNT // 2
    with node.reading(COUNT):
        assert run(node, "MAP.FCALL number MATCH * WHERE n < 1") == [b"h:0", b"0"]
    with node.reading(COUNT // 2):  # the index names the candidates
        assert run(node, "MAP.FCALL visit MATCH h:* WHERE tag = odd NORESULT") == COUNT // 2
    node.make_cold(*(f"h:{n}" for n in range(COUNT)))
    with node.reading(COUNT):
        run(node, "FT.DROPINDEX i DD")
    with node.reading(COUNT, COUNT):
        assert run(node, "MULTI", CREATE_JSON, "FT.SEARCH j * LIMIT 0 0", "FT.DROPINDEX j", "EXEC")[1] == [COUNT]
    with node.reading(0):
        assert run(node, "MAP.CLEAR *") == 3 * COUNT + 1


def test_index_follows_ttls_and_removals_unread(fixture: TierFixture) -> None:
    """a new TTL or a removal reaches the index without a read"""
    node = cold_server(fixture)
    run(node, "DEBUG SET-ACTIVE-EXPIRE 0")
    with node.reading(0):
        run(node, "DEL h:0", "SET h:1 text", "EXPIRE h:2 1000", "MULTI", "PEXPIRE h:3 1", "PERSIST h:3", "EXEC")
        assert run(node, "MULTI", "PEXPIRE h:4 1", "FT.SEARCH i * LIMIT 0 0", "EXEC") == [1, [COUNT - 2]]
        until("the index hides the expired key", lambda: total(node) == COUNT - 3)
    with node.forced():  # the key is down again before the index hears of it
        run(node, "MULTI", "HSET h:5 tag new", "EXPIRE h:5 1000", "EXEC")
    assert total(node, "@tag:{new}") == 1
    run(node, "FT.DROPINDEX i", CREATE.replace("SCHEMA", "SKIPINITIALSCAN SCHEMA"), "EXPIRE h:6 1000")
    assert total(node) == 1


def test_readers_fail_at_a_damaged_value(fixture: TierFixture) -> None:
    """under noeviction the reply is an error, and a backfill stalls until the key is deleted"""
    node = cold_server(fixture)
    node.damage(text_of("h:7"))
    for line in (ROWS, "FT.AGGREGATE i * LOAD 1 @text", "SORT ids BY h:*->n", "SORT ids GET h:*->n", "DEBUG DIGEST",
                 "SORT ids GET h:*->n STORE out", "DEBUG DIGEST-VALUE h:6 h:7", "DEBUG OBJECT h:7", "INFO keysizes"):
        assert is_error(ask(node, line), "TIER"), line
    assert run(node, "EXISTS out") == 0
    assert is_error(node.client().call_all([["MULTI"], ROWS.split(), ["EXEC"]])[-1][0], "TIER")
    assert "keys: TIER" in str(ask(node, WALK))

    run(node, "FT.DROPINDEX i", CREATE)
    stalled = ask(node, "FT.SEARCH i * LIMIT 0 0")
    assert is_error(stalled, "TIER") and "'h:7'" in str(stalled), stalled
    run(node, "DEL h:7")
    assert total(node) == COUNT - 1

    node.make_cold("h:8")
    node.damage(text_of("h:8"))
    assert is_error(ask(node, "FT.DROPINDEX i DD"), "TIER") and run(node, "FT._LIST") == [b"i"]


def test_readers_evict_a_damaged_value_of_a_cache(fixture: TierFixture) -> None:
    """a backfill, a query and MAP.FCALL go on without the key"""
    node = cold_server(fixture, "--maxmemory-policy", "allkeys-lru", indexed=False)
    replica = fixture.replica(node, tier=False)
    node.damage(text_of("h:1"))
    run(node, CREATE)
    assert total(node) == COUNT - 1
    node.damage(text_of("h:2"))
    count, *rows = run(node, ROWS)
    assert count == len(rows) // 2 == COUNT - 2
    node.damage(text_of("h:3"))
    assert run(node, WALK) == COUNT - 3
    until("the replica has lost them too", lambda: run(replica, "EXISTS h:1 h:2 h:3") == 0)


def test_index_catches_up_with_a_write_that_it_could_not_read(fixture: TierFixture) -> None:
    """queries fail until a new backfill has the key"""
    node = cold_server(fixture, indexed=False, faulty=True)
    run(node, CREATE.replace("SCHEMA", "SKIPINITIALSCAN SCHEMA"))
    with node.disk.having(Fault.READS_FAIL):
        run(node, "EXPIRE h:7 1000")
        assert is_error(ask(node, "FT.SEARCH i * NOCONTENT"), "TIER")
    until("the index has the key", lambda: node.ask("FT.SEARCH", "i", "@n:[7 7]", "NOCONTENT") == [1, b"h:7"])


def test_readers_time_out_and_lose_nothing(fixture: TierFixture) -> None:
    """a disk that hangs fails the readers, and evicts no key"""
    node = cold_server(fixture, "--maxmemory-policy", "allkeys-lru", faulty=True)
    rows = run(node, ROWS)
    run(node, "DEBUG TIER TIMEOUT 50")
    with node.disk.having(Fault.READS_HANG):
        run(node, CREATE_JSON)
        for line in ROWS, WALK, "FT.SEARCH j * NOCONTENT", "INFO keysizes", "DEBUG DIGEST":
            assert "TIER timeout" in str(ask(node, line)), line
        run(node, "DEBUG TIER TIMEOUT 5000")
    node.await_state("ok")
    assert run(node, ROWS) == rows and run(node, "FT.SEARCH j * LIMIT 0 0") == [COUNT]


def test_walks_over_more_than_memory(fixture: TierFixture) -> None:
    """an index and MAP.FCALL reach every key under noeviction, and SORT bounds its weights"""
    node, count = fixture.server("--hash-max-listpack-value", 16384), 700
    send(node, [("HSET", f"h:{n}", "n", n, "text", text_of(f"h:{n}"), "body", value_of(f"h:{n}", size=12_000))
                for n in range(count)])
    send(node, [("FUNCTION", "LOAD", LIBRARY), ("RPUSH", "ids", *range(count))])
    run(node, CREATE)
    assert total(node) == count
    assert run(node, "MAP.FCALL visit MATCH h:* NORESULT") == count
    assert run(node, "FT.AGGREGATE i * LOAD 1 @visits GROUPBY 1 @visits REDUCE COUNT 0 AS keys")[1:] == [
        [b"visits", b"1", b"keys", b"%d" % count]]
    # The walks read nothing in place. A function rarely does, if its own value was demoted to make room for it.
    assert node.figure("reads") > count and node.figure("reads_in_place") < count / 10
    assert is_error(ask(node, "SORT_RO ids BY h:*->body ALPHA"), "OOM")


def test_debug_populate_and_debug_tier(fixture: TierFixture) -> None:
    """DEBUG POPULATE keeps to maxmemory, and DEBUG TIER checks its arguments"""
    node, plain = fixture.server(), fixture.server(tier=False)
    lines = "DEBUG POPULATE 3000 key 4000", "INFO memory"
    used = run(node, *lines).partition(b"used_memory:")[2].split()[0]
    assert int(used) < 1.5 * MAXMEMORY
    assert run(node, "DEBUG DIGEST") == run(plain, *lines, "DEBUG DIGEST")
    assert is_error(ask(plain, "DEBUG TIER ALWAYS"), "ERR tier-dir")
    for words in "", "sometimes", "ALWAYS 1", "TIMEOUT", "TIMEOUT 0", "TIMEOUT x", "TIMEOUT 3600001":
        assert is_error(ask(node, f"DEBUG TIER {words}"), "ERR"), words
