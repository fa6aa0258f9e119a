"""A group from the three lines keeps its keys across stops, and when its members first get the AOF."""
import os
import pathlib
import shutil

from tests.harness import until
from tests.harness.failover_group import PATIENT_MS, Group, Member

from .upgrades import await_redundancy

HANDOVER = ["--cluster-manual-failover-timeout", str(PATIENT_MS)]


def write_everywhere(group: Group, value: str) -> None:
    group.order("SET", "key", value)
    until("all members have the value", lambda: all(each.ask("GET", "key") == value.encode() for each in group.members))


def restart_all(group: Group, *flags: str) -> None:
    for member in *group.replicas(), group.master():
        member.terminate()
    for member in group.members:
        member.flags = ["--threads", "2", "--cluster-node-timeout", str(PATIENT_MS), *HANDOVER, *flags]
        member.start()
    group.await_whole()


def test_group_gets_its_aof(group: Group) -> None:
    """members that ran without the AOF begin one from dump.rdb, and not from an older AOF, and keep it over a stop"""
    group.form_from_three_lines(flags=HANDOVER, timeout_ms=PATIENT_MS)
    write_everywhere(group, "logged")
    restart_all(group)
    assert group.ask("GET", "key") == b"logged"
    for member in group.members:
        member.order("SAVE")
    restart_all(group, "--appendonly", "no")
    write_everywhere(group, "saved")
    restart_all(group)
    assert group.ask("GET", "key") == b"saved"
    assert all(list(pathlib.Path(member.folder).glob("log.outdated-*")) for member in group.members)


def check_refuses_dump(member: Member, dump: str) -> None:
    """Each start stops, and leaves the file as it is."""
    member.kill()
    shutil.rmtree(os.path.join(member.folder, "log"))
    restored = pathlib.Path(shutil.copy(dump, member.folder))
    for starts in 1, 2:
        member.start()
        assert member.await_exit() == 1 and member.log().count("in place of its AOF") == starts
    assert restored.read_bytes() == pathlib.Path(dump).read_bytes()
    restored.unlink()


def test_restored_dump_stops_member(group: Group) -> None:
    """a replica and the master stop at their group's own dump.rdb in place of the AOF, and rejoin without it"""
    group.form_from_three_lines(flags=HANDOVER, timeout_ms=PATIENT_MS)
    write_everywhere(group, "saved")
    master, replica = group.master(), group.replicas()[0]
    master.order("SAVE")
    dump = shutil.move(os.path.join(master.folder, "dump.rdb"), group.folder)
    write_everywhere(group, "later")
    for member in replica, master:
        await_redundancy(group)
        member.terminate()
        check_refuses_dump(member, dump)
        member.start()
        group.await_whole()
        until("the member has the group's data", lambda: member.ask("GET", "key") == b"later")
