"""Few keys may be evicted, beside many that must stay. Each victim gives all its memory back."""
from tests.harness import Client, Fixture, Server
from tests.harness.marks import long

from .uneven import names, store

VALUE = "v" * 1000
ROOM = 200  # evictable keys


def full_server(fixture: Fixture, shards: int, others: int, *flags: object) -> Client:
    server = fixture.add(Server(fixture.binary, [
        "--save", "", "--threads", 2, "--shards", shards, "--enable-debug-command", "yes", *flags,
    ], parent=fixture.folder))
    client = fixture.connect(server)
    client.ok(f"DEBUG POPULATE {others}")
    store(client, names("u:first:", ROOM), "EX", 3600, value=VALUE)
    client.ok(f"CONFIG SET maxmemory {server.info('memory')['used_memory']}")
    return client


def check_turnover(client: Client, others: int, writes: int) -> None:
    """No write is refused, and the evictable keys keep most of their room."""
    store(client, names("u:", writes), "EX", 3600, value=VALUE)
    assert (kept := client.call("DBSIZE") - others) > ROOM // 2, kept


def few_ttls(fixture: Fixture) -> None:
    """a full server with few TTL keys in many shards refuses no write"""
    check_turnover(full_server(fixture, 2048, 60_000, "--maxmemory-policy", "volatile-lru"), 60_000, 1500)


def few_ttls_in_map(fixture: Fixture) -> None:
    """a full server refuses no write to a small map that evicts keys with a TTL"""
    check_turnover(full_server(fixture, 2048, 60_000, "--map", "u:* eviction random"), 60_000, 1500)


def few_keys_alone(fixture: Fixture) -> None:
    """the tables that eviction empties do not fill a server with many shards"""
    check_turnover(full_server(fixture, 2048, 0, "--maxmemory-policy", "allkeys-random"), 0, 1000)


def deleted_ttls(fixture: Fixture) -> None:
    """the timers of deleted keys do not fill a server"""
    client = full_server(fixture, 2048, 60_000, "--maxmemory-policy", "volatile-ttl")
    for key in names("lock:", 1500):
        assert client.call_all([("SET", key, 1, "EX", 7200), ("DEL", key)]) == [b"OK", 1]
    assert (kept := client.call("DBSIZE") - 60_000) > ROOM // 2, kept


@long
def few_ttls_among_millions(fixture: Fixture) -> None:
    """with 8, 128 and 2,048 shards, few TTL keys keep their room beside two million other keys"""
    for shards in 8, 128, 2048:
        check_turnover(full_server(fixture, shards, 2_000_000, "--maxmemory-policy", "volatile-lru"), 2_000_000, 50_000)


SCENARIOS = [few_ttls, few_ttls_in_map, few_keys_alone, deleted_ttls, few_ttls_among_millions]
