"""A group shares its settings, although no option asks for that, and also without a secret."""
from __future__ import annotations

import hashlib
import hmac
import os
from unittest import SkipTest

from tests.harness import until
from tests.harness.failover_group import PATIENT_MS, Group
from tests.harness.requests import lines, run

from .planned import LONG_WAITS
from .refusals import await_gauge, reply_of
from .shared_settings import admits, await_each, await_equal, give_file, lasting_client
from .upgrades import make_master, upgrade

INTERN = ["--user", "intern", "on", ">x", "~*", "+@all", "--notify-keyspace-events", "Kl"]


def check_successor(group: Group, password: str) -> None:
    group.form(flags=INTERN, password=password)
    assert admits(group.master(), "intern", "x")
    group.share("ACL", "DELUSER", "intern")
    group.share("MAP.SET", "job:*", "eviction", "none")
    group.share("CONFIG", "SET", "notify-keyspace-events", "Egx")
    dead = group.kill_master()
    until("the successor has the option", lambda: group.ask("CONFIG", "GET", "notify-keyspace-events")[1] == b"gxE")
    assert group.ask("MAP.LIST") == [b"job:*"]
    assert not admits(group.master(), "intern", "x")
    dead.restart()
    assert not admits(dead, "intern", "x")


def test_open_group_shares(group: Group) -> None:
    """a deleted user, a map and an option outlive a failover, and a restart with the same flags"""
    check_successor(group, "")


def test_group_with_password_shares(group: Group) -> None:
    """the same if the members log in with requirepass"""
    check_successor(group, "secret")


def test_login_stays_at_each_member(group: Group) -> None:
    """without a secret each member takes and keeps its own step of a rotation, while other changes are shared"""
    members = group.form(flags=[*INTERN, *LONG_WAITS], password="old", timeout_ms=PATIENT_MS)
    master, first = await_equal(group), group.replicas()[0]
    first.order("ACL", "SETUSER", "default", ">new")
    assert admits(first, "intern", "x")
    group.share("ACL", "DELUSER", "intern")
    await_each(members, "refuses the user", lambda member: not admits(member, "intern", "x"))
    assert admits(first, "default", "new") and not admits(master, "default", "new")
    for step in lines("ACL SETUSER default >new; CONFIG SET masterauth new; CONFIG SET requirepass new"):
        for member in members:
            member.order(*step)
            member.password = "new"
    first.restart()
    await_gauge(group, "1")
    make_master(group, first)
    group.share("CONFIG", "SET", "timeout", 200)
    assert not any(admits(member, "default", "old") for member in members)


def test_upgrade_of_sharing_group(group: Group) -> None:
    """a group of --old-binary that shares its settings takes changes at old and new masters during its upgrade"""
    if not group.old_binary:
        raise SkipTest("it needs --old-binary")
    for member in group.prepare(flags=LONG_WAITS, timeout_ms=PATIENT_MS):
        member.program = os.path.abspath(group.old_binary)
        give_file(member, "keep-settings yes\n")
        member.start()
    await_equal(group)
    users: list[str] = []
    for member in group.members:
        upgrade(group, member)
        for master in (member, group.members[-1]):
            make_master(group, master)
            users.append(f"user{len(users)}")
            group.share("ACL", "SETUSER", users[-1])
    wanted = f"[default {' '.join(users)}]"
    await_each(group.members, "has all users", lambda member: reply_of(member, "ACL", "USERS") == wanted)


def test_client_cannot_put_settings(group: Group) -> None:
    """a client with the members' password changes nothing by sending settings as a member would"""
    group.form(password="secret", timeout_ms=PATIENT_MS)
    text = b'cobnut-settings 1 99 0 1\nuser "eve" 1 l- "unknown" "on nopass +@all"\n'
    text += b"checksum %s\n" % hashlib.sha1(text).hexdigest().encode()
    key = hashlib.sha256(b"secret").hexdigest().encode()
    for member in (await_equal(group), group.replicas()[0]):
        with lasting_client(group, member) as client:
            challenge = client.call("AUTH", "(node)", "CHALLENGE", "?").removeprefix(b"PASSWORD ")
            proof = hmac.new(key, b"replica proof " + challenge + b" nonce", "sha256").hexdigest()
            run(client, [["AUTH", "(node)", "PASSWORD", "default", "nonce", proof]])
            assert not client.call("REPLCONF", "cobnut-settings-put", text).startswith(b"99")
        assert member.ask("ACL", "USERS") == [b"default"]
