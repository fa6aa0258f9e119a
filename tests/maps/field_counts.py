"""The counts of INFO about hash fields with a TTL, wherever such a hash goes."""
from tests.harness import Client, Server, until
from tests.harness.fixtures.maps import NO_MAPS, MapFixture
from tests.harness.migrations.one_slot import STAYING_TAG, TAG, atomically, key_by_key
from tests.harness.requests import lines, names, run

# Requests, and how many hashes of the databases 0 and 1 have a field with a TTL afterwards.
STEPS = [
    ("HSET a f 1 g 2; PEXPIRE a 9000000; SADD s m; SEXPIRE s 9000 MEMBERS 1 m; XADD x IDMP p i * f v", 0, 0),
    ("HEXPIRE a 9000 FIELDS 2 f g; HSETEX b EX 9000 FIELDS 1 f 1; HSET b plain 1", 2, 0),
    ("HPERSIST a FIELDS 1 f; PERSIST a; EXPIRE b 9000", 2, 0),
    ("HPERSIST a FIELDS 1 g", 1, 0),
    ("HSET b f 2", 0, 0),
    ("HGETEX a EX 9000 FIELDS 1 f; HSETEX b EX 9000 FIELDS 1 f 1", 2, 0),
    ("HDEL b f", 1, 0),
    ("COPY a b REPLACE; COPY a c; COPY a d; COPY a e DB 1", 4, 1),
    ("RENAME c {other}c; RENAME d b", 3, 1),
    ("MOVE {other}c 1", 2, 2),
    ("SET b text", 1, 2),
    ("SWAPDB 0 1", 2, 1),
    ("HGETDEL e FIELDS 1 f; SWAPDB 1 1", 1, 1),
    ("DEBUG RELOAD", 1, 1),
    ("RENAME e {other}c; HEXPIRE {other}c 9000 FIELDS 1 g; HEXPIRE {other}c 0 FIELDS 1 g", 0, 1),
    ("HSETEX a EX 9000 FIELDS 1 f 1; COPY a b; COPY a c; UNLINK a; EXPIRE b 0", 1, 1),
    ("FLUSHDB ASYNC; SET a 1", 0, 1),
    ("HSETEX b EX 9000 FIELDS 1 f 1; FLUSHALL; SET a 1", 0, 0),
]


def hashes_with_ttl(server: Server, db: int = 0) -> int:
    return int(server.info("keyspace").get(f"db{db}", "subexpiry=0").partition("subexpiry=")[2])


def expired_fields(server: Server) -> int:
    stats = server.info("stats")
    assert stats["expired_fields"] == stats["expired_subkeys"]
    return int(stats["expired_subkeys"])


def write_hashes(client: Client, prefix: str, count: int, fields: int = 1, value: str = "v") -> None:
    pairs = [word for field in range(fields) for word in (field, value)]
    run(client, [("HSETEX", key, "EX", 9000, "FIELDS", fields, *pairs) for key in names(prefix, count)])


def test_hashes_with_field_ttl(fixture: MapFixture) -> None:
    """`subexpiry` follows each command, inside and outside of a map, and on a replica"""
    for maps in (NO_MAPS, {"a*": "max-idle 1h", "b*": "ttl 1h"}):
        master = fixture.server(maps, "--enable-debug-command", "yes")
        replica = fixture.replica(master, maps)
        client = master.client()
        for requests, *wanted in STEPS:
            run(client, lines(requests))
            assert [hashes_with_ttl(master, db) for db in (0, 1)] == wanted, requests
            replica.await_synced(master)
            assert [hashes_with_ttl(replica, db) for db in (0, 1)] == wanted, requests


def test_expired_fields(fixture: MapFixture) -> None:
    """each expired field counts once, however it goes, and its hash stops counting"""
    server = fixture.server(NO_MAPS, "--enable-debug-command", "yes")
    client = server.client()
    run(client, lines("HSET stays plain 1; HSETEX stays PX 1 FIELDS 2 f 1 g 1; HSETEX goes PX 1 FIELDS 1 f 1"))
    until("the fields have expired", lambda: (expired_fields(server), hashes_with_ttl(server)) == (3, 0))
    run(client, lines("CONFIG RESETSTAT; HSET h a 1 b 1 c 1; HDEL h c; HEXPIRE h 0 FIELDS 2 a absent; "
                      "HGETEX h PXAT 1 FIELDS 1 b; HSETEX h PXAT 1 FIELDS 1 d 1"))
    assert expired_fields(server) == 3
    run(client, lines("DEBUG SET-ACTIVE-EXPIRE 0; HSETEX stays PX 1 FIELDS 1 f 1"))
    until("the field is hidden", lambda: client.call("HEXISTS", "stays", "f") == 0)
    client.call("HSET", "stays", "f", 2)
    assert (expired_fields(server), hashes_with_ttl(server)) == (4, 0)


def test_field_ttl_when_loaded(fixture: MapFixture) -> None:
    """`subexpiry` is right after RESTORE, a full sync, a restart from the AOF and its compaction, and eviction"""
    server = fixture.server(NO_MAPS, "--appendonly", "yes", "--maxmemory-policy", "allkeys-lru")
    client = server.client()
    write_hashes(client, "small", 20)
    write_hashes(client, "large", 1, fields=3000, value="v" * 1000)
    payload = client.call("DUMP", "small0")
    run(client, [("RESTORE", key, 0, payload, "REPLACE") for key in ("small1", "restored")])
    assert hashes_with_ttl(server) == hashes_with_ttl(fixture.replica(server, NO_MAPS)) == 22
    server.restart(server.terminate)
    assert hashes_with_ttl(server) == 22
    server.compact()
    server.restart(server.terminate)
    assert hashes_with_ttl(server) == 22
    server.order("MAP.SET", "small*", "max-size", "1kb", "eviction", "lru")
    until("hashes are evicted", lambda: hashes_with_ttl(server) == server.ask("DBSIZE") - 1 < 22)


def test_field_ttl_in_migrations(fixture: MapFixture) -> None:
    """`subexpiry` moves with a slot, in both kinds of migration"""
    first, second = fixture.cluster([NO_MAPS, NO_MAPS])
    write_hashes(first.client(), TAG, 5, fields=200)
    write_hashes(first.client(), STAYING_TAG, 1)
    atomically(fixture, first, second)
    until("the hashes have moved", lambda: (hashes_with_ttl(first), hashes_with_ttl(second)) == (1, 5))
    key_by_key(fixture, second, first)
    assert (hashes_with_ttl(first), hashes_with_ttl(second)) == (6, 0)
