"""Nodes keep their password and their bus to themselves, without any option that asks for it."""
from __future__ import annotations

import contextlib
import hashlib
import hmac
import os
import socket
from typing import Any
from unittest import SkipTest

from tests.harness import HOST, WAIT_SECONDS, Client, resp, until
from tests.harness.cluster import Cluster
from tests.harness.failover_group import PATIENT_MS, Group, Member

from .cluster_secret import SECRET, await_count, check_message_crosses, replica_users, save_secrets
from .planned import LONG_WAITS
from .refusals import PASSWORD
from .upgrades import await_redundancy, make_master, upgrade, writing

GREETING = "AUTH", "(node)", "CHALLENGE", "?"
NO_NODE = b"-ERR syntax error\r\n"


def hash_of(password: str) -> bytes:
    return hashlib.sha256(password.encode()).hexdigest().encode()


def prove(client: Client, user: str, password: str) -> Any:
    """The reply to a proof of the password. A right one is the member's own proof, and is returned as True."""
    challenge = client.call(*GREETING).removeprefix(b"PASSWORD ")
    own, its = (hmac.new(hash_of(password), side + b" proof " + challenge + b" nonce", "sha256").hexdigest().encode()
                for side in (b"replica", b"master"))
    reply = client.call("AUTH", "(node)", "PASSWORD", user, "nonce", own)
    return reply == its or reply


def overhear(listener: socket.socket, answer: bytes) -> list[bytes]:
    """What the next replica sends if its greeting gets this answer. A proof is echoed, and all else needs AUTH."""
    heard: list[bytes] = []
    while GREETING[2].encode() not in heard:
        with listener.accept()[0] as link, link.makefile("rb") as lines, contextlib.suppress(ConnectionError):
            link.settimeout(WAIT_SECONDS)
            heard = []
            while (head := lines.readline()).startswith(b"*"):
                words = [lines.read(int(lines.readline()[1:]) + 2)[:-2] for _ in range(int(head[1:]))]
                heard += words
                if words[0] not in (b"AUTH", b"PING") or len(heard) == 1:
                    break
                link.sendall(answer if len(heard) == len(GREETING) else
                             b"+%s\r\n" % words[-1] if b"(node)" in words else b"-NOAUTH Authentication required.\r\n")
    assert PASSWORD.encode() not in heard and hash_of(PASSWORD) not in heard, heard
    assert b"REPLCONF" not in heard, "the replica takes the listener for its master"
    return heard


def listen_in_place_of(master: Member) -> socket.socket:
    master.kill()
    listener = socket.create_server((HOST, master.port))
    listener.settimeout(WAIT_SECONDS)
    return listener


def test_listener_gets_no_password_beside_a_secret(group: Group) -> None:
    """a program at a dead master's port gets no password and no proof of it, whichever server it poses as"""
    for member in group.prepare(password=PASSWORD, timeout_ms=PATIENT_MS):
        member.set_flag("cluster-secret-file", save_secrets(member, SECRET))
        member.start()
    with listen_in_place_of(group.await_whole()) as listener:
        for answer in (NO_NODE, b"+OK\r\n", b"+PASSWORD " + b"a" * 104 + b"\r\n"):
            assert len(overhear(listener, answer)) == len(GREETING)


def test_listener_gets_no_password(group: Group) -> None:
    """without a secret it gets only a proof that fits no other connection, although it poses as an old version"""
    group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    master, replica = group.master(), group.replicas()[0]
    with Client(master.port) as client:
        challenge = b"+%s\r\n" % client.call(*GREETING)
    with listen_in_place_of(master) as listener:
        overhear(listener, NO_NODE)
        overhear(listener, b"+OK\r\n")
        heard: list[bytes] = []

        def hears_proof() -> bool:
            heard.extend(overhear(listener, challenge))
            return b"PASSWORD" in heard

        until("a replica sends a proof", hears_proof)
    master.start()

    def refuses_proof(member: Member) -> bool:
        """False: it does not listen yet, or has closed its clients for a new master."""
        with contextlib.suppress(ConnectionError), Client(member.port) as client:
            client.call(*GREETING)
            assert resp.is_error(client.call(*heard[-6:]), "WRONGPASS")
            return True
        return False

    until("both members refuse that proof", lambda: refuses_proof(master) and refuses_proof(replica))


def test_proof_of_a_password(group: Group) -> None:
    """a proof needs +psync and grants only replication, only the members' user shares settings, and a secret ends it"""
    users = ["--user", "copier", "on", ">other", "+psync", "--user", "shop", "on", ">other", "+get"]
    group.form(flags=users, password=PASSWORD, timeout_ms=PATIENT_MS)
    master = group.master()
    assert replica_users(master) == ["default"] * 2
    with Client(master.port) as client:
        for user, password, code in (("default", "other", "WRONGPASS"), ("default", "", "WRONGPASS"),
                                     ("nobody", PASSWORD, "WRONGPASS"), ("shop", "other", "NOPERM")):
            assert resp.is_error(prove(client, user, password), code)
            client.expect("PING", "NOAUTH*")
        assert prove(client, "copier", "other") is True
        client.expect("REPLCONF cobnut-settings-get ?", "NOPERM only a member*")
        assert prove(client, "default", PASSWORD) is True
        client.expect("CONFIG GET dir", "NOPERM*")
        assert not client.text("REPLCONF cobnut-settings-get ?").startswith("NOPERM")
    master.configure("cluster-secret-file", save_secrets(master, SECRET))
    with Client(master.port) as client:
        assert "requires the secret" in resp.as_text(prove(client, "default", PASSWORD))


def test_secret_closes_the_bus_of_a_cluster(group: Group) -> None:
    """a node without the secret can neither meet a node that has one, nor be met by it"""
    cluster = Cluster([group.binary], group.folder)
    group.endings.enter_context(cluster.endings)
    stranger = cluster.start_node()
    cluster.flags += ["--cluster-secret-file", save_secrets(stranger, SECRET)]
    node = cluster.start_node()
    stranger.order("CLUSTER", "MEET", HOST, node.port)
    await_count(node, "cluster_logins_refused")
    node.order("CLUSTER", "MEET", HOST, stranger.port)
    node.await_log("cannot log in to the bus")
    assert stranger.id not in node.table() and node.id not in stranger.table()


def upgrade_logins(group: Group, has_secret: bool) -> None:
    """Replicas of each version log in at masters of each version, and then a member is rolled back."""
    if not group.old_binary:
        raise SkipTest("it needs --old-binary")
    first, second, last = group.prepare(flags=LONG_WAITS, password=PASSWORD, timeout_ms=PATIENT_MS)
    for member in group.members:
        member.program = os.path.abspath(group.old_binary)
        if has_secret:
            member.set_flag("cluster-secret-file", save_secrets(member, SECRET))
        member.start()
    make_master(group, second)
    with writing(group) as check_writes:
        upgrade(group, first)
        make_master(group, first)
        upgrade(group, second)
        upgrade(group, last)
        check_writes()
        await_redundancy(group)
        last.terminate()
        last.program = os.path.abspath(group.old_binary)
        last.start()
        make_master(group, last)
        await_redundancy(group)
        check_writes()


def test_upgrade_of_logins_by_password(group: Group) -> None:
    """a group of --old-binary with only a password is upgraded under load, and a member that is rolled back leads it"""
    upgrade_logins(group, has_secret=False)


def test_upgrade_of_logins_by_secret(group: Group) -> None:
    """the same with a secret, which the old members do not require"""
    upgrade_logins(group, has_secret=True)


def test_upgrade_of_a_cluster_with_a_secret(group: Group) -> None:
    """nodes of --old-binary that do not require their secret go on talking to upgraded ones, which do"""
    if not group.old_binary:
        raise SkipTest("it needs --old-binary")
    cluster = Cluster([group.old_binary], group.folder)
    group.endings.enter_context(cluster.endings)
    secret = os.path.join(group.folder, "secret")
    with open(secret, "w", encoding="ascii") as file:
        file.write(SECRET)
    cluster.flags += ["--cluster-secret-file", secret]
    first, second, replica = cluster.form_groups([range(8192), range(8192, 16384)], [0])
    for node in (replica, second, first):
        node.terminate()
        node.program = os.path.abspath(group.binary)
        node.start()
        cluster.settle()
        for other in {first, second, replica} - {node}:
            check_message_crosses(node, other)
            check_message_crosses(other, node)
    cluster.finish()
