"""Walks over the keys beside transactions, scripts and writers."""
from tests.harness import HOST, Client, Fixture, until
from tests.harness.marks import unsanitized

from .paused import NEVER_BUSY, paused

MANY_SHARDS = ["--shards", 512, *NEVER_BUSY]
COUNT = ("local function count() local cursor, keys = '0', 0 repeat local page = redis.call('SCAN', cursor) "
         "cursor, keys = page[1], keys + #page[2] until cursor == '0' return keys end ")
# A scan, its options, and the commands that add and remove what it walks over.
FILTERED_SCANS = [("SCAN", "TYPE string", "SET {} v", "DEL {}"), ("SSCAN s", "", "SADD s {}", "SREM s {}"),
                  ("HSCAN h", "NOVALUES", "HSET h {} v", "HDEL h {}"),
                  ("ZSCAN z", "NOSCORES", "ZADD z 1 {}", "ZREM z {}")]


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


def test_filtered_scans_while_tables_grow(fixture: Fixture) -> None:
    """A walk with a filter finds all that was there all the time, while a writer adds and removes others."""
    wanted = {b"wanted:%d" % number for number in range(200)}
    for shards in (1, 2048):
        with fixture.running(["--threads", 2, "--shards", shards, "--hash-max-listpack-entries", 8]) as node:
            writer, scanner = node.client(), node.client()
            for scan, options, add, remove in FILTERED_SCANS:
                writer.ok("FLUSHALL")
                writer.call_all([add.format(name.decode()).split() for name in wanted])
                cursor, found, calls = b"0", set(), 0
                while cursor != b"0" or calls == 0:
                    numbers = range(200 * calls, 200 * (calls + 1) if calls < 60 else 0)
                    writes = [*(add.format(number).split() for number in numbers),
                              *(remove.format(number // 2).split() for number in numbers[::4])]
                    writer.send_requests(writes)
                    cursor, page = scanner.call(*scan.split(), cursor, *options.split(), "MATCH", "w*", "COUNT", 2)
                    found.update(page)
                    calls += 1
                    for _ in writes:
                        writer.read()
                assert found == wanted, (shards, scan, found ^ wanted)


@unsanitized
def test_filtered_scans_go_on(fixture: Fixture) -> None:
    """A call that finds nothing goes beyond COUNT and its shard. It may have no time left, so it is repeated."""
    with fixture.running(["--shards", 16]) as node:
        client = node.client()
        for scan, options, add, _ in FILTERED_SCANS:
            client.call_all([add.format(f"{number:x>100}").split() for number in range(8)])
            until(f"{scan} ends in one call",
                  lambda: client.call(*scan.split(), 0, *options.split(), "MATCH", "w*", "COUNT", 1) == [b"0", []])


def test_keys_of_one_instant(fixture: Fixture) -> None:
    """KEYS over many keys finds each token once, while another client renames them."""
    tokens = range(50)
    renames = [("RENAME", f"token:{token}:{turn}", f"token:{token}:{(turn + 1) % 20}")
               for turn in range(20) for token in tokens]
    with fixture.running(["--threads", 2, "--shards", 16]) as node:
        writer, listers = node.client(), [node.client() for _ in range(20)]
        writer.call("MSET", *range(30_000))
        writer.call_all([("SET", f"token:{token}:0", "v") for token in tokens])
        for count in (1, 1, 2, 4, len(listers)):
            for lister in listers[:count]:
                lister.send_requests([("KEYS", "token:*")] * 2)
            for first in range(0, len(renames), 20):
                writer.call_all(renames[first:first + 20])
            for lister in listers[:count] * 2:
                assert sorted(int(key.split(b":")[1]) for key in lister.read()) == list(tokens)
        listers[0].send_requests([("KEYS", "none")] * 1000)  # The server must also stop amid them.
        assert listers[0].read() == []


def test_cursors_as_lua_numbers(fixture: Fixture) -> None:
    """A script finds all elements, although each cursor passes through tonumber() and tostring()."""
    elements = 3000
    walk = ("local cursor, found = '0', 0 repeat local call = {unpack(ARGV)} call[#call + 1] = cursor "
            "local page = redis.call(unpack(call)) cursor, found = tostring(tonumber(page[1])), found + #page[2] "
            "until cursor == '0' return found")
    # A scan, the command that adds element `i`, and the words of the reply for each element.
    scans = [("SCAN", "'SET', i, 1", 1), ("SCAN", "'SET', '{one slot}' .. i, 1", 1),
             ("HSCAN h", "'HSET', 'h', i, 1", 2), ("SSCAN s", "'SADD', 's', 'm' .. i", 1),
             ("ZSCAN z", "'ZADD', 'z', 1, i", 2)]
    with fixture.running(NEVER_BUSY) as node:
        client = node.client()
        for scan, add, words in scans:
            client.ok("FLUSHALL")
            assert client.call("EVAL", f"for i = 1, {elements} do redis.call({add}) end", 0) is None
            found = client.call("EVAL", walk, 0, *scan.split())
            assert found == words * elements, (scan, found)


def test_count_above_number_of_keys(fixture: Fixture) -> None:
    """SCAN returns all keys in one call if COUNT is above their number, also in EXEC and in a script."""
    keys = 50_000
    with fixture.running(["--shards", 64, *NEVER_BUSY]) as node:
        client = node.client()
        client.call("MSET", *range(2 * keys))
        for options, found in ((("COUNT", keys + 1), keys), (("COUNT", 2 ** 62, "MATCH", "*0"), keys // 5)):
            scan = ("SCAN", 0, *options)
            for cursor, names in (client.call(*scan), client.call("EVAL", "return redis.call(unpack(ARGV))", 0, *scan),
                                  client.call_all([("MULTI",), scan, ("EXEC",)])[-1][0]):
                assert (cursor, len(set(names))) == (b"0", found), options


def test_count_above_few_moving_keys(fixture: Fixture) -> None:
    """SCAN with a high COUNT ends in one call while the only key moves to lock stripes that were empty."""
    renames = [("RENAME", number, (number + 1) % 400) for number in range(400)]
    with fixture.running(["--threads", 2, *MANY_SHARDS]) as node:
        writer, scanner = node.client(), node.client()
        writer.ok("SET 0 v")
        for _ in range(10):
            writer.send_requests(renames)
            for cursor, keys in scanner.call_all([("SCAN", 0, "COUNT", 1000)] * 20):
                assert (cursor, len(keys)) == (b"0", 1)
            assert {writer.read() for _ in renames} == {b"OK"}


def test_reads_outlast_role_changes(fixture: Fixture) -> None:
    """KEYS and a search that have begun are answered, although the server becomes a replica or a master."""
    with fixture.running(["--threads", 1, *NEVER_BUSY]) as node:
        admin, runner, lister, searcher = (node.client() for _ in range(4))
        admin.call("MSET", *range(30_000))
        admin.ok("FT.CREATE index PREFIX 1 doc: SCHEMA title TEXT")
        admin.call("HSET", "doc:1", "title", "word")
        search = ("FT.SEARCH", "index", "word", "TIMEOUT", 0)
        expected = searcher.call(*search)
        for role in ((HOST, fixture.free_port()), ("NO", "ONE")) * 3:
            # The script holds a lock stripe. REPLICAOF queues for it first, and the others meet its new role.
            with paused(node, runner, "redis.call('EXISTS', KEYS[1])", "", "doc:1"):
                admin.send_requests([("REPLICAOF", *role)])
                lister.send_requests([("KEYS", "doc:*")])
                searcher.send_requests([search])
            assert [runner.read(), admin.read()] == [None, b"OK"]
            answers = [lister.read(), searcher.read()]
            assert answers == [[b"doc:1"], expected], answers
