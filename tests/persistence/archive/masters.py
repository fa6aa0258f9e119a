"""Several servers with one archive: replicas, groups, two masters at once, and the shards of a cluster."""
import contextlib
from pathlib import Path

from tests.harness import HOST, programs, until, within
from tests.harness.archive import (archive_info, await_archive, await_archived, list_archive, restore, restored_by,
                                   time_text)
from tests.harness.failover_group import BRISK_MS, PATIENT_MS, Member
from tests.harness.fixtures.log import LOGGED
from tests.harness.fixtures.maps import NO_MAPS, MapNode, check_equal
from tests.harness.marks import long, sanitized
from tests.harness.migrations import moves
from tests.harness.requests import fill
from tests.harness.slots import tag_of

from .fixture import QUIET_SECONDS, ArchiveFixture, state_of


@sanitized
def test_replica_is_promoted(fixture: ArchiveFixture) -> None:
    """a replica sends nothing until its promotion, and its history then succeeds that of its master"""
    master = fixture.archiving()
    replica = fixture.replica(master, NO_MAPS, *LOGGED, *fixture.archive_flags)
    before = fixture.archived_point(master)
    replica.await_synced(master)
    parent = await_archived(master)
    await_archive(replica, state="standby", sent_bytes="0")
    master.order("REPLICAOF", HOST, replica.port)
    await_archive(master, state="standby")
    replica.order("REPLICAOF", "NO", "ONE")
    fixture.check_points(before, fixture.archived_point(replica))
    assert [span.parent for span in fixture.listing().spans] == ["none", parent]


def test_full_sync(fixture: ArchiveFixture) -> None:
    """the data of another master belong to no history, until the server is a master again"""
    node, other = fixture.archiving(), fixture.unlogged()
    before = fixture.archived_point(node)
    own = state_of(node)
    fixture.write(other)
    node.order("REPLICAOF", HOST, other.port)
    node.await_synced(other)
    await_archive(node, state="standby")
    fixture.check(own)
    node.order("REPLICAOF", "NO", "ONE")
    after = fixture.archived_point(node)
    fixture.check_points(before)
    fixture.check(after.contents, "--until", time_text(after.time_ms), "--history", await_archived(node))


def set_timeout(member: Member, milliseconds: int) -> None:
    def is_set() -> bool:
        with contextlib.suppress(ConnectionError):  # a member closes its clients when its role changes
            member.configure("cluster-node-timeout", milliseconds)
            return True
        return False

    until(f"{member.name} has the timeout", is_set)


def write_unacknowledged(fixture: ArchiveFixture, old: Member, replicas: list[Member]) -> None:
    """The replicas stay paused."""
    admin, writer = fixture.connect(old), fixture.connect(old)
    for replica in replicas:
        replica.pause()
    admin.send_requests([("CLIENT", "KILL", "TYPE", "replica")])
    until("the replicas are cut off", lambda: old.info("replication")["connected_slaves"] == "0")
    writer.send_requests([("SET", "never-acknowledged", 1)])
    until("the write is in the log",
          lambda: any(b"never-acknowledged" in path.read_bytes() for path in Path(old.folder).glob("log/*.log")))
    assert not within(QUIET_SECONDS, writer.has_input)


def test_unacknowledged_write(fixture: ArchiveFixture) -> None:
    """a write is archived only when the synchronous replicas have it"""
    group = fixture.group()
    master, replicas = group.master(), group.replicas()
    wanted = state_of(master)
    write_unacknowledged(fixture, master, replicas)
    fixture.check(wanted)
    for member in group.members:
        member.kill()


@long
def test_deposed_master(fixture: ArchiveFixture) -> None:
    """a write that its master has logged but never acknowledged is in no history"""
    group = fixture.group()
    old, replicas = group.master(), group.replicas()
    fixture.write(old)
    wanted, history = state_of(old), await_archived(old)
    write_unacknowledged(fixture, old, replicas)
    old.pause()
    for replica in replicas:
        replica.resume()
        set_timeout(replica, BRISK_MS)
    group.master()
    for replica in replicas:
        set_timeout(replica, PATIENT_MS)
    old.resume()
    await_archive(old, state="standby")
    await_archived(group.await_whole())
    fixture.check(wanted, "--history", history)
    fixture.check(wanted)


def test_two_masters(fixture: ArchiveFixture) -> None:
    """if two servers were masters at a time, the restore lists their histories and asks"""
    first = fixture.archiving()
    second = fixture.replica(first, NO_MAPS, *LOGGED, *fixture.archive_flags)
    second.order("REPLICAOF", "NO", "ONE")
    second.order("ARCHIVE", "AS", "SUCCESSOR")
    states = {}
    for node in (second, first):
        fixture.archived_point(node)
        states[await_archived(node)] = state_of(node)
    time = time_text(fixture.tick())
    for node in (first, second):
        fixture.archived_point(node)
    for error in (fixture.refusal("--until", time), fixture.refusal()):
        assert all(word in error for word in ("--history", *states)), error
    for history, state in states.items():
        fixture.check(state, "--until", time, "--history", history)
    assert "unknown" in fixture.refusal("--history", "unknown")


def test_shards(fixture: ArchiveFixture) -> None:
    """each shard of a cluster has an archive with its slots, before and after a migration"""
    def note_shards(*slots: str) -> None:
        for node in nodes:
            await_archived(node)
        until("the list has the slots", lambda: {shard.slots for shard in fixture.listing().shards} == set(slots))
        time = time_text(fixture.tick())
        wanted.extend((time, sorted(slots).index(own), (node.text("CLUSTER", "MYSHARDID"), own),
                       node.ask("DEBUG", "DIGEST")) for node, own in zip(nodes, slots))

    fixture.flags += [*LOGGED, *fixture.archive_flags]
    nodes = fixture.cluster([NO_MAPS, NO_MAPS])
    wanted: list[tuple[str, int, tuple[str, str], bytes]] = []
    for node, slot in ((nodes[0], 5), (nodes[0], 100), (nodes[1], 9000)):
        fill(fixture.connect(node), tag_of(slot), 50)
    note_shards("0-8191", "8192-16383")
    moves.move(fixture, *nodes)
    note_shards("10-8191", "0-9,8192-16383")
    assert "--shard" in fixture.refusal()
    for time, index, shard, digest in wanted:
        assert restored_by(fixture.try_restore("--until", time, "--shard", index, "--inexact")).shard == shard
        assert fixture.target.ask("DEBUG", "DIGEST") == digest, (time, shard)
    assert restore(fixture.binary, fixture.url, Path(fixture.folder, "by-id"), "--shard", shard[0]).shard == shard


def test_keys_between_shards(fixture: ArchiveFixture) -> None:
    """no shard is restored to a point at which a slot was open, or had reached a master that did not archive it"""
    fixture.flags += [*LOGGED, *fixture.archive_flags]
    source, target = fixture.cluster([NO_MAPS, NO_MAPS])
    key, last = fill(fixture.connect(source), tag_of(5), 2)
    target.order("CLUSTER", "SETSLOT", 5, "IMPORTING", source.id)
    source.order("CLUSTER", "SETSLOT", 5, "MIGRATING", target.id)
    source.order("MIGRATE", HOST, target.port, key, 0, 60_000)
    for node in source, target:
        await_archived(node)
    for shard in 0, 1:
        assert "keys were moving" in fixture.refusal("--shard", shard)
    assert "keys were moving" in fixture.try_restore("--shard", 1, "--inexact").stderr
    assert fixture.target.ask("DBSIZE") == 1

    target.order("CONFIG", "SET", "appendonly", "no")
    source.order("MIGRATE", HOST, target.port, last, 0, 60_000)
    for node in target, source:
        node.order("CLUSTER", "SETSLOT", 5, "NODE", target.id)
    until("the slot has left", lambda: "0-4,6-8191" in {shard.slots for shard in fixture.listing().shards})
    await_archived(source)
    for shard in 0, 1:
        assert "--inexact" in fixture.refusal("--shard", shard)


@long
def test_migration_in_outage(fixture: ArchiveFixture) -> None:
    """slots that move while the archive is away get the time of their move"""
    fixture.flags += [*LOGGED, *fixture.archive_flags]
    source, target = fixture.cluster([NO_MAPS, NO_MAPS])
    fill(fixture.connect(source), tag_of(5), 50)
    await_archived(target)
    with fixture.away():
        target.order("SET", tag_of(9000), 1)
        until("a transfer has failed", lambda: "cannot write" in archive_info(target)["error"])
        moves.move(fixture, source, target)
        until("the outage has lasted", lambda: int(archive_info(target)["age_seconds"]) > 2)
        time = time_text(fixture.tick())
    await_archived(source)
    await_archived(target)
    shard = target.text("CLUSTER", "MYSHARDID")
    assert restored_by(fixture.try_restore("--until", time, "--shard", shard)).shard == (shard, "0-9,8192-16383")


@long
def test_shard_is_not_announced(fixture: ArchiveFixture) -> None:
    """without the object that announces a shard, no other shard passes for it or for the whole cluster"""
    fixture.flags += [*LOGGED, *fixture.archive_flags]
    nodes = fixture.cluster([NO_MAPS, NO_MAPS])
    shard = nodes[0].text("CLUSTER", "MYSHARDID")
    for node in nodes:
        await_archived(node)
        node.kill()
    (fixture.url / "shards" / shard).unlink()
    listing = list_archive(fixture.binary, fixture.url)
    assert listing.problems or len(listing.shards) == 2, listing
    fixture.refusal()
    run = fixture.try_restore("--shard", 0)
    assert run.returncode != 0 or restored_by(run).shard == (shard, "0-8191"), run


@long
def test_shard_fails_over(fixture: ArchiveFixture) -> None:
    """a shard keeps its archive when its replica takes over"""
    fixture.flags += [*LOGGED, *fixture.archive_flags]
    master, _, _, replica = fixture.cluster([NO_MAPS] * 4, followed=[0])
    fill(fixture.connect(master), tag_of(5), 50)
    parent = await_archived(master)
    fixture.fail_over(replica)
    fill(fixture.connect(replica), tag_of(6), 50)
    history, listing = await_archived(replica), fixture.listing()
    assert len(listing.shards) == 3 and (history, parent) in [(span.history, span.parent) for span in listing.spans]
    restored_by(fixture.try_restore("--shard", 0))
    assert fixture.target.ask("DEBUG", "DIGEST") == replica.ask("DEBUG", "DIGEST")


def test_valkey_as_replica(fixture: ArchiveFixture) -> None:
    """the record that names a history harms Valkey neither in a snapshot nor in the stream"""
    master = fixture.archiving()
    fill(client := fixture.connect(master), "before:", 50)
    replica = fixture.add(MapNode(programs.valkey_server(), ["--replicaof", HOST, master.port], parent=fixture.folder))
    replica.await_synced(master)
    history = await_archived(master)
    client.ok("CONFIG SET appendonly no", "SET unlogged 1", "CONFIG SET appendonly yes")
    until("a new history has begun", lambda: await_archived(master) != history)
    fill(client, "after:", 50)
    check_equal(master, replica)
    assert replica.info("stats")["unexpected_error_replies"] == "0" and master.info("stats")["sync_full"] == "1"
