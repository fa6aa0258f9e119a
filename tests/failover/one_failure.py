"""One member fails and does not return. The others must serve with every acknowledged write, without an operator."""
from __future__ import annotations

import contextlib
import functools
import os
import resource
import shutil
import time

from tests.harness import WAIT_SECONDS, resp, until
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import sanitized
from tests.harness.preload import SYNCS_FAIL, WRITES_FAIL
from tests.harness.small_disk import SmallDisk

from .disks import form_with_disks, hanging_call, hanging_write

TIMEOUT_MS = 2000
UNANSWERED_SECONDS = 0.6  # The members ask each other for a report four times a second.
ENDLESS_SCRIPT = "redis.call('SET', 'key', 'unfinished') while true do end"


def await_spare(group: Group) -> Member:
    """Returns the master, as soon as it says that the group can lose a member."""
    def find() -> Member | None:
        master = group.whole_master()
        return master if master and master.glance().get("failover_can_lose_one") == "1" else None

    return group.await_master(find, "the group can lose a member")


def judge(group: Group, failed: Member, *values: bytes) -> Member:
    """A client writes through each other member, and finds one of the values at `key`. Returns the master."""
    def serves(member: Member) -> bool:
        with contextlib.suppress(OSError), member.connect_master_port() as client:
            if client.call("SET", f"through:{member.name}", 1) == b"OK":
                found = client.call("GET", "key")
                assert resp.is_error(found) or found in values, found
                return found in values
        return False

    others = [member for member in group.members if member is not failed]
    group.master(others)
    until("clients write through all other members", lambda: all(map(serves, others)))
    return group.master(others)


def make_master(group: Group, member: Member) -> None:
    def leads() -> bool:
        if (master := await_spare(group)) is not member:
            with contextlib.suppress(OSError):
                master.ask("FAILOVER", "TO", member.host, member.port)
        return master is member

    until(f"{member.name} leads", leads)


def form_with_small_disk(group: Group, *flags: object) -> tuple[Member, SmallDisk]:
    small = group.prepare(flags=["--min-free-disk", "4mb", "--save", "", *flags], timeout_ms=TIMEOUT_MS)[0]
    disk = group.endings.enter_context(SmallDisk(small.folder).mounted(16 << 20))
    for member in group.members:
        member.start()
    await_spare(group)
    group.order("SET", "key", "acknowledged")
    return small, disk


def await_risk(member: Member, words: str) -> None:
    def names_it() -> bool:
        info = member.glance()
        return info.get("failover_can_lose_one") == "0" and words in info["failover_at_risk"]

    until(f"{member.name} names the risk '{words}'", names_it)


# ---- a master that cannot serve


def check_full_master(group: Group, leaving: int) -> None:
    master, disk = form_with_small_disk(group)
    make_master(group, master)
    disk.fill(leaving)
    judge(group, master, b"acknowledged")
    disk.filler.unlink()
    await_spare(group)


@sanitized
def test_low_disk_gives_way(group: Group) -> None:
    """a master below min-free-disk hands over"""
    check_full_master(group, 3 << 20)


def test_full_disk_gives_way(group: Group) -> None:
    """the same without a free byte"""
    check_full_master(group, 0)


def test_broken_disk_gives_way(group: Group) -> None:
    """a master whose writes fail with EIO is replaced, and returns as a replica"""
    disks = form_with_disks(group, TIMEOUT_MS)
    master = await_spare(group)
    with disks[master].switch.at(WRITES_FAIL):
        with contextlib.suppress(OSError):
            master.ask("SET", "other", "value")
        judge(group, master, b"acknowledged")
    await_spare(group)


def test_master_without_descriptors_gives_way(group: Group) -> None:
    """a master that can accept no connection is replaced, and returns as a replica"""
    group.form(timeout_ms=TIMEOUT_MS)
    group.order("SET", "key", "acknowledged")
    master = await_spare(group)
    limits = resource.prlimit(master.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(master.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    judge(group, master, b"acknowledged")
    resource.prlimit(master.pid, resource.RLIMIT_NOFILE, limits)
    await_spare(group)


def test_failed_save_gives_way(group: Group) -> None:
    """a master that refuses writes after a failed BGSAVE hands over"""
    group.form(flags=["--save", "3600 1"], timeout_ms=TIMEOUT_MS)
    group.order("SET", "key", "acknowledged")
    master = await_spare(group)
    with contextlib.suppress(FileNotFoundError):
        os.remove(f"{master.folder}/dump.rdb")
    os.mkdir(f"{master.folder}/dump.rdb")
    until("the save begins", lambda: not resp.is_error(master.ask("BGSAVE")))
    judge(group, master, b"acknowledged")
    os.rmdir(f"{master.folder}/dump.rdb")


def test_hung_disk_gives_way(group: Group) -> None:
    """a master whose disk hangs resigns, and returns as a replica"""
    disks = form_with_disks(group, PATIENT_MS)
    master = await_spare(group)
    with master.connect(WAIT_SECONDS) as writer, hanging_write(disks[master], writer):
        judge(group, master, b"acknowledged", b"late")
    assert await_spare(group) is not master


@sanitized
def test_hung_save_is_not_ready(group: Group) -> None:
    """a member whose disk hangs in a save of nodes.conf is not ready, and returns with its disk"""
    disks = form_with_disks(group, TIMEOUT_MS)
    master, replica = await_spare(group), group.replicas()[0]
    changes_file = functools.partial(replica.order, "CONFIG", "SET", "replica-priority", 0)
    with hanging_call(disks[replica], "rename", "nodes.conf", changes_file):
        await_risk(replica, "hangs in a save")
        assert replica.glance()["failover_ready"] == "0"
        assert judge(group, replica, b"acknowledged") is master
    await_spare(group)


@sanitized
def test_endless_script_gives_way(group: Group) -> None:
    """with failover-on-busy, a master that a script holds is replaced, and the script's write is gone"""
    group.form(timeout_ms=PATIENT_MS)
    group.order("SET", "key", "acknowledged")
    master = await_spare(group)
    group.share("CONFIG", "SET", "failover-on-busy", "500ms")
    with master.connect() as client:
        client.send_requests([["EVAL", ENDLESS_SCRIPT, 1, "key"]])
        judge(group, master, b"acknowledged")
    master.kill()


def test_no_fit_successor(group: Group) -> None:
    """a master that refuses writes stays while no replica is fit, or failover-on-fault is off"""
    group.share_no_settings()
    master, disk = form_with_small_disk(group, "--failover-on-fault", "no")
    make_master(group, master)
    replica = group.replicas()[0]

    def check_stays() -> None:
        until("writes are refused", lambda: resp.is_error(master.ask("SET", "other", 1), "MISCONF"))
        with master.connect(WAIT_SECONDS) as client:
            client.call("WAIT", 3, TIMEOUT_MS * 3 // 2)  # It has no third replica, so this lets its patience pass.
        assert "gives way" not in master.log()

    disk.fill(3 << 20)
    check_stays()
    replica.order("CONFIG", "SET", "min-free-disk", "1000000gb")
    await_risk(master, f"{replica.address} refuses writes")
    master.order("CONFIG", "SET", "failover-on-fault", "yes")
    check_stays()
    replica.order("CONFIG", "SET", "min-free-disk", "4mb")
    judge(group, master, b"acknowledged")


# ---- a replica that would be of no help


def test_full_replica_is_a_risk(group: Group) -> None:
    """all members name a replica with a full disk as a risk, and it still votes"""
    replica, disk = form_with_small_disk(group)
    master = next(member for member in group.members if member is not replica)
    make_master(group, master)
    disk.fill()
    for member in group.members:
        await_risk(member, f"{replica.address} refuses writes")
    disk.fill()  # the AOF has released its ballast
    master.kill()
    until("the others elect a master", lambda: "replaces master" in "".join(
        member.log().partition("has failed")[2] for member in group.present()))
    disk.filler.unlink()
    judge(group, master, b"acknowledged")


@sanitized
def test_failed_disk_is_found(group: Group) -> None:
    """an idle replica without an AOF finds out that it could not save its vote"""
    group.flags += ["--appendonly", "no"]
    disks = form_with_disks(group, PATIENT_MS)
    master, replica = await_spare(group), group.replicas()[0]
    with disks[replica].switch.at(SYNCS_FAIL):
        await_risk(master, f"{replica.address} cannot save")
    await_spare(group)


def test_reports_after_failed_save(group: Group) -> None:
    """the others hear of a member again as soon as it can save, and not only after half a node timeout"""
    group.share_no_settings()
    disks = form_with_disks(group, PATIENT_MS)
    master, replica = await_spare(group), group.replicas()[0]
    with disks[replica].switch.at(SYNCS_FAIL):
        assert resp.is_error(replica.ask("CLUSTER", "SAVECONFIG"))
        time.sleep(UNANSWERED_SECONDS)
    replica.configure("timeout", 1234)
    until("the master sees the new option", lambda: master.glance()["failover_peers_differing"] == "1")


def test_lost_directory_is_found(group: Group) -> None:
    """the same if its directory is gone"""
    group.form(flags=["--appendonly", "no"], timeout_ms=PATIENT_MS)
    master, replica = await_spare(group), group.replicas()[0]
    os.rename(replica.folder, moved := f"{replica.folder}.moved")
    await_risk(master, f"{replica.address} cannot save")
    os.rename(moved, replica.folder)
    await_spare(group)


def test_no_successor_is_a_risk(group: Group) -> None:
    """a group cannot lose its master if no replica may lead, nor a replica that each write needs"""
    group.share_no_settings()
    group.form(timeout_ms=PATIENT_MS)
    master = await_spare(group)
    for replica in group.replicas():
        replica.order("CONFIG", "SET", "replica-priority", 0)
    await_risk(master, "replica-priority 0")
    group.replicas()[0].order("CONFIG", "SET", "replica-priority", 1)
    await_spare(group)
    for member in master, group.replicas()[0]:
        member.order("CONFIG", "SET", "min-replicas-to-write", 2)
        await_risk(member, "min-replicas-to-write")
        member.order("CONFIG", "SET", "min-replicas-to-write", 0)
        await_spare(group)
    master.order("CONFIG", "SET", "backup-count", 2, "min-backup-count", 2)
    await_risk(master, "min-backup-count")


# ---- who takes over


def test_priority_decides(group: Group) -> None:
    """FAILOVER and a stop hand over to the replica with the lowest replica-priority"""
    priorities = {number: ["--replica-priority", priority] for number, priority in enumerate([200, 100, 150])}
    worst, best, middle = group.form(own_flags=priorities, timeout_ms=PATIENT_MS)
    make_master(group, worst)
    group.order_failover(worst)
    assert group.master([best, middle]) is best
    await_spare(group)
    best.terminate()
    assert group.master() is middle


def check_old_directory(group: Group, was_master: bool) -> None:
    group.form(timeout_ms=TIMEOUT_MS)
    member = await_spare(group) if was_master else group.replicas()[0]
    stop = member.kill if was_master else member.terminate  # A graceful stop would hand over.
    stop()
    shutil.copytree(member.folder, old := f"{member.folder}.old")
    member.start()
    make_master(group, member)
    check_return(group, member, old)


def check_return(group: Group, member: Member, old: str) -> None:
    group.order("SET", "key", "acknowledged")
    await_spare(group)
    member.empty()
    shutil.copytree(old, member.folder, dirs_exist_ok=True)
    member.start()
    judge(group, member, b"acknowledged")
    await_spare(group)
    until("it has caught up", lambda: member.ask("GET", "key") == b"acknowledged")


def test_master_returns_as_old_replica(group: Group) -> None:
    """a master that returns with a directory from its time as a replica is replaced"""
    check_old_directory(group, was_master=False)


def test_master_returns_from_old_term(group: Group) -> None:
    """the same with a directory from an earlier term as the master"""
    check_old_directory(group, was_master=True)


def test_master_returns_from_own_term(group: Group) -> None:
    """the same with a snapshot of its running term, although appendfsync always vouches for that log"""
    group.form(flags=["--appendfsync", "always"], timeout_ms=TIMEOUT_MS)
    member = await_spare(group)
    group.order("SET", "key", "early")
    member.pause()
    shutil.copytree(member.folder, old := f"{member.folder}.old")
    member.resume()
    check_return(group, member, old)
