"""Limits and TTLs are the same in every way to run a command, and a transaction stays whole."""
import concurrent.futures
import itertools
from collections.abc import Callable
from typing import Any

from tests.harness import Client, until
from tests.harness.fixtures.map_functions import load_functions
from tests.harness.fixtures.maps import MapFixture, MapNode, full, has_map_ttl
from tests.harness.loads.transfers import SIDE_BY_SIDE, WAIT, begin, going_on
from tests.harness.marks import long, sanitized, smoke
from tests.harness.requests import Request, fill, lines, names, run
from tests.harness.resp import as_text, is_error


def in_multi(client: Client, request: Request) -> Any:
    _, queued, replies = client.call_all([("MULTI",), request, ("EXEC",)])
    return queued if is_error(queued) else replies if is_error(replies) else replies[0]


def target_of(request: Request) -> object:
    """The key that the request writes."""
    return "m:new" if "m:new" in request else request[1]


CALL = "return redis.call(unpack(ARGV))"
WAYS: dict[str, Callable[[Client, Request], Any]] = {
    "alone": lambda client, request: client.call(*request),
    "pipeline": lambda client, request: client.call_all([("GET", "a"), request, ("GET", "b")])[1],
    "MULTI": in_multi,
    "script": lambda client, request: client.call("EVAL", CALL, 1, target_of(request), *request),
    "script without keys": lambda client, request: client.call("EVAL", CALL, 0, *request),
    "function": lambda client, request: client.call("FCALL", "command", 1, target_of(request), *request),
    "script in MULTI": lambda client, request: in_multi(client, ("EVAL", CALL, 1, target_of(request), *request)),
}
SOURCES = lines("SET string 1; RPUSH list 1 2; SADD set 1; ZADD zset 1 a; PFADD hll a; GEOADD geo 1 1 a")
# Each creates the key m:new, if SOURCES exist.
CREATIONS = lines(
    "SET m:new 1; SETNX m:new 1; GETSET m:new 1; MSET other 1 m:new 1; MSETNX m:new 1; INCR m:new; APPEND m:new a;"
    "INCRBYFLOAT m:new 1.5; SETRANGE m:new 1 a; SETBIT m:new 1 1; BITFIELD m:new SET u8 0 1; BITOP NOT m:new string;"
    "HSET m:new a 1; HINCRBY m:new a 1; RPUSH m:new a; LMOVE list m:new LEFT LEFT; BLMOVE list m:new LEFT LEFT 0;"
    "SORT list STORE m:new; SADD m:new a; SMOVE set m:new 1; SUNIONSTORE m:new set; ZADD m:new 1 a;"
    "ZUNIONSTORE m:new 1 zset; ZRANGESTORE m:new zset 0 -1; XADD m:new * a 1; XGROUP CREATE m:new g 0 MKSTREAM;"
    "PFADD m:new a; PFMERGE m:new hll; GEOADD m:new 1 1 a; GEOSEARCHSTORE m:new geo FROMMEMBER a BYRADIUS 1 km;"
    "RENAME string m:new; RENAMENX string m:new; COPY string m:new")


def check_creations(fixture: MapFixture, fields: str, keys: int, holds: Callable[[Client, str, Any], bool]) -> None:
    """Runs each creation in each way, in a map that has so many keys. `holds` gets the way and the reply."""
    node = fixture.server({"m:*": fields})
    client = fixture.connect(node)
    load_functions(node)
    wrong = []
    for way, send in WAYS.items():
        for request in CREATIONS:
            run(client, [("FLUSHALL",), *SOURCES, *(("SET", key, 1) for key in names("m:", keys))])
            if not holds(client, way, reply := send(client, request)):
                wrong.append(f"{way}: {as_text(request)} gave {reply!r}, and left {client.text('KEYS m:*')}")
    assert not wrong, "\n".join(wrong[:20])


@smoke
def test_ttl_in_every_way(fixture: MapFixture) -> None:
    """each command that creates a key gives it the map's TTL, alone, in MULTI and in scripts"""
    check_creations(fixture, "ttl 1h", 0, lambda client, *_: has_map_ttl(client, "m:new"))


@smoke
def test_refusal_in_every_way(fixture: MapFixture) -> None:
    """a full map refuses each command that creates a key, and the command has no effect"""
    def is_refused(client: Client, _: str, reply: Any) -> bool:
        unchanged = client.call_all(lines("EXISTS m:new other; EXISTS string set; LLEN list")) == [0, 2, 2]
        return is_error(reply) and full("m:*") in reply and unchanged

    check_creations(fixture, "max-size 3 eviction none", 3, is_refused)


@smoke
def test_eviction_in_every_way(fixture: MapFixture) -> None:
    """a full map evicts one of its own keys for each command that creates a key"""
    def has_evicted(client: Client, way: str, _: Any) -> bool:
        if way == "script without keys":  # the server learns of the key too late, and evicts in the background
            until("the map is within its limit", lambda: len(client.call("KEYS", "m:*")) <= 3)
        elif not client.call("EXISTS", "m:new"):
            return False
        return len(client.call("KEYS", "m:*")) == 3 and client.call("EXISTS", "zset", "hll", "geo") == 3

    check_creations(fixture, "max-size 3 eviction lru", 3, has_evicted)


@long
def test_ttl_on_write(fixture: MapFixture) -> None:
    """a write to an existing key restarts its TTL only with ttl-on write, and a TTL of the command wins"""
    node = fixture.server({"create:*": "ttl 1h", "write:*": "ttl 1h ttl-on write"})
    client = fixture.connect(node)
    load_functions(node)
    for way, send in WAYS.items():
        for prefix in ("create:", "write:"):
            run(client, lines(f"SET {prefix}n 1 EX 100000; RPUSH {prefix}l a b; EXPIRE {prefix}l 100000"))
            for request in lines(f"GET {prefix}n; LLEN {prefix}l; SETNX {prefix}n 2"):
                send(client, request)
                assert client.call("TTL", request[1]) > 90000, (way, request)
            for request in lines(f"INCR {prefix}n; LPOP {prefix}l"):
                send(client, request)
                assert has_map_ttl(client, str(request[1])) == (prefix == "write:"), (way, request)
            for request in lines(f"SET {prefix}n 1 EX 7200; EXPIRE {prefix}l 7200"):
                send(client, request)
                assert has_map_ttl(client, str(request[1]), 2), (way, request)


@smoke
def test_whole_transactions(fixture: MapFixture) -> None:
    """after its first write, a transaction or script is not refused by a map that it has filled"""
    node = fixture.server({})
    client = fixture.connect(node)
    keys = names("m:", 10)
    script = "for i = 0, 9 do redis.call('SETRANGE', 'm:' .. i, 5000, 'x') end return {redis.call('DBSIZE')}"
    transaction: list[Request] = [("MULTI",), *(("SETRANGE", key, 5000, "x") for key in keys), ("DBSIZE",), ("EXEC",)]
    undeclared: list[Request] = [("EVAL", script, 0)]
    declared: list[Request] = [("EVAL", script, 10, *keys)]
    for size, eviction in itertools.product(("12kb", "3"), ("lru", "none")):
        for requests in (transaction, declared, undeclared):
            client.ok("FLUSHALL", f"MAP.SET m:* max-size {size} eviction {eviction}")
            reply = client.call_all(requests)[-1]
            if is_error(reply):  # a request that names more new keys than the map may hold
                assert size == "3" and requests is not undeclared and client.call("DBSIZE") == 0, (size, reply)
                continue
            assert reply[-1] == 10, (size, eviction, reply)
            until("the map has evicted if it may", lambda: (client.call("DBSIZE") <= 3) == (eviction == "lru"))
    reply = client.call_all(lines("MULTI; SET first 1; SET m:new 1; SET last 1; EXEC"))[-1]
    assert client.call("EXISTS", "first", "m:new", "last") == (0 if is_error(reply) else 3), reply


@long
def test_named_keys_stay(fixture: MapFixture) -> None:
    """a full map evicts no key that the command, transaction or script names"""
    node = fixture.server({"m:*": "max-size 4 eviction random"})
    client = fixture.connect(node)
    keys = "m:new m:0 m:1 m:2"
    for requests in [lines(f"SUNIONSTORE {keys}"), lines(f"EVAL redis.call('SUNIONSTORE',unpack(KEYS)) 4 {keys}"),
                     lines(f"MULTI; SADD m:new 0; SUNIONSTORE {keys}; EXEC")] * 20:
        run(client, [("FLUSHALL",), *(("SADD", f"m:{number}", number) for number in range(4)), *requests])
        assert client.call("SCARD", "m:new") == 3, requests


def block(node: MapNode, line: str) -> Client:
    client = node.client()
    client.send_requests([line.split()])
    until(f"{line} is blocked", lambda: node.info("clients")["blocked_clients"] == "1")
    return client


@smoke
def test_blocked_clients(fixture: MapFixture) -> None:
    """BLMOVE that is served later meets the TTL and the limit as they are then, and loses no element"""
    node = fixture.server({"queue:*": "max-size 2 eviction none ttl 1h", "page:*": "max-size 2 eviction lru ttl 1h"})
    client = fixture.connect(node)
    for prefix, keys in (("queue:", 0), ("page:", 2), ("queue:", 2)):
        client.ok("FLUSHALL")
        with block(node, f"BLMOVE source {prefix}new LEFT LEFT 0") as blocked:
            fill(client, prefix, keys)
            client.expect("RPUSH source job", "1")
            if (prefix, keys) == ("queue:", 2):
                assert (reply := blocked.read()) == full("queue:*"), reply
                client.expect("LRANGE source 0 -1", "[job]")
            else:
                assert blocked.read() == b"job" and has_map_ttl(client, f"{prefix}new")
        assert node.stats(f"{prefix}*")["keys"] == max(keys, 1)


def test_busy_shard(fixture: MapFixture) -> None:
    """a request that has waited for its shard meets the map as the script before it has left it"""
    node = fixture.server({"m:*": "max-size 2 eviction none ttl 1h"}, *SIDE_BY_SIDE)
    admin = fixture.connect(node)
    for way in ("alone", "pipeline", "MULTI", "script"):
        for keys in (names("m:{a}", 1), names("m:{a}", 2)):
            admin.ok("FLUSHALL")
            script = WAIT + "for _, key in ipairs(KEYS) do redis.call('SET', key, 1) end"
            with begin(admin, [("EVAL", script, len(keys), *keys)]) as holder, node.client() as waiter, \
                    concurrent.futures.ThreadPoolExecutor(1) as pool:
                number = waiter.text("CLIENT ID")
                reply = pool.submit(WAYS[way], waiter, ("SET", "m:{a}new", 1))
                until("the request has come", lambda: "cmd=client|id" not in admin.text(f"CLIENT LIST ID {number}"))
                with going_on(admin):
                    assert holder.read() is None
                answer = as_text(reply.result())
            if len(keys) == 2:
                assert full("m:*") in answer and admin.call("EXISTS", "m:{a}new") == 0, (way, answer)
            else:
                assert answer == "OK" and has_map_ttl(admin, "m:{a}new"), (way, answer)


@long
def test_eviction_beside_busy_shard(fixture: MapFixture) -> None:
    """a map whose only victims lie in a busy shard takes the write, and is within its limit afterwards"""
    node = fixture.server({"m:*": "max-size 5 eviction lru"}, *SIDE_BY_SIDE)
    admin, writer = fixture.connect(node), fixture.connect(node)
    fill(admin, "m:{a}", 5)
    with begin(admin, [("EVAL", WAIT + "return redis.call('GET', KEYS[1])", 1, "m:{a}0")]) as holder:
        number = writer.text("CLIENT ID")
        writer.send_requests([("SET", "m:{b}new", 1)])
        until("the request has come", lambda: "cmd=client|id" not in admin.text(f"CLIENT LIST ID {number}"))
        with going_on(admin):
            assert holder.read() == b"0"
    assert (reply := writer.read()) == b"OK", reply
    until("the map is within its limit", lambda: node.stats("m:*")["keys"] <= 5)


@long
def test_evictions_are_announced(fixture: MapFixture) -> None:
    """a key that its map evicts or MAP.CLEAR deletes breaks WATCH, invalidates caches and gives an event"""
    node = fixture.server({"m:*": "max-size 1 eviction lru"}, "--notify-keyspace-events", "Ege")
    client = fixture.connect(node)
    for line, event in (("SET m:other 1", "evicted"), ("MAP.CLEAR m:*", "del")):
        with node.client() as watcher, node.client() as cache, node.client() as listener:
            client.ok("FLUSHALL", "SET m:key 1")
            watcher.ok("WATCH m:key")
            run(cache, lines("HELLO 3; CLIENT TRACKING ON; GET m:key"))
            listener.call("SUBSCRIBE", f"__keyevent@0__:{event}")
            run(client, lines(line))
            assert as_text(watcher.call_all(lines("MULTI; PING; EXEC"))[-1]) == "(nil array)", line
            assert as_text(cache.read()) == "[invalidate [m:key]]", line
            assert listener.read()[-1] == b"m:key", line


@sanitized
def test_exec_without_keys(fixture: MapFixture) -> None:
    """an EXEC that holds no shard runs while the maps change; the thread sanitizer sees whether it reads them"""
    server = fixture.server({"m:*": "max-size 10 eviction lru"})

    def transact(client: Client) -> None:
        for _ in range(500):
            assert run(client, lines("MULTI; PING; EXEC"))[-1] == [b"PONG"]

    with concurrent.futures.ThreadPoolExecutor() as threads:
        transactions = [threads.submit(transact, fixture.connect(server)) for _ in range(4)]
        while not all(each.done() for each in transactions):
            for size in (10, 11):
                server.order("MAP.SET", "m:*", "max-size", size)
    for each in transactions:
        each.result()
