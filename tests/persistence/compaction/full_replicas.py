"""Replicas whose master has more data than their disk holds. The disk is a small tmpfs."""
from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import cast

from tests.harness import HOST, until
from tests.harness.fixtures.log import LogFixture, LogNode
from tests.harness.fixtures.maps import syncs_of
from tests.harness.resp import is_error
from tests.harness.slots import SLOTS
from tests.harness.small_disk import SmallDisk
from tests.harness.values import await_sync, digest

from .full_disks import (MB, RESERVE, VALUE, Request, as_element, as_string, await_writes, check_restart, on_small_disk,
                         run_all, status, write)

DISK_BYTES = 12 * MB
COUNT = 14 * MB // len(VALUE)  # so many values do not fit
FEW = 200  # so many do


def is_suspended(replica: LogNode) -> bool:
    info = replica.info("persistence")
    return info["aof_last_write_status"] == info["aof_last_bgrewrite_status"] == "err"


def copies_on_disk(master: LogNode, timeout_ms: int) -> int:
    with master.connect() as client:
        client.call("INCR", "acknowledged")
        return cast(list[int], client.call("WAITAOF", 0, 1, timeout_ms))[1]


def await_whole(master: LogNode, replica: LogNode) -> None:
    until("the replica's AOF has all keys", lambda: copies_on_disk(master, 100) == 1)
    until("INFO shows that", lambda: status(replica) == replica.info("persistence")["aof_last_write_status"] == "ok")
    assert digest(replica) == digest(master)


def pair(fixture: LogFixture, backlog: str = "32mb", fsync: str = "always") -> tuple[LogNode, LogNode, SmallDisk]:
    replica, disk = on_small_disk(fixture, DISK_BYTES, "--appendfsync", fsync, "--auto-aof-rewrite-percentage", 0)
    master = fixture.unlogged("--repl-backlog-size", backlog, "--rdbcompression", "no")
    replica.flags += ["--replicaof", HOST, str(master.port)]
    replica.order("REPLICAOF", HOST, master.port)
    await_whole(master, replica)
    return master, replica, disk


def overfill(master: LogNode, replica: LogNode, disk: SmallDisk, request: Callable[[int], Request]) -> None:
    write(master, request, FEW * len(VALUE))
    await_whole(master, replica)
    run_all(master, [request(number) for number in range(FEW, COUNT)])
    await_sync(master, replica)
    until("the AOF is suspended", lambda: is_suspended(replica))
    assert digest(replica) == digest(master) and disk.free() > RESERVE // 8
    assert copies_on_disk(master, 50) == 0


def restart_alone(replica: LogNode) -> None:
    """It comes back as a master, so it has only what its AOF holds."""
    replica.flags = replica.flags[:replica.flags.index("--replicaof")]
    replica.restart(replica.kill).close()


def delete_strings(count: int) -> Sequence[Request]:
    return [("DEL", *(f"key:{number}" for number in range(count) if number % 8 != 0))]


def test_replica_recovers(fixture: LogFixture) -> None:
    """a replica follows in memory when its disk is full, and has a whole AOF after each kind of removal"""
    master, replica, disk = pair(fixture)
    for request, removal in (as_string, delete_strings(COUNT)), (as_element, [("LTRIM", "queue", -FEW, -1)]):
        overfill(master, replica, disk, request)
        assert is_error(replica.ask("BACKUP", "stale"))
        run_all(master, removal)
        await_whole(master, replica)
        replica.verify()
        replica.restart(replica.kill).close()
        await_whole(master, replica)
        master.order("FLUSHALL")
    assert syncs_of(master) == (1, 2)


def test_large_queue_resumes_at_once(fixture: LogFixture) -> None:
    """the first rewrite after a suspension succeeds, though its one frame takes most of the room"""
    master, replica, disk = pair(fixture)
    disk.resize(2 * DISK_BYTES)
    replica.set_file_bytes(8 * MB)  # a value of less than two files goes into one frame
    write(master, as_element, 2 * DISK_BYTES)
    await_sync(master, replica)
    until("the AOF is suspended", lambda: is_suspended(replica))
    until("its rewrite waits", lambda: "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:1" in
          replica.text("INFO", "persistence"))
    master.order("LTRIM", "queue", -COUNT, -1)
    await_whole(master, replica)
    assert replica.log().count("the AOF is no longer suspended") == 1


def test_suspended_replica_restarts(fixture: LogFixture) -> None:
    """a replica that is killed with a suspended AOF continues from the checkpoint of its files"""
    master, replica, disk = pair(fixture)
    overfill(master, replica, disk, as_element)
    replica.restart(replica.kill).close()
    await_sync(master, replica)
    until("the AOF is suspended again", lambda: is_suspended(replica))
    assert digest(replica) == digest(master) and syncs_of(master) == (1, 1)
    run_all(master, [("FLUSHALL",), as_element(0)])
    await_whole(master, replica)
    restart_alone(replica)
    assert digest(replica) == digest(master)


def test_kill_after_old_log_is_deleted(fixture: LogFixture) -> None:
    """a replica that is killed between its old AOF and its new one starts, and gets all keys"""
    master, replica, disk = pair(fixture)
    overfill(master, replica, disk, as_string)
    run_all(master, delete_strings(COUNT))
    until("the old AOF is being deleted", lambda: "the suspended AOF is deleted" in replica.log(), pause=0.002)
    replica.restart(replica.kill).close()
    await_whole(master, replica)
    replica.verify()


def test_suspended_log_is_turned_off(fixture: LogFixture) -> None:
    """appendonly no ends a suspension, and a start then prefers a later dump.rdb to the old AOF"""
    master, replica, disk = pair(fixture)
    overfill(master, replica, disk, as_string)
    replica.order("CONFIG", "SET", "appendonly", "no")
    run_all(master, [("FLUSHALL",), as_element(0)])
    await_sync(master, replica)
    replica.order("SAVE")
    restart_alone(replica)
    assert digest(replica) == digest(master)


def test_full_sync_replaces_full_log(fixture: LogFixture) -> None:
    """a full sync succeeds though the old AOF leaves no room for the snapshot or for the new AOF"""
    master, replica, disk = pair(fixture, backlog="1mb")
    overfill(master, replica, disk, as_string)
    replica.kill()
    run_all(master, [("FLUSHALL",), *map(as_element, range(2 * FEW))])
    replica.restart(replica.kill).close()
    await_whole(master, replica)
    assert syncs_of(master) == (2, 0)
    restart_alone(replica)
    assert digest(replica) == digest(master)


def test_empty_replica_gets_keys_that_fit(fixture: LogFixture) -> None:
    """a replica with an empty AOF gets keys that fit into an AOF, though their snapshot's file would not"""
    master = fixture.unlogged("--rdbcompression", "no")
    write(master, as_string, 5 * MB)
    replica, _ = on_small_disk(fixture, DISK_BYTES, "--appendfsync", "always")
    replica.order("REPLICAOF", HOST, master.port)
    await_whole(master, replica)
    assert "so it is kept in memory" in replica.log()
    assert syncs_of(master) == (1, 0)


def test_promotion_with_suspended_log(fixture: LogFixture) -> None:
    """a replica that is promoted with a suspended AOF serves deletions, and then all writes"""
    master, replica, disk = pair(fixture, fsync="everysec")
    overfill(master, replica, disk, as_string)
    replica.order("REPLICAOF", "NO", "ONE")
    assert is_error(replica.ask("SET", "more", 1), "MISCONF") and replica.ask("DEL", "key:0") == 1
    assert replica.ask("WAITAOF", 1, 0, 50) == [0, 0]
    run_all(replica, delete_strings(COUNT))
    assert replica.ask("WAITAOF", 1, 0, 0) == [1, 0]
    await_writes(replica)
    before = digest(replica)
    restart_alone(replica)
    assert digest(replica) == before


def test_suspended_log_starts_a_master(fixture: LogFixture) -> None:
    """a suspended AOF holds a queue without a gap, and leaves a master the room to trim it"""
    master, replica, disk = pair(fixture)
    overfill(master, replica, disk, as_element)
    restart_alone(replica)
    jobs = replica.ask("LRANGE", "queue", 0, -1)
    assert FEW <= len(jobs) < COUNT and jobs == [as_element(number)[2] for number in range(len(jobs))]
    replica.order("LTRIM", "queue", -10, -1)
    await_writes(replica)
    check_restart(replica)


def test_cluster_replica_waits(fixture: LogFixture) -> None:
    """a replica in a cluster keeps its AOF whole and waits; after a takeover, deletions bring writes back"""
    replica, disk = on_small_disk(fixture, 2 * DISK_BYTES, "--min-free-disk", 2 * RESERVE, "--appendfsync", "always",
                                  "--cluster-enabled", "yes")
    master = fixture.unlogged("--cluster-enabled", "yes")
    master.order("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1)
    master.order("CLUSTER", "MEET", HOST, replica.port)
    until("the replica follows", lambda: replica.ask("CLUSTER", "REPLICATE", master.id) == b"OK")
    until("the master serves", master.is_ready)
    await_whole(master, replica)

    def waits() -> bool:
        return "accepts no changes from its master" in replica.log()

    count = 0
    while not waits():
        run_all(master, [as_string(number) for number in range(count, count + 20)])
        count += 20
        until("the replica has stored them, or waits", lambda: copies_on_disk(master, 100) == 1 or waits())
    assert disk.free() > MB and not is_suspended(replica) and copies_on_disk(master, 50) == 0
    master.kill()
    replica.order("CLUSTER", "FAILOVER", "TAKEOVER")
    until("the replica leads", lambda: replica.is_master() and replica.is_ready())
    run_all(replica, [("DEL", f"key:{number}") for number in range(count // 2)])
    await_writes(replica)
    check_restart(replica)
