"""Which values go down and come up, and what happens when memory, a map or the tier is full."""
import random
from concurrent.futures import ThreadPoolExecutor

from tests.harness import compression, until
from tests.harness.marks import smoke
from tests.harness.resp import is_error
from tests.harness.values import check_values, fields_of, send, used_memory, write

from .disk import SEGMENT_BYTES, Fault
from .fixture import MAXMEMORY, TierFixture, says_cold, value_of, values

SMALLEST_TIER = 128 * SEGMENT_BYTES
LARGE = 16_000  # bytes of a value, so that few of them fill the tier


@smoke
def test_what_goes_down(fixture: TierFixture) -> None:
    """strings, packed hashes and small documents of tiered maps are demoted, within the limits of size"""
    node = fixture.server(maps=["* tier yes", "other:* tier no"])
    largest, fields = SEGMENT_BYTES // 4, [word for pair in values(10, size=50).items() for word in pair]
    cold = {"shortest": value_of("a", size=128), "longest": value_of("b", size=largest), "k" * 1024: value_of("c")}
    hot = {"short": value_of("d", size=127), "long": value_of("e", size=largest + 1), "k" * 1025: value_of("f"),
           "other:1": value_of("g")}
    write(node, cold | hot)
    document = b'{"text":"%s"}' % value_of("document")
    send(node, [("HSET", "packed", *fields), ("JSON.SET", "document", "$", document), ("RPUSH", "list", *fields),
                ("HSET", "table", "field", value_of("table", size=5000)), ("SADD", "set", *fields),
                ("HSET", "long value", "field", value_of("long value")),
                ("HSETEX", "field TTL", "EX", 9000, "FIELDS", len(fields) // 2, *fields)])
    node.press(*cold, "packed", "long value", "document")
    assert not any(map(node.is_cold, [*hot, "list", "table", "field TTL", "set"]))
    check_values(node, cold | hot)
    assert node.ask("HVALS", "packed") == fields[1::2] and node.ask("JSON.GET", "document") == document


def test_full_cache_sweeps(fixture: TierFixture) -> None:
    """a cache evicts nothing while the tier has room, and then the oldest keys that may go"""
    node = fixture.server("--tier-size", SMALLEST_TIER, "--maxmemory-policy", "allkeys-lru",
                          maps=["* tier yes", "kept:* tier yes eviction none"])
    kept, old = node.fill(0.5, "kept:", size=LARGE), node.fill(5, "old:", size=LARGE)
    assert node.evicted() == 0
    new = node.fill(8, "new:", size=LARGE)
    until("the sweep has ended", lambda: node.figure("live_bytes") <= 0.82 * SMALLEST_TIER)
    assert node.figure("cold_bytes") > 0.6 * SMALLEST_TIER
    assert node.ask("EXISTS", *old) < len(old) / 4
    assert node.figure("copied_bytes") < node.figure("written_bytes") / 4
    check_values(node, kept)
    node.check_cached(old | new)
    until("each missing key counts as evicted", lambda: node.ask("DBSIZE") + node.evicted() == len(kept | old | new))


@smoke
def test_full_tier_refuses(fixture: TierFixture) -> None:
    """under noeviction a full tier gives -OOM and loses nothing, and deletions make room again"""
    node = fixture.server("--tier-size", SMALLEST_TIER)
    stored = node.fill_until_refused(size=LARGE)
    assert node.state() == "full" and node.figure("cold_bytes") > 0.8 * SMALLEST_TIER
    check_values(node, stored)
    assert node.ask("DBSIZE") == len(stored) and used_memory(node) < 1.1 * MAXMEMORY

    # No segment becomes empty by this, so the collector has to copy.
    node.ask("DEL", *list(stored)[::2])
    node.await_state("ok")
    check_values(node, dict(list(stored.items())[1::2]) | node.fill(2, "new:", size=LARGE))
    assert node.figure("copied_bytes") > 0 and node.evicted() == 0


def test_writers_await_the_collector(fixture: TierFixture) -> None:
    """clients, scripts and a replica change cold values faster than segments become free, and none waits for itself"""
    master = fixture.server("--tier-size", SMALLEST_TIER, faulty=True)  # no timeout ends a wait
    stored = master.fill(6.5, size=LARGE)
    replica = fixture.replica(master, "--tier-size", SMALLEST_TIER, faulty=True)
    keys, clients = random.Random(fixture.seed).sample(list(stored), len(stored)), 32
    with replica.disk.having(Fault.READS_HANG), ThreadPoolExecutor(clients) as pool:  # the replica falls behind
        list(pool.map(lambda first: send(master, (("APPEND", key, "a") for key in keys[first::clients])),
                      range(clients)))
    script = "for _, key in ipairs(ARGV) do redis.call('APPEND', key, 'b') end"
    scripts = [("EVAL", script, 0, *keys[first::clients]) for first in range(clients)]
    send(master, [*scripts, ("WAIT", 1, 0)])
    for node in master, replica:
        check_values(node, {key: value + b"ab" for key, value in stored.items()})
        assert node.figure("copied_bytes") > 0 and node.evicted() == 0
        until("the memory is within its limit", lambda: used_memory(node) < 1.1 * MAXMEMORY)


def test_max_size_demotes(fixture: TierFixture) -> None:
    """a map's limit in bytes demotes its own values, and a limit in keys still evicts"""
    node = fixture.server("--maxmemory", 0, maps=[
        "cache:* tier yes max-size 512kb eviction lru", "kept:* tier yes max-size 512kb eviction none",
        "few:* tier yes max-size 10 eviction lru", "free:* tier yes"])
    free = node.fill(0.2, "free:")
    for prefix in "cache:", "kept:":
        check_values(node, node.fill(0.5, prefix))
        until("the map is within its limit", lambda: fields_of(node, "MAP.STATS", f"{prefix}*")["bytes"] <= 512 << 10)
    assert node.evicted() == 0 and not any(map(node.is_cold, list(free)[::10]))
    write(node, few := values(30, "few:"))
    assert node.ask("EXISTS", *few) <= 10


def test_new_values_go_first(fixture: TierFixture) -> None:
    """values that are read again stay in memory during a flood of new ones, once probation has won"""
    node = fixture.server("--maxmemory", 0, "--shards", 2, maps=["* tier yes max-size 512kb"])
    write(node, popular := values(200, "popular:", size=1000))
    for lap in range(6):
        for _ in range(3):
            check_values(node, popular)
        write(node, flood := values(1000, f"flood:{lap}:", size=1000))
        if sum(map(says_cold, send(node, (("MAP.ENTRY", key) for key in popular)))) < len(popular) / 4:
            break
    else:
        raise AssertionError("each flood has moved the popular values to the disk")
    check_values(node, popular | flood)
    assert node.evicted() == 0


@smoke
def test_second_read_promotes(fixture: TierFixture) -> None:
    """in full memory the first read borrows and the second promotes; a write, or free memory, promotes at once"""
    node = fixture.server()
    write(node, {key: value_of(key) for key in ("read", "written", "later")})
    node.press("read", "written", "later")
    for reads, stays_cold in (1, True), (1, False), (0, False):
        with node.reading(reads):
            assert node.ask("GET", "read") == value_of("read")
        assert node.is_cold("read") == stays_cold
    send(node, [("APPEND", "written", "+")])
    assert not node.is_cold("written")
    node.order("CONFIG", "SET", "maxmemory", 2 * MAXMEMORY)
    assert node.ask("GET", "later") == value_of("later") and not node.is_cold("later")


def test_tier_turned_off(fixture: TierFixture) -> None:
    """after `tier no` nothing more goes down, and reads bring all values back"""
    node = fixture.server()
    stored = node.fill(1.5)
    node.order("MAP.SET", "*", "tier", "no")
    cold = node.figure("cold_keys")
    stored |= node.fill_until_refused("new:")
    assert node.figure("cold_keys") == cold > 0
    check_values(node, stored)
    assert used_memory(node) < 1.1 * MAXMEMORY, "reads have promoted beyond the limit"
    node.order("CONFIG", "SET", "maxmemory", 3 * MAXMEMORY)
    check_values(node, stored)
    node.await_empty_tier()

    node.order("MAP.SET", "*", "tier", "yes")
    node.order("CONFIG", "SET", "maxmemory", MAXMEMORY)
    until("values have gone down without a write", lambda: used_memory(node) <= MAXMEMORY)
    assert node.ask("DBSIZE") == len(stored)


def test_promoting_writes_need_memory(fixture: TierFixture) -> None:
    """HDEL of a cold hash gets -OOM in full memory, also as a script's first write; deleting the key still works"""
    node = fixture.server()
    keys = [f"hash:{number}" for number in range(4)]
    send(node, [("HSET", key, "a", 1, "b", 2) for key in ("hot", *keys)])
    node.make_cold(*keys)
    node.order("MAP.SET", "*", "tier", "no")
    node.order("CONFIG", "SET", "maxmemory", 1)
    hdel = "return redis.call('HDEL', KEYS[1], 'a')"
    assert is_error(node.ask("HDEL", keys[0], "a"), "OOM")
    assert is_error(node.ask("EVAL", hdel, 1, keys[0]), "OOM")
    caught = "redis.pcall('HDEL', KEYS[1], 'a'); return redis.call('DEL', KEYS[1])"
    assert is_error(node.ask("EVAL", caught, 1, keys[0]), "OOM")
    assert node.ask("EVAL", "return redis.call('HLEN', KEYS[1])", 1, keys[0]) == 2 and node.is_cold(keys[0])

    assert node.ask("EVAL", hdel, 1, "hot") == 1
    assert node.ask("EVAL", f"#!lua flags=allow-oom\n{hdel}", 1, keys[1]) == 1
    assert node.ask("EVAL", f"redis.call('DEL', KEYS[2]); {hdel}", 2, keys[2], keys[3]) == 1  # I36


def test_mget_of_everything(fixture: TierFixture) -> None:
    """a request that needs more than the loads may take gets -OOM, and smaller ones take turns"""
    node = fixture.server()
    stored = node.fill(10, size=LARGE)
    keys = list(stored)
    with node.reading(0), node.connect() as client:
        assert is_error(client.call("MGET", *keys), "OOM")
        reply = client.call_all([("MULTI",), ("DEL", keys[0]), ("MGET", *keys), ("EXEC",)])[-1]
        assert is_error(reply) and "OOM" in reply, repr(reply)[:200]

    count = MAXMEMORY // 15 // LARGE  # two such requests exceed the limit
    with ThreadPoolExecutor(6) as pool:
        replies = pool.map(lambda first: node.ask("MGET", *keys[first:first + count]), range(0, len(keys), count))
        assert [value for reply in replies for value in reply] == list(stored.values())
    assert used_memory(node) < 1.1 * MAXMEMORY


@smoke
def test_compressed_values(fixture: TierFixture) -> None:
    """compressed values are demoted as plain text, keep no dictionary, and are compressed again when promoted"""
    node = fixture.server("--maxmemory", "64mb", maps=["key:* tier yes compression yes"])
    node.order("CONFIG", "SET", "compression-sample", compression.TINY_SAMPLE)
    write(node, records := {f"key:{number}": compression.record(number) for number in range(50)})
    until("all are compressed", lambda: compression.figure(node, "compressed_values") == len(records))
    node.make_cold(*records)
    assert compression.figure(node, "compressed_values") == 0
    assert node.figure("cold_bytes") == sum(map(len, records.values()))
    check_values(node, records)
    until("all are compressed again", lambda: compression.figure(node, "compressed_values") == len(records))

    node.make_cold(*records)
    with node.reading(0):
        node.order("MAP.SET", "key:*", "compression", "no")
        until("no dictionary is left", lambda: compression.figure(node, "compression_dictionaries") == 0)
    check_values(node, records)
