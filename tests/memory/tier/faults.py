"""What clients see when the disk damages values, fails or hangs."""
from concurrent.futures import ThreadPoolExecutor

from tests.harness import until
from tests.harness.marks import sanitized, smoke
from tests.harness.resp import as_text, is_error
from tests.harness.values import check_values, send, used_memory, write

from .disk import SEGMENT_BYTES, Fault, addresses_of, flip_bit, tier_file
from .fixture import MAXMEMORY, PATIENCE_MS, VALUE_BYTES, TierFixture, value_of
from .gate import transaction
from .room import LARGE, SMALLEST_TIER

CACHE = ["--maxmemory-policy", "allkeys-lru"]


@smoke
def test_damage_is_an_error(fixture: TierFixture) -> None:
    """a damaged key that may not go gives -TIER, also for a whole EXEC; SET, DEL and a restart mend it"""
    node = fixture.server("--appendonly", "yes")
    cold = node.write_cold("bad", "set", "deleted", "good")
    for key in "bad", "set", "deleted":
        node.damage(cold[key])
    with node.connect() as client:
        for line in "GET bad", "APPEND bad +", "MGET good bad", "RENAME bad other", "DUMP bad", "SET bad new GET":
            client.expect(line, "TIER *")
        reply = transaction(client, "SET other 1", "GET bad")
        assert is_error(reply) and "TIER" in as_text(reply), reply
        client.expect("EVAL", "TIER *", "redis.call('SET', 'other', 1) return redis.call('GET', KEYS[1])", 1, "bad")
        client.expect("EVAL", "*TIER *", "return redis.call('GET', 'bad')", 0)
        assert client.call("EXISTS", "other") == 0 and client.call("STRLEN", "bad") == VALUE_BYTES

        node.make_cold("good")
        before, good, after = client.call_all([("GET", "set"), ("GET", "good"), ("GET", "deleted")])
        assert is_error(before, "TIER") and good == cold["good"] and is_error(after, "TIER")
    assert send(node, [("SET", "set", "new"), ("GET", "set"), ("DEL", "deleted")]) == [b"OK", b"new", 1]
    assert node.figure("read_errors") > 0 and node.state() == "ok"
    node.stop()
    node.start()
    assert node.ask("MGET", *cold) == [cold["bad"], b"new", None, cold["good"]]


@sanitized
def test_damage_evicts(fixture: TierFixture) -> None:
    """a damaged key that its policy lets go is evicted, with an event and a record in the log"""
    node = fixture.server("--maxmemory-policy", "volatile-lru", "--notify-keyspace-events", "Ee", "--appendonly", "yes")
    cold = node.write_cold("read", "written", "lasting")
    send(node, [("EXPIRE", "read", 9000), ("EXPIRE", "written", 9000)])
    for value in cold.values():
        node.damage(value)
    (listener := fixture.connect(node)).call("SUBSCRIBE", "__keyevent@0__:evicted")
    assert send(node, [("GET", "read"), ("APPEND", "written", "+")]) == [None, 1]
    assert is_error(node.ask("GET", "lasting"), "TIER")
    assert [listener.read()[2] for _ in range(2)] == [b"read", b"written"] and node.evicted() == 2
    node.stop()
    node.start()
    assert node.ask("MGET", *cold) == [None, b"+", cold["lasting"]]


@smoke
def test_failing_reads(fixture: TierFixture) -> None:
    """a read is tried twice, and the value is back when the disk is"""
    node = fixture.server(faulty=True)
    for request in ("GET", "key"), ("EVAL", "return redis.call('GET', 'key')", 0):
        node.write_cold("key")
        with node.disk.having(Fault.READS_FAIL):
            assert "TIER" in as_text(node.ask(*request)) and node.disk.hits() >= 2  # probes follow
        with node.disk.having(Fault.ONE_READ_FAILS):
            assert node.ask(*request) == value_of("key") and node.disk.hits() == 1


def test_dropped_write(fixture: TierFixture) -> None:
    """the checksum finds a write that the disk has acknowledged and lost"""
    node = fixture.server(faulty=True)
    write(node, {"lost": value_of("lost")})
    with node.disk.having(Fault.WRITES_ARE_DROPPED):
        node.demote("lost")
        node.push_buffer()
        node.disk.await_hits()
    check_values(node, node.write_cold("later"))
    assert is_error(node.ask("GET", "lost"), "TIER")


@sanitized
def test_reads_time_out(fixture: TierFixture) -> None:
    """after one timeout all reads fail at once until the disk answers, and even a cache loses no key"""
    node = fixture.server(*CACHE, faulty=True)
    for request in ("GET", "a"), ("EVAL", "return redis.call('GET', 'a')", 0):
        cold = node.write_cold("a", "b")
        node.order("DEBUG", "TIER", "TIMEOUT", 50)
        with node.disk.having(Fault.READS_HANG):
            assert "TIER timeout" in as_text(node.ask(*request))
            node.order("DEBUG", "TIER", "TIMEOUT", PATIENCE_MS)
            assert is_error(node.ask("APPEND", "b", "+"), "TIER timeout")
            assert node.state() == "read-timeout" and node.figure("read_timeouts") > 0
            assert send(node, [("SET", "hot", 1), ("GET", "hot")]) == [b"OK", b"1"]
        node.await_state("ok")
        check_values(node, cold)


def check_bad_writes(fixture: TierFixture, fault: Fault) -> None:
    node = fixture.server(faulty=True)
    node.order("DEBUG", "TIER", "TIMEOUT", 50)
    with node.disk.having(fault):
        stored = node.fill_until_refused(size=LARGE)
        assert node.state() == "write-error" and node.figure("cold_keys") > 0
        assert node.figure("memory_bytes") <= 3 * SEGMENT_BYTES
        with node.reading(0):
            check_values(node, stored)
    node.order("DEBUG", "TIER", "TIMEOUT", PATIENCE_MS)
    node.await_state("ok")
    check_values(node, stored | node.fill(1, "new:", size=LARGE))


@smoke
def test_writes_fail(fixture: TierFixture) -> None:
    """the tier counts as full, its buffers serve reads, and they are written when the disk is back"""
    check_bad_writes(fixture, Fault.WRITES_FAIL)


@sanitized
def test_writes_time_out(fixture: TierFixture) -> None:
    """while a write hangs the tier counts as full, and its buffers serve reads until the disk is back"""
    check_bad_writes(fixture, Fault.WRITES_HANG)


def test_cache_without_disk(fixture: TierFixture) -> None:
    """when writes have failed for the timeout, a cache evicts as without a tier, and it can shut down"""
    node = fixture.server(*CACHE, faulty=True)
    node.order("DEBUG", "TIER", "TIMEOUT", 50)
    node.disk.set(Fault.WRITES_FAIL)
    node.check_cached(node.fill(2, size=LARGE))
    assert node.evicted() > 0 and node.figure("write_errors") > 0 and used_memory(node) < 1.1 * MAXMEMORY


def test_slow_disk_evicts_nothing(fixture: TierFixture) -> None:
    """writers wait for a buffer, and readers go on"""
    node = fixture.server(*CACHE, "--threads", 1, faulty=True)
    cold = node.write_cold("cold")
    with ThreadPoolExecutor(1) as pool:
        with node.disk.having(Fault.WRITES_HANG):
            filling = pool.submit(node.fill, 2)
            until("buffers and memory are full",
                  lambda: node.figure("memory_bytes") > 1.5 * SEGMENT_BYTES and used_memory(node) > 0.98 * MAXMEMORY)
            check_values(node, cold)
            assert not filling.done() and used_memory(node) < 1.1 * MAXMEMORY
        check_values(node, filling.result())
    assert node.evicted() == 0


def test_collector_meets_damage(fixture: TierFixture) -> None:
    """a segment that cannot be parsed keeps its values, and no copy makes a damaged value look right"""
    node = fixture.server("--tier-size", SMALLEST_TIER)
    cold = node.write_cold("bad", "header", "behind")
    node.damage(cold.pop("bad"))
    with tier_file(node.pid) as file:
        [address] = addresses_of(file, cold["header"])
        flip_bit(file, address - 3)  # the highest byte of the value's length
    # The damaged segment is the emptiest, since each of the later ones keeps some larger values.
    with node.forced():
        node.ask("DEL", *node.fill(0.1, "gap:", size=LARGE))
    written = node.fill(6, size=LARGE)
    cold.update(list(written.items())[::3])
    node.ask("DEL", *(written.keys() - cold.keys()))
    cold |= node.fill(4, "new:", size=LARGE)
    until("the collector has copied", lambda: node.figure("copied_bytes") > 0)
    check_values(node, cold)
    assert is_error(node.ask("GET", "bad"), "TIER")
    node.order("FLUSHALL")
    node.await_empty_tier()
