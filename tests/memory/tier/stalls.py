"""A disk whose queue is full blocks each thread that submits a read. No loop may be among them."""
from tests.harness import Client, until
from tests.harness.marks import sanitized
from tests.harness.resp import as_text, is_error
from tests.harness.values import check_values, send, write

from .disk import DEVICE_DEPTH, Fault
from .fixture import PATIENCE_MS, VALUE_BYTES, TierFixture, TierNode, value_of, values

# With one loop, any call that blocks it shows. Scripts do not time out on a slow machine.
ONE_LOOP = ["--threads", 1, "--shards", 8, "--busy-reply-threshold", 0]


def sending(fixture: TierFixture, node: TierNode, *words: object) -> Client:
    (client := fixture.connect(node)).send_requests([words])
    return client


@sanitized
def test_full_queue_stops_nobody(fixture: TierFixture) -> None:
    """hot keys and INFO are answered while the device takes no more reads, and the waiters get their values later"""
    node = fixture.server(*ONE_LOOP, faulty=True)
    write(node, cold := values(2 * DEVICE_DEPTH, size=200))
    node.make_cold(*cold)
    parts = [list(cold)[first::8] for first in range(8)]
    with node.disk.stalled():
        readers = [sending(fixture, node, "MGET", *keys) for keys in parts]
        node.disk.await_hits(DEVICE_DEPTH + 1)
        assert send(node, [("SET", "hot", 1), ("GET", "hot")]) == [b"OK", b"1"] and node.state() == "ok"
    assert [reader.read() for reader in readers] == [[cold[key] for key in keys] for keys in parts]


@sanitized
def test_full_queue_times_out(fixture: TierFixture) -> None:
    """the timeout reaches reads that the device has not even taken, also those in place"""
    node = fixture.server(*ONE_LOOP, faulty=True)
    node.ask("RPUSH", "list", "a")
    for request in ("GET", "a"), ("EVAL", "return redis.call('GET', 'a')", 0), ("SORT", "list", "BY", "*", "ALPHA"):
        cold = node.write_cold("a")
        node.order("DEBUG", "TIER", "TIMEOUT", 50)
        with node.disk.stalled():
            assert "TIER timeout" in as_text(node.ask(*request))
            node.order("DEBUG", "TIER", "TIMEOUT", PATIENCE_MS)
        node.await_state("ok")
        check_values(node, cold)


def test_shutdown_with_a_full_queue(fixture: TierFixture) -> None:
    """the server completes its log before it waits for the device"""
    node = fixture.server(*ONE_LOOP, "--appendonly", "yes", faulty=True)
    cold = node.write_cold("a")
    with node.disk.stalled():
        sending(fixture, node, "GET", "a")
        node.disk.await_hits(DEVICE_DEPTH + 1)
        node.order("SET", "last", 1)
        node.process.terminate()
        until("the server has stopped", lambda: "ready to exit" in node.log())
    node.await_clean_exit()
    node.start()
    check_values(node, cold | {"last": b"1"})


@sanitized
def test_refused_reads(fixture: TierFixture) -> None:
    """a read that the kernel refuses is an error, and costs a cache no key"""
    node = fixture.server("--maxmemory-policy", "allkeys-lru", faulty=True)
    cold = node.write_cold("a", "b")
    with node.disk.having(Fault.READS_ARE_REFUSED):
        for request in ("MGET", "a", "b"), ("EVAL", "return redis.call('GET', 'a')", 0):
            assert "TIER there is no memory" in as_text(node.ask(*request))
    check_values(node, cold)


@sanitized
def test_script_yields_for_a_read(fixture: TierFixture) -> None:
    """a script's loop serves others during a read in place, and SCRIPT KILL leaves no half of the script"""
    node = fixture.server(*ONE_LOOP, "--busy-reply-threshold", 0, faulty=True)  # so SCRIPT KILL does not wait
    node.write_cold("read", "written")
    with node.disk.having(Fault.READS_HANG):
        reader = sending(fixture, node, "EVAL", "redis.call('GET', 'read') return redis.call('SET', 'after', 1)", 0)
        node.disk.await_hits()
        node.order("SCRIPT", "KILL")
    assert "killed" in reader.read() and node.ask("EXISTS", "after") == 0
    with node.disk.having(Fault.READS_HANG):
        writer = sending(fixture, node, "EVAL", "return redis.call('APPEND', 'written', '+')", 0)
        node.disk.await_hits()
        assert is_error(node.ask("SCRIPT", "KILL"), "UNKILLABLE")
        later = sending(fixture, node, "GET", "written")
    assert writer.read() == VALUE_BYTES + 1 and later.read() == value_of("written") + b"+"


def test_script_yields_for_a_write(fixture: TierFixture) -> None:
    """a script's loop serves others while the script waits for a write buffer"""
    node = fixture.server(*ONE_LOOP, faulty=True)
    stored = node.fill(2, size=20_000)
    node.flush()
    script = "for _, key in ipairs(ARGV) do redis.call('APPEND', key, '+') end return #ARGV"
    with node.disk.having(Fault.WRITES_HANG):
        writer = sending(fixture, node, "EVAL", script, 0, *stored)
        node.disk.await_hits()
        with node.connect() as other:
            for _ in range(50):
                assert other.call("PING") == b"PONG" and not writer.has_input()
    assert writer.read() == len(stored)
    assert set(send(node, (("STRLEN", key) for key in stored))) == {20_001}
