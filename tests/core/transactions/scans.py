"""Walks over the keys beside transactions and scripts, while most shards are empty."""
from tests.harness import Client, Fixture

from .paused import NEVER_BUSY, paused

MANY_SHARDS = ["--shards", 512, *NEVER_BUSY]
COUNT = ("local function count() local cursor, keys = '0', 0 repeat local page = redis.call('SCAN', cursor) "
         "cursor, keys = page[1], keys + #page[2] until cursor == '0' return keys end ")


def rest_of_scan(client: Client, page: list, before: tuple = ("SCAN",), after: tuple = ()) -> list[bytes]:
    cursor, keys = page
    while cursor != b"0":
        cursor, more = client.call(*before, cursor, *after)
        keys += more
    return keys


def test_scan_beside_script(fixture: Fixture) -> None:
    """A walk finds a key that a script deletes and sets again."""
    store = "redis.call('SET', KEYS[1], 'v') redis.call('BLESS', 'SET', KEYS[1], 'NO-EVICT')"
    with fixture.running(MANY_SHARDS) as node:
        runner, scanner, blessed, lister = (node.client() for _ in range(4))
        for key in ("k", "a", "b"):
            runner.ok("FLUSHALL")
            assert runner.call("EVAL", store, 1, key) is None
            with paused(node, runner, "redis.call('DEL', KEYS[1])", store, key):
                scanner.send_requests([("SCAN", 0)])
                blessed.send_requests([("BLESS", "SCAN", 0, "NO-EVICT")])
                lister.send_requests([("KEYS", "*"), ("RANDOMKEY",), ("DBSIZE",)])
            assert runner.read() is None
            expected = [key.encode()]
            assert rest_of_scan(scanner, scanner.read()) == expected
            assert rest_of_scan(blessed, blessed.read(), ("BLESS", "SCAN"), ("NO-EVICT",)) == expected
            assert [lister.read() for _ in range(3)] == [expected, key.encode(), 1]


def test_scan_beside_transactions(fixture: Fixture) -> None:
    """A walk finds all keys while transactions replace them."""
    keys = [f"list:{number}".encode() for number in range(20)]
    replace = [("MULTI",), *(("DEL", key) for key in keys), *(("RPUSH", key, "v") for key in keys), ("EXEC",)]
    with fixture.running(MANY_SHARDS) as node:
        writer, scanner = node.client(), node.client()
        writer.call_all(replace)
        for _ in range(20):
            writer.send_requests(replace * 20)
            for _ in range(10):
                assert set(rest_of_scan(scanner, scanner.call("SCAN", 0))) == set(keys)
            for _ in replace * 20:
                writer.read()


def test_scan_in_script(fixture: Fixture) -> None:
    """No key appears between two walks of one script."""
    with fixture.running(MANY_SHARDS) as node:
        runner, writer = node.client(), node.client()
        for count, key in enumerate(("k", "a", "b")):
            with paused(node, runner, COUNT + "local first = count()", "return {first, count()}"):
                writer.send_requests([("SET", key, "v")])
            assert runner.read() == [count, count]
            assert writer.read() == b"OK"


def test_scan_in_transaction(fixture: Fixture) -> None:
    """A walk inside EXEC or a script finds the only key, while another client renames it."""
    renames = [("RENAME", "a", "b"), ("RENAME", "b", "a")] * 200
    with fixture.running(MANY_SHARDS) as node:
        writer, scanner = node.client(), node.client()
        writer.ok("SET a v")
        for _ in range(10):
            writer.send_requests(renames)
            for _ in range(10):
                assert scanner.call("EVAL", COUNT + "return count()", 0) == 1
                ((cursor, keys),) = scanner.call_all([("MULTI",), ("SCAN", 0), ("EXEC",)])[-1]
                assert cursor != b"0" or len(keys) == 1
            assert {writer.read() for _ in renames} == {b"OK"}
