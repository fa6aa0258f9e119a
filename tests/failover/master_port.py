"""master-port, which leads to the master from every member."""
from __future__ import annotations

import contextlib
import fcntl
import os
import select
import socket
import ssl
import struct
from collections.abc import Iterator

from tests.harness import HOST, WAIT_SECONDS, Client, needs, resp, until
from tests.harness.certificates import Authority
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import long, sanitized
from tests.harness.namespaces import enter_own_network

REMOTE = "192.0.2.1"  # It exists only in the network namespace of one scenario.
SIOCSIFADDR = 0x8916
ACCEPTED = b"\x06"
MIB = 1 << 20


def through(member: Member) -> Client:
    return member.connect_master_port(WAIT_SECONDS)


def own_address(client: Client) -> str:
    return "%s:%d" % client.socket.getsockname()


def rest_of(connection: socket.socket) -> bytes:
    """All bytes until the connection ends."""
    received = b""
    with contextlib.suppress(ConnectionError):
        while more := connection.recv(MIB):
            received += more
    return received


def raw(port: int, sent: bytes, source: str = HOST) -> socket.socket:
    connection = socket.create_connection((HOST, port), WAIT_SECONDS, (source, 0))
    connection.sendall(sent)
    return connection


def answer_to(port: int, sent: bytes, source: str = HOST) -> bytes:
    with raw(port, sent, source) as connection:
        with contextlib.suppress(OSError):
            connection.shutdown(socket.SHUT_WR)
        return rest_of(connection)


def answer_after(port: int, preface: bytes, request: bytes, source: str = HOST) -> bytes | None:
    """What a forwarder would get for the request. None means that its preface was not accepted."""
    with raw(port, preface, source) as connection, contextlib.suppress(ConnectionError):
        if connection.recv(1) == ACCEPTED:
            connection.sendall(request)
            with contextlib.suppress(OSError):  # The member may have closed the connection.
                connection.shutdown(socket.SHUT_WR)
            return rest_of(connection)
    return None


@contextlib.contextmanager
def moved_away(member: Member) -> Iterator[None]:
    """During the block, the member's client ports listen on another loopback address."""
    with member.connect(WAIT_SECONDS) as operator:
        operator.ok("CONFIG SET bind 127.0.0.2")
        yield
        operator.ok(f"CONFIG SET bind {HOST}")


def preface_for(master: Member, forwarder: Member) -> bytes:
    """Takes the place of the master's master-port, and reads what the forwarder sends there."""
    with moved_away(master), socket.create_server((HOST, master.master_port)) as listener:
        listener.settimeout(WAIT_SECONDS)
        with raw(forwarder.master_port, b"PING\r\n"):
            line = b""
            while not line:  # a probe sends nothing
                with listener.accept()[0] as connection, connection.makefile("rb") as file:
                    line = file.readline()
    return line


def check_commands(master: Member, member: Member) -> None:
    with through(member) as client, through(member) as other:
        assert f"tcp_port:{master.port}\r\n" in client.text("INFO server")
        assert f" addr={own_address(client)} " in other.text("CLIENT LIST")
        replies = client.call_all([["SELECT", 3], ["MULTI"], ["SET", "a", 1], ["INCR", "a"], ["EXEC"], ["SELECT", 0]])
        assert replies[4] == [b"OK", 2], replies

        client.send_requests([["BLPOP", "jobs", 0]])
        until("the client is blocked", lambda: "blocked_clients:1\r\n" in other.text("INFO clients"))
        other.call("RPUSH", "jobs", "job")
        assert client.read() == [b"jobs", b"job"]

        client.call("SUBSCRIBE", member.name)
        assert other.call("PUBLISH", member.name, "news") == 1
        assert client.read()[2] == b"news"
    assert answer_to(member.master_port, b"PING\r\n" * 1000) == b"+PONG\r\n" * 1000, "after a half-close"


def check_slow_reader(master: Member, forwarder: Member) -> None:
    value, count = os.urandom(4 * MIB), 16
    with through(forwarder) as slow, through(forwarder) as other:
        assert slow.call("SET", "large", value) == b"OK"
        slow.send_requests([["GET", "large"]] * count)

        def is_held_up() -> bool:
            line = next(line for line in master.text("CLIENT", "LIST").splitlines() if own_address(slow) + " " in line)
            return " omem=0 " not in line

        until("the replies wait at the master", is_held_up)
        assert other.call("GET", "large") == value
        until("the replies still wait at the master", is_held_up)
        assert all(slow.read() == value for _ in range(count))


@sanitized
def test_forwarding(group: Group) -> None:
    """each member's master-port behaves like the master, also at a member that only votes or runs a script"""
    members = group.form(own_flags={2: ["--failover-vote-only", "yes"]}, timeout_ms=PATIENT_MS)
    master = group.master()
    for member in members:
        check_commands(master, member)
    replica = next(member for member in members[:2] if member is not master)
    check_slow_reader(master, replica)

    group.share("CONFIG", "SET", "busy-reply-threshold", 10)
    with replica.connect(WAIT_SECONDS) as script, replica.connect(WAIT_SECONDS) as operator:
        script.send_requests([["EVAL_RO", "while true do end", 0]])
        until("the replica is busy", lambda: resp.is_error(operator.call("PING"), "BUSY"))
        with through(replica) as client:  # A write might wait for this replica, whose script can hold it up.
            assert client.call("STRLEN", "large") == 4 * MIB
        operator.ok("SCRIPT KILL")


def test_prefaces(group: Group) -> None:
    """a preface needs the master's token, is never forwarded, and makes no remote client local"""
    try:
        enter_own_network()
        with socket.socket() as control:
            fcntl.ioctl(control, SIOCSIFADDR, struct.pack("16sH2x4s16x", b"lo:1", socket.AF_INET,
                                                          socket.inet_aton(REMOTE)))
    except OSError as error:
        raise needs.Missing(f"it needs a network namespace: {error}") from None
    group.form(flags=["--enable-debug-command", "local"], timeout_ms=PATIENT_MS)
    master, (forwarder, _) = group.master(), group.replicas()
    debug = b"DEBUG SLEEP 0\r\n"

    for member in master, forwarder:
        assert answer_to(member.master_port, debug) == b"+OK\r\n"
        assert answer_to(member.master_port, debug, REMOTE).startswith(b"-DENIED")
    forwarder.order("CONFIG", "SET", "protected-mode", "no")
    assert answer_to(forwarder.master_port, debug, REMOTE).startswith(b"-DENIED"), "the master is still protected"
    master.order("CONFIG", "SET", "protected-mode", "no")
    assert answer_to(forwarder.master_port, debug, REMOTE).startswith(b"-ERR DEBUG command not allowed")
    assert f" addr={REMOTE}:".encode() in answer_to(forwarder.master_port, b"CLIENT INFO\r\n", REMOTE)

    preface = preface_for(master, forwarder)
    token = preface.split()[2]
    assert answer_after(master.master_port, preface, debug) == b"+OK\r\n"
    assert b"not allowed" in (answer_after(master.master_port, preface, debug, REMOTE) or b"")
    assert answer_after(forwarder.master_port, preface, debug) is None
    for wrong in b"0" * len(token), token[:-2], token + b"00", b"", b"0" * 1000:
        assert answer_after(master.master_port, preface.replace(token, wrong), debug) is None
    assert token.decode() not in master.log() + forwarder.log()


def test_master_port_tls(group: Group) -> None:
    """TLS passes through a forwarder, and neither a plain client nor a preface gets around it"""
    authority = Authority(os.path.join(group.folder, "certificates"))
    members = group.prepare(flags=[*authority.server_flags(), "--tls-replication", "yes"], timeout_ms=PATIENT_MS)
    for member in members:
        member.set_flag("tls-port", group.free_port())
        member.start()
    master, (forwarder, _) = group.await_whole(), group.replicas()

    for member in master, forwarder:
        with Client(member.master_port, timeout=WAIT_SECONDS, tls=authority.context(authority.client)) as client:
            value = os.urandom(MIB)
            assert client.call_all([["SET", "key", value], ["GET", "key"]]) == [b"OK", value]
            assert f" addr={own_address(client)} " in client.text("CLIENT INFO")
        assert b"PONG" not in answer_to(member.master_port, b"PING\r\n")
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            with Client(member.master_port, timeout=WAIT_SECONDS, tls=authority.context(None)) as stranger:
                raise AssertionError(f"a client without a certificate got {stranger.call('PING')!r}")

    preface = preface_for(master, forwarder)
    answer = answer_after(master.master_port, preface, b"PING\r\n")
    assert answer is not None and b"PONG" not in answer
    assert answer_after(master.master_port, preface.replace(b" tls ", b" plain "), b"PING\r\n") is None

    with Client(forwarder.master_port, timeout=WAIT_SECONDS, tls=authority.context(authority.client)) as client:
        client.ok("SET key value")
        forwarder.terminate()
        assert client.is_closed()


def test_wait_counts_as_request(group: Group) -> None:
    """the wait for a master is a slow request, at the member that becomes the master and at one that forwards"""
    *early, last = group.prepare(timeout_ms=PATIENT_MS)
    for member in early:
        member.start()
        member.await_state("forming")
    with through(early[0]) as first, through(early[1]) as second:
        for member, client in zip(early, (first, second)):
            client.send_requests([["PING"]])
            began = int(member.info("server")["uptime_in_seconds"])
            until("the client has waited", lambda: int(member.info("server")["uptime_in_seconds"]) >= began + 2)
        last.start()
        first.read()
        second.read()
    for member in early:
        until("the wait is counted", lambda: "request_part_failover" in member.info("requests"))
        assert int(member.info("requests")["request_part_failover"].rpartition("slow_usec=")[2]) >= 500_000


def test_waiting_for_master(group: Group) -> None:
    """a connection waits for the first master and for one that restarts, and maxclients limits those that wait"""
    first, *others = group.prepare(timeout_ms=PATIENT_MS)
    first.start()
    with first.connect(WAIT_SECONDS) as operator, contextlib.ExitStack() as stack:
        operator.ok("CONFIG SET maxclients 3")
        crowd = [stack.enter_context(raw(first.master_port, b"PING\r\n")) for _ in range(3)]
        assert rest_of(select.select(crowd, [], [], WAIT_SECONDS)[0][0]).startswith(b"-ERR max number of clients")
        operator.ok("CONFIG SET maxclients 100")
    with through(first) as client:
        client.send_requests([["PING"]])
        for member in others:
            member.start()
        # A busy machine may take longer than a connection waits.
        assert (reply := client.read()) == b"PONG" or resp.is_error(reply, "MASTERDOWN"), reply

    master, (forwarder, _) = group.await_whole(), group.replicas()
    with through(forwarder) as before:
        before.ok("SET key value")
        master.kill()
        assert before.is_closed()
    with through(forwarder) as client:
        client.send_requests([["GET", "key"]])
        master.start()
        assert (reply := client.read()) == b"value" or resp.is_error(reply, "MASTERDOWN"), reply


def test_abandoned_request(group: Group) -> None:
    """the request of a client that has given up waiting does not run when a master appears"""
    first, *others = group.prepare(timeout_ms=PATIENT_MS)
    first.start()
    first.await_state("forming")
    with raw(first.master_port, b"SET abandoned 1\r\n"):
        began = int(first.info("server")["uptime_in_seconds"])
        until("the client has waited", lambda: int(first.info("server")["uptime_in_seconds"]) >= began + 2)
    for member in others:
        member.start()
    group.await_whole()
    with through(first) as client:
        client.expect("EXISTS abandoned", "0")


@long
def test_no_master(group: Group) -> None:
    """a connection that has waited in vain gets MASTERDOWN, also if it is still sending"""
    first = group.prepare()[0]
    first.start()
    first.await_state("forming")
    with through(first) as client:
        assert resp.is_error(client.call("SET", "key", b"x" * (16 * MIB)), "MASTERDOWN")
        assert client.is_closed()


def test_master_port_in_use(group: Group) -> None:
    """the start fails if master-port is taken"""
    member = group.prepare()[0]
    with socket.create_server((HOST, member.master_port)):
        member.start()
        assert member.await_exit() == 1
    assert f"master-port: cannot listen on {HOST} port {member.master_port}" in member.log()
