"""Readers that leave their replies in the server, while other clients change the keys."""
from __future__ import annotations

import random
import socket
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor

from tests.harness import Client, resp, until
from tests.harness.fixtures.tls import Secured, TlsFixture
from tests.harness.marks import smoke

KB, MB = 1 << 10, 1 << 20
# Received by a copy and overwritten in place; received into a block of the heap; a mapping of its own.
SIZES = (40 * KB, 300 * KB, 2 * MB + 1)
PLUG_BYTES = 8 * MB  # more than the sockets hold, so what follows it stays in the server
Requests = Sequence[Sequence[object]]


def noise(size: int, seed: object) -> bytes:
    """Bytes that differ from those of other seeds, and from themselves at another offset."""
    return (random.Random(str(seed)).randbytes(4099) * (size // 4099 + 1))[:size]


def call_all(client: Client, requests: Requests) -> None:
    errors = [reply for reply in client.call_all(requests) if resp.is_error(reply)]
    assert not errors, errors


def store(admin: Client, sizes: dict[str, int]) -> dict[str, bytes]:
    """The plug comes first."""
    values = {key: noise(size, key) for key, size in {"plug": PLUG_BYTES, **sizes}.items()}
    call_all(admin, [["SET", key, value] for key, value in values.items()])
    return values


def owed_bytes(admin: Client, client_id: int) -> int:
    return int(admin.text(f"CLIENT LIST ID {client_id}").split(" omem=")[1].split()[0])


def slow_readers(fixture: TlsFixture, server: Secured, requests: Requests, unread_bytes: int) -> list[Client]:
    """A plain one and one with TLS. Their requests have run, and more than `unread_bytes` are still in the server."""
    readers = [fixture.connect(server), fixture.endings.enter_context(server.secure())]
    with server.connect() as admin:
        for reader in readers:
            reader.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 * KB)
            client_id = reader.call("CLIENT", "ID")
            reader.send_requests(requests)
            until("the reply waits in the server", lambda: owed_bytes(admin, client_id) > max(unread_bytes, KB))
    return readers


def readers_of(fixture: TlsFixture, server: Secured, values: dict[str, bytes]) -> list[Client]:
    return slow_readers(fixture, server, [["MGET", *values]], sum(map(len, values.values())) - PLUG_BYTES)


def expect_values(readers: list[Client], values: dict[str, bytes]) -> None:
    for reader in readers:
        wrong = [key for (key, value), got in zip(values.items(), reader.read(), strict=True) if got != value]
        assert not wrong, f"the reader has other bytes for {wrong}"
        assert reader.in_step()


def reuse_freed_blocks(admin: Client) -> None:
    """So that a block that was freed too early shows without a sanitizer too."""
    call_all(admin, [["SET", f"new:{size}:{i}", b"!" * size] for size in SIZES for i in range(2)])


def changes_of(key: str, old: bytes) -> dict[str, tuple[Requests, bytes | None]]:
    """For each way to change a key: the requests, and its value afterwards."""
    new, other = noise(len(old), "new"), f"other:{key}"
    return {
        "overwritten": ([["SET", key, new]], new),
        "shortened": ([["SET", key, "short"]], b"short"),
        "appended": ([["APPEND", key, "tail"], ["APPEND", key, new]], old + b"tail" + new),
        "range": ([["SETRANGE", key, 5, "range"]], old[:5] + b"range" + old[10:]),
        "bit": ([["SETBIT", key, 7, ~old[0] & 1]], bytes([old[0] ^ 1]) + old[1:]),
        "field": ([["BITFIELD", key, "SET", "u8", 0, old[0] ^ 255]], bytes([old[0] ^ 255]) + old[1:]),
        "script": ([["EVAL", "redis.call('SETRANGE', KEYS[1], 0, 'lua')", 1, key]], b"lua" + old[3:]),
        "deleted": ([["DEL", key]], None),
        "expired": ([["PEXPIRE", key, 1]], None),
        "renamed": ([["RENAME", key, other], ["SETRANGE", other, 0, "name"], ["RENAME", other, key]],
                    b"name" + old[4:]),
        "moved": ([["MOVE", key, 1], ["SELECT", 1], ["SETRANGE", key, 0, "moved"], ["SELECT", 0]], None),
    }


def check_changes(fixture: TlsFixture, server: Secured, sizes: Sequence[int]) -> None:
    admin = fixture.connect(server)
    values = store(admin, {f"{way}:{size}": size for size in sizes for way in changes_of("", b"?")})
    readers = readers_of(fixture, server, values)
    call_all(admin, [["SETRANGE", "plug", PLUG_BYTES - 4, "plug"]])  # a part of it has left already
    for key in list(values)[1:]:
        requests, after = changes_of(key, values[key])[key.partition(":")[0]]
        call_all(admin, requests)
        until(f"{key} has changed", lambda: admin.call("GET", key) == after)
    reuse_freed_blocks(admin)
    expect_values(readers, values)


@smoke
def test_changed(fixture: TlsFixture) -> None:
    """values are overwritten, appended to, changed in place, deleted, expired, renamed and moved"""
    check_changes(fixture, fixture.start(), SIZES)


def test_standard_allocator(fixture: TlsFixture) -> None:
    """with the standard allocator, a slow reader gets the old value although its key changes meanwhile"""
    check_changes(fixture, fixture.start("--allocator", "standard"), SIZES[1:2])


def check_removal(fixture: TlsFixture, remove: Callable[[Client], None]) -> None:
    server = fixture.start()
    admin = fixture.connect(server)
    values = store(admin, {str(size): size for size in SIZES})
    readers = readers_of(fixture, server, values)
    remove(admin)
    until("the values count no more", lambda: int(server.info("memory")["used_memory"]) < SIZES[-1])
    until("the keys are gone", lambda: admin.call("EXISTS", *values) == 0)
    admin.ok("CONFIG SET maxmemory 0")
    reuse_freed_blocks(admin)
    expect_values(readers, values)


def test_flushed(fixture: TlsFixture) -> None:
    """a slow reader gets its values although the database is flushed"""
    check_removal(fixture, lambda admin: admin.ok("FLUSHALL"))


def test_evicted(fixture: TlsFixture) -> None:
    """a slow reader gets its values although their keys are evicted"""
    check_removal(fixture, lambda admin: admin.ok("CONFIG SET maxmemory-policy allkeys-lru maxmemory 1"))


def test_transaction(fixture: TlsFixture) -> None:
    """each reply of a transaction shows its own moment, waits for the log, and the log has what was sent"""
    server = fixture.start("--appendonly", "yes", "--appendfsync", "always", "--min-free-disk", "0")
    store(fixture.connect(server), {})
    a, b = noise(SIZES[1], "a"), noise(SIZES[1], "b")
    # An empty HyperLogLog with one byte for each register. PFCOUNT clears the bit that marks its count as stale.
    sparse = b"HYLL\x01" + bytes(10) + b"\x80" + bytes(16384)
    steps: list[tuple[list[object], object]] = [
        (["GET", "plug"], noise(PLUG_BYTES, "plug")), (["MSET", "k", b, "k", a], b"OK"), (["GET", "k"], a),
        (["SETRANGE", "k", 0, "x"], len(a)), (["GETRANGE", "k", 0, -9], b"x" + a[1:-8]),
        (["SET", "k", b, "GET"], b"x" + a[1:]), (["GETEX", "k", "EX", 1000], b), (["APPEND", "k", "y"], len(b) + 1),
        (["EVAL", "local v = redis.call('GET', KEYS[1]) redis.call('DEL', KEYS[1]) return v", 1, "k"], b + b"y"),
        (["SET", "k", a], b"OK"), (["GETDEL", "k"], a), (["SET", "k", b], b"OK"),
        (["SET", "hll", sparse], b"OK"), (["GET", "hll"], sparse), (["PFCOUNT", "hll"], 0),
        (["GET", "hll"], sparse.replace(b"\x80", b"\0")), (["PFADD", "hll", "element"], 1)]
    for reader in slow_readers(fixture, server, [["MULTI"], *(request for request, _ in steps), ["EXEC"]], 6 * len(a)):
        replies = [reader.read() for _ in range(len(steps) + 2)][-1]
        wrong = [i for i, ((_, wanted), got) in enumerate(zip(steps, replies, strict=True)) if got != wanted]
        assert not wrong, f"the steps {wrong} have other replies"
    server.stop()
    server.start()
    assert server.ask("GET", "k") == b


def test_charged(fixture: TlsFixture) -> None:
    """readers share one value, but each is charged for it, and is closed above the limits"""
    server = fixture.start()
    admin = fixture.connect(server)
    store(admin, {})
    resident = server.memory_bytes("VmRSS")
    times = 16
    slow_readers(fixture, server, [["MGET", *["plug"] * times]], (times - 1) * PLUG_BYTES)
    assert server.memory_bytes("VmRSS") - resident < times * PLUG_BYTES / 2
    admin.ok("FLUSHALL")
    assert int(server.info("memory")["mem_clients_normal"]) > 2 * (times - 1) * PLUG_BYTES
    admin.ok(f"CONFIG SET maxmemory-clients {times * PLUG_BYTES + MB}")
    until("one reader is evicted", lambda: server.info("stats")["evicted_clients"] == "1")
    assert admin.call("CONFIG", "SET", "client-output-buffer-limit", "normal 0 1mb 1") == b"OK"
    until("the other one is closed", lambda: server.info("stats")["client_output_buffer_limit_disconnections"] == "1")
    until("nothing is owed", lambda: int(server.info("memory")["mem_clients_normal"]) < MB)


def test_shutdown(fixture: TlsFixture) -> None:
    """the server stops while it owes values that their keys still have, and others"""
    server = fixture.start()
    admin = fixture.connect(server)
    readers_of(fixture, server, store(admin, {str(size): size for size in SIZES}))
    assert admin.call("DEL", "plug", SIZES[0]) == 2
    server.stop()


def test_all_at_once(fixture: TlsFixture) -> None:
    """clients of all threads read and write the same keys; every write fills a value with one byte"""
    server = fixture.start("--threads", "4")
    keys = {f"{size}:{i}": size for size in SIZES[:2] for i in range(2)}

    def visit(seed: int) -> None:
        choose = random.Random(seed)
        with server.secure() if seed % 2 else server.connect() as client:
            for _ in range(60):
                key, other = choose.choices(list(keys), k=2)
                fill = choose.randbytes(1) * keys[key]
                writes: list[Requests] = [
                    [["SET", key, fill]], [["SETRANGE", key, 0, fill]], [["DEL", key]],
                    [["MULTI"], ["SET", key, fill[:-9]], ["APPEND", key, fill[:9]], ["EXEC"]],
                    [["MULTI"], ["RENAME", key, "spare"], ["SETRANGE", "spare", 0, fill], ["RENAME", "spare", key],
                     ["EXEC"]]]
                replies = client.call_all([*choose.choice(writes), ["MGET", key, other], ["GET", other]])
                for read, value in zip((key, other, other), [*replies[-2], replies[-1]]):
                    assert value is None or value == value[:1] * keys[read], f"{read} is of no one moment"

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(visit, range(4)))
