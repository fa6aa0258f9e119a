"""Idempotent producers, XNACK and XREADGROUP CLAIM: in files, on replicas of every make, and in slots that migrate."""
import os
import random
import shutil
from typing import Any
from unittest import SkipTest

from tests.differ.generators import extended_streams
from tests.differ.generators.arguments import Arguments
from tests.harness import HOST, Server, contents, until
from tests.harness.cluster import Cluster, Node
from tests.harness.migrations import moves
from tests.harness.migrations.gate import Gate
from tests.harness.slots import tag_of

from .fixture import LOSSY, PeerFixture, assert_failures, catch_up, do, flags_of, version_of

TAG = tag_of(moves.SLOTS[0])
KEYS = [f"{TAG}{name}" for name in ("p1", "p2", "copy")]
OTHER_OPTIONS = "--stream-idmp-maxsize 1 --stream-idmp-duration 1"


def write(server: Server, seed: int, deletes: bool = True) -> None:
    """Random requests, and a COPY, which is recorded as a whole value. Every stream ends with a released entry."""
    def is_wanted(words: list[bytes]) -> bool:
        reads_history = words[0] == b"xreadgroup" and words[-1] == b"0"  # Redis does not replicate that
        return not reads_history and (deletes or not {b"xdel", b"MAXLEN", b"delconsumer"} & set(words))

    a = Arguments(random.Random(seed), extended_streams.KEYS)
    weights, makers = zip(*extended_streams.producer_rows(a), *extended_streams.group_rows(a), strict=True)
    requests = [make() for make in a.rng.choices(makers, weights, k=200)]
    with server.connect() as client:
        client.call_all([[TAG.encode() + word if word in extended_streams.KEYS else word for word in words]
                         for words in requests if is_wanted(words)])
        for key in KEYS[:2]:
            entry = client.call("XADD", key, "IDMPAUTO", "last", "*", "seed", seed)
            assert client.call("XNACK", key, "g", "FAIL", "IDS", 1, entry, "FORCE") == 1
        assert client.call("COPY", KEYS[0], KEYS[2], "REPLACE") == 1


def facts(server: Server) -> list[Any]:
    left_out = contents.NOT_COMPARED | contents.NOT_SENT
    with server.connect() as client:
        return [contents.parts_of_stream(client.call("XINFO", "STREAM", key, "FULL", "COUNT", 0), left_out)
                for key in KEYS]


def assert_fallback(replica: Server, master: Server) -> None:
    for got, whole in zip(facts(replica), facts(master), strict=True):
        assert got[b"entries"] == whole[b"entries"] and not got.get(b"iids-tracked")
        assert got[b"groups"][0][b"pending"] == whole[b"groups"][0][b"pending"]


def probe(server: Server) -> list[object]:
    """What XINFO does not show: which messages are known, and the order of the released entries. It changes both."""
    replies = []
    with server.connect() as client:
        for key in KEYS:
            claimed = client.call("XREADGROUP", "GROUP", "g", "c", "CLAIM", 3_600_000, "STREAMS", key, ">")
            replies += [extended_streams.with_rough_idle(claimed)]
            replies += client.call_all([("XADD", key, "IDMPAUTO", "last", "*", "seed", seed) for seed in (3, 2, 1)])
            replies += client.call_all([("XADD", key, "IDMP", pid, iid, "*", "f", "v")
                                        for pid in "ab7" for iid in "ab7"])
    return replies


def assert_same_after_promotion(master: Server, *replicas: Server) -> None:
    catch_up(master, *replicas)
    for replica in replicas:
        assert facts(replica) == facts(master) and "CRITICAL" not in replica.log()
        do(replica, "REPLICAOF NO ONE")
    wanted = probe(master)
    assert all(probe(replica) == wanted for replica in replicas)


def compact(server: Server) -> None:
    do(server, "CONFIG RESETSTAT", "BGREWRITEAOF")
    until("the log is compacted", lambda: server.info("persistence")["aof_rewrites"] == "1")


def restart(server: Server) -> None:
    server.kill()
    server.start()


def streams_in_files(fixture: PeerFixture) -> None:
    """Producers and released entries survive the log, its compaction and dump.rdb, also under other options."""
    server = fixture.start("logged", flags=f"--appendonly yes --appendfsync always --keep-settings no {OTHER_OPTIONS}")
    twin = fixture.start("twin")
    do(server, "XADD plain 1 f v", "XGROUP CREATE plain g 0", "XREADGROUP GROUP g c CLAIM 0 STREAMS plain >",
       "CONFIG SET stream-idmp-maxsize 100 stream-idmp-duration 100")
    for seed in (1, 2):
        write(twin, seed)
        write(server, seed)
        before = facts(server)
        restart(server)
        compact(server)
        restart(server)
        compact(server)  # this process has only loaded whole values
        assert facts(server) == before
    loaded = start_from_dump(fixture, server, "")
    assert facts(loaded) == before and probe(server) == probe(loaded) == probe(twin)


def start_from_dump(fixture: PeerFixture, source: Server, program: str) -> Server:
    do(source, "SAVE")
    os.mkdir(folder := os.path.join(fixture.folder, "loaded"))
    shutil.copy(os.path.join(source.folder, "dump.rdb"), folder)
    return fixture.start("loaded", program)


def streams_on_replicas(fixture: PeerFixture) -> None:
    """A chain of Cobnut gets them by commands, and a late replica by a full sync."""
    master = fixture.start("master")
    first = fixture.start("first", flags=OTHER_OPTIONS, master=master.port)
    catch_up(master, first)
    write(master, 1)
    late = fixture.start("late", flags=OTHER_OPTIONS, master=first.port)
    catch_up(master, late)
    write(master, 2)
    assert_same_after_promotion(master, late, first)


def streams_blocked_claim(fixture: PeerFixture) -> None:
    """A blocked CLAIM gets entries that are released or become idle, but none while writes are paused."""
    master = fixture.start("master")
    replica = fixture.start("replica", master=master.port)
    catch_up(master, replica)
    do(master, "XADD s 1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g ann STREAMS s >")
    reader, other = fixture.connect(master), fixture.connect(master)
    nearly_idle = "XCLAIM s g ann 0 1 IDLE 3599950 JUSTID"
    for deliveries, lines in enumerate([["XNACK s g FAIL IDS 1 1"], [nearly_idle],
                                        [nearly_idle, "COPY s t", "RENAME t s", "CLIENT PAUSE 600000 WRITE"]], 1):
        reader.send_requests(["XREADGROUP GROUP g bob BLOCK 0 CLAIM 3600000 STREAMS s >".split()])
        until("the reader waits", lambda: master.info("clients")["blocked_clients"] == "1")
        other.call_all([line.split() for line in ("MULTI", *lines, "EXEC")])
        if len(lines) > 1:
            until("the entry is long overdue", lambda: other.call("XPENDING", "s", "g", "IDLE", 3_600_300, "-", "+", 1))
            do(master, "CLIENT UNPAUSE")
        assert extended_streams.with_rough_idle(reader.read()) == [[b"s", [[b"1-0", [b"f", b"v"], True, deliveries]]]]
    catch_up(master, replica)
    assert replica.ask("XPENDING", "s", "g", "-", "+", 1)[0][1::2] == [b"bob", 4]


def two_masters(fixture: PeerFixture, target: str) -> tuple[Cluster, Node, Node]:
    cluster = Cluster([fixture.binary, target], fixture.folder)
    fixture.endings.enter_context(cluster.endings)
    first, second = cluster.form_groups([range(8192), range(8192, 16384)], ())
    return cluster, first, second


def write_during_migration(cluster: Cluster, source: Node, target: Node) -> list[Any]:
    gate = Gate(cluster, target)
    gate.close_at("SNAPSHOT-EOF")
    moves.begin(source, target)
    gate.wait()
    write(source, 2)
    before = facts(source)
    gate.open()
    return before


def streams_in_migrations(fixture: PeerFixture) -> None:
    """They travel with their slot while they change, and come back by MIGRATE."""
    cluster, source, target = two_masters(fixture, fixture.binary)
    twin, slot = fixture.start("twin"), moves.SLOTS[0]
    for server, seed in ((twin, 1), (twin, 2), (source, 1)):
        write(server, seed)
    before = write_during_migration(cluster, source, target)
    moves.await_end(cluster, source, b"success")
    until("the source has dropped the keys", lambda: moves.keys_in_slots(source) == 0)
    source.order("CLUSTER", "SETSLOT", slot, "IMPORTING", target.id)
    target.order("CLUSTER", "SETSLOT", slot, "MIGRATING", source.id)
    target.order("MIGRATE", HOST, source.port, "", 0, 60_000, "KEYS", *KEYS)
    for node in (source, target):
        node.order("CLUSTER", "SETSLOT", slot, "NODE", source.id)
    assert facts(source) == before and probe(source) == probe(twin)


# -- with a real server

def require(fixture: PeerFixture, program: str, command: str) -> None:
    if command not in flags_of(fixture.start("asked", program)):
        raise SkipTest(f"it lacks {command}")


def streams_fallback(fixture: PeerFixture, program: str) -> None:
    """A replica that may lack extended streams gets every entry and pending entry, if it is listed."""
    if version_of(program) < (7,):
        raise SkipTest("it cannot load the snapshot")
    master = fixture.start("master", flags=LOSSY)
    replicas = []
    for seed in (1, 2):
        replicas.append(fixture.start(f"replica{seed}", program, master=master.port))
        catch_up(master, *replicas)
        write(master, seed, deletes=False)
        catch_up(master, *replicas)
    for replica in replicas:
        assert_fallback(replica, master)
        assert "CRITICAL" not in replica.log()


def streams_to_redis_88(fixture: PeerFixture, program: str) -> None:
    """Redis 8.8 gets all of them from dump.rdb, and as a replica that repl-xnack-replicas names."""
    require(fixture, program, "xnack")
    master = fixture.start("master", flags="--repl-xnack-replicas *")
    replicas = []
    for seed in (1, 2):
        replicas.append(fixture.start(f"replica{seed}", program, OTHER_OPTIONS, master.port))
        catch_up(master, *replicas)
        write(master, seed)
    assert facts(start_from_dump(fixture, master, program)) == facts(master)
    assert_same_after_promotion(master, *replicas)


def streams_from_redis_88(fixture: PeerFixture, program: str) -> None:
    """Cobnut reads the snapshot of Redis 8.8, follows its commands, and logs both."""
    require(fixture, program, "xnack")
    master = fixture.start("master", program)
    write(master, 1)
    replica = fixture.start("replica", flags="--appendonly yes", master=master.port)
    catch_up(master, replica)
    write(master, 2)
    catch_up(master, replica)
    assert_failures(replica, 0)
    replica.stop()
    replica.start()
    assert_same_after_promotion(master, replica)


def streams_stay_at_source(fixture: PeerFixture, program: str) -> None:
    """A slot does not migrate to a node that lacks extended streams, whether they come as changes or as values."""
    require(fixture, program, "cluster|migrateslots")
    cluster, source, target = two_masters(fixture, program)
    before = write_during_migration(cluster, source, target)
    moves.await_end(cluster, source, b"failed")
    moves.begin(source, target)
    moves.await_end(cluster, source, b"failed")
    assert facts(source) == before


ONCE = [streams_in_files, streams_on_replicas, streams_blocked_claim, streams_in_migrations]
FOR_EACH_PEER = [streams_fallback, streams_to_redis_88, streams_from_redis_88, streams_stay_at_source]
