"""Cold values on their way to other servers: replicas, both kinds of slot migration, and stores."""
import contextlib
import random
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from tests.harness import HOST, until, within
from tests.harness.cluster import router_of
from tests.harness.fixtures.databases import OwnStore
from tests.harness.marks import long, sanitized, smoke
from tests.harness.migrations import moves
from tests.harness.migrations.gate import Gate
from tests.harness.resp import is_error
from tests.harness.slots import SLOTS, tag_of
from tests.harness.values import await_sync, check_values, digest, fields_of, send, used_memory, write

from .disk import Fault
from .fixture import MAXMEMORY, TierFixture, TierNode, value_of, values

HALVES = [range(0, SLOTS // 2), range(SLOTS // 2, SLOTS)]
SLOT = 5  # one of those that `moves` takes from the first half
TAG = tag_of(SLOT)
LARGE = 16000  # bytes of a value, so that few of them make ten times maxmemory
STOPPED = "its changes can't be applied: TIER"
WAIT = ("WAIT", 1, 0)
Request = Sequence[Any]


def changes(model: dict[str, bytes], dice: random.Random, count: int) -> Iterator[Request]:
    """Overwrites and APPENDs, which the model follows."""
    for key in dice.choices(list(model), k=count):
        if dice.random() < 0.3:
            model[key] = value_of(key, dice.getrandbits(32), len(model[key]))
            yield "SET", key, model[key]
        else:
            model[key] += b"+"
            yield "APPEND", key, "+"


def appends(keys: Iterable[str]) -> list[Request]:
    return [("APPEND", key, "+") for key in keys]


def repeat_until(what: str, holds: Callable[[], object], work: Callable[[], object]) -> None:
    def works() -> object:
        work()
        return holds()

    until(what, works)


def check_memory(node: TierNode) -> None:
    until(f"{node.name} keeps its memory limit", lambda: used_memory(node) < MAXMEMORY * 1.1)
    assert node.info("stats")["evicted_keys"] == "0"


# ---- replicas

def check_copy(master: TierNode, replica: TierNode, full_syncs: int = 1, repeats: int = 0) -> None:
    with master.connect() as client:
        client.ok("SET last write")
        until("the replica has acknowledged all", lambda: client.call("WAIT", 1, 100) > 0)
    await_sync(master, replica)
    assert digest(replica) == digest(master)
    assert full_syncs <= int(master.info("stats")["sync_full"]) <= full_syncs + repeats
    assert "CRITICAL" not in replica.log()


def cold_replica(fixture: TierFixture, count: int, *flags: object) -> tuple[TierNode, TierNode, list[str]]:
    """A master without a tier, and a replica that has all of these keys on its faulty disk."""
    master = fixture.server(tier=False)
    write(master, written := values(count))
    replica = fixture.replica(master, *flags, faulty=True)
    replica.make_cold(*written, master=master)
    return master, replica, list(written)


@contextlib.contextmanager
def stopped_by(master: TierNode, replica: TierNode, requests: list[Request]) -> Iterator[None]:
    """The replica cannot apply the requests. It has not acknowledged them, and stays away during the block."""
    replica.order("CONFIG", "SET", "masterauth", "wrong")
    assert send(master, [*requests, ("WAIT", 1, 50)])[-1] == 0
    replica.await_log(STOPPED)
    assert int(replica.info("replication")["slave_repl_offset"]) < int(master.info("replication")["master_repl_offset"])
    yield
    replica.order("CONFIG", "SET", "masterauth", "")


def test_replica_failover(fixture: TierFixture) -> None:
    """ten times maxmemory go through a full sync and a failover, while they change"""
    master, dice = fixture.server(), random.Random(fixture.seed)
    model = master.fill(10, size=LARGE)
    replica = fixture.server("--replicaof", HOST, master.port)
    repeat_until("the sync has ended", replica.is_linked, lambda: send(master, changes(model, dice, 20)))
    send(master, changes(model, dice, 500 * fixture.laps))
    master.order("FAILOVER")
    master.await_link()
    send(replica, changes(model, dice, 500 * fixture.laps))
    check_copy(replica, master, full_syncs=0)
    check_values(replica, model)
    check_memory(master)
    check_memory(replica)


@smoke
def test_replica_without_tier(fixture: TierFixture) -> None:
    """a replica without a tier keeps all values in memory"""
    master = fixture.server()
    model = master.fill(2, size=LARGE)
    replica = fixture.replica(master, "--maxmemory", MAXMEMORY, tier=False)
    send(master, changes(model, random.Random(fixture.seed), 200))
    check_copy(master, replica)
    assert used_memory(replica) > 2 * MAXMEMORY


@sanitized
def test_replica_reads_ahead(fixture: TierFixture) -> None:
    """a replica reads only the values that commands need, and none of them in place"""
    master, replica, keys = cold_replica(fixture, 400)
    send(master, [("SET", "text", value_of("text")), ("HSET", "hash", "a", 1), ("JSON.SET", "json", "$", "[1]"),
                  WAIT], db=3)
    replica.make_cold("text", "hash", "json", db=3, master=master)
    with replica.reading(0):
        send(master, [("SET", keys.pop(), "new"), ("DEL", keys.pop()), ("EXPIRE", keys[0], 1000), WAIT])
    with replica.reading(len(keys) + 3):
        send(master, [("RENAME", keys.pop(), "renamed"), ("MOVE", keys.pop(), 1), *appends(keys[10:]),
                      ("MULTI",), *appends(keys[:10]), ("SELECT", 3), ("APPEND", "text", "+"), ("EXEC",),
                      ("HEXPIRE", "hash", 1000, "FIELDS", 1, "a"), ("JSON.ARRAPPEND", "json", "$", 2), WAIT])
    check_copy(master, replica)


def test_replica_slow_disk(fixture: TierFixture) -> None:
    """a replica serves clients while it waits for a read, and keeps its memory limit while it waits for a write"""
    master, replica, keys = cold_replica(fixture, 3)
    replica.order("DEBUG", "TIER", "TIMEOUT", 60000)
    with replica.disk.having(Fault.READS_HANG):
        send(master, [("SET", "before", 1), ("MULTI",), ("SET", "inside", 1), *appends(keys), ("EXEC",)])
        replica.disk.await_hits()
        assert replica.ask("MGET", "before", "inside") == [b"1", None]
    with replica.disk.having(Fault.WRITES_HANG):
        master.fill(3, size=LARGE)
        replica.disk.await_hits()
        assert send(master, [("SET", "after", 1), ("WAIT", 1, 200)])[-1] == 0
        assert replica.ask("DBSIZE") * LARGE < 1.5 * MAXMEMORY
    check_copy(master, replica)
    check_memory(replica)


@sanitized
def test_replica_promoted_in_wait(fixture: TierFixture) -> None:
    """a replica that is promoted while it waits for a value drops the whole transaction"""
    master, replica, [key] = cold_replica(fixture, 1)
    with replica.disk.having(Fault.READS_HANG):
        send(master, [("MULTI",), ("SET", "inside", 1), *appends([key]), ("EXEC",)])
        replica.disk.await_hits()
        replica.order("REPLICAOF", "NO", "ONE")
    master.order("REPLICAOF", HOST, replica.port)
    check_copy(replica, master, repeats=1)  # a sync that begins before the read has ended is repeated
    assert replica.ask("MGET", "inside", key) == [None, value_of(key)]


@long
def test_replica_failing_writes(fixture: TierFixture) -> None:
    """a replica whose tier takes nothing exceeds its limit, and demotes when the disk works again"""
    master, replica, _ = cold_replica(fixture, 1)
    replica.order("DEBUG", "TIER", "TIMEOUT", 500)
    with replica.disk.having(Fault.WRITES_FAIL):
        master.fill(2, size=LARGE)
        check_copy(master, replica)
        assert used_memory(replica) > 1.5 * MAXMEMORY
    check_memory(replica)


def test_replica_damage(fixture: TierFixture) -> None:
    """a damaged value stops a replica before the transaction that needs it, and a full sync mends it"""
    master, replica, keys = cold_replica(fixture, 3, "--maxmemory-policy", "allkeys-lru")
    replica.damage(value_of(keys[-1]))
    with stopped_by(master, replica, [("MULTI",), ("SET", "inside", 1), *appends(keys), ("EXEC",)]):
        assert replica.ask("DBSIZE") == len(keys)
        assert replica.info("replication")["master_replid"] == master.info("replication")["master_replid"]
    check_copy(master, replica, full_syncs=2)
    master.ask("CLIENT", "KILL", "TYPE", "replica")
    check_copy(master, replica, full_syncs=2)


@long
def test_replica_torn_transaction(fixture: TierFixture) -> None:
    """a transaction that is too large to be read ahead meets damage halfway, so the replica gives up its history"""
    master, replica, keys = cold_replica(fixture, 1200)
    replica.damage(value_of(keys[-1]))
    with stopped_by(master, replica, [("MULTI",), *appends(keys), ("EXEC",)]):
        assert replica.info("replication")["master_replid"] != master.info("replication")["master_replid"]
    check_copy(master, replica, full_syncs=2)


def test_replica_read_timeout(fixture: TierFixture) -> None:
    """a read that times out costs a replica only a partial resync"""
    master, replica, keys = cold_replica(fixture, 3)
    replica.order("DEBUG", "TIER", "TIMEOUT", 50)
    with replica.disk.having(Fault.READS_HANG), stopped_by(master, replica, appends(keys)):
        replica.order("DEBUG", "TIER", "TIMEOUT", 60000)
    check_copy(master, replica)


# ---- migrations

def migrate(source: TierNode, target: TierNode, keys: Iterable[object]) -> object:
    return source.ask("MIGRATE", HOST, target.port, "", 0, 60000, "KEYS", *keys)


def fail_move(fixture: TierFixture, source: TierNode, target: TierNode) -> str:
    """Returns the message."""
    moves.begin(source, target)
    moves.await_end(fixture, source, b"failed")
    return str(moves.moves_of(source)[0][b"message"])


def faulty_pair(fixture: TierFixture) -> list[TierNode]:
    nodes = fixture.cluster(ranges=HALVES)
    for node in nodes:
        node.stop()
        fixture.make_faulty(node)
        node.start()
    fixture.settle()
    return nodes


def test_migrations(fixture: TierFixture) -> None:
    """ten times maxmemory move to a node as whole slots and back key by key, while they change"""
    first, second = fixture.cluster(ranges=HALVES)
    model, dice = first.fill(10, TAG, size=LARGE), random.Random(fixture.seed)
    router = router_of(fixture)

    def change() -> None:
        assert not any(is_error(router.call(*request)) for request in changes(model, dice, 10))

    moves.begin(first, second)
    repeat_until("the slots have moved", lambda: moves.is_idle(first), change)
    moves.await_end(fixture, first, b"success")
    assert first.figure("reads_in_place") < len(model) / 10
    check_memory(second)
    until("the source has dropped the keys", lambda: moves.keys_in_slots(first) == 0)
    first.order("CLUSTER", "SETSLOT", SLOT, "IMPORTING", second.id)
    second.order("CLUSTER", "SETSLOT", SLOT, "MIGRATING", first.id)
    while keys := second.ask("CLUSTER", "GETKEYSINSLOT", SLOT, 400):
        assert migrate(second, first, keys) == b"OK"
        change()
    for node in first, second:
        node.order("CLUSTER", "SETSLOT", SLOT, "NODE", first.id)
    check_values(first, model)
    check_memory(first)


def test_migrate_faults(fixture: TierFixture) -> None:
    """MIGRATE reads ahead, names a key that it cannot read, and evicts only a damaged one whose policy allows it"""
    source, target = fixture.server(faulty=True), fixture.server(tier=False)
    write(source, (good := values(300)) | {key: value_of(key) for key in ("bad", "other", "slow")})
    assert source.ask("EXPIRE", "key:0", 1000) == 1
    source.make_cold(*good, "bad", "other", "slow")
    with source.reading(len(good)):
        assert migrate(source, target, good) == b"OK"
    check_values(target, good)
    assert target.ask("TTL", "key:0") > 0
    source.damage(value_of("bad"))
    reply = migrate(source, target, ["bad", "other"])
    assert is_error(reply, "TIER") and "(key 'bad')" in str(reply), reply
    assert sorted(source.ask("KEYS", "*")) == [b"bad", b"slow"]
    source.order("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    assert migrate(source, target, ["bad"]) == b"OK"
    source.order("DEBUG", "TIER", "TIMEOUT", 50)
    with source.disk.having(Fault.READS_HANG):
        assert is_error(migrate(source, target, ["slow"]), "TIER")
    assert source.ask("KEYS", "*") == [b"slow"]
    assert target.ask("MGET", "bad", "other", "slow") == [None, value_of("other"), None]


@sanitized
def test_move_damage(fixture: TierFixture) -> None:
    """a damaged value fails a slot migration, which names the key, unless that may be evicted"""
    source, target = fixture.cluster(ranges=HALVES)
    write(source, model := values(100, TAG))
    source.make_cold(*model)
    source.damage(model.pop(bad := f"{TAG}7"))
    source.order("CONFIG", "SET", "hide-user-data-from-log", "no")
    assert f"(key '{bad}')" in fail_move(fixture, source, target)
    assert moves.owns(source) and source.ask("EXISTS", bad) == 1
    source.order("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    moves.move(fixture, source, target)
    assert source.info("stats")["evicted_keys"] == "1" and target.ask("DBSIZE") == len(model)
    check_values(target, model)


def test_move_resends(fixture: TierFixture) -> None:
    """the source sends a cold key again when the target asks for it, and evicts a damaged one"""
    source, target = fixture.cluster("--maxmemory-policy", "allkeys-lru", ranges=HALVES, maps=[])
    good, bad = f"{TAG}good", f"{TAG}bad"
    write(source, {f"old{key}": value_of(key) for key in (good, bad)})
    gate = Gate(fixture, target)
    gate.close_at("SNAPSHOT-EOF")
    moves.begin(source, target)
    gate.wait()
    until("the target has the keys", lambda: moves.keys_in_slots(target) == 2)
    target.order("MAP.SET", "old*", "max-size", "1kb", "eviction", "lru")
    until("the target has evicted them", lambda: moves.keys_in_slots(target) == 0)
    send(source, [("RENAME", f"old{key}", key) for key in (good, bad)])
    source.make_cold(good, bad)
    source.damage(value_of(bad))
    gate.open()
    moves.await_end(fixture, source, b"success")
    assert target.ask("MGET", good, bad) == [value_of(good), None]


@long
def test_move_target_disk(fixture: TierFixture) -> None:
    """the target of a slot migration refuses keys while its writes fail, and waits while they are slow"""
    source, target = faulty_pair(fixture)
    model = source.fill(2, TAG, size=LARGE)
    target.order("DEBUG", "TIER", "TIMEOUT", 50)
    with target.disk.having(Fault.WRITES_FAIL):
        fail_move(fixture, source, target)
        assert "OOM" in str(moves.moves_of(target)[0][b"message"])
    target.order("DEBUG", "TIER", "TIMEOUT", 60000)
    target.await_state("ok")
    with target.disk.having(Fault.WRITES_HANG):
        moves.begin(source, target)
        target.disk.await_hits()
        assert not within(2.5, lambda: moves.is_idle(source))  # eviction gets 2 s
        assert moves.keys_in_slots(target) < len(model)
    moves.await_end(fixture, source, b"success")
    check_values(target, model)


# ---- stores

def with_store(fixture: TierFixture, rows: dict[str, bytes], fields: str, *flags: object) -> tuple[TierNode, OwnStore]:
    store = OwnStore(fixture.folder, fixture.endings)
    store.put({key: value.decode() for key, value in rows.items()})
    node = fixture.server(*flags, maps=[f"key:* tier yes store-timeout 60s {store.fields()} {fields}"], faulty=True)
    assert node.ask("GET", "key:absent") is None  # the map is taken over
    return node, store


def await_store(node: TierNode, figure: str) -> None:
    until(f"{figure} is 0", lambda: fields_of(node, "MAP.STORE", "key:*")[figure] == 0)


def load_map(node: TierNode) -> int:
    """Returns the number of keys afterwards."""
    node.order("MAP.LOAD", "key:*")
    await_store(node, "filling")
    return node.ask("DBSIZE")


def test_store(fixture: TierFixture) -> None:
    """MAP.LOAD brings ten times maxmemory, and the store gets whole values after writes to cold keys"""
    model = values(10 * MAXMEMORY // LARGE, size=LARGE)
    node, store = with_store(fixture, model, "write through", "--maxmemory-policy", "allkeys-lru")
    assert load_map(node) == len(model)
    send(node, changes(model, random.Random(fixture.seed), 100 * fixture.laps))
    node.make_cold("key:1", "key:2")
    assert send(node, [("PEXPIREAT", "key:1", 33 * 10**12), ("DEL", "key:2")]) == [1, 1]
    del model["key:2"]
    assert store.expiry("key:1") == 33 * 10**12
    assert store.rows() == {key: value.decode() for key, value in model.items()}
    with store.away():
        check_values(node, model)
    check_memory(node)


@long
def test_store_load_limits(fixture: TierFixture) -> None:
    """MAP.LOAD passes a max-size in bytes, and stops at one in keys, at a failing disk and before the tier evicts"""
    size = 50000
    node, _ = with_store(fixture, values(700, size=size), "eviction lru max-size 10", "--tier-size", "32mb")
    assert load_map(node) == 10
    node.order("MAP.SET", "key:*", "max-size", "1mb")
    node.order("DEBUG", "TIER", "TIMEOUT", 50)
    with node.disk.having(Fault.WRITES_FAIL):
        assert load_map(node) * size < 2 << 20
    node.order("DEBUG", "TIER", "TIMEOUT", 60000)
    node.await_state("ok")
    until("the map keeps its limit", lambda: fields_of(node, "MAP.STATS", "key:*")["bytes"] <= 1 << 20)
    node.order("CONFIG", "RESETSTAT")  # the last row has passed max-size, when nothing could go down
    assert load_map(node) < 700
    assert 0.74 < node.figure("live_bytes") / node.figure("size_bytes") < 0.8, node.info("tier")
    check_memory(node)


def test_store_stubs(fixture: TierFixture) -> None:
    """commands that need no value leave whole rows in a store, and a takeover drops cold keys unread"""
    node, store = with_store(fixture, {}, "write behind write-delay 1ms ttl 1h ttl-on write")
    write(node, model := values(1))
    for line in ["SETNX @ x", "MSETNX @ x", "SET @ x NX", "EXPIRE @ 100", "PERSIST @", "STICK @", "TOUCH @"]:
        node.demote(*model)
        send(node, [line.replace("@", "key:0").split()])
        await_store(node, "outbox-keys")
        assert store.rows() == {"key:0": model["key:0"].decode()}, line
    node.make_cold(*model)
    store.put({"key:0": "newer"})
    with node.reading(0):
        node.order("REPLICAOF", HOST, fixture.free_port())
        node.order("REPLICAOF", "NO", "ONE")
        until("the takeover has dropped the key", lambda: node.ask("DBSIZE") == 0)
    assert node.ask("GET", "key:0") == b"newer"
