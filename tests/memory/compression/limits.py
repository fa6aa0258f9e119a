"""Full caches: restarts, replicas, and values that become plain again."""
from tests.harness import HOST, Fixture, Server, until
from tests.harness.compression import figure
from tests.harness.values import await_sync, check_values, digest, fields_of, used_memory, write

from .fixture import ON, await_all_plain, await_compressed, records, start

LIMIT = 4 << 20  # bytes; 20,000 plain records take four times as much
FULL = [*ON, "--maxmemory", LIMIT, "--maxmemory-policy", "allkeys-lru"]
LOGGED = ["--appendonly", "yes"]


def fill(server: Server) -> tuple[int, bytes]:
    """Writes until keys are evicted. Returns the number of keys and their digest. From then on no key is evicted."""
    write(server, records(200, "first:"))
    await_compressed(server, 200)
    write(server, records(22_000))
    until("it is within its limit", lambda: used_memory(server) <= LIMIT)
    server.order("CONFIG", "SET", "maxmemory-policy", "noeviction")
    keys = server.ask("DBSIZE")
    assert 2 * LIMIT // 800 < keys < 22_000, keys
    return keys, digest(server)


def check_all_there(server: Server, before: tuple[int, bytes], limit: int = LIMIT) -> None:
    assert (server.ask("DBSIZE"), digest(server)) == before
    assert used_memory(server) <= limit, (used_memory(server), figure(server, "compression_overhead_bytes"))
    assert server.info("stats")["evicted_keys"] == "0"


def test_restart_from_log(fixture: Fixture) -> None:
    """a full cache comes back from its log with all keys"""
    server = start(fixture, *FULL, *LOGGED)
    before = fill(server)
    server.terminate()
    server.start()
    check_all_there(server, before)


def test_restart_from_dump(fixture: Fixture) -> None:
    """a full cache comes back from dump.rdb with all keys, and they are squeezed if the limit is a little lower"""
    server = start(fixture, *FULL)
    before = fill(server)
    server.order("SAVE")
    for limit in (LIMIT, LIMIT * 98 // 100):
        server.kill()
        server.flags += ["--maxmemory", str(limit)]
        server.start()
        check_all_there(server, before, limit)
    assert "until they fit their limit" in server.log()


def test_full_sync(fixture: Fixture) -> None:
    """a replica with the same maxmemory gets all keys of a full cache, and keeps them when it is promoted"""
    master, replica = start(fixture, *FULL), start(fixture, *FULL)
    before = fill(master)
    replica.order("REPLICAOF", HOST, master.port)
    await_sync(master, replica)
    replica.order("REPLICAOF", "NO", "ONE")
    check_all_there(replica, before)


def test_full_map(fixture: Fixture) -> None:
    """max-size counts compressed bytes, a full map comes back whole, and unpacking keeps to its limit"""
    server = start(fixture, *LOGGED, "--keep-settings", "no",
                   "--map", "key:* compression yes max-size 512kb eviction lru")
    write(server, records(200))
    await_compressed(server, 200)
    write(server, records(4000))
    until("the map is within its limit", lambda: fields_of(server, "MAP.STATS", "key:*")["bytes"] <= 512 << 10)
    server.order("MAP.SET", "key:*", "eviction", "none")
    before = server.ask("DBSIZE"), digest(server)
    assert 1500 < before[0] < 4000, before
    server.terminate()
    server.start()
    assert (server.ask("DBSIZE"), digest(server)) == before
    server.order("MAP.SET", "key:*", "compression", "no")
    await_all_plain(server)
    until("the map is within its limit", lambda: fields_of(server, "MAP.STATS", "key:*")["bytes"] <= 512 << 10)
    assert 400 < server.ask("DBSIZE") < 700


def test_off_without_eviction(fixture: Fixture) -> None:
    """unpacking stops short of maxmemory, so that writes go on, and ends when there is room"""
    server = start(fixture, *ON, "--maxmemory", LIMIT)
    write(server, records(200))
    await_compressed(server, 200)
    write(server, values := records(7000))
    server.order("CONFIG", "SET", "compression", "no")
    until("the walk has stopped", lambda: used_memory(server) > LIMIT * 0.9 and not figure(server, "compression_walks"))
    assert figure(server, "compressed_values") > 0 and used_memory(server) < LIMIT
    server.order("SET", "new", "value")
    check_values(server, values)
    server.order("CONFIG", "SET", "maxmemory", 0)
    await_all_plain(server)
    check_values(server, values)


def test_off_with_eviction(fixture: Fixture) -> None:
    """a cache evicts for the values that become plain"""
    server = start(fixture, *FULL)
    write(server, records(200))
    await_compressed(server, 200)
    write(server, values := records(7000))
    server.order("CONFIG", "SET", "compression", "no")
    await_all_plain(server)
    until("it is within its limit", lambda: used_memory(server) <= LIMIT)
    server.order("CONFIG", "SET", "maxmemory-policy", "noeviction")
    left = [key.decode() for key in server.ask("KEYS", "*")]
    assert 3000 < len(left) < 7000 and int(server.info("memory")["used_memory_peak"]) < LIMIT * 1.25
    check_values(server, {key: values[key] for key in left})
