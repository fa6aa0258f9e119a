"""Requests that name cold keys: which of them read, and what may happen while they wait."""
import shutil

from tests.harness import Client, until
from tests.harness.http_store import HttpStore
from tests.harness.marks import sanitized
from tests.harness.resp import NIL_ARRAY, as_text, is_error
from tests.harness.values import check_values, digest, send, write

from .disk import Fault
from .fixture import VALUE_BYTES, TierFixture, TierNode, value_of, values

LATE = 4_000_000_000  # Unix time
# The commands that need no value, with a pattern of their replies. Each key has a TTL until LATE.
WRITES_THAT_LOOK = {  # in a map that writes to a store they do read, since the store gets the whole row with a new TTL
    "EXPIRE {} 9000": "1", "PEXPIRE {} 9000000": "1", f"EXPIREAT {{}} {LATE + 1}": "1", "PERSIST {}": "1",
    f"PEXPIREAT {{}} {LATE}001": "1", "SET {} new XX": "OK", "SET {} new NX": "None", "SET {} new KEEPTTL": "OK",
    "SETNX {} new": "0", "MSETNX {} new": "0", "MSETEX 1 {} new XX": "1", "STICK {}": "1", "BLESS SET {} NO-EVICT": "1",
    "BLESS CLEAR {} NO-EVICT": "0"}
WITHOUT_VALUE = WRITES_THAT_LOOK | {
    "SET {} new": "OK", "SETEX {} 9000 new": "OK", "PSETEX {} 9000000 new": "OK", "MSET {} new": "OK", "DEL {}": "1",
    "UNLINK {}": "1", "EXISTS {}": "1", "TOUCH {}": "1", "TYPE {}": "{type}", "STRLEN {}": "{length}",
    "OBJECT ENCODING {}": "{encoding}", "OBJECT REFCOUNT {}": "1", "OBJECT IDLETIME {}": "*", "OBJECT FREQ {}": "*LFU*",
    "TTL {}": "?????????*", "PTTL {}": "????????????*", "EXPIRETIME {}": f"{LATE}", "PEXPIRETIME {}": f"{LATE}000",
    "WATCH {}": "OK", "MAP.ENTRY {}": "*cold*", "BLESS GET {}": "[]"}
STRING = {"type": "string", "length": str(VALUE_BYTES), "encoding": "raw"}
KINDS = {"string": STRING, "row": STRING, "hash": {"type": "hash", "length": "WRONGTYPE*", "encoding": "listpack"}}


def transaction(client: Client, *lines: str) -> object:
    return client.call_all([line.split() for line in ("MULTI", *lines, "EXEC")])[-1]


def waiting_client(fixture: TierFixture, node: TierNode, *lines: str) -> Client:
    """It has sent the lines, and a read of theirs has reached the hanging disk."""
    client, hits = fixture.connect(node), node.disk.hits()
    client.send_requests(line.split() for line in lines)
    node.disk.await_hits(hits + 1)
    return client


@sanitized
def test_commands_without_value(fixture: TierFixture) -> None:
    """commands that need no value run on a stub without a read, with the log, a store, an index and a snapshot on"""
    store = fixture.endings.enter_context(HttpStore())
    node = fixture.server("--appendonly", "yes", "--maxmemory", "64mb", faulty=True, maps=[
        "* tier yes", f"row:* tier yes store http store-address {store.address} write through store-timeout 60s"])
    client = fixture.connect(node)
    client.ok("FT.CREATE index ON HASH PREFIX 1 hash: SCHEMA tag TAG")
    cases = {f"{kind}:{number}": (kind, line) for kind in KINDS for number, line in enumerate(WITHOUT_VALUE)}
    send(node, (("HSET", key, "tag", "nut", "name", key) if kind == "hash" else ("SET", key, value_of(key))
                for key, (kind, _) in cases.items()))
    send(node, (("EXPIREAT", key, LATE) for key in cases))
    before = digest(node)
    node.make_cold(*cases)

    def run_cases(reading: bool) -> None:
        for key, (kind, line) in cases.items():
            if reading == (kind == "row" and line in WRITES_THAT_LOOK):
                client.expect(line.format(key), WITHOUT_VALUE[line].format(**KINDS[kind]))

    with node.disk.having(Fault.READS_HANG):  # it stops the snapshot, and any command that reads
        client.expect("BGSAVE", "Background saving started")
        node.disk.await_hits()
        run_cases(reading=False)
    run_cases(reading=True)

    hashes = sum(client.call("TYPE", key) == b"hash" for key in cases)
    client.expect("FT.SEARCH index @tag:{nut} LIMIT 0 0", f"[{hashes}]")
    assert store.values == {key: client.call("GET", key) for key in client.call("KEYS", "row:*")}
    until("the snapshot is written", lambda: node.info("persistence")["rdb_bgsave_in_progress"] == "0")
    shutil.copy(f"{node.folder}/dump.rdb", fixture.folder)
    assert digest(fixture.server("--dir", fixture.folder, tier=False)) == before
    after = digest(node)
    node.stop()
    node.start()
    send(node, (("EXISTS", key) for key in cases))  # loads the rows that the log leaves to the store
    assert digest(node) == after


def test_keyspace_without_values(fixture: TierFixture) -> None:
    """SCAN, expiry, SWAPDB and flushes read nothing, and give the records back"""
    node = fixture.server()
    node.write_cold("a", "b", "c", "d")
    with node.reading(0), node.connect() as client:
        assert sorted(client.call("SCAN", 0, "COUNT", 1000, "TYPE", "string")[1]) == [b"a", b"b", b"c", b"d"]
        assert client.call_all([("PEXPIRE", "a", 1), ("EXPIRE", "b", -1)]) == [1, 1]
        until("a key has expired unseen", lambda: client.call("DBSIZE") == 2)
        client.ok("SWAPDB 0 1")
    check_values(node, {"c": value_of("c")}, db=1)
    with node.reading(0):
        send(node, [("FLUSHDB", "ASYNC")], db=1)
        node.await_empty_tier()


@sanitized
def test_exec_and_scripts(fixture: TierFixture) -> None:
    """EXEC and a script's KEYS wait at the gate, and only undeclared keys are read in place"""
    node = fixture.server()
    node.write_cold(*"abcdefg")
    write(node, {"a": value_of("a", 1)}, db=1)
    node.make_cold("a", db=1)
    client = fixture.connect(node)
    with node.reading(3):
        replies = transaction(client, "GET a", "APPEND b +", "GET b", "DEL c", "SELECT 1", "GET a", "SELECT 0")
        assert replies == [value_of("a"), VALUE_BYTES + 1, value_of("b") + b"+", 1, b"OK", value_of("a", 1), b"OK"]
    with node.reading(2):
        script = "return redis.call('APPEND', KEYS[1], redis.call('GET', KEYS[2]))"
        assert client.call("EVAL", script, 2, "d", "e") == 2 * VALUE_BYTES
    with node.reading(1, in_place=1):
        assert client.call("EVAL", "return redis.call('GET', 'f')", 0) == value_of("f")
    client.expect("FUNCTION LOAD", "cold", "#!lua name=cold\n"
                  "redis.register_function('get', function(keys) return redis.call('GET', keys[1]) end)")
    with node.reading(1):
        assert client.call("FCALL", "get", 1, "g") == value_of("g")
    assert client.call("GET", "d") == value_of("d") + value_of("e")


def test_moving_is_no_change(fixture: TierFixture) -> None:
    """WATCH, tracking and keyspace events miss a demotion and a promotion, but not a write to a stub"""
    node = fixture.server("--notify-keyspace-events", "KAn")
    node.order("SET", "key", value_of("key"), "EXAT", LATE)
    client = fixture.connect(node)
    client.call("HELLO", 3)
    client.call("SUBSCRIBE", "__keyspace@0__:key")
    client.ok("CLIENT TRACKING ON", "WATCH key")
    assert client.call("GET", "key") == value_of("key")
    node.press("key")
    assert send(node, [("GET", "key")] * 2) == [value_of("key")] * 2 and not node.is_cold("key")
    assert transaction(client, "EXPIRETIME key") == [LATE] and client.in_step()

    node.make_cold("key")
    client.ok("WATCH key")
    node.order("SET", "key", "new")
    assert {as_text(client.read()) for _ in range(2)} == {"[invalidate [key]]", "[message __keyspace@0__:key set]"}
    assert transaction(client, "GET key") is None

    node.make_cold("key")
    assert client.call("GET", "key") == b"new"  # a read that has waited is tracked too
    node.ask("DEL", "key")
    assert "[invalidate [key]]" in [as_text(client.read()) for _ in range(2)]


def test_refused_requests_read_nothing(fixture: TierFixture) -> None:
    """ACL comes before the disk, also for the rest of a pipeline that waits"""
    node = fixture.server()
    node.write_cold("own:1", "own:2", "own:3", "secret")
    node.order("ACL", "SETUSER", "user", "on", ">pw", "~own:*", "+@all", "-getrange")
    refused = [line.split() for line in ("GET secret", "MGET own:2 secret", "GETRANGE own:2 0 1", "EVAL x 1 secret")]
    with node.client("user") as client:
        with node.reading(0):
            assert all(is_error(reply, "NOPERM") for reply in client.call_all(refused))
            assert is_error(transaction(client, "GET own:2", "GET secret"), "EXECABORT")
            assert is_error(client.call("EVAL", "return redis.call('GET', 'secret')", 0))
        with node.reading(1):
            first, *others = client.call_all([["GET", "own:1"], *refused])
            assert first == value_of("own:1") and all(is_error(reply, "NOPERM") for reply in others)
        with node.reading(0):
            client.call_all([("MULTI",), ("GET", "own:2")])
            node.order("ACL", "SETUSER", "user", "resetkeys")
            assert "NOPERM" in as_text(client.call("EXEC"))
    with node.reading(1), node.connect() as client:
        assert is_error(client.call_all([("GET", "own:3"), ("AUTH", "user", "pw"), ("GET", "secret")])[2], "NOPERM")


def test_waiter_stops_nobody(fixture: TierFixture) -> None:
    """a pipeline waits for a hanging disk with all of its reads, and its loop and its keys serve the others"""
    node = fixture.server("--threads", 1, faulty=True)
    cold = node.write_cold(*"abcdefgh")
    node.write_cold("last")
    node.order("CONFIG", "RESETSTAT")
    with node.reading(len(cold) + 1):
        with node.disk.having(Fault.READS_HANG):
            first = waiting_client(fixture, node, *(f"GET {key}" for key in cold), "SET after 1")
            node.disk.await_hits(len(cold))
            second = waiting_client(fixture, node, "MGET a last")  # it shares one read
            write(node, hot := values(50))
            check_values(node, hot)
            assert node.ask("STRLEN", "a") == VALUE_BYTES and node.ask("EXISTS", "after") == 0
            assert not first.has_input() and not second.has_input()
        assert [first.read() for _ in cold] == list(cold.values()) and first.read() == b"OK"
        assert second.read() == [cold["a"], value_of("last")]
    assert node.info("commandstats")["cmdstat_get"].startswith(f"calls={len(cold) + len(hot)},")


@sanitized
def test_changes_during_a_read(fixture: TierFixture) -> None:
    """a request that has waited sees what has become of its key, its WATCH and its permissions"""
    node = fixture.server(faulty=True)
    for change, reply in [("SET key new", b"new"), ("DEL key", None), ("EXPIRE key -1", None), ("FLUSHALL", None),
                          ("SWAPDB 0 1", None)]:
        node.write_cold("key")
        with node.disk.having(Fault.READS_HANG):
            reader = waiting_client(fixture, node, "GET key")
            send(node, [change.split()])
        assert reader.read() == reply and node.ask("GET", "key") == reply, change

    node.write_cold("again", "watched", "revoked")
    node.order("ACL", "SETUSER", "user", "on", ">pw", "~*", "+@all")
    with node.disk.having(Fault.READS_HANG):
        reader = waiting_client(fixture, node, "GET again")
        watcher = waiting_client(fixture, node, "WATCH watched", "MULTI", "APPEND watched +", "EXEC")
        user = waiting_client(fixture, node, "AUTH user pw", "GET revoked")
        write(node, {"again": value_of("again", 1), "watched": b"new"})
        node.make_cold("again")
        node.order("ACL", "SETUSER", "user", "resetkeys")
    assert reader.read() == value_of("again", 1)
    assert [watcher.read() for _ in range(4)][-1] is NIL_ARRAY
    assert user.read() == b"OK" and is_error(user.read(), "NOPERM")


def test_pause_during_a_read(fixture: TierFixture) -> None:
    """a write whose value arrives during CLIENT PAUSE waits for its end"""
    node = fixture.server(faulty=True)
    node.write_cold("key")
    with node.disk.having(Fault.READS_HANG):
        writer = waiting_client(fixture, node, "APPEND key +")
        node.order("CLIENT", "PAUSE", 600_000, "WRITE")
    for _ in range(3):
        assert node.ask("GET", "key") == value_of("key")
    node.order("CLIENT", "UNPAUSE")
    assert writer.read() == VALUE_BYTES + 1


@sanitized
def test_disconnect_during_a_read(fixture: TierFixture) -> None:
    """clients that leave or are killed give their loads back, and the other waiters get the values"""
    node = fixture.server(faulty=True)
    cold = node.write_cold("a", "b", "c")
    with node.disk.having(Fault.READS_HANG):
        waiting_client(fixture, node, "GET a").close()
        number = (killed := fixture.connect(node)).call("CLIENT", "ID")
        killed.send_requests([("APPEND", "b", "+")])
        node.disk.await_hits(2)
        stays = waiting_client(fixture, node, "MGET a b c")
        assert node.ask("CLIENT", "KILL", "ID", number) == 1 and killed.is_closed()
    assert stays.read() == list(cold.values())
    until("only that client and this one are left", lambda: node.info("clients")["connected_clients"] == "2")
    check_values(node, cold)
    node.await_empty_tier()


@sanitized
def test_shutdown_during_a_read(fixture: TierFixture) -> None:
    """the server exits cleanly while clients wait, and the log has all values"""
    node = fixture.server("--appendonly", "yes", faulty=True)
    cold = node.write_cold("a", "b")
    with node.disk.having(Fault.READS_HANG):
        waiting_client(fixture, node, "GET a")
        waiting_client(fixture, node, "APPEND b +")
        node.terminate()
    node.start()
    check_values(node, cold)
