"""A master whose disk hangs still answers on the bus. Here the disk returns, or it is killed, before it gives way."""
from __future__ import annotations

import contextlib
import os
import time
from collections.abc import Callable, Iterator

from tests.harness import WAIT_SECONDS, Client, until
from tests.harness.failover_group import BRISK_MS, MASTER_NAME, PATIENT_MS, Group, Member
from tests.harness.preload import SYNCS_HANG, Disk, disk_switch

SLOW_SYNC_SECONDS = 6.5  # Replies usually wait for five seconds, and after ten a disk counts as hanging.


def form_with_disks(group: Group, timeout_ms: int) -> dict[Member, Disk]:
    """The key has an acknowledged value."""
    disks = {}
    for member in group.prepare(timeout_ms=timeout_ms):
        os.mkdir(folder := f"{member.folder}.disk")
        disks[member] = Disk(disk_switch(f"{folder}/fault"))
        member.environment |= disks[member].switch.environment
        member.start()
    group.await_whole()
    group.order("SET", "key", "acknowledged")
    return disks


@contextlib.contextmanager
def hanging_call(disk: Disk, name: str, file: str, cause: Callable[[], object]) -> Iterator[None]:
    """During the block the disk hangs in this system call, on a file whose name contains `file`."""
    def hangs_there() -> bool:
        if not (call := disk.standing_call()):
            return False
        if call[0] == name and file in call[1]:
            return True
        disk.set_state(Disk.NEXT_STOPS)
        return False

    disk.set_state(Disk.NEXT_STOPS)
    try:
        cause()
        until(f"{name} of {file} hangs", hangs_there)
        yield
    finally:
        disk.set_state(Disk.FREE)


def hanging_write(disk: Disk, writer: Client) -> contextlib.AbstractContextManager[None]:
    """During the block the disk hangs in a write to the AOF, and the writer's SET has no reply."""
    return hanging_call(disk, "pwrite", ".log", lambda: writer.send_requests([["SET", "key", "late"]]))


def await_value(group: Group, value: bytes) -> None:
    def has_value(member: Member) -> bool:
        with contextlib.suppress(ConnectionError):
            return bool(member.ask("GET", "key") == value)
        return False

    group.await_whole()
    until(f"all members have {value!r}", lambda: all(map(has_value, group.members)))


def test_hung_disk_returns(group: Group) -> None:
    """a master whose disk hangs neither acknowledges a write nor hands over, and the group goes on when it returns"""
    group.flags += ["--cluster-manual-failover-timeout", 1000, "--failover-on-fault", "no"]
    disks = form_with_disks(group, PATIENT_MS)
    master, replica = group.master(), group.replicas()[0]
    is_acknowledged = False
    with master.connect(WAIT_SECONDS) as writer, replica.connect_sentinel(WAIT_SECONDS) as sentinel:
        with hanging_write(disks[master], writer):
            assert not writer.has_input()
            until("the handover begins", lambda: sentinel.call("SENTINEL", "FAILOVER", MASTER_NAME) == b"OK")
            # It may have begun an election. The group then has no master for now.
            until("the handover is given up",
                  lambda: any("Manual failover timed out" in member.log() for member in group.members))
        with contextlib.suppress(ConnectionError):
            is_acknowledged = writer.read() == b"OK"
    assert group.ask("GET", "key") in ([b"late"] if is_acknowledged else [b"acknowledged", b"late"])
    group.order("SET", "key", "new")
    await_value(group, b"new")


def test_hung_disk_killed(group: Group) -> None:
    """a kill replaces a master whose disk hangs, no acknowledged write is lost, and that member can return"""
    disks = form_with_disks(group, BRISK_MS)
    until("the group can lose its master", lambda: group.master().glance().get("failover_can_lose_one") == "1")
    old = group.master()
    with old.connect(WAIT_SECONDS) as writer, hanging_write(disks[old], writer):
        old.kill()
    assert group.ask("GET", "key") in (b"acknowledged", b"late")
    group.order("SET", "key", "new")
    old.start()
    await_value(group, b"new")


def check_slow_syncs(group: Group, hits_master: bool) -> None:
    disks = form_with_disks(group, PATIENT_MS)
    group.share("CONFIG", "SET", "appendfsync", "always")
    group.order("SET", "key", "synced")
    master = group.await_whole()
    with master.connect(WAIT_SECONDS) as writer:
        with contextlib.ExitStack() as slow_disks:
            for member in [master] if hits_master else group.replicas():
                slow_disks.enter_context(disks[member].switch.at(SYNCS_HANG))
            writer.send_requests([["SET", "key", "late"]])
            time.sleep(SLOW_SYNC_SECONDS)
        assert (reply := writer.read()) == b"OK", reply


def test_slow_syncs_of_replicas(group: Group) -> None:
    """a write is acknowledged although the disks of both replicas need more than five seconds for it"""
    check_slow_syncs(group, hits_master=False)


def test_slow_sync_of_master(group: Group) -> None:
    """the same for the disk of the master"""
    check_slow_syncs(group, hits_master=True)
