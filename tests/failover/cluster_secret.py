"""cluster-secret-file, by the steps of docs/cluster/secret.md."""
from __future__ import annotations

import hashlib
import hmac
import os
import pathlib
import subprocess
from collections.abc import Iterable
from unittest import SkipTest

from tests.harness import HOST, WAIT_SECONDS, Client, Server, resp, until
from tests.harness.cluster import Cluster
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import sanitized

from .members import await_reason
from .planned import LONG_WAITS
from .refusals import PASSWORD, await_gauge, reply_of
from .upgrades import await_redundancy, upgrade, writing

SECRET, NEW_SECRET = "the-first-secret-of-the-nodes", "the-second-secret-of-the-nodes"


def save_secrets(server: Server, *secrets: str, ending: str = "\n", encoding: str = "ascii") -> str:
    """Replaces the server's file in one step, and returns its path."""
    path = f"{server.folder}.secret"
    pathlib.Path(f"{path}.new").write_bytes("".join(secret + ending for secret in secrets).encode(encoding))
    os.replace(f"{path}.new", path)
    return path


def await_count(server: Server, field: str, least: int = 1) -> None:
    until(f"{field} of {server.name} is at least {least}", lambda: int(server.info("cluster")[field]) >= least)


def change_secrets(server: Server, *secrets: str) -> None:
    loads = server.log().count("is loaded: secrets=")
    save_secrets(server, *secrets)
    until(f"{server.name} has read its file", lambda: server.log().count("is loaded: secrets=") > loads)
    assert server.info("cluster")["cluster_secrets"] == str(len(secrets))


def check_not_shown(servers: Iterable[Server]) -> None:
    for server in servers:
        questions = "INFO everything", "SLOWLOG GET -1", "ACL LOG", "CONFIG GET *"
        replies = [server.ask(*line.split()) for line in questions]
        assert "secret-of-the-nodes" not in server.log() + repr(replies)


def replica_users(master: Member) -> list[str]:
    lines = master.text("CLIENT", "LIST", "TYPE", "replica").splitlines()
    return [dict(field.split("=", 1) for field in line.split())["user"] for line in lines]


def check_message_crosses(sender: Server, receiver: Server) -> None:
    message = b"x" * 100_000
    with receiver.connect() as subscriber:
        subscriber.call("SUBSCRIBE", sender.name)
        until("a message crosses the bus",
              lambda: sender.ask("PUBLISH", sender.name, message) == 0 and subscriber.has_input())
        assert subscriber.read() == [b"message", sender.name.encode(), message]


def proof_of(secret: str, label: bytes, challenge: bytes) -> bytes:
    key = hmac.digest(secret.encode(), b"cobnut cluster secret", "sha256")
    return hmac.new(key, label + b" proof " + challenge + b" nonce", hashlib.sha256).hexdigest().encode()


@sanitized
def test_secret_outlives_users(group: Group) -> None:
    """members with one secret in three encodings keep their links, and open new ones, while no password fits"""
    members = group.prepare(flags=["--slowlog-log-slower-than", 0], password=PASSWORD, timeout_ms=PATIENT_MS)
    for member, ending, encoding in zip(members, ("", "\r\n", " \r\n\r\n"), ("ascii", "utf-8-sig", "utf-16")):
        member.set_flag("cluster-secret-file", save_secrets(member, SECRET, ending=ending, encoding=encoding))
        member.set_flag("masterauth", "fits-no-user")
        member.start()
    master = group.await_whole()
    assert replica_users(master) == ["(node)"] * 2
    group.share("ACL", "SETUSER", "default", "-psync", "-replconf")
    assert "reserved" in reply_of(master, "ACL", "SETUSER", "(node)", "off")
    group.replicas()[0].restart()
    assert group.await_whole() is master
    await_gauge(group, "1")
    group.order("SET", "key", "value")
    check_not_shown(members)


@sanitized
def test_replication_login_by_secret(group: Group) -> None:
    """a proof fits one connection and one secret, grants only replication, and is hidden from MONITOR"""
    member = group.prepare(password=PASSWORD, timeout_ms=PATIENT_MS)[0]
    member.set_flag("cluster-secret-file", save_secrets(member, SECRET))
    member.start()
    with member.connect() as monitor, Client(member.port) as first, Client(member.port) as second:
        monitor.ok("MONITOR")
        challenge = first.call("AUTH", "(node)", "CHALLENGE", "?")
        right, wrong = (proof_of(secret, b"replica", challenge) for secret in (SECRET, NEW_SECRET))
        for client, proof in ((first, wrong), (first, proof_of(SECRET, b"master", challenge)), (second, right)):
            assert resp.is_error(client.call("AUTH", "(node)", "PROOF", "nonce", proof), "WRONGPASS")
            client.expect("PING", "NOAUTH*")
        first.expect("AUTH (node) PROOF nonce", "ERR syntax error")
        first.expect("AUTH default CHALLENGE ?", "ERR syntax error")
        assert first.call("AUTH", "(node)", "PROOF", "nonce", wrong, right) == proof_of(SECRET, b"master", challenge)
        first.expect("CONFIG GET dir", "NOPERM*")
        first.expect("PING last", "last")
        while b"last" not in (line := monitor.read()):
            assert right not in line
    assert member.info("cluster")["cluster_logins_refused"] == "3"


def test_wrong_secret(group: Group) -> None:
    """a member with another secret is refused although its password fits, both sides say so, and nothing is lost"""
    members = group.prepare(password=PASSWORD, timeout_ms=PATIENT_MS)
    for member in members:
        member.set_flag("cluster-secret-file", save_secrets(member, SECRET))
        member.start()
    master, odd = group.await_whole(), group.replicas()[0]
    save_secrets(odd, NEW_SECRET)
    odd.restart()
    master.order("SET", "key", "acknowledged")
    await_reason(odd, "share no secret")
    for member in (master, odd):
        member.await_log(f"the bus refuses {HOST}: the two nodes share no secret")
        await_count(member, "cluster_logins_refused")
        await_count(member, "cluster_logins_failed")
    await_gauge(group, "0")
    assert "share no secret" in reply_of(odd, "FAILOVER", "TAKEOVER")
    change_secrets(odd, SECRET)
    assert group.await_whole() is master
    assert group.ask("GET", "key") == b"acknowledged"
    check_not_shown(members)


def test_bad_secret_files(group: Group) -> None:
    """a bad file stops the start and fails CONFIG SET with its name, and a file that goes bad changes nothing"""
    member = group.prepare(timeout_ms=PATIENT_MS)[0]
    contents = {"is empty": b"\xef\xbb\xbf\r\n", "fewer than 16": b"tiny-secret\n", "not plain text": bytes(range(64)),
                "more than two lines": f"{SECRET}\n".encode() * 3,
                "no comments": f"# as of this year\n{SECRET}".encode(),
                "in UTF-16": f"{SECRET}\n".encode("utf-16") + b"an-appended-line-of-32-in-UTF-8\n"}
    paths = {"No such file": os.path.join(group.folder, "missing"), "not a regular file": group.folder}
    for number, (problem, content) in enumerate(contents.items()):
        paths[problem] = os.path.join(group.folder, f"bad-{number}")
        pathlib.Path(paths[problem]).write_bytes(content)
    starts: list[tuple[str, list[str]]] = [("No such file", []), ("is empty", []), ("fewer than 16", []),
                                           ("is empty", ["--check-config"])]
    for problem, more in starts:
        run = subprocess.run([*member.words(), "--cluster-secret-file", paths[problem], *more], capture_output=True,
                             text=True, check=False, timeout=WAIT_SECONDS)
        assert run.returncode == 1
        assert paths[problem] in run.stderr
        assert problem in run.stderr
        assert "tiny-secret" not in run.stdout + run.stderr
    member.start()
    assert "needs a cluster-secret-file" in reply_of(member, "CONFIG", "SET", "cluster-require-secret", "yes")
    member.configure("cluster-secret-file", save_secrets(member, SECRET))
    for problem, path in paths.items():
        assert problem in reply_of(member, "CONFIG", "SET", "cluster-secret-file", path)
    save_secrets(member)
    member.await_log("The old secret stays in force")
    assert member.info("cluster")["cluster_secrets"] == "1"


def test_upgrade_to_a_secret(group: Group) -> None:
    """under load, members of --old-binary get a secret with their upgrade, and rotate it; no write is lost"""
    if not group.old_binary:
        raise SkipTest("it needs --old-binary")
    members = group.prepare(flags=LONG_WAITS, password=PASSWORD, timeout_ms=PATIENT_MS)
    for member in members:
        member.program = os.path.abspath(group.old_binary)
        member.start()
    master = group.await_whole()
    first, last = group.replicas()
    with writing(group) as check_writes:
        for member in (first, master, last):
            member.set_flag("cluster-require-secret", "no")
            member.set_flag("cluster-secret-file", save_secrets(member, SECRET))
            upgrade(group, member)
            check_writes()
        for member in members:
            member.configure("cluster-require-secret", "yes")
        for member in members:
            change_secrets(member, SECRET, NEW_SECRET)
        change_secrets(first, NEW_SECRET)
        upgrade(group, first)  # Its new links meet members that still have both secrets.
        for member in (master, last):
            change_secrets(member, NEW_SECRET)
        upgrade(group, group.await_whole())
        await_redundancy(group)
        check_writes()
    assert replica_users(group.master()) == ["(node)"] * 2
    assert not any("share no secret" in member.log() for member in members)
    check_not_shown(members)


def test_required_secret_in_a_group(group: Group) -> None:
    """cluster-require-secret ends the login by password, and the member without a secret is told why"""
    group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    master, (replica, late) = group.master(), group.replicas()
    for member in (master, replica):
        member.configure("cluster-require-secret", "no")
        member.configure("cluster-secret-file", save_secrets(member, SECRET))
    master.configure("cluster-require-secret", "yes")
    late.await_log("that node requires the secret")
    master.await_log("that node has no cluster-secret-file")
    late.configure("cluster-secret-file", save_secrets(late, SECRET))
    await_gauge(group, "1")
    assert group.await_whole() is master


def test_required_secret_in_a_cluster(group: Group) -> None:
    """the nodes of a running cluster require a secret one by one, and then admit no node without it"""
    cluster = Cluster([group.binary], group.folder)
    group.endings.enter_context(cluster.endings)
    first, second, _ = nodes = cluster.form_groups([range(8192), range(8192, 16384)], [0])
    for node in nodes:
        node.order("CONFIG", "SET", "cluster-require-secret", "no", "cluster-secret-file", save_secrets(node, SECRET))
    first.order("CONFIG", "SET", "cluster-require-secret", "yes")
    first.await_log("it has sent no login")
    check_message_crosses(second, first)
    for node in nodes:
        node.order("CONFIG", "SET", "cluster-require-secret", "yes")
    check_message_crosses(first, second)
    first.ask("CLIENT", "KILL", "TYPE", "replica")
    until("the replica logs in by the secret", lambda: "user=(node)" in first.text("CLIENT", "LIST", "TYPE", "replica"))

    newcomer = cluster.start_node()
    refused = int(second.info("cluster")["cluster_logins_refused"])
    newcomer.order("CLUSTER", "MEET", HOST, second.port)
    await_count(second, "cluster_logins_refused", refused + 1)
    newcomer.order("CONFIG", "SET", "cluster-secret-file", save_secrets(newcomer, NEW_SECRET))

    def is_refused() -> bool:
        newcomer.order("CLUSTER", "MEET", HOST, second.port)
        return "share no secret" in newcomer.log()

    until("the newcomer reports the wrong secret", is_refused)
    second.await_log("share no secret")
    assert newcomer.id not in second.table()
    change_secrets(newcomer, SECRET)
    until("the newcomer joins",
          lambda: newcomer.ask("CLUSTER", "MEET", HOST, second.port) and newcomer.id in second.table())
    cluster.settle()
    cluster.finish()
