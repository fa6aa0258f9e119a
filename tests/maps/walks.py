"""What MAP.FCALL and MAP.CLEAR promise while other clients work, and how they end early."""
import itertools
import os

from tests.harness import Client, until
from tests.harness.fixtures.map_functions import CRAWL_KEYS, begin_crawl, keys_done, load_functions, visited
from tests.harness.fixtures.maps import DURABLE, MapFixture, MapNode, full, has_map_ttl
from tests.harness.loads.transfers import going_on
from tests.harness.marks import long, smoke
from tests.harness.requests import fill, lines, names, run
from tests.harness.resp import as_text, is_error

CHURN = "for i = ARGV[2], ARGV[3] do redis.call(ARGV[1], 'churn:' .. i, 'x') end"


def walked(fixture: MapFixture, *flags: object, keys: int = CRAWL_KEYS) -> tuple[MapNode, Client, list[str]]:
    """A server whose map m:* has counters at 0, a connection to it, and their names."""
    node = fixture.server({"m:*": ""}, *flags)
    admin = fixture.connect(node)
    load_functions(node)
    return node, admin, fill(admin, "m:", keys)


def churn(client: Client, command: str, keys: int) -> None:
    """Sets or deletes so many other keys, in pieces between which a walk goes on."""
    for first in range(0, keys, 5000):
        run(client, [("EVAL", CHURN, 0, command, first, first + 4999)])


def check_exactly_once(fixture: MapFixture, *flags: object) -> str:
    node, admin, keys = walked(fixture, *flags, keys=2000)
    walker = fixture.connect(node)
    # Each walk meets tables of another size first. A crawl of these keys takes many rounds of churn.
    phases = 0
    for commands in (["SET", "DEL"], ["DEL", "SET"]):
        fill(admin, "m:", len(keys))
        churn(admin, commands[1], 30_000)
        begin_crawl(node, walker, "m:*")
        for command in commands * 2:
            churn(admin, command, 30_000)
            calls = node.calls("echo")
            until("the walk has gone on", lambda: node.calls("echo") >= calls + 20 or walker.has_input())
            phases += not walker.has_input()
        with going_on(admin):
            assert walker.read() == len(keys) == visited(admin, keys)
    assert phases, "the walks have let no other client work"
    return f"the tables grew or shrank {phases} times during a walk"


@smoke
def test_exactly_once(fixture: MapFixture) -> str:
    """MAP.FCALL visits each key once while the tables grow to 16 times their size and shrink again"""
    return check_exactly_once(fixture, "--shards", 2)


@long
def test_exactly_once_in_many_shards(fixture: MapFixture) -> str:
    """MAP.FCALL visits each key once while the small tables of 64 shards grow and shrink"""
    return check_exactly_once(fixture, "--shards", 64)


@long
def test_walks_side_by_side(fixture: MapFixture) -> None:
    """walks at full speed, which also make their keys anew, count right while the tables change"""
    node, admin, keys = walked(fixture, "--shards", 2, keys=2000)
    walkers = [fixture.connect(node) for _ in range(2)]
    for _ in range(2):
        for walker, function in zip(walkers, ("add", "renew")):
            walker.send_requests([("MAP.FCALL", function, "MATCH", "m:*", "NORESULT")])
        for command in ("SET", "DEL"):
            churn(admin, command, 20_000)
        assert [walker.read() for walker in walkers] == [len(keys)] * 2
    assert set(admin.call("MGET", *keys)) == {b"4"}


@smoke
def test_clear_promise(fixture: MapFixture) -> None:
    """MAP.CLEAR deletes each key that nobody has written since its start, in all databases, and no other map's"""
    node = fixture.server({"m:*": "", "m:nested:*": ""}, "--shards", 2, "--enable-debug-command", "yes")
    admin, clearer = fixture.connect(node), fixture.connect(node)
    bystanders = fill(admin, "m:nested:", 100) + fill(admin, "m", 100)
    for command in ("SET", "DEL"):
        admin.ok("SELECT 3", "DEBUG POPULATE 1000 m", "SELECT 0", "DEBUG POPULATE 30000 m")
        clearer.send_requests(lines("MAP.CLEAR m:*"))
        written = 0
        for first in itertools.count(0, 500):
            written += run(admin, [("EVAL", CHURN, 0, command, first, first + 499), ("SETNX", f"m:new{first}", 1)])[1]
            if clearer.has_input():
                break
        deleted, left = clearer.read(), set(admin.call("KEYS", "m:*")) - {key.encode() for key in bystanders}
        assert all(key.startswith(b"m:new") for key in left), sorted(left)[:10]
        assert deleted + len(left) == 31_000 + written and node.stats("m:*")["keys"] == len(left)
        assert admin.call("EXISTS", *bystanders) == 200 and admin.call("MAP.CLEAR", "m:*") == len(left)


@long
def test_clear_of_new_map(fixture: MapFixture) -> None:
    """MAP.CLEAR right after MAP.SET goes by the new definitions, although the keys are not sorted yet"""
    node = fixture.server({"m:*": ""}, "--enable-debug-command", "yes")
    client = fixture.connect(node)
    client.ok(*(f"DEBUG POPULATE 20000 {prefix}" for prefix in ("m:kept", "m:gone", "new")))
    replies = run(client, lines("MAP.SET m:kept:*; MAP.CLEAR m:*; MAP.SET new:*; MAP.CLEAR new:*; DBSIZE"))
    assert replies == [b"OK", 20000, b"OK", 20000, 20000], replies


@long
def test_keys_go_during_walk(fixture: MapFixture) -> None:
    """MAP.FCALL does not bring back keys that are deleted, flushed or swapped away before it reaches them"""
    node, admin, keys = walked(fixture)
    walker = fixture.connect(node)
    for request in [("DEL", *keys), *lines("MAP.CLEAR m:*; FLUSHALL; FLUSHALL ASYNC; SWAPDB 0 1")]:
        fill(admin, "m:", len(keys))
        begin_crawl(node, walker, "m:*")
        run(admin, [request])
        with going_on(admin):
            reply = walker.read()
        assert (keys_done(reply) if is_error(reply) else reply) < len(keys) and admin.call("DBSIZE") == 0, request[0]


@long
def test_walk_is_admitted(fixture: MapFixture) -> None:
    """each call meets TTLs, limits and the server's conditions as FCALL does, and the error counts the keys done"""
    node, admin, keys = walked(fixture)
    walker = fixture.connect(node)
    for option, cause in (("min-replicas-to-write", "NOREPLICAS"), ("maxmemory", "OOM")):
        begin_crawl(node, walker, "m:*")
        admin.ok(f"CONFIG SET {option} 1")
        assert keys_done(walker.read(), cause) == visited(admin, keys)
        admin.ok(f"CONFIG SET {option} 0")
        fill(admin, "m:", len(keys))
    admin.ok("MAP.SET m:* ttl 1h ttl-on write max-size 2mb eviction none")
    done = keys_done(admin.call("MAP.FCALL", "on_key", "MATCH", "m:*", "ARGS", "APPEND", "x" * 10_000), "OOM")
    grown = [key for key, length in zip(keys, run(admin, [("STRLEN", key) for key in keys])) if length > 1]
    assert 0 < done == len(grown) < 300 and has_map_ttl(admin, grown[0])
    admin.expect("SET m:new 1", full("m:*"))
    admin.expect("MAP.CLEAR m:*", str(len(keys)))


@long
def test_walk_is_killed(fixture: MapFixture) -> None:
    """SCRIPT KILL and FUNCTION KILL end a walk between two keys; so does the loss of its function"""
    node, admin, keys = walked(fixture, "--busy-reply-threshold", 1000)
    walker = fixture.connect(node)
    for line in ("SCRIPT KILL", "FUNCTION KILL", "FUNCTION FLUSH"):
        fill(admin, "m:", len(keys))
        begin_crawl(node, walker, "m:*")
        admin.ok(line)
        assert keys_done(walker.read()) == visited(admin, keys), line
    load_functions(node)
    walker.send_requests(lines("MAP.FCALL spin MATCH m:*"))
    until("the function is busy", lambda: admin.text("PING").startswith("BUSY"))
    admin.ok("FUNCTION KILL")
    assert keys_done(walker.read()) == 0


def test_client_leaves(fixture: MapFixture) -> None:
    """a walk ends when its client disconnects or is killed, and its later requests do not run"""
    node, admin, keys = walked(fixture)
    for is_killed in (False, True):
        fill(admin, "m:", len(keys))
        with node.client() as walker:
            number = walker.text("CLIENT ID")
            begin_crawl(node, walker, "m:*")
            if is_killed:
                walker.send_requests(lines("SET later 1"))
                admin.expect(f"CLIENT KILL ID {number}", "1")
        until("the client is gone", lambda: not admin.call("CLIENT", "LIST", "ID", number), seconds=20)
        done = visited(admin, keys)
        with going_on(admin):
            admin.expect("MAP.FCALL get MATCH m:* NORESULT", str(len(keys)))
            assert visited(admin, keys) <= done + 1 < len(keys) and admin.call("GET", "later") is None


@long
def test_slow_reader(fixture: MapFixture) -> None:
    """a client that does not read the reply holds up nobody, and client-output-buffer-limit bounds it"""
    node, admin, _ = walked(fixture, keys=0)
    value = os.urandom(20_000)
    fill(admin, "m:", 1000, value)
    walker = fixture.connect(node)
    walker.send_requests(lines("MAP.FCALL get MATCH m:*; PING"))
    until("the reply begins", walker.has_input)
    run(admin, [("STRLEN", key) for key in names("m:", 1000)] + lines("MAP.SET m:* ttl 1h; SET other 1"))
    reply = walker.read()
    assert dict(zip(reply[::2], reply[1::2])) == {key.encode(): value for key in names("m:", 1000)}
    assert walker.read() == b"PONG"
    admin.expect("CONFIG SET client-output-buffer-limit", "OK", "normal 1mb 0 0")
    calls = node.calls("get")
    walker.send_requests(lines("MAP.FCALL get MATCH m:*"))
    try:
        assert is_error(reply := walker.read()), as_text(reply)[:100]
    except ConnectionError:
        pass
    assert node.calls("get") - calls < 500, "the walk has collected a reply of many times the limit"


@long
def test_stop_during_walk(fixture: MapFixture) -> None:
    """SIGTERM and kill -9 during MAP.FCALL leave each call whole or undone, and the walk is not replayed"""
    node, _, keys = walked(fixture, *DURABLE)
    for end in (node.terminate, node.kill):
        with node.connect() as admin, node.connect() as walker:
            fill(admin, "m:", len(keys))
            begin_crawl(node, walker, "m:*")
            seen = admin.call("MGET", *keys).count(b"1")
            with node.restart(end) as client:
                assert 0 < seen <= visited(client, keys) < len(keys)
