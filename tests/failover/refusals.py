"""A member whose login is refused: what the group reports, and what it lets an operator do."""
from __future__ import annotations

import contextlib
import subprocess

from tests.harness import WAIT_SECONDS, resp, until
from tests.harness.failover_group import PATIENT_MS, Group, Member

from .members import await_reason

PASSWORD, OTHER_PASSWORD = "old-password", "new-password"


def reply_of(member: Member, *words: object) -> str:
    """It asks again if the member closes its clients meanwhile."""
    def is_answered() -> bool:
        with contextlib.suppress(ConnectionError):
            replies.append(resp.as_text(member.ask(*words)))
        return bool(replies)

    replies: list[str] = []
    until(f"{member.name} answers {words[0]}", is_answered)
    return replies[0]


def restart_with_other_password(member: Member) -> None:
    member.set_flag("requirepass", OTHER_PASSWORD)
    member.password = OTHER_PASSWORD
    member.restart()


def await_gauge(group: Group, value: str) -> None:
    for member in group.members:
        until(f"{member.name} shows failover_can_lose_one:{value}",
              lambda: member.glance().get("failover_can_lose_one") == value)


def checked_configuration(member: Member) -> str:
    return subprocess.run([*member.words(), "--check-config"], capture_output=True, text=True, check=True,
                          timeout=WAIT_SECONDS).stdout


def test_refused_member_cannot_take_over(group: Group) -> None:
    """a member with another password names the refusal, needs FORCE to take over, and returns to all writes"""
    group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    master, odd = group.master(), group.replicas()[0]
    restart_with_other_password(odd)
    assert "FAILOVER TAKEOVER FORCE" in reply_of(odd, "FAILOVER", "TAKEOVER"), "it may not have tried a login yet"
    master.order("SET", "key", "acknowledged")
    await_reason(odd, master.address)
    await_reason(odd, "the password is wrong")
    refusal = reply_of(odd, "FAILOVER", "TAKEOVER")
    assert "the password is wrong" in refusal
    assert "loses the writes" in refusal
    assert reply_of(odd, "FAILOVER", "TAKEOVER", "NOW") == "ERR syntax error"
    odd.configure("requirepass", PASSWORD)
    odd.password = PASSWORD
    assert group.await_whole() is master
    assert group.ask("GET", "key") == b"acknowledged"


def test_forced_takeover(group: Group) -> None:
    """one peer is dead and one refuses for lack of a permission, so only FAILOVER TAKEOVER FORCE founds a group"""
    group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    master, (survivor, refuser) = group.master(), group.replicas()
    refuser.order("ACL", "SETUSER", "default", "-psync")
    master.kill()
    survivor.restart()
    await_reason(survivor, f"refused at {refuser.address}: the user may not run PSYNC")
    assert "may not run PSYNC" in reply_of(survivor, "FAILOVER", "TAKEOVER")
    assert "FAILOVER TAKEOVER ends this group" not in survivor.log()
    reply_of(survivor, "FAILOVER", "TAKEOVER", "FORCE")
    survivor.await_log("FAILOVER TAKEOVER ends this group")
    until("the survivor leads", survivor.is_master)


def test_takeover_after_the_refusers_die(group: Group) -> None:
    """a refusal ends with the peer that has sent it, and the advice then says what a takeover loses"""
    group.share_no_settings()
    group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    odd = group.replicas()[0]
    restart_with_other_password(odd)
    await_reason(odd, "the password is wrong")
    for member in group.members:
        if member is not odd:
            member.kill()
    odd.configure("cluster-node-timeout", 1000)
    await_reason(odd, "FAILOVER TAKEOVER at one member founds a new group from its data, and loses the writes")
    reply_of(odd, "FAILOVER", "TAKEOVER")
    odd.await_log("FAILOVER TAKEOVER ends this group")


def test_health_tries_new_logins(group: Group) -> None:
    """a password that only ACL SETUSER has changed lowers the gauge, and the manual's steps mend it"""
    members = group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    await_gauge(group, "1")
    for member in members:
        member.order("ACL", "SETUSER", "default", f">{OTHER_PASSWORD}", f"<{PASSWORD}")
        member.password = OTHER_PASSWORD
    await_gauge(group, "0")
    master = group.await_whole()
    master.await_log("the password is wrong")
    for option in ("masterauth", "requirepass"):
        for member in members:
            member.configure(option, OTHER_PASSWORD)
    await_gauge(group, "1")
    group.replicas()[0].restart()
    assert group.await_whole() is master


def test_master_learns_of_a_replicas_login(group: Group) -> None:
    """only one replica has a wrong masterauth, and all members show that the group cannot lose one"""
    group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    await_gauge(group, "1")
    replica = group.replicas()[0]
    replica.configure("masterauth", OTHER_PASSWORD)
    await_gauge(group, "0")
    replica.configure("masterauth", "")
    await_gauge(group, "1")


def test_check_config_knows_the_members_login(group: Group) -> None:
    """--check-config says that members log in with requirepass, and warns if their own users refuse it"""
    member = group.prepare(password=PASSWORD)[0]
    assert "login" not in checked_configuration(member)
    member.flags += ["--user", "default", "on", f">{OTHER_PASSWORD}", "~*", "&*", "+@all"]
    report = checked_configuration(member)
    assert "has no effect" not in report
    assert "still logs in to other nodes with it" in report
    assert "refuse its own login" in report
    member.set_flag("masterauth", OTHER_PASSWORD)
    report = checked_configuration(member)
    assert "requirepass has no effect" in report
    assert "refuse its own login" not in report
