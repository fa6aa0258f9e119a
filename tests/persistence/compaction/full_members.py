"""Replicas in a cluster or a failover group whose master has more data than their disk holds (W12)."""
from __future__ import annotations

import itertools
import os
import shutil
from collections.abc import Callable
from typing import cast

from tests.harness import HOST, until
from tests.harness.compactions import DEBUG
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.fixtures.log import LogFixture, LogNode
from tests.harness.fixtures.maps import syncs_of
from tests.harness.marks import unsanitized
from tests.harness.server import Server
from tests.harness.slots import SLOTS
from tests.harness.small_disk import SmallDisk
from tests.harness.values import digest, send

from .full_disks import (MB, RESERVE, VALUE, Request, as_element, await_writes, check_restart, on_small_disk,
                         write_until_refused)

DISK_BYTES = 16 * MB
KEPT = 300  # so many values fit, but not beside the old AOF
STEP = 20  # so many values cannot take the disk's last byte
HAS_LEFT = "stops replicating until they fit"
OLD_LOG_GOES = "the suspended AOF is deleted"
IN_CLUSTER = ["--cluster-enabled", "yes", "--appendfsync", "always"]


def as_string(number: int) -> Request:
    return "SET", f"{{key}}:{number}", VALUE


def delete_strings(count: int) -> Request:
    return "DEL", *(f"{{key}}:{number}" for number in range(KEPT, count))


def trim_queue(_: int) -> Request:
    return "LTRIM", "queue", -KEPT, -1


def is_stored(master: Server, replicas: int = 1) -> bool:
    """Whether so many replicas have a new write and all earlier ones on disk."""
    replies = send(master, [("INCR", "acknowledged"), ("WAITAOF", 0, replicas, 100)])
    return cast(int, replies[1][1]) == replicas


def await_stored(master: Server, replica: Server, replicas: int = 1) -> None:
    until("the replica's AOF has all keys", lambda: is_stored(master, replicas))
    assert digest(replica) == digest(master)


def overfill(master: Server, replica: Server, request: Callable[[int], Request], replicas: int = 1) -> int:
    """Returns how many requests were sent until the replica left the stream."""
    count = 0
    while HAS_LEFT not in replica.log():
        send(master, map(request, range(count, count + STEP)))
        count += STEP
        until("the replica has stored them, or has left",
              lambda: is_stored(master, replicas) or HAS_LEFT in replica.log())
    return count


def kill_between_logs(replica: Server) -> None:
    until("the old AOF is being deleted", lambda: OLD_LOG_GOES in replica.log(), pause=0.002)
    replica.kill()


# ---- a cluster


def cluster_pair(fixture: LogFixture, *flags: object,
                 master: LogNode | None = None) -> tuple[LogNode, LogNode, SmallDisk]:
    replica, disk = on_small_disk(fixture, DISK_BYTES, *IN_CLUSTER)
    master = master or fixture.unlogged("--cluster-enabled", "yes", "--rdbcompression", "no", *flags)
    master.order("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1)
    master.order("CLUSTER", "MEET", HOST, replica.port)
    master_id = master.id
    until("the replica follows", lambda: replica.ask("CLUSTER", "REPLICATE", master_id) == b"OK")
    until("the master serves", master.is_ready)
    await_stored(master, replica)
    return master, replica, disk


def await_questions(master: LogNode) -> None:
    """Two handshakes have nine REPLCONFs. The further ones ask for the size of the keys."""
    until("the replica asks again", lambda: master.calls("replconf") > 10)


def check_takeover(master: LogNode, replica: LogNode) -> None:
    """The replica's disk alone has all that the master had."""
    before = digest(master)
    master.kill()
    replica.restart(replica.kill).close()
    replica.order("CLUSTER", "FAILOVER", "TAKEOVER")
    until("the replica leads", lambda: replica.is_master() and replica.is_ready())
    assert digest(replica) == before
    await_writes(replica)


def check_cluster_replica_recovers(fixture: LogFixture, request: Callable[[int], Request],
                                   removal: Callable[[int], Request]) -> None:
    master, replica, disk = cluster_pair(fixture, "--repl-backlog-size", "32mb")
    count = overfill(master, replica, request)
    await_questions(master)
    assert syncs_of(master) == (1, 0)
    assert disk.free() > RESERVE // 8
    assert not replica.is_linked()
    send(master, [removal(count)])
    await_stored(master, replica)
    assert syncs_of(master) == (2, 0)
    replica.verify()
    check_takeover(master, replica)


def test_cluster_replica_recovers(fixture: LogFixture) -> None:
    """a replica in a cluster asks for no snapshot until deleted strings make the keys fit, and then stores them"""
    check_cluster_replica_recovers(fixture, as_string, delete_strings)


def test_cluster_replica_recovers_by_trim(fixture: LogFixture) -> None:
    """the same for a trimmed queue"""
    check_cluster_replica_recovers(fixture, as_element, trim_queue)


def check_burst(fixture: LogFixture, burst: list[Request], removal: Request) -> None:
    """The replica has little room left, and then gets far more at once."""
    master, replica, disk = cluster_pair(fixture, "--repl-backlog-size", "64mb", "--cluster-node-timeout", 600_000)
    for first in itertools.takewhile(lambda _: disk.free() > RESERVE // 2, itertools.count(0, STEP)):
        send(master, map(as_string, range(first, first + STEP)))
        await_stored(master, replica)
    replica.pause()
    send(master, burst)
    replica.resume()
    until("the replica has left", lambda: HAS_LEFT in replica.log())
    assert "the disk is full" not in replica.log()
    send(master, [delete_strings(DISK_BYTES // len(VALUE)), removal])
    await_stored(master, replica)
    check_takeover(master, replica)


def test_burst_leaves_room(fixture: LogFixture) -> None:
    """a replica that catches up on a burst of pushes keeps the room that it needs to recover"""
    check_burst(fixture, [as_element(number) for number in range(1000)], ("DEL", "queue"))


def test_large_value_leaves_room(fixture: LogFixture) -> None:
    """the same for one value that is larger than the free space"""
    check_burst(fixture, [("SET", "large", VALUE * 600)], ("DEL", "large"))


def test_cluster_replica_gets_space(fixture: LogFixture) -> None:
    """a replica that has left the stream continues it when its disk grows"""
    master, replica, disk = cluster_pair(fixture, "--repl-backlog-size", "32mb")
    overfill(master, replica, as_string)
    await_questions(master)
    disk.resize(2 * DISK_BYTES)
    await_stored(master, replica)
    assert syncs_of(master) == (1, 1)
    check_takeover(master, replica)


def test_cluster_replica_refuses_snapshot(fixture: LogFixture) -> None:
    """a replica that restarts on its full disk refuses a small snapshot whose keys do not fit"""
    master, replica, _ = cluster_pair(fixture, "--repl-backlog-size", "1mb", "--rdbcompression", "yes")
    count = overfill(master, replica, as_string)
    before = digest(replica)
    replica.kill()
    send(master, map(as_string, range(count, count + 2 * KEPT)))
    replica.restart(replica.kill).close()
    until("the replica has left again", lambda: replica.log().count(HAS_LEFT) == 2)
    assert digest(replica) == before
    send(master, [delete_strings(count + 2 * KEPT)])
    await_stored(master, replica)
    check_takeover(master, replica)


def test_cluster_replica_dies_between_logs(fixture: LogFixture) -> None:
    """a replica that is killed between its old AOF and its new one starts, and gets all keys"""
    master, replica, _ = cluster_pair(fixture)
    send(master, [delete_strings(overfill(master, replica, as_string))])
    kill_between_logs(replica)
    replica.restart(replica.kill).close()
    await_stored(master, replica)
    check_takeover(master, replica)


def test_empty_cluster_replica_gets_keys(fixture: LogFixture) -> None:
    """a replica with an empty AOF gets keys that fit into an AOF, though their snapshot's file would not"""
    master = fixture.unlogged("--cluster-enabled", "yes", "--rdbcompression", "no")
    master.order("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1)
    until("the master serves", master.is_ready)
    send(master, map(as_string, range(3 * KEPT)))
    replica, _ = on_small_disk(fixture, DISK_BYTES, *IN_CLUSTER)
    master.order("CLUSTER", "MEET", HOST, replica.port)
    until("the replica follows", lambda: replica.ask("CLUSTER", "REPLICATE", master.id) == b"OK")
    await_stored(master, replica)
    assert "so it is kept in memory" in replica.log()
    check_takeover(master, replica)


def test_equal_disks_need_no_sync(fixture: LogFixture) -> None:
    """a master with an equal disk refuses writes first, and its deletions free both disks"""
    master, _ = on_small_disk(fixture, DISK_BYTES, *IN_CLUSTER)
    master, replica, _ = cluster_pair(fixture, master=master)
    send(master, [delete_strings(write_until_refused(master, as_string))])
    await_writes(master)
    master.await_compacted()
    await_stored(master, replica)
    assert syncs_of(master) == (1, 0)
    check_restart(replica)


# ---- a failover group


def group_with_small_member(fixture: LogFixture) -> tuple[Group, Member, Member, Member]:
    """Returns the group, its master, the replica with a small disk, and the other one."""
    group = Group(fixture.binary, fixture.folder)
    group.servers, group.endings = fixture.servers, fixture.endings
    flags = [*DEBUG, "--appendfsync", "always", "--min-free-disk", RESERVE, "--save", "", "--rdbcompression", "no",
             "--repl-diskless-sync-delay", 0, "--shutdown-timeout", 0]
    small, master, other = group.prepare(flags=flags, timeout_ms=PATIENT_MS)
    fixture.endings.enter_context(SmallDisk(small.folder).mounted(DISK_BYTES))
    for member in group.members:
        member.start()
    if (founder := group.await_whole()) is not master:
        group.order_failover(founder, "TO", master.host, master.port)
        until("the chosen member leads", lambda: group.whole_master() is master)
    return group, master, small, other


def restart_without_masters_log(group: Group, master: Member) -> Member:
    """Kills all members, and returns the master that they elect after their start."""
    for member in group.members:
        member.kill()
    shutil.rmtree(os.path.join(master.folder, "log"))
    for member in group.members:
        member.start()
    return group.await_whole()


def test_member_recovers(fixture: LogFixture) -> None:
    """a member rejoins the in-sync set after a trim, and wins an election with writes that only its disk has"""
    group, master, small, other = group_with_small_member(fixture)
    send(master, [trim_queue(overfill(master, small, as_element, replicas=2))])
    await_stored(master, small, replicas=2)
    group.await_whole()
    other.kill()
    until("the member alone has stored a write", lambda: is_stored(master))
    before = digest(master)
    assert restart_without_masters_log(group, master) is small
    assert digest(small) == before


@unsanitized
def test_member_waits_for_its_compaction(fixture: LogFixture) -> None:
    """a member whose disk fills with garbage makes room at its reserve, and does not run into it"""
    _, master, small, _ = group_with_small_member(fixture)
    small.configure("auto-aof-rewrite-percentage", 0)
    for _ in range(12):
        send(master, [as_string(number) for number in range(KEPT)])
    await_stored(master, small, replicas=2)
    assert "writes wait for a compaction" in small.log() and "are refused" not in small.log()
    assert digest(small) == digest(master)


def test_member_dies_between_logs(fixture: LogFixture) -> None:
    """no acknowledged write is lost when the master and a member between its two AOFs die together"""
    group, master, small, _ = group_with_small_member(fixture)
    send(master, [delete_strings(overfill(master, small, as_string, replicas=2))])
    kill_between_logs(small)
    until("the other replica has stored a write", lambda: is_stored(master))
    before = digest(master)
    successor = restart_without_masters_log(group, master)
    assert digest(successor) == before
    await_stored(successor, small, replicas=2)
