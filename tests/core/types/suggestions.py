"""The dictionaries of FT.SUGADD beside persistence, replicas, migrations and memory limits."""
import random
import statistics
import time

from tests.harness import Client, until
from tests.harness.fixtures.maps import NO_MAPS
from tests.harness.fixtures.modules import ModuleFixture, assert_follows, assert_same, contents, following
from tests.harness.migrations import moves
from tests.harness.migrations.gate import Gate
from tests.harness.requests import run, script

from .migrations import SLOT, TAG, migrate_keys
from .restarts import bury


def write(client: Client, prefix: str = "", seed: int = 0) -> None:
    """Changes a small and a large dictionary. The increments show a change that is applied twice."""
    chance = random.Random(seed)
    for key, texts in ((prefix + "few", 4), (prefix + "many", 300)):
        words = [f"{chance.choice(['größe', 'GRÖSSE'])} {chance.randrange(texts)}" for _ in range(texts)]
        run(client, [("FT.SUGDEL", key, word) for word in words[::4]])
        run(client, [("FT.SUGADD", key, word, chance.random(), "INCR") for word in words[::2]])
        run(client, [("FT.SUGADD", key, word, 1, "PAYLOAD", seed) for word in words[1::2]])


def test_suggestions_in_log(fixture: ModuleFixture) -> None:
    """the log brings suggestions back, also after compactions of both kinds"""
    node = fixture.logged()
    script(fixture.connect(node), "FT.SUGDEL k a -> 0 \n FT.SUGADD k a x -> ERR* \n SET plain 1 -> OK")
    assert node.ask("FT.SUGADD", "buried:words", "a", 1) == 1
    bury(node, b"buried:")
    assert node.ask("FT.SUGLEN", "buried:words") == 1
    for number, compact in enumerate([node.verify, node.compact_generations, node.compact]):
        write(client := fixture.connect(node), seed=2 * number)
        compact()
        write(client, seed=2 * number + 1)
        before = contents(node)
        node.restart(node.kill).close()
        assert_same(contents(node), before, f"after {compact.__name__}")


def test_suggestions_in_bgsave(fixture: ModuleFixture) -> None:
    """BGSAVE holds the suggestions of its moment"""
    node, client = fixture.node("--rdb-key-save-delay", 100_000)
    write(client)
    before = contents(node)
    client.expect("BGSAVE", "Background saving started")
    write(client, seed=1)
    until("the save has ended", lambda: node.figure("rdb_bgsave_in_progress") == 0)
    node.kill()
    node.start()
    assert_same(contents(node), before)


def test_suggestions_on_replica(fixture: ModuleFixture) -> None:
    """a replica gets suggestions in its full sync and in the stream, and so does its log"""
    master, client = fixture.node()
    write(client)
    replica = fixture.logged(*following(master.port))
    assert_follows(replica, master)
    write(client, seed=1)
    script(client, "COPY many copy -> 1 \n RENAME few renamed -> OK \n FT.SUGADD k a 1 -> 1 \n FT.SUGDEL k a -> 1")
    assert_follows(replica, master)
    before = contents(master)
    master.kill()
    replica.restart(replica.terminate).close()
    assert_same(contents(replica), before)


def test_suggestions_migrate(fixture: ModuleFixture) -> None:
    """suggestions that change meanwhile migrate with their slot, and come back key by key"""
    source, target = fixture.cluster([NO_MAPS] * 2)
    write(client := fixture.connect(source), TAG)
    gate = Gate(fixture, target)
    gate.close_at("SNAPSHOT-EOF")
    moves.begin(source, target)
    gate.wait()
    write(client, TAG, seed=1)
    before = contents(source)
    gate.open()
    moves.await_end(fixture, source, b"success")
    assert_same(contents(target), before)
    until("the source has dropped the keys", lambda: moves.keys_in_slots(source) == 0)
    assert migrate_keys(target, source) == b"OK"
    for node in (source, target):
        node.order("CLUSTER", "SETSLOT", SLOT, "NODE", source.id)
    assert_same(contents(source), before)


def test_suggestions_and_limits(fixture: ModuleFixture) -> None:
    """maps and maxmemory count and evict suggestions, and a full server refuses only their growth"""
    node, client = fixture.node("--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru",
                                maps={"m:*": "max-size 100kb eviction lru"})
    for prefix, keys in (("m:", 10), ("plain:", 300)):
        run(client, [("FT.SUGADD", f"{prefix}{key}", text, 1, "PAYLOAD", "x" * 15_000)
                     for key in range(keys) for text in "ab"])
        until("dictionaries are evicted", lambda: len(client.call("KEYS", f"{prefix}*")) < keys)
    client.ok("FLUSHALL SYNC")  # A write may pass while the server still evicts keys of the map.
    script(client, """
        CONFIG SET maxmemory 0 maxmemory-policy noeviction -> OK
        FT.SUGADD k a 1 -> 1
        CONFIG SET maxmemory 1 -> OK
        FT.SUGADD k b 1 -> OOM*
        FT.SUGGET k a -> [a]
        FT.SUGDEL k a -> 1""")


def test_long_prefixes_cost_little(fixture: ModuleFixture) -> None:
    """from the eighth character on, FT.SUGGET costs about as much as before, also if scores go with lengths"""
    node, draw = fixture.logged(), random.Random(1)
    client = fixture.connect(node)
    cpu_clock = ~node.pid << 3 | 2  # the kernel's clock for the processor time of this process

    def cpu_ns(key: str, prefix: str) -> int:
        before = time.clock_gettime_ns(cpu_clock)
        run(client, [("FT.SUGGET", key, prefix)] * 100)
        return time.clock_gettime_ns(cpu_clock) - before

    for key, scores in (("two", {8: 1, 30: 5}), ("many", {length: length for length in range(8, 40)})):
        run(client, [("FT.SUGADD", key, "product: " + draw.randbytes(20).hex()[:length], scores[length])
                     for length in draw.choices(list(scores), k=10_000)])
        # The clock lags while a thread runs, so a sample can also be too low.
        rounds = [[cpu_ns(key, "product: "[:typed]) for typed in (7, 8, 9)] for _ in range(7)]
        short, *longer = [statistics.median_low(samples) for samples in zip(*rounds)]
        assert max(longer) < 4 * short, (key, short, longer)
