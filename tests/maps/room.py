"""What a map with a max-size refuses, and what it admits although it is full."""
from tests.harness import Client, until
from tests.harness.fixtures.maps import MapFixture, full
from tests.harness.requests import fill, lines, run
from tests.harness.resp import is_error

TOO_LARGE = 600_000  # bytes, for a map of 400kb
FULL = full("m:*")


def make_large_sources(client: Client) -> None:
    members = [f"{number:01000}" for number in range(TOO_LARGE // 1000)]
    run(client, [("SETRANGE", "text", TOO_LARGE, "x"), ("RPUSH", "list", *members), ("SADD", "set", *members),
                 ("RPUSH", "element", "x" * TOO_LARGE),
                 ("GEOADD", "zset", *(word for member in members for word in (1, 1, member)))])


def test_too_large_values(fixture: MapFixture) -> None:
    """a command that would make a value above max-size gets the map's OOM, and no key goes"""
    node = fixture.server({"m:*": "max-size 400kb eviction lru", "db:1": "max-size 400kb eviction lru"})
    client = fixture.connect(node)
    make_large_sources(client)
    fill(client, "m:", 100, "small")
    requests = lines(
        f"RENAME text m:new; RENAMENX list m:new; COPY text m:new; COPY set m:1 REPLACE; SETRANGE m:new {TOO_LARGE} x; "
        f"SETRANGE m:1 {TOO_LARGE} x; SETBIT m:new {8 * TOO_LARGE} 1; BITFIELD m:1 SET u8 {8 * TOO_LARGE} 1; "
        "BITOP NOT m:new text; SORT list ALPHA STORE m:1; SUNIONSTORE m:new set; SDIFFSTORE m:1 set absent; "
        "ZUNIONSTORE m:new 1 zset; ZRANGESTORE m:1 zset 0 -1; GEOSEARCHSTORE m:new zset FROMLONLAT 1 1 BYRADIUS 9 km; "
        "LMOVE element m:new LEFT LEFT; BRPOPLPUSH element m:new 0; LMOVEM element m:new LEFT LEFT COUNT 9 BULK")
    requests += [("RESTORE", "m:new", 0, client.call("DUMP", "text")),
                 ("MSET", "m:new", "x" * TOO_LARGE, "a", 1, "b", 1),
                 ("EVAL", "redis.call('SET', 'a', 1) return redis.pcall('RENAME', 'text', 'm:new')", 0)]
    for request in requests:
        assert (reply := client.call(*request)) == FULL, (str(request)[:80], reply)
    assert node.stats("m:*")["refused"] == len(requests)
    client.expect("MOVE text 1", full("db:1"))
    client.expect("COPY zset new DB 1", full("db:1"))
    for line in ("RENAME text m:new", f"SETRANGE m:new {TOO_LARGE} x"):
        reply = client.call_all(lines(f"MULTI; SET half 1; {line}; EXEC"))[-1]
        assert is_error(reply) and FULL in reply and client.call("EXISTS", "half") == 0, (line, reply)
    stats = node.stats("m:*")
    assert (stats["keys"], stats["evicted"]) == (100, 0), stats
    assert run(client, lines("GET m:1; EXISTS text list set zset element")) == [b"small", 5]


def test_oversized_key_goes_first(fixture: MapFixture) -> None:
    """a value that outgrows max-size only in memory, or in a script, is evicted before all other keys"""
    node = fixture.server({"m:*": "max-size 400kb eviction lru"})
    client = fixture.connect(node)
    fill(client, "m:", 100)
    for evicted, request in enumerate((
            ("ZADD", "m:large", *(word for member in range(30_000) for word in (1, member))),
            ("SET", "m:large", "x" * (400 * 1024 - 12)),  # too large with its entry, however the allocator rounds
            ("EVAL", f"redis.call('SET', 'a', 1) redis.call('SET', 'm:large', ('x'):rep({TOO_LARGE}))", 0)), 1):
        run(client, [request])
        until("the large key is evicted", lambda: client.call("EXISTS", "m:large") == 0)
        stats = node.stats("m:*")
        assert (stats["keys"], stats["evicted"]) == (100, evicted), (request[0], stats)


def test_values_that_fit(fixture: MapFixture) -> None:
    """a large value below max-size enters, and one above it may be renamed within its map and leave it"""
    node = fixture.server({"m:*": "max-size 1mb eviction none"})
    client = fixture.connect(node)
    make_large_sources(client)
    run(client, lines("COPY text m:a; DEL m:a; SORT list ALPHA STORE m:a; DEL m:a; RENAME text m:a; "
                      "MAP.SET m:* max-size 400kb; RENAME m:a m:b; RENAME m:b text"))
    assert node.stats("m:*")["refused"] == 0 and client.call("STRLEN", "text") == TOO_LARGE + 1
    run(client, lines("MAP.SET m:* max-size 4mb; SETRANGE m:a 3700000 x"))


def test_full_queue_drains(fixture: MapFixture) -> None:
    """elements move within a full map, but none enters it"""
    for limit in ("1", "1kb"):
        client = fixture.connect(fixture.server({"m:*": "eviction none"}))
        run(client, [("RPUSH", "m:jobs", *["x" * 500] * 8), *lines(f"RPUSH other a; MAP.SET m:* max-size {limit}")])
        client.expect("LMOVE other m:new LEFT RIGHT", FULL)
        client.expect("LMOVEM other m:new LEFT RIGHT", FULL)
        run(client, lines("LMOVEM m:jobs m:few LEFT RIGHT COUNT 2 BULK; BLMOVEM m:few m:jobs LEFT LEFT 0 COUNT 2 OBO"))
        run(client, lines("LMOVE m:jobs m:busy LEFT RIGHT; RPOPLPUSH m:jobs m:busy; BLMOVE m:jobs m:other LEFT LEFT 0; "
                          "BRPOPLPUSH m:jobs m:busy 0; MULTI; LMOVE m:jobs m:last LEFT LEFT; EXEC"))
        assert client.call("LLEN", "m:jobs") == 3


def test_failed_conditions_need_no_room(fixture: MapFixture) -> None:
    """a write whose condition fails evicts nothing from a full map, and is not refused"""
    failing = lines("SET m:new 1 XX; SET m:new 1 EX 9 XX GET; SET m:new 1 IFEQ a; MSETEX 1 m:new 1 XX; LPUSHX m:new a; "
                    "LINSERT m:new BEFORE a b; ZADD m:new CH XX 1 a; XADD m:new NOMKSTREAM * f 1; SET m:1 1 NX; "
                    "HEXPIRE m:new 9 FIELDS 1 f; SETNX m:1 1; COPY absent m:new; LMOVE absent m:new LEFT LEFT; "
                    "SMOVE absent m:new a; MULTI; SET m:new 1 XX; EXEC")
    for eviction, in_bytes in (("lru", False), ("none", False), ("lru", True), ("none", True)):
        node = fixture.server({"m:*": f"eviction {eviction}"})
        fill(client := fixture.connect(node), "m:", 100)
        node.order("MAP.SET", "m:*", "max-size", f"{node.stats('m:*')['bytes']}b" if in_bytes else 100)
        run(client, failing)
        stats = node.stats("m:*")
        assert (stats["keys"], stats["evicted"], stats["refused"]) == (100, 0, 0), (eviction, in_bytes, stats)
        if eviction == "none":
            for line in ("SET m:new xx", "SET m:new 1 IFNE xx", "ZADD m:new 1 xx"):
                client.expect(line, FULL)
            assert FULL in client.call_all(lines("MULTI; SET made 1; COPY made m:new; EXEC"))[-1]
