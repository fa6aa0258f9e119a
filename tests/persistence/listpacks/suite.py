"""Texts of the sizes at which servers disagree on the layout of a listpack, on their way to and from those servers.

The peers are Debian's Redis 7.0, and Redis 8.8 and Valkey 9.1 from conda-forge. A peer that gets the wrong layout loads
it, and crashes when a client reads it. So each scenario reads all keys after the move. The scenarios `huge_*` use texts
of 268 MB, and need several GB of memory.
"""
import functools
import os
from collections.abc import Callable, Sequence

from tests.harness import HOST, Runner, Server, Suite, resp, until
from tests.harness.archive import run_tool
from tests.harness.marks import Scenario, long
from tests.harness.runner import named

from .fixture import COBNUT, PEERS, REDIS_70, REDIS_88, RELEASE, VALKEY_91, ListpackFixture, catch_up, kinds_of
from .values import HUGE_SIZE, KINDS, SMALL_SIZES, STREAMS, TIMEOUT_SECONDS, WITHOUT_FIELD_TTLS, Keys

Move = Callable[[ListpackFixture, str, Sequence[str], Sequence[int]], None]


def in_payloads_for(peer: str, kinds: Sequence[str]) -> list[str]:
    """Valkey reads the TTLs of fields neither from Cobnut's file nor from its DUMP."""
    return [kind for kind in kinds if peer != VALKEY_91 or kind in WITHOUT_FIELD_TTLS]


def copy_by_dump(keys: Keys, source: Server, target: Server) -> None:
    with source.connect(TIMEOUT_SECONDS) as reader, target.connect(TIMEOUT_SECONDS) as writer:
        for name in keys.by_name:
            expiry = max(reader.call("PEXPIRETIME", name), 0)
            reply = writer.call("RESTORE", name, expiry, reader.call("DUMP", name), "ABSTTL", "REPLACE")
            assert reply == b"OK", f"{name} at {target.name}: {reply}"


def migrate(keys: Keys, source: Server, target: Server, *words: object) -> object:
    with source.connect(TIMEOUT_SECONDS) as client:
        return client.call("MIGRATE", HOST, target.port, "", 0, 1000 * TIMEOUT_SECONDS, *words, "KEYS", *keys.by_name)


def file(fixture: ListpackFixture, peer: str, kinds: Sequence[str], sizes: Sequence[int]) -> None:
    """Cobnut starts from the peer's file, and the peer from Cobnut's, which can then edit the keys"""
    source, back = fixture.start(peer), Keys(in_payloads_for(peer, kinds), sizes)
    Keys(kinds, sizes).write(source)
    cobnut = fixture.start(COBNUT, "--rdb-reader", peer, file_of=source)
    Keys(kinds, sizes).assert_equal(source, cobnut)
    source.kill()
    cobnut.order("FLUSHALL")
    back.write(cobnut)
    target = fixture.start(peer, "--sanitize-dump-payload", "yes", file_of=cobnut)
    back.assert_equal(cobnut, target)
    back.edit(cobnut)
    back.edit(target)
    back.assert_equal(cobnut, target)


def restore(fixture: ListpackFixture, peer: str, kinds: Sequence[str], sizes: Sequence[int]) -> None:
    """RESTORE takes the other side's DUMP, and only streams need rdb-reader for that"""
    other, cobnut, keys = fixture.start(peer), fixture.start(COBNUT), Keys(kinds, sizes)
    keys.write(other)
    copy_by_dump(keys, other, cobnut)
    keys.assert_equal(other, cobnut)
    other.order("FLUSHALL")
    for are_streams in (False, True):
        back = Keys([kind for kind in in_payloads_for(peer, kinds) if (kind in STREAMS) == are_streams], sizes)
        if are_streams:
            cobnut.order("CONFIG", "SET", "rdb-reader", peer)
        copy_by_dump(back, cobnut, other)
        back.assert_equal(cobnut, other)


def check_replication(fixture: ListpackFixture, master: Server, kind: str, keys: Keys) -> None:
    """The keys arrive in a snapshot, and then as the whole values of COPY."""
    keys.write(master)
    replica = fixture.replica_of(master, kind)
    keys.assert_equal(master, replica)
    if master.program == fixture.binary:
        master.order("CONFIG", "SET", "rdb-reader", REDIS_70)
    copies = ["COPY K {k}copy", "DEL K", "COPY {k}copy K", "DEL {k}copy"]
    keys.change(master, dict.fromkeys(KINDS, copies))
    catch_up(master, replica)
    keys.assert_equal(master, replica)
    assert master.info("stats")["sync_full"] == "1"


def replication(fixture: ListpackFixture, peer: str, kinds: Sequence[str], sizes: Sequence[int]) -> None:
    """each side follows the other, and only the snapshot for Redis 8.8 needs rdb-reader"""
    check_replication(fixture, fixture.start(peer), COBNUT, Keys(kinds, sizes))
    fixture.end_all()
    master = fixture.start(COBNUT, *["--rdb-reader", peer] if peer == REDIS_88 else [])
    check_replication(fixture, master, peer, Keys(kinds, sizes))


def with_each_peer(move: Move) -> dict[str, Scenario]:
    scenarios: dict[str, Scenario] = {}
    for peer in PEERS:
        def small(fixture: ListpackFixture, peer: str = peer) -> None:
            move(fixture, peer, kinds_of(peer), SMALL_SIZES)

        @long
        def huge(fixture: ListpackFixture, peer: str = peer) -> None:
            for kind in kinds_of(peer):
                move(fixture, peer, [kind], [HUGE_SIZE])
                fixture.end_all()

        small.__doc__, huge.__doc__ = move.__doc__, "the same with texts of 268 MB"
        title = f"{move.__name__}_{peer.replace('-', '').replace('.', '')}"
        scenarios |= {title: small, f"huge_{title}": huge}
    return scenarios


def targets_tell_their_version(fixture: ListpackFixture) -> None:
    """MIGRATE and --into need no rdb-reader, and ignore it"""
    keys = Keys([kind for kind in WITHOUT_FIELD_TTLS if kind != "stream"], SMALL_SIZES[:1])  # MIGRATE rounds a TTL
    for peer, reader in ((REDIS_70, REDIS_88), (REDIS_88, REDIS_70), (VALKEY_91, REDIS_70)):
        source, target = fixture.start(COBNUT, "--rdb-reader", reader), fixture.start(peer)
        keys.write(source)
        assert migrate(keys, source, target, "COPY") == b"OK"
        keys.assert_equal(source, target)
        target.order("FLUSHALL")
        source.order("SAVE")
        done = run_tool(fixture.binary, "--restore", os.path.join(source.folder, "dump.rdb"),
                        "--into", f"redis://{target.address}", environment={"TMPDIR": fixture.folder})
        assert done.returncode == 0, done
        keys.assert_equal(source, target)


def target_hides_its_version(fixture: ListpackFixture) -> None:
    """if the target refuses INFO, MIGRATE keeps a stream that depends on it, and moves the other keys"""
    source, target = fixture.start(COBNUT), fixture.start(REDIS_70)
    target.order("ACL", "SETUSER", "default", "-info")
    ambiguous, others = Keys(STREAMS, SMALL_SIZES[:1]), Keys(STREAMS, [SMALL_SIZES[0] - 1, SMALL_SIZES[0] + 1])
    both = Keys(STREAMS, range(SMALL_SIZES[0] - 1, SMALL_SIZES[0] + 2))
    both.write(source)
    reply = migrate(both, source, target)
    assert resp.is_error(reply) and "NOPERM" in str(reply) and "info" in str(reply), reply
    for server, keys in ((source, ambiguous), (target, others)):
        assert {name.decode() for name in server.ask("KEYS", "*")} == set(keys.by_name)


def replicas_of_all_kinds(fixture: ListpackFixture) -> None:
    """replicas that say what they are ignore rdb-reader, and extended streams reach each of them"""
    keys = Keys(STREAMS, SMALL_SIZES[:1])
    master = fixture.start(COBNUT, "--repl-xnack-replicas", "*", "--appendonly", "yes")
    keys.write(master)
    keys.change(master, {"stream": ["XADD K IDMP producer 1 * f v"]})
    replicas = [fixture.start(kind, "--replicaof", HOST, master.port) for kind in (REDIS_88, VALKEY_91, COBNUT)]
    for lines in (["TYPE K"], ["COPY K {k}copy", "DEL K", "COPY {k}copy K", "DEL {k}copy"]):
        keys.change(master, {"stream": lines})
        for replica in replicas:
            catch_up(master, replica)
        keys.assert_equal(master, *replicas)
    for replica in (replicas[0], replicas[2]):
        replica.order("REPLICAOF", "NO", "ONE")
        keys.change(replica, {"stream": ["XADD K IDMP producer 1 * f v"]})
        keys.assert_equal(master, replica)


def slot_migration(fixture: ListpackFixture) -> None:
    """a slot moves atomically to Valkey 9.1, back, and on to another Cobnut"""
    keys, reference = Keys(KINDS, SMALL_SIZES[:1]), fixture.start(COBNUT)
    kinds = (COBNUT, VALKEY_91, COBNUT)
    bus_ports = [fixture.free_port() for _ in kinds]
    first, valkey, last = nodes = [fixture.start(kind, "--cluster-enabled", "yes", "--cluster-port", port)
                                   for kind, port in zip(kinds, bus_ports, strict=True)]
    first.order("CLUSTER", "ADDSLOTSRANGE", 2, 16383)
    for slot, node in enumerate((valkey, last)):
        node.order("CLUSTER", "ADDSLOTS", slot)
        node.order("CLUSTER", "MEET", HOST, first.port, bus_ports[0])
    valkey.order("CLUSTER", "MEET", HOST, last.port, bus_ports[2])
    until("the cluster serves", lambda: all("cluster_state:ok" in node.text("CLUSTER", "INFO") for node in nodes))
    keys.write(first)
    keys.write(reference)
    slot, name = first.ask("CLUSTER", "KEYSLOT", "{k}"), next(iter(keys.by_name))
    for source, target in ((first, valkey), (valkey, first), (first, last)):
        source.order("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.ask("CLUSTER", "MYID"))
        until(f"{target.name} has the slot", lambda: target.ask("EXISTS", name) == 1 and
              source.ask("CLUSTER", "COUNTKEYSINSLOT", slot) == 0)
        keys.assert_equal(reference, target)
        for server in (reference, target):  # a deleted entry does not stay pending on its way from Valkey
            Keys(STREAMS, SMALL_SIZES[:1]).change(server, {"stream": ["XACK K g 4"]})


def large_values_in_slices(fixture: ListpackFixture) -> None:
    """BGSAVE and a rewrite of the AOF write compressed queues in slices, for the same reader"""
    keys = Keys(("list", "list-of-large-nodes", "stream"), SMALL_SIZES[:1])
    cobnut = fixture.start(COBNUT, "--rdb-reader", REDIS_88, "--appendonly", "yes", "--list-compress-depth", 1)
    keys.write(cobnut)
    keys.change(cobnut, {"list": ["RPUSH K x T y"] * 40, "stream": [f"XADD K {ms} f T" for ms in range(10, 90)]})
    for command, field in (("BGSAVE", "rdb_saves"), ("BGREWRITEAOF", "aof_rewrites")):
        cobnut.ask(command)
        until(f"{command} has ended", lambda: (info := cobnut.info("persistence"))[field] != "0" and
              info["rdb_bgsave_in_progress"] == info["aof_rewrite_in_progress"] == "0")
    peer = fixture.start(REDIS_88, "--dir", cobnut.folder)
    cobnut.stop()
    cobnut.start()
    keys.assert_equal(cobnut, peer)


@long
def earlier_release(fixture: ListpackFixture) -> None:
    """the release of --old-binary is a master and a replica, and each opens the other's file and AOF"""
    keys = Keys(KINDS, SMALL_SIZES)
    for one, other in ((RELEASE, COBNUT), (COBNUT, RELEASE)):
        flags = ["--rdb-reader", REDIS_88] if one == COBNUT else []
        master = fixture.start(one, "--appendonly", "yes", *flags)
        check_replication(fixture, master, other, keys)
        from_file = fixture.start(other, file_of=master)
        keys.assert_equal(master, from_file)
        master.kill()
        keys.assert_equal(from_file, fixture.start(other, "--appendonly", "yes", "--dir", master.folder))


SUITE = Suite(__doc__,
              with_each_peer(file) | with_each_peer(restore) | with_each_peer(replication) |
              named([targets_tell_their_version, target_hides_its_version, replicas_of_all_kinds, slot_migration,
                     large_values_in_slices, earlier_release]),
              seconds=15)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_old_binary("the server of an earlier release")
    options = runner.parse()
    return runner.run(runner.cases(functools.partial(ListpackFixture, old_binary=options.old_binary)))
