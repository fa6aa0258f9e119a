"""The login of a group's bus. src/cluster/runtime/bus_login.h describes its frames."""
from __future__ import annotations

import contextlib
import fcntl
import hashlib
import hmac
import os
import pathlib
import re
import socket
import struct

from tests.harness import HOST, WAIT_SECONDS, Server, until
from tests.harness.certificates import Authority
from tests.harness.client import open_socket
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import sanitized
from tests.harness.needs import require

PASSWORD, OTHER_PASSWORD = "right-secret", "other-secret"
HELLO, CHALLENGE, PROOF, WELCOME, REFUSAL = range(1, 6)
WRONG_PASSWORD, NO_PERMISSION, PROTECTED, WRONG_MEMBER = range(1, 5)
PING, PONG, MEET, FAIL, PUBLISH, VOTE_REQUEST, VOTE, UPDATE, PAUSE_REQUEST, MODULE = range(10)
FORGED_EPOCH = 1_000_000
ALL_SLOTS = b"\xff" * 2048
SIOCGIFADDR = 0x8915


def frame(kind: int, body: bytes) -> bytes:
    return b"CBLG\1" + struct.pack(">BH", kind, len(body)) + body


def refusal(fault: int) -> bytes:
    return frame(REFUSAL, bytes([fault]))


def key_of(password: str) -> bytes:
    return hashlib.sha256(password.encode()).hexdigest().encode()


def bus_message(kind: int, sender: bytes, data: bytes = b"") -> bytes:
    """Its sender claims all slots, in a high epoch."""
    rest = sender + ALL_SLOTS + bytes(40 + 46 + 32) + struct.pack(">HHHBB2x", 0, 1, 1, 0, 2) + data
    return b"RCmb" + struct.pack(">IHHHHQQQ", 40 + len(rest), 1, 1, kind, 0, FORGED_EPOCH, FORGED_EPOCH, 0) + rest


class Link:
    """The test's end of a link of the bus."""

    def __init__(self, group: Group, connection: socket.socket) -> None:
        self.socket = group.endings.enter_context(connection)
        self.socket.settimeout(WAIT_SECONDS)
        self.transcript = self.key = b""

    def read(self, count: int) -> bytes:
        """Returns fewer bytes if the link ends."""
        data = b""
        with contextlib.suppress(ConnectionError):
            while len(data) < count and (piece := self.socket.recv(count - len(data))):
                data += piece
        return data

    def read_frame(self) -> bytes:
        head = self.read(8)
        return head + self.read(int.from_bytes(head[6:], "big"))

    def exchange(self, data: bytes) -> bytes:
        with contextlib.suppress(ConnectionError):
            self.socket.sendall(data)
        return self.read_frame()

    def mac(self, label: bytes) -> bytes:
        return hmac.digest(self.key, label + self.transcript, "sha256")

    def greet(self, user: str = "default", entry: str = "") -> bytes:
        texts = b"".join(struct.pack(">H", len(text)) + text for text in (user.encode(), entry.encode(), b""))
        hello = frame(HELLO, os.urandom(32) + texts)
        answer = self.exchange(hello)
        self.transcript = hello + answer
        return answer

    def log_in(self, password: str, user: str = "default", entry: str = "") -> bytes:
        """Returns the callee's last frame."""
        self.key = key_of(password)
        answer = self.greet(user, entry)
        return self.exchange(frame(PROOF, self.mac(b"caller proof"))) if answer[5:6] == bytes([CHALLENGE]) else answer

    def is_welcome(self, answer: bytes) -> bool:
        return answer == frame(WELCOME, self.mac(b"callee proof"))


def call(group: Group, member: Member) -> Link:
    return Link(group, open_socket(member.bus_port))


def await_answer(group: Group, member: Member, password: str, user: str = "default", fault: int = 0) -> Link:
    """Logs in, and expects this fault or a welcome. It tries again if a stall has made the login time out.

    The login names the member's entry but not its address, as one does that comes through address translation.
    """
    def is_answered() -> bool:
        with contextlib.suppress(ConnectionRefusedError):
            links.append(link := call(group, member))
            if answer := link.log_in(password, user, f"{HOST}:{member.bus_port}"):
                assert answer == refusal(fault) if fault else link.is_welcome(answer), answer
                return True
        return False

    links: list[Link] = []
    until(f"{member.name} answers a login", is_answered)
    return links[-1]


def nodes_conf(member: Member) -> str:
    return pathlib.Path(member.folder, "nodes.conf").read_text(encoding="utf-8")


def id_of(member: Member) -> bytes:
    return next(line.split()[0] for line in nodes_conf(member).splitlines() if "myself" in line).encode()


def known_ids(member: Member) -> set[str]:
    return set(re.findall(r"^[0-9a-f]{40}", nodes_conf(member), re.MULTILINE))


def check_no_secret_logged(group: Group) -> None:
    for server in group.servers:
        for password in (PASSWORD, OTHER_PASSWORD):
            assert password not in server.log() and key_of(password).decode() not in server.log()


def restart_a_replica(group: Group) -> None:
    """All links of that replica have to log in again."""
    group.replicas()[0].restart()
    group.await_whole()


def check_failover(group: Group) -> None:
    group.order("SET", "key", "value")
    group.kill_master()
    assert group.ask("GET", "key") == b"value"
    group.order("SET", "key", "newer")


def own_outer_address() -> str:
    """An IPv4 address of this machine outside of loopback. It is empty if there is none."""
    with socket.socket() as probe:
        for _, name in socket.if_nameindex():
            with contextlib.suppress(OSError):
                address = socket.inet_ntoa(fcntl.ioctl(probe, SIOCGIFADDR, struct.pack("256s", name.encode()))[20:24])
                if not address.startswith("127."):
                    return address
    return ""


@sanitized
def test_bus_ignores_strangers(group: Group) -> None:
    """messages with real ids get no answer and change nothing, unless they come with the login and its tags"""
    members = group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    master, replica = group.master(), group.replicas()[0]
    silent = call(group, master)
    sender, known = id_of(replica), [known_ids(member) for member in members]
    messages = [bus_message(kind, sender) for kind in (PING, MEET, VOTE_REQUEST, VOTE, PAUSE_REQUEST)] + [
        bus_message(MEET, b"e" * 40), bus_message(FAIL, sender, id_of(master)),
        bus_message(UPDATE, sender, struct.pack(">Q", FORGED_EPOCH) + sender + ALL_SLOTS),
        bus_message(MODULE, sender, b"COBNUT\0\1" + struct.pack(">IB", 200, 1) + bytes(200))]
    for member in members:
        for message in messages:
            assert call(group, member).exchange(message) == b""
            (challenged := call(group, member)).greet()
            assert challenged.exchange(message) == b""
            assert await_answer(group, member, PASSWORD).exchange(message + bytes(32)) == b"", "its tag is wrong"
        for password in ("", OTHER_PASSWORD):
            assert await_answer(group, member, password, fault=WRONG_PASSWORD).exchange(messages[0]) == b""
    assert silent.read(1) == b"", "a login has a time limit"
    assert group.await_whole() is master and [known_ids(member) for member in members] == known
    assert not any(re.search(rf"\b{FORGED_EPOCH}\b", nodes_conf(member)) for member in members)
    group.order("SET", "key", "value")
    assert b"bus addr=" in repr(master.ask("ACL", "LOG")).encode()
    assert 1 <= master.log().count("it has sent no login") < len(messages), "the warning is rate-limited"
    check_no_secret_logged(group)

    link = await_answer(group, master, PASSWORD)
    ping = bus_message(PING, b"e" * 40)
    link.socket.sendall(ping + hmac.digest(link.mac(b"caller tags"), bytes(8) + ping, "sha256"))
    assert link.read(4) == b"RCmb", "these messages are well-formed"


def test_impostor_at_a_members_address(group: Group) -> None:
    """a process at a dead member's address gets no message and no password, and cannot relay a login"""
    def next_call() -> tuple[Link, bytes]:
        link = Link(group, listener.accept()[0])
        return link, link.read_frame()

    def is_found_out() -> bool:
        link, hello = next_call()
        proof = link.exchange(frame(CHALLENGE, bytes(32)))
        assert PASSWORD.encode() not in hello + proof and key_of(PASSWORD) not in hello + proof
        assert link.exchange(frame(WELCOME, proof[8:])) == b""
        return "does not know the password" in master.log()

    def is_relay_refused() -> bool:
        (caller, hello), callee = next_call(), call(group, master)
        answer = callee.exchange(caller.exchange(callee.exchange(hello)) or bytes(8))
        assert answer in (b"", refusal(WRONG_MEMBER)), answer
        return bool(answer)

    group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    master, dead = group.master(), group.replicas()[0]
    dead.kill()
    with socket.create_server((HOST, dead.bus_port)) as listener:
        listener.settimeout(WAIT_SECONDS)
        until("the master finds the impostor out", is_found_out)
        until("the master refuses a relayed login", is_relay_refused)
    dead.start()
    assert group.await_whole() is master


def test_member_with_wrong_password(group: Group) -> None:
    """the group does not form with it, both logs say why, and it joins once it has the right one"""
    first, _, odd = members = group.prepare(own_flags={2: ["--requirepass", OTHER_PASSWORD]}, password=PASSWORD,
                                            timeout_ms=PATIENT_MS)
    odd.password = OTHER_PASSWORD
    for member in members:
        member.start()
    for caller, callee in ((odd, first), (first, odd)):
        caller.await_log(f"cannot log in to the bus at {HOST}:{callee.bus_port} as user default: the password is wrong")
        callee.await_log(f"the bus refuses {HOST} as user default: the password is wrong")
    for member in members:
        member.await_state("forming")
    assert id_of(odd).decode() not in nodes_conf(first) and id_of(first).decode() not in nodes_conf(odd)
    odd.configure("requirepass", PASSWORD)
    odd.password = PASSWORD
    group.await_whole()
    check_no_secret_logged(group)


def test_bus_login_of_an_acl_user(group: Group) -> None:
    """members log in as masteruser, which must be on and may run PSYNC; deleting a user closes its links"""
    rules = f"user repl on >{OTHER_PASSWORD} +psync +replconf +ping\nuser default on >{PASSWORD} ~* &* +@all -psync\n"
    users = pathlib.Path(group.folder, "users.acl")
    users.write_text(rules + f"user spare on >{PASSWORD} +psync\nuser idle off >{PASSWORD} +psync\n", encoding="ascii")
    members = group.prepare(flags=["--aclfile", users, "--masteruser", "repl", "--masterauth", OTHER_PASSWORD],
                            timeout_ms=PATIENT_MS)
    for member in members:
        member.password = PASSWORD
        member.start()
    group.await_whole()
    member = members[0]
    await_answer(group, member, PASSWORD, fault=NO_PERMISSION)
    member.await_log("the user may not run PSYNC")
    for user in ("repl", "idle", "nobody"):
        await_answer(group, member, PASSWORD, user, WRONG_PASSWORD)
    link = await_answer(group, member, PASSWORD, "spare")
    group.share("ACL", "DELUSER", "spare")
    assert link.read(1) == b""
    group.order("SET", "key", "value")
    check_no_secret_logged(group)


def test_rolling_change_of_the_password(group: Group) -> None:
    """new links log in at each step: adding the new password, changing masterauth, and removing the old one"""
    members = group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    for member in members:
        member.order("ACL", "SETUSER", "default", f">{OTHER_PASSWORD}")
        member.flags += ["--user", "default", "on", f">{PASSWORD}", f">{OTHER_PASSWORD}", "~*", "&*", "+@all"]
    group.replicas()[0].configure("masterauth", OTHER_PASSWORD)
    restart_a_replica(group)
    for member in members:
        member.configure("masterauth", OTHER_PASSWORD)
    for member in members:
        member.password = OTHER_PASSWORD
        member.order("ACL", "SETUSER", "default", f"<{PASSWORD}")
        member.flags.remove(f">{PASSWORD}")
        member.set_flag("requirepass", OTHER_PASSWORD)
    restart_a_replica(group)
    group.order("SET", "key", "value")
    assert not any("the password is wrong" in member.log() for member in members)
    await_answer(group, members[0], PASSWORD, fault=WRONG_PASSWORD)


def test_requirepass_one_member_after_the_other(group: Group) -> None:
    """the open links outlive the change, and new ones use the new password"""
    members = group.form(password=PASSWORD, timeout_ms=PATIENT_MS)
    master = group.master()
    for member in members:
        member.configure("requirepass", OTHER_PASSWORD)
        member.password = OTHER_PASSWORD
        assert group.await_whole() is master
        group.order("SET", "key", member.name)
    restart_a_replica(group)


def test_group_with_tls(group: Group) -> None:
    """it forms and fails over with tls-cluster and tls-replication, and its bus answers no login in plain text"""
    flags = Authority(os.path.join(group.folder, "authority")).server_flags()
    members = group.prepare(flags=[*flags, "--tls-cluster", "yes", "--tls-replication", "yes"], password=PASSWORD)
    tls_ports = {member: group.free_port() for member in members}
    for member, port in tls_ports.items():
        member.set_flag("tls-port", port)
        member.set_flag("failover-peers", " ".join(f"{HOST}:{tls_ports[peer]}@{peer.bus_port}" for peer in members))
        member.start()
    group.await_whole()
    assert not call(group, members[0]).greet().startswith(b"CBLG")
    check_failover(group)


def test_protected_mode_covers_the_bus(group: Group) -> None:
    """without a password, members from outside of loopback are refused until they get one"""
    source = own_outer_address()
    require(bool(source), "an address outside of loopback", in_ci=False)
    members = group.prepare(flags=["--bind-source-addr", source], timeout_ms=PATIENT_MS)
    for member in members:
        member.start()
    for member in members:
        member.await_log(f"the bus refuses {source} as user default: protected mode admits only loopback")
        member.await_log("that member is in protected mode")
        member.await_state("forming")
    await_answer(group, members[0], "")
    for member in members:
        member.configure("requirepass", PASSWORD)
        member.password = PASSWORD
    group.await_whole()


def test_cluster_node_meets_a_member(group: Group) -> None:
    """a node of a cluster and a member of a group call each other, and neither learns of the other"""
    member = group.prepare(timeout_ms=PATIENT_MS)[0]
    other = group.members[1]
    flags = ["--threads", 1, "--cluster-enabled", "yes", "--cluster-port", other.bus_port]
    node = group.add(Server(group.binary, flags, name=group.next_name(), parent=group.folder, port=other.port))
    member.start()
    member.await_log(f"cannot log in to the bus at {HOST}:{other.bus_port}")
    node.order("CLUSTER", "MEET", HOST, member.port, member.bus_port)
    member.await_log("it has sent no login")
    assert id_of(member) not in node.ask("CLUSTER", "NODES")
    assert node.ask("CLUSTER", "MYID").decode() not in nodes_conf(member)
    member.await_state("forming")
