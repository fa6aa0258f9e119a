"""The log, compaction, snapshots, kills and a full disk."""
import os
import pathlib

from tests.harness import Client, until
from tests.harness.fixtures.map_functions import load_functions
from tests.harness.fixtures.maps import DURABLE, NO_MAPS, MapFixture, MapNode, check_same, contents_of, has_map_ttl
from tests.harness.marks import long, smoke
from tests.harness.preload import DISK_FULL
from tests.harness.requests import fill, lines, run
from tests.harness.resp import is_error

from .lifetimes import IDLES, await_old, check_idle_restarts
from .ways import CREATIONS, SOURCES

MAPS = {"m:*": "ttl 1h", "write:*": "ttl 1h ttl-on write", "small:*": "max-size 20 eviction lru", "gone:*": ""}
OTHER_MAPS = {"m:*": "ttl 5h ttl-on write", "write:*": "ttl 5h", "db:0": "ttl 5h"}


def write_all_kinds(node: MapNode) -> None:
    """Changes the keys of MAPS in each way that a map adds something to."""
    load_functions(node)
    with node.connect() as client:
        for number, request in enumerate(CREATIONS):
            run(client, [*SOURCES, [f"m:{number}" if word == "m:new" else word for word in request]])
        run(client, lines("SET m:lasting 1; PERSIST m:lasting; INCR m:lasting; SET m:kept 1 EX 9000;"
                          "SET m:kept 2 KEEPTTL; SET write:n 1 EX 9000; INCR write:n; RPUSH write:l a b;"
                          "EXPIRE write:l 9000; LPOP write:l; MULTI; SADD write:s a; SET m:multi 1; EXEC;"
                          "EVAL redis.call('HSET','m:script','a',1) 0; SET write:walked 1 EX 9000;"
                          "MAP.FCALL add MATCH write:w*; SET gone:1 1; MAP.CLEAR gone:*"))
        fill(client, "small:", 100)
        client.ok("SET last 1")


def save_in_background(node: MapNode) -> None:
    assert not is_error(reply := node.ask("BGSAVE")), reply
    until("the snapshot is saved", lambda: node.info("persistence")["rdb_bgsave_in_progress"] == "0")


@smoke
def test_replay(fixture: MapFixture) -> None:
    """the log brings back the same keys and expiry times, also under other maps and after a compaction"""
    node = fixture.server(MAPS, *DURABLE)
    write_all_kinds(node)
    before = contents_of(node)
    for end, maps in ((node.kill, MAPS), (node.kill, OTHER_MAPS), (node.terminate, NO_MAPS), (node.kill, MAPS)):
        node.restart(end, maps).close()
        check_same(before, contents_of(node))
        if maps is OTHER_MAPS:
            node.compact()
    assert node.stats("small:*")["keys"] == 20


@long
def test_snapshot(fixture: MapFixture) -> None:
    """dump.rdb has the keys of all maps, also of one without persistence, and loading applies no TTL"""
    node = fixture.server(MAPS | {"cache:*": "persistence no"}, *DURABLE)
    write_all_kinds(node)
    node.order("SET", "cache:1", 1)
    before = contents_of(node)
    save_in_background(node)
    node.flags += ["--appendonly", "no"]
    node.restart(node.kill, OTHER_MAPS | {"cache:*": "persistence no"}).close()
    check_same(before, contents_of(node))


@long
def test_smaller_after_restart(fixture: MapFixture) -> None:
    """a start under smaller limits loads all keys, and then evicts only where the map allows it"""
    node = fixture.server({}, *DURABLE)
    with node.connect() as client:
        fill(client, "page:", 100)
        fill(client, "queue:", 100)
    node.restart(node.kill, {"page:*": "max-size 10 eviction lru", "queue:*": "max-size 10 eviction none"}).close()
    node.await_keys("page:*", 10)
    with node.restart(node.terminate, {}) as client:
        assert (len(client.call("KEYS", "page:*")), len(client.call("KEYS", "queue:*"))) == (10, 100)


def check_idle_after_start(fixture: MapFixture, *flags: str) -> None:
    node = fixture.server({"m:*": "max-idle 1h"}, "--maxmemory-policy", "allkeys-lru", *flags)
    fill(fixture.connect(node), "m:", 100)
    await_old(node, "m:99")
    check_idle_restarts(node, "m:*", 100, lambda: node.restart(node.terminate, {"m:*": IDLES}).close())
    with node.restart(node.terminate, {}) as client:
        assert client.call("DBSIZE") == 0, "keys that have idled out are back"


@long
def test_idle_after_replay(fixture: MapFixture) -> None:
    """a start from the log restarts idle times, and keys that have idled out stay gone"""
    check_idle_after_start(fixture, *DURABLE)


@long
def test_idle_after_snapshot(fixture: MapFixture) -> None:
    """a start from dump.rdb restarts idle times although the file stores them, and keys that idled out stay gone"""
    check_idle_after_start(fixture, "--save", "3600 1")


def log_has(node: MapNode, text: bytes) -> bool:
    return any(text in path.read_bytes() for path in pathlib.Path(node.folder, "log").iterdir())


@smoke
def test_not_in_the_log(fixture: MapFixture) -> None:
    """no value of a map without persistence is in the log, while what it gives to other keys is"""
    node = fixture.server({"cache:*": "persistence no ttl 1h"}, *DURABLE, "--rdbcompression", "no")
    secret = os.urandom(8).hex()
    with node.connect() as client:
        run(client, lines(
            f"SET cache:1 {secret}; MSET cache:2 {secret} a 1; MULTI; RPUSH cache:3 {secret}; INCR a; EXEC;"
            f"EVAL redis.call('SADD','cache:4','{secret}')redis.call('INCR','a') 0;"
            "RPUSH cache:l x y; LMOVE cache:l list LEFT LEFT; RPUSH list z; LMOVE list cache:l RIGHT LEFT;"
            "SADD cache:s x y; SUNIONSTORE union cache:s; SMOVE cache:s moved x; SET cache:r x; COPY cache:r copy;"
            "APPEND cache:r y; RENAME cache:r renamed; SET leaves 1; RENAME leaves cache:came; SET b 1; DEL cache:1 b;"
            "ZADD cache:z 1 x; ZUNIONSTORE zset 1 cache:z; PFADD cache:h x; PFMERGE hll cache:h;"
            "BITOP NOT bits cache:came; SORT cache:l ALPHA STORE sorted"))
    before = {key: value for key, value in contents_of(node).items() if not key[1].startswith(b"cache:")}
    for compacts in (False, True):
        if compacts:
            node.order("SET", "cache:1", secret)
            node.compact()
        node.kill()
        assert log_has(node, b"renamed") and not log_has(node, secret.encode())
        node.restart(node.kill).close()
        check_same(before, contents_of(node))


def await_refusal(client: Client) -> None:
    until("writes are refused", lambda: is_error(client.call("SET", "filler", "x" * 1000), "MISCONF"))


@smoke
def test_full_disk(fixture: MapFixture) -> None:
    """a full disk refuses writes to every map, MAP.FCALL and MAP.CLEAR; a switch meanwhile holds afterwards"""
    disk = fixture.disk()
    node = fixture.server({"cache:*": "persistence no", "m:*": "ttl 1h max-size 2 eviction lru", "off:*": ""},
                          *DURABLE, "--appendfsync", "everysec")
    client = fixture.connect(node)
    load_functions(node)
    client.ok("MSET cache:1 1 m:1 1 m:2 1 off:1 1")
    with disk.at(DISK_FULL):
        await_refusal(client)
        for line in ("INCR cache:1", "SET m:new 1", "MAP.FCALL add MATCH m:*", "MAP.CLEAR m:*"):
            client.expect(line, "*MISCONF *")
        client.expect("MGET cache:1 m:1 m:2", "[1 1 1]")
        switcher = fixture.connect(node)
        switcher.send_requests(lines("MAP.SET off:* persistence no"))
        until("the map has changed", lambda: node.definition("off:*")["persistence"] == "no")
    assert switcher.read() == b"OK"
    until("writes are served", lambda: client.call("INCR", "off:1") == 2)
    with node.restart(node.terminate) as client:
        client.expect("MGET cache:1 m:1 m:2 off:1", "[None 1 1 None]")
        assert has_map_ttl(client, "m:1")
