"""A key knows whether its TTL is the map's or a client's, wherever it goes. Which commands restart the map's TTL."""
from tests.harness import HOST, Client
from tests.harness.fixtures.maps import DURABLE, MapFixture, has_map_ttl
from tests.harness.marks import smoke
from tests.harness.migrations.one_slot import TAG, atomically, finish_atomic, hold_atomic, key_by_key
from tests.harness.programs import redis_server
from tests.harness.requests import lines, run

from .clusters import pair

MAPS = {"m:*": "ttl 1h"}
LONG = "x" * 20_000  # the log records a rename of so long a value as such

# Each history ends with the key `m:{0}`, or `out:{0}` outside of the map. `{1}` is another key of the map.
OF_MAP = {
    "set": "SET m:{0} 1",
    "overwritten": "SET m:{0} 1 EX 9000; SET m:{0} 2",
    "counter": "INCR m:{0}; INCR m:{0}",
    "float": "SET m:{0} 1; INCRBYFLOAT m:{0} 0.5",
    "kept": "SET m:{0} 1; SET m:{0} longer KEEPTTL",
    "grown": "SET m:{0} 1; APPEND m:{0} x; SETRANGE m:{0} 300 x; SETRANGE m:{0} 5000 x",
    "reformed": "HSET m:{0} a 1; HSET m:{0} b " + "x" * 100,
    "timed_field": "HSET m:{0} a 1 b 2; HEXPIRE m:{0} 9000 FIELDS 1 a",
    "stream": "XADD m:{0} 1-1 f v",
    "read_stream": "XADD m:{0} 1-1 f v; XGROUP CREATE m:{0} g 0; XREADGROUP GROUP g me STREAMS m:{0} >",
    "stored": "SADD {1} a; SUNIONSTORE m:{0} {1}",
    "copied": "SET {1} 1; COPY {1} m:{0}",
    "copied_out": "RPUSH {1} a; COPY {1} out:{0}",
    "renamed": "SET {1} 1; RENAME {1} m:{0}",
    "renamed_out": "SET {1} " + LONG + "; RENAME {1} out:{0}; APPEND out:{0} x",
    "renamed_in": "SET out:{0} 1; RENAME out:{0} m:{0}",
    "renamed_in_long": "SET out:{0} " + LONG + "; RENAME out:{0} m:{0}",
}
OF_CLIENT = {
    "given": "SET m:{0} 1; SET m:{0} 2 EX 3600",
    "expire": "INCR m:{0}; EXPIRE m:{0} 3600; INCR m:{0}",
    "getex": "SET m:{0} 1; GETEX m:{0} EX 3600; SET m:{0} 2 KEEPTTL",
    "copied_over": "SET m:{0} 1; SET {1} 1 EX 3600; COPY {1} m:{0} REPLACE",
    "renamed_over": "SET m:{0} 1; SET {1} 1 EX 3600; RENAME {1} m:{0}",
}


def write_histories(client: Client, batch: str) -> dict[str, bool]:
    """The keys that they leave, all in one slot, and whether each has the TTL of its map."""
    keys = {}
    for name, history in (OF_MAP | OF_CLIENT).items():
        run(client, lines(history.format(f"{TAG}{batch}{name}", f"m:{TAG}{batch}{name}:other")))
        keys[f"{'out' if name.endswith('_out') else 'm'}:{TAG}{batch}{name}"] = name in OF_MAP
    return keys


def check_origins(client: Client, keys: dict[str, bool]) -> None:
    """Asks with XX for the expiry time that the key has, which changes nothing."""
    for key, is_of_map in keys.items():
        assert has_map_ttl(client, key), (key, client.call("PTTL", key))
        assert client.call("PEXPIREAT", key, client.call("PEXPIRETIME", key), "XX") == (not is_of_map), key


@smoke
def test_ttl_conditions(fixture: MapFixture) -> None:
    """for NX, XX, GT, LT and ENX the TTL of a map is no TTL, also after COPY, RENAME, MOVE and MAP.DEL"""
    client = fixture.connect(fixture.server(MAPS))
    for request, hours in (("EXPIRE {} 7200 NX", 2), ("EXPIRE {} 7200 XX", 1), ("EXPIRE {} 7200 GT", 1),
                           ("EXPIRE {} 7200 LT", 2), ("INCREX {} EX 7200 ENX", 2)):
        run(client, lines(f"DEL m:n; INCR m:n; {request.format('m:n')}"))
        assert has_map_ttl(client, "m:n", hours), (request, client.call("PTTL", "m:n"))
    assert run(client, lines("INCR m:n; EXPIRE m:n 100 NX; EXPIRE m:n 9000 LT; EXPIRE m:n 9000 GT"))[1:] == [0, 0, 1]
    keys = write_histories(client, "")
    check_origins(client, keys)
    run(client, [("MAP.DEL", "m:*"), *(("MOVE", key, 1) for key in keys), ("SELECT", 1)])
    check_origins(client, keys)


def test_origin_in_log(fixture: MapFixture) -> None:
    """the log keeps whose TTL a key has, through compactions and starts without the map"""
    node = fixture.server(MAPS | {"cache:*": "ttl 1h persistence no"}, *DURABLE)
    client = fixture.connect(node)
    run(client, lines("SET m:own 1 EX 9000; SET cache:1 1; SET plain 1"))
    keys = write_histories(client, "first")
    run(client, [("HSET", "m:parts", field, "x" * 100) for field in range(4000)])
    keys["m:parts"] = True
    check_origins(client := node.restart(node.kill), keys)
    node.compact()
    keys |= write_histories(client, "second")
    check_origins(node.restart(node.kill, {}), keys)
    node.compact()
    check_origins(node.restart(node.terminate, MAPS), keys)


def test_origin_in_dump(fixture: MapFixture) -> None:
    """dump.rdb keeps whose TTL a key has, and Redis reads the file"""
    node = fixture.server(MAPS)
    keys = write_histories(client := fixture.connect(node), "")
    client.ok("SAVE")
    check_origins(client := node.restart(node.kill, {}), keys)
    run(client, [("DEL", f"m:{TAG}timed_field"), ("SAVE",)])  # older versions of Redis have no TTLs of fields
    redis = fixture.server({}, "--save", "", "--dir", node.folder, program=redis_server())
    assert has_map_ttl(fixture.connect(redis), f"m:{TAG}set")


def test_origin_at_replicas(fixture: MapFixture) -> None:
    """replicas learn whose TTL a key has, log it and pass it on; Redis and --old-binary pass over it"""
    strict = ["--save", "", "--propagation-error-behavior", "panic"]
    master = fixture.server(MAPS | {"slide:*": "ttl 1h ttl-on write"}, *DURABLE,
                            "--repl-field-ttl-replicas", "lossy:*")
    keys = write_histories(client := fixture.connect(master), "synced")
    first = fixture.replica(master, {}, *DURABLE, *strict)
    others = [fixture.replica(master, {}, *strict, program=program)
              for program in (redis_server(), fixture.old_binary) if program]
    chained = fixture.server(MAPS, "--replicaof", HOST, first.port, *strict)
    chained.await_synced(master)
    keys |= write_histories(client, "streamed") | {"slide:changed": True, "slide:same": True}
    run(client, lines("SET slide:changed 1 EX 9000; INCR slide:changed; SADD slide:same a; PERSIST slide:same; "
                      "SADD slide:same a"))
    for replica in (first, *others):
        replica.await_synced(master)
        assert all(replica.ask("PEXPIRETIME", key) == client.call("PEXPIRETIME", key) for key in keys), replica.name
    for replica in (chained, first):
        replica.await_synced(master)
        replica.order("REPLICAOF", "NO", "ONE")
        check_origins(fixture.connect(replica), keys)
    first.flags = DURABLE
    check_origins(first.restart(first.kill), keys)


def test_origin_by_keys(fixture: MapFixture) -> None:
    """MIGRATE tells the target whose TTL a key has, and Redis takes such keys"""
    fixture.flags += DURABLE
    source, target, old, new = pair(fixture, MAPS, {"m:*": "ttl 5h"})
    keys = write_histories(old, "")
    key_by_key(fixture, source, target)
    check_origins(new, keys)
    with target.restart(target.terminate) as client:
        fixture.settle()
        check_origins(client, keys)
    fixture.flags.clear()
    node, redis = fixture.server(MAPS), fixture.server({}, "--save", "", program=redis_server())
    node.order("SET", "m:k", 1)
    node.order("MIGRATE", HOST, redis.port, "m:k", 0, 60_000)
    assert redis.ask("GET", "m:k") == b"1" and has_map_ttl(fixture.connect(redis), "m:k")


def test_origin_in_atomic_migration(fixture: MapFixture) -> None:
    """an atomic migration tells the target whose TTL a key has, also for keys that are written meanwhile"""
    fixture.flags += DURABLE
    source, target, old, new = pair(fixture, MAPS, {"m:*": "ttl 5h"})
    keys = write_histories(old, "found")
    gate = hold_atomic(fixture, source, target, "SNAPSHOT-EOF")
    keys |= write_histories(old, "meanwhile")
    finish_atomic(fixture, source, gate)
    check_origins(new, keys)
    with target.restart(target.terminate) as client:
        fixture.settle()
        check_origins(client, keys)
        atomically(fixture, target, source)
    check_origins(old, keys)


@smoke
def test_writes_restart_ttl(fixture: MapFixture) -> None:
    """with ttl-on write a write that changes nothing restarts the TTL, also in the log and at a replica"""
    node = fixture.server({"m:*": "ttl 1h ttl-on write"}, *DURABLE)
    replica, client = fixture.replica(node, {}), fixture.connect(node)
    writes = {"SADD {} a": "SADD {} a", "SADD {} b": "SREM {} a", "ZADD {} 1 a": "ZADD {} 1 a",
              "HSET {} f 1": "HSETNX {} f 2", "PFADD {} a": "PFADD {} a", "SETBIT {} 1 1": "SETBIT {} 1 1",
              "RPUSH {} a": "LREM {} 0 b", "SADD {} c": "SMOVE absent {} a", "SET {} 1": "SET {} 2 NX",
              "SADD {} d": "MULTI; SADD {} d; EXEC", "SADD {} e": "EVAL redis.call('SADD',KEYS[1],'e') 1 {}"}
    others = {"PFADD {} b": "PFCOUNT {}", "SET {} 2": "BITFIELD {} GET u8 0", "SADD {} f": "SUNIONSTORE out {}",
              "RPUSH {} 1": "SORT {}", "SET {} 3": "COPY {} copy", "SET {} lock EX 3600": "SET {} thief NX"}
    keys = {before: f"m:{number}" for number, before in enumerate(writes | others)}
    for before, key in keys.items():
        run(client, lines(before.format(key)))
    client.ok("SET m:text 1", "MAP.SET m:* ttl 5h")
    client.expect("SADD m:text a", "WRONGTYPE*")
    for before, request in (writes | others).items():
        run(client, lines(request.format(keys[before])))
    replica.await_synced(node)
    for reader in (fixture.connect(replica), node.restart(node.kill)):
        assert has_map_ttl(reader, "m:text")
        for before, request in (writes | others).items():
            assert has_map_ttl(reader, keys[before], 5 if before in writes else 1), request
