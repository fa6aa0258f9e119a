"""Shared settings in a group, by the steps of docs/operating/settings.md."""
from __future__ import annotations

import contextlib
import os
import pathlib
import re
import shutil
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from unittest import SkipTest

from tests.harness import Client, manual, resp, until
from tests.harness.certificates import Authority
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.fixtures.http import answers, request
from tests.harness.marks import sanitized
from tests.harness.requests import fields_of, fill, lines, names, run

from .cluster_secret import SECRET, save_secrets
from .planned import LONG_WAITS
from .refusals import await_gauge, reply_of
from .upgrades import make_master, upgrade

FILE = "user gone on >pw +@all\nuser app on >old +@all\ntimeout 100\n"
CHANGES = lines("ACL DELUSER gone; ACL SETUSER app <old >new; MAP.SET job:* max-size 1000 eviction none;"
                "CONFIG SET timeout 200 notify-keyspace-events Egx")
QUESTIONS = lines("ACL LIST; MAP.LIST; CONFIG GET timeout notify-keyspace-events maxmemory-policy")


def give_file(member: Member, text: str) -> None:
    """The member has this file and the secret from its next start."""
    member.file = f"{member.folder}.conf"
    pathlib.Path(member.file).write_text(
        f'save ""\ncluster-secret-file {save_secrets(member, SECRET)}\n{text}', encoding="utf-8")


def form(group: Group, text: str = FILE, flags: Sequence[object] = (), password: str = "",
         own_texts: Sequence[str] = ("", "", ""), timeout_ms: int = PATIENT_MS) -> Member:
    """Returns the master, which is the first member."""
    for member, own in zip(group.prepare(len(own_texts), flags, timeout_ms=timeout_ms), own_texts):
        member.password = password
        give_file(member, text + own)
        member.start()
    make_master(group, group.members[0])
    return await_equal(group)


def settings_of(member: Member) -> list[object]:
    with member.connect() as client:
        return client.call_all(QUESTIONS)


def await_equal(group: Group) -> Member:
    """Waits until all members have the version of a master that has begun its epoch. Returns that master."""
    def are_equal() -> bool:
        versions = {member.glance("server").get("settings_version") for member in group.members}
        return len(versions) == 1 and not str(versions.pop()).startswith("0")

    master = group.await_whole()
    until("all members have one version of the settings", are_equal)
    return master


def lasting_client(group: Group, member: Member) -> Client:
    """A member names a new master before it closes its clients. It counts itself as in sync only afterwards."""
    until(f"{member.name} counts all members as in sync",
          lambda: member.glance().get("failover_members_in_sync") == str(len(group.members)))
    return group.connect(member)


def admits(member: Member, user: str, password: str) -> bool:
    """It asks again if the member closes its clients meanwhile."""
    def is_answered() -> bool:
        with contextlib.suppress(ConnectionError), Client(member.port, member.host) as client:
            replies.append(client.call("AUTH", user, password))
        return bool(replies)

    replies: list[object] = []
    until(f"{member.name} answers AUTH", is_answered)
    return replies[0] == b"OK"


def await_each(members: Sequence[Member], what: str, holds: Callable[[Member], bool]) -> None:
    until(f"each member {what}", lambda: all(map(holds, members)))


def change(group: Group) -> list[object]:
    """Returns the settings that all members are to have."""
    for words in CHANGES:
        assert not resp.is_error(reply := group.ask(*words)), reply
    return settings_of(group.master())


@sanitized
def test_settings_reach_all_members(group: Group) -> None:
    """one command changes all members, also one that sleeps, loses its disk or is new; local options stay local"""
    master = form(group)
    sleeper, other = group.replicas()
    sleeper.kill()
    wanted = change(group)
    assert settings_of(other) == wanted
    master.order("CONFIG", "SET", "maxmemory", "1gb")
    assert other.ask("CONFIG", "GET", "maxmemory")[1] != b"%d" % (1 << 30)
    sleeper.start()
    await_equal(group)
    other.empty()
    other.start()
    await_equal(group)
    newcomer = group.create()
    give_file(newcomer, FILE)
    group.list_peers([*group.members, newcomer])
    newcomer.start()
    await_equal(group)
    await_each(group.members, "has the settings", lambda member: settings_of(member) == wanted)
    for member in group.members:
        assert admits(member, "app", "new") and not admits(member, "app", "old") and not admits(member, "gone", "pw")


def test_successor_has_settings(group: Group) -> None:
    """a change outlives its master, and the stop of the whole group without the AOF"""
    group.flags = ["--threads", 2, "--appendonly", "no"]
    form(group, timeout_ms=1000)
    wanted = change(group)
    dead = group.kill_master()
    assert settings_of(group.master()) == wanted
    group.order("ACL", "SETUSER", "later", "on", ">pw")
    for member in group.members:
        member.kill()
    dead.restart()
    assert not admits(dead, "gone", "pw")
    for member in group.members:
        member.restart()
    await_equal(group)
    await_each(group.members, "has the later user", lambda member: admits(member, "later", "pw"))


def test_restored_group_keeps_settings(group: Group) -> None:
    """a group that starts over from a backup takes the newest settings, also from a member that is not its founder"""
    founder = form(group)
    group.order("SET", "key", "old")
    group.order("BACKUP", "old")
    backup = shutil.move(f"{founder.folder}/backups/old", group.folder)
    wanted = change(group)
    for member in group.members:
        kept = pathlib.Path(member.folder, "settings.kept")
        text = kept.read_bytes()
        member.empty()
        if member is not founder:
            kept.write_bytes(text)
    shutil.copytree(backup, f"{founder.folder}/log")
    for member in group.members:
        member.start()
    assert await_equal(group) is founder
    until("the founder has the settings", lambda: settings_of(founder) == wanted)
    assert group.ask("GET", "key") == b"old"


def test_replica_refuses_shared_change(group: Group) -> None:
    """its error names the master; it accepts a local option, and the value that a shared one has anyway"""
    master = form(group)
    client = lasting_client(group, group.replicas()[0])
    for words in [*CHANGES, ["CONFIG", "FORGET", "USER", "app"]]:
        client.expect("", f"READONLY *{master.address}", *words)
    client.ok("CONFIG SET maxmemory 1gb", "CONFIG SET timeout 100")


def test_member_refuses_change(group: Group) -> None:
    """a change that one member cannot apply fails, and replication does not get around enable-protected-configs"""
    master = form(group, own_texts=("enable-protected-configs yes\n", "", "maxmemory 0\n"))
    before = settings_of(master)
    client = group.connect(master)
    client.expect("MAP.SET page:* max-size 10%", f"ERR the member {group.members[2].address} refuses*maxmemory*")
    client.expect("MAP.SET row:* store sqlite table t store-address", "ERR the member*enable-protected-configs*",
                  f"{group.folder}/app.db")
    assert [settings_of(member) for member in group.members] == [before] * 3


def test_member_cannot_apply_later(group: Group) -> None:
    """a member that has slept through a change that it cannot apply takes later ones, and is not ready until an undo"""
    http_port = group.free_port()
    form(group, own_texts=("", "", f"maxmemory 0\nhttp-port {http_port}\n"), timeout_ms=1000)
    odd = group.members[2]
    odd.kill()
    group.order("MAP.SET", "page:*", "max-size", "10%")
    odd.start()
    until("it reports the map", lambda: odd.glance("server").get("settings_unapplied") == "1")
    until("it is not ready", lambda: b"unapplied-settings" in request(http_port, "/health/ready").body)
    until("INFO says why", lambda: "CONFIG ORIGINS" in odd.glance().get("failover_waits_for", ""))
    assert any(b"problem" in each for each in odd.ask("CONFIG", "ORIGINS"))
    assert group.ask("ACL", "DELUSER", "gone") == 1
    until("the user is gone there", lambda: not admits(odd, "gone", "pw"))
    assert group.ask("MAP.DEL", "page:*") == 1
    until("it is ready", lambda: answers(http_port, "/health/ready"))


def test_edited_entry_outranks_shared_one(group: Group) -> None:
    """a user that is removed from the master's file is revoked at all members, although a command had changed it"""
    master = form(group)
    change(group)
    give_file(master, FILE.replace("user app on >old +@all\n", ""))
    assert fields_of(master.ask("CONFIG", "RELOAD"))["applied"] == [b"user app"]
    await_each(group.members, "refuses the user", lambda member: not admits(member, "app", "new"))
    assert master.ask("CONFIG", "FORGET", "OPTION", "timeout") == 1
    assert {member.ask("CONFIG", "GET", "timeout")[1] for member in group.members} == {b"100"}


def test_new_rules_revive_no_password(group: Group) -> None:
    """permissions that are edited in each member's file reach all members, and the rotated password stays"""
    master = form(group)
    change(group)
    for member in [*group.replicas(), master]:
        give_file(member, FILE.replace("app on >old", "app on >old ~cart:*"))
        assert fields_of(member.ask("CONFIG", "RELOAD"))["applied"] == [b"user app"]
        assert not admits(member, "app", "old")
    until("the master shares the edit", lambda: b"~cart:*" in master.ask("CONFIG", "EXPORT"))
    await_equal(group)
    group.replicas()[0].restart()
    await_each(group.members, "has the new rules", lambda member: b"~cart:*" in member.ask("ACL", "GETUSER", "app"))
    assert all(admits(member, "app", "new") and not admits(member, "app", "old") for member in group.members)


def test_edits_revive_no_user(group: Group) -> None:
    """a user that is off and one that is deleted stay so, when their keys are edited in each member's file"""
    master = form(group)
    group.order("ACL", "SETUSER", "app", "off")
    assert group.ask("ACL", "DELUSER", "gone") == 1
    for member in [*group.replicas(), master]:
        give_file(member, FILE.replace("+@all", "~cart:* +@all"))
        assert fields_of(member.ask("CONFIG", "RELOAD"))["applied"] == [b"user app"]
    until("the master shares the edit", lambda: b"~cart:*" in master.ask("CONFIG", "EXPORT"))
    await_equal(group)
    assert not any(admits(member, "app", "old") or admits(member, "gone", "pw") for member in group.members)


def test_undone_edit_at_replica(group: Group) -> None:
    """a replica whose edit is undone has the shared password and option again, and keeps them as the master"""
    form(group)
    wanted = change(group)
    replica = group.replicas()[0]
    for undo in (lambda: replica.ask("CONFIG", "RELOAD"), replica.restart):
        give_file(replica, FILE.replace(">old", ">mistake").replace("100", "300"))
        assert fields_of(replica.ask("CONFIG", "RELOAD"))["applied"] == [b"timeout", b"user app"]
        give_file(replica, FILE)
        undo()
        assert settings_of(replica) == wanted
    await_equal(group)
    make_master(group, replica)
    await_equal(group)
    assert [settings_of(member) for member in group.members] == [wanted] * 3


def test_old_deletion_stays(group: Group) -> None:
    """a user that only one member's file has stays deleted after 1,000 further deletions, until it is forgotten"""
    master = form(group, own_texts=("", "user eve on >pw\n", ""))
    odd, client = group.members[1], group.connect(master)
    run(client, lines("ACL SETUSER eve on; ACL DELUSER eve gone"))
    client.call("ACL", "DELUSER", *names("short-lived-", 1100))
    assert int(master.info("server")["settings_kept"]) < 1100
    odd.restart()
    make_master(group, odd)
    assert not admits(odd, "eve", "pw") and not admits(odd, "gone", "pw")
    assert group.ask("CONFIG", "FORGET", "USER", "gone") == 1
    await_each(group.members, "admits the forgotten user", lambda member: admits(member, "gone", "pw"))


def test_edits_beside_shared_users(group: Group) -> None:
    """no member revives a deleted user for an earlier edit, or turns `default` on for an edit of requirepass"""
    admin = "user admin on >pw ~* +@all\n"
    form(group, admin + FILE + "requirepass old\n", password="old")
    clients = [lasting_client(group, member) for member in group.members]
    for member in group.members:
        give_file(member, admin + FILE.replace("gone on", "gone on &news"))
    run(clients[0], lines("AUTH admin pw; ACL DELUSER gone; ACL SETUSER default off"))
    for client in clients:
        run(client, lines("AUTH admin pw; CONFIG RELOAD"))
    until("the master shares the edit", lambda: clients[0].text("CONFIG EXPORT").count("default off nopass") == 1)
    assert not any(admits(member, user, "pw") for member in group.members for user in ("gone", "default"))


def test_rotation_by_the_manual(group: Group) -> None:
    """under load, the manual's commands change the password; no command fails, and the old password stays revoked"""
    def write() -> None:
        """It logs in anew for each write, through each member's master-port in turn."""
        while not stops.is_set():
            with Client(group.members[len(used) % 3].master_port) as client:
                run(client, [["AUTH", current := password], ["INCR", "counter"]])
            used.append(current)

    def await_writes() -> None:
        wanted = used.count(password) + 10
        until("the client writes", lambda: used.count(password) >= wanted or writer.done())

    section = manual.read("docs/operating/users.md").split("## Changing the password of a group")[1]
    add, remove = re.findall(r"(?m)^\d\. `(.*?)`", section)[:2]
    password, stops = "OLD", threading.Event()
    used: list[str] = []  # the password of each write
    admin = group.connect(form(group, "requirepass OLD\n", password=password))
    with ThreadPoolExecutor(1) as pool, contextlib.ExitStack() as ending:
        writer = pool.submit(write)
        ending.callback(stops.set)
        await_writes()
        admin.ok(add)
        await_writes()
        password = "NEW"
        await_writes()
        admin.ok(remove)
        await_writes()
    writer.result()
    for member in group.members:
        member.password = password
    for member in group.members:
        await_gauge(group, "1")
        member.terminate()
        member.restart()
        assert not admits(member, "default", "OLD")
    assert group.ask("GET", "counter") == b"%d" % len(used)


def test_settings_need_all_members(group: Group) -> None:
    """shared changes are refused while one member has keep-settings no"""
    master, _, plain = group.prepare(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    for member in group.members:
        give_file(member, FILE + "keep-settings no\n" * (member is plain))
        member.start()
    make_master(group, master)
    until("the refusal names that member", lambda: plain.address in reply_of(master, "ACL", "DELUSER", "gone"))
    assert admits(master, "gone", "pw")
    give_file(plain, FILE)
    plain.restart()
    await_equal(group)
    group.share("ACL", "DELUSER", "gone")
    assert not admits(master, "gone", "pw")


def test_upgrade_to_shared_settings(group: Group) -> None:
    """members of --old-binary refuse changes from their first upgrade on, and share them after the last one"""
    if not group.old_binary:
        raise SkipTest("it needs --old-binary")
    for member in group.prepare(flags=LONG_WAITS, timeout_ms=PATIENT_MS):
        member.program = os.path.abspath(group.old_binary)
        member.start()
    for member in group.members:
        member.file = f"{member.folder}.conf"
        pathlib.Path(member.file).write_text(FILE, encoding="utf-8")  # without the secret
        upgrade(group, member)
        make_master(group, member)
        if member is not group.members[-1]:
            until("the master refuses", lambda: "every member supports" in reply_of(member, "ACL", "DELUSER", "gone"))
    await_equal(group)
    wanted = change(group)
    await_each(group.members, "has the changes", lambda member: settings_of(member) == wanted)


def test_voter_shares_settings(group: Group) -> None:
    """a member without keys counts for the majority, and has the users"""
    form(group, own_texts=("", "", "failover-vote-only yes\n"))
    group.members[1].kill()
    change(group)
    assert not admits(group.members[2], "gone", "pw")


def test_settings_over_tls(group: Group) -> None:
    """the members send their settings over TLS if they replicate that way"""
    flags = [*Authority(f"{group.folder}/tls").server_flags(), "--tls-replication", "yes"]
    for member in group.prepare(flags=flags, timeout_ms=PATIENT_MS):
        member.set_flag("tls-port", group.free_port())
        give_file(member, FILE)
        member.start()
    await_equal(group)
    wanted = change(group)
    assert [settings_of(member) for member in group.members] == [wanted] * 3


def test_warm_restart_of_group(group: Group) -> None:
    """without the AOF, a group keeps its keys through the stop of all members"""
    group.flags = ["--threads", 2, "--appendonly", "no"]
    master = form(group, "warm-restart 1h\n")
    fill(group.connect(master), "key:", 100)
    for member in [*group.replicas(), master]:
        member.terminate()
    for member in group.members:
        member.start()
    group.await_whole()
    assert group.ask("DBSIZE") == 100


def test_warm_restart_brings_no_old_value(group: Group) -> None:
    """a member that has stopped before later writes is not elected with its old keys, and holds up no election"""
    group.flags = ["--threads", 2, "--appendonly", "no"]
    form(group, "warm-restart 1h\n", timeout_ms=1000)
    for stops_master in (True, False):
        group.order("SET", "key", "old")
        await_gauge(group, "1")
        (group.master() if stops_master else group.replicas()[0]).terminate()
        group.order("SET", "key", "new")
        for member in group.members:
            member.kill()
        for member in group.members:
            member.start()
        group.await_whole()
        assert group.ask("GET", "key") is None


def test_group_warns_of_eviction(group: Group) -> None:
    """a group warns if it may evict keys without a TTL"""
    group.share_no_settings()
    member = group.prepare(flags=["--maxmemory", "1gb"])[0]
    member.restart()
    member.order("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
    assert "evict keys without a TTL" not in member.log()
    member.order("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    member.await_log("evict keys without a TTL")
