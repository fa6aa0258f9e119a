"""A copy of one member's directory gives two servers one node id. Only one of them keeps it."""
from __future__ import annotations

import shutil
from pathlib import Path

from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import sanitized

from .planned import LONG_WAITS
from .upgrades import await_redundancy, kill_as_master, writing

YIELDS = "This one takes a new id"


def id_of(member: Member) -> str:
    lines = Path(member.folder, "nodes.conf").read_text(encoding="ascii").splitlines()
    return next(line.split()[0] for line in lines if "myself" in line)


def form(group: Group) -> Member:
    group.share_no_settings()
    group.form(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    group.order("SET", "key", "value")
    await_redundancy(group)
    return group.master()


def copy_directory(original: Member, clone: Member) -> None:
    """An original that runs is paused meanwhile, so the copy is like a snapshot of its volume."""
    clone.empty()
    if runs := original.is_running():
        original.pause()
    shutil.copytree(original.folder, clone.folder, dirs_exist_ok=True)
    if runs:
        original.resume()


def check_healed(group: Group, keeper: Member, shared_id: str, loser: Member) -> None:
    await_redundancy(group)
    assert YIELDS in loser.log()
    assert id_of(keeper) == shared_id
    assert len(set(map(id_of, group.members))) == len(group.members)
    assert group.ask("GET", "key") == b"value"


@sanitized
def test_clone_of_a_running_member(group: Group) -> None:
    """the clone of a replica, and that of the master, joins under a new id, and can take over with every write"""
    master = form(group)
    replica, clone = group.replicas()
    with writing(group) as check_writes:
        for original in replica, master:
            copy_directory(original, clone)
            shared_id = id_of(original)
            check_writes()
            clone.check_log()
            Path(clone.log_path).unlink()
            clone.start()
            check_healed(group, original, shared_id, clone)
            assert YIELDS not in original.log()
            assert group.master() is master
        kill_as_master(group, master, check_writes)


def test_clone_starts_before_its_original(group: Group) -> None:
    """if neither has worked in the group since its start, the one at its old entry keeps the id"""
    master = form(group)
    original, clone = group.replicas()
    original.terminate()
    copy_directory(original, clone)
    shared_id = id_of(original)
    master.pause()
    clone.start()
    clone.await_listening()
    original.start()
    clone.await_log(YIELDS)
    master.resume()
    check_healed(group, original, shared_id, clone)


def test_original_returns_late(group: Group) -> None:
    """a copy that has acknowledged writes under the id keeps it, and the outdated original takes a new one"""
    form(group)
    original, clone = group.replicas()
    original.terminate()
    copy_directory(original, clone)
    shared_id = id_of(original)
    clone.start()
    clone.await_state("ok")
    clone.await_link()
    with writing(group) as check_writes:
        check_writes()
        original.start()
        check_healed(group, clone, shared_id, original)
        check_writes()


def test_clones_form_a_group(group: Group) -> None:
    """three servers from one image, whose nodes.conf is from before any group, get three ids"""
    image, *others = group.prepare(timeout_ms=PATIENT_MS)
    image.start()
    image.connect().close()
    image.terminate()
    shared_id = id_of(image)
    for member in others:
        copy_directory(image, member)
    for member in group.members:
        member.start()
    group.await_whole()
    ids = set(map(id_of, group.members))
    assert len(ids) == len(group.members)
    assert shared_id in ids
