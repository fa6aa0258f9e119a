"""Sentinel's protocol on sentinel-port."""
import contextlib
import operator
import pathlib
import re
import shutil
import socket
import subprocess
from typing import Any

from tests.harness import HOST, WAIT_SECONDS, Client, Server, programs, resp, until
from tests.harness.certificates import Authority
from tests.harness.failover_group import BRISK_MS, MASTER_NAME, PATIENT_MS, Group, Member, fields_of
from tests.harness.marks import needs, sanitized
from tests.harness.needs import program, python_with
from tests.harness.sentinel import write_file

# A real Sentinel and sentinel-port must answer each of these alike. NAME stands for the name of the master.
COMPARED = """SENTINEL MASTERS; SENTINEL MASTER NAME; SENTINEL REPLICAS NAME; SENTINEL SLAVES NAME
    SENTINEL SENTINELS NAME; SENTINEL GET-MASTER-ADDR-BY-NAME NAME; SENTINEL GET-MASTER-ADDR-BY-NAME other
    SENTINEL MASTER other; SENTINEL REPLICAS other; SENTINEL SENTINELS other; SENTINEL FAILOVER other
    SENTINEL CKQUORUM NAME; SENTINEL CKQUORUM other; SENTINEL MYID; SENTINEL MASTERS x; SENTINEL; SENTINEL other; ROLE
    PING; PING a; PING a b; AUTH pw; AUTH default pw; AUTH other pw; AUTH a b c; HELLO 4; HELLO x; HELLO 2 other
    CLIENT ID; CLIENT GETNAME; CLIENT SETNAME a; CLIENT GETNAME; CLIENT TRACKING on; CLIENT other
    UNSUBSCRIBE; SUBSCRIBE a; PSUBSCRIBE b; PING; PING a; ROLE; SENTINEL MYID; PUNSUBSCRIBE; UNSUBSCRIBE a"""
ONLY_VALKEY = "SENTINEL PRIMARIES; SENTINEL PRIMARY NAME; SENTINEL GET-PRIMARY-ADDR-BY-NAME NAME"


def shape_of(reply: Any) -> Any:
    """The reply with all its types and texts, but without ids and numbers."""
    if isinstance(reply, (list, tuple)):
        return type(reply).__name__, [shape_of(each) for each in reply]
    return type(reply).__name__, re.sub(r"\b[0-9a-f]{40}\b|\d+", "#", resp.as_text(reply))


def rows_of(client: Client, what: str) -> list[dict[str, str]]:
    """The reply to SENTINEL REPLICAS or SENTINEL SENTINELS."""
    rows = [[word.decode() for word in row] for row in client.call("SENTINEL", what, MASTER_NAME)]
    return [dict(zip(row[::2], row[1::2])) for row in rows]


def knows_all(client: Client) -> bool:
    replicas = [(row["flags"], row["master-link-status"]) for row in rows_of(client, "REPLICAS")]
    sentinels = [row["flags"] for row in rows_of(client, "SENTINELS")]
    return replicas == 2 * [("slave", "ok")] and sentinels == 2 * ["sentinel"]


def sentinel_of(group: Group, member: Member) -> Client:
    return group.endings.enter_context(member.connect_sentinel(WAIT_SECONDS))


def start_real_sentinels(group: Group, real: str) -> Server:
    """Three Sentinels of the program `real` watch the group's master, and never find it down. Returns one of them."""
    text = (f"sentinel monitor {MASTER_NAME} {HOST} {group.master().port} 2\n"
            f"sentinel down-after-milliseconds {MASTER_NAME} {PATIENT_MS}\n")
    names = [f"sentinel-{group.next_name()}{number}" for number in range(3)]
    watchers = [group.add(Server(real, ["--sentinel"], name=name, parent=group.folder,
                                 file=write_file(group, f"{name}.conf", text))) for name in names]
    for watcher in watchers:
        watcher.order("SENTINEL", "DEBUG", "INFO-PERIOD", 300, "PUBLISH-PERIOD", 200)
    return watchers[0]


def compare(ours: Client, theirs: Client, lines: str) -> None:
    """It asks again after a difference, because a real Sentinel reconnects to a server that was slow."""
    def shapes_of(line: str) -> list[Any]:
        return [shape_of(client.call(*line.split())) for client in (ours, theirs)]

    for line in re.split(r"[;\n]", lines.replace(" NAME", f" {MASTER_NAME}")):
        own, real = shapes_of(line)
        if own != real:
            until(f"{line} is like a real Sentinel's. It was\n{own}, against\n{real}",
                  lambda: operator.eq(*shapes_of(line)))


def test_sentinel_replies(group: Group) -> None:
    """the replies have the fields, types and texts of a real Sentinel's, in both protocols"""
    member = group.form(timeout_ms=PATIENT_MS)[0]
    ours = sentinel_of(group, member)
    until("the member knows the others", lambda: knows_all(ours))
    for real in [programs.redis_server(), *filter(None, [shutil.which("valkey-server")])]:
        watchers = len(group.servers)
        theirs = group.connect(start_real_sentinels(group, real))
        until("the real Sentinel knows the others", lambda: knows_all(theirs))
        ours = sentinel_of(group, member)
        for protocol in (2, 3):
            own, other = (client.call("HELLO", protocol) for client in (ours, theirs))
            assert resp.as_text(own).count("sentinel") == 1 and (type(own), len(own)) == (type(other), len(other))
            compare(ours, theirs, COMPARED)
            if not resp.is_error(theirs.call("SENTINEL", "PRIMARIES")):
                compare(ours, theirs, ONLY_VALKEY)
        own, other = (fields_of(client.call("INFO", "sentinel")) for client in (ours, theirs))
        assert own["master0"] == other["master0"] and other.keys() <= own.keys(), (own, other)
        for watcher in group.servers[watchers:]:
            watcher.kill()
    assert fields_of(ours.call("INFO"))["redis_mode"] == "sentinel"
    ours.expect("SENTINEL MONITOR other 127.0.0.1 1 2", "ERR * watches no other server*")
    ours.expect("GET key", "ERR unknown command 'GET'*")


def await_event(subscriber: Client, pattern: str) -> None:
    """Reads messages up to one whose channel and text match the regular expression."""
    while not re.fullmatch(pattern, b" ".join(subscriber.read()[2:]).decode()):
        pass


def named_port(client: Client) -> int:
    """0 if it names no master."""
    address = client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER_NAME)
    return int(address[1]) if address else 0


def port_named_by(member: Member) -> int:
    """0 if it names no master, or closes the connection."""
    with contextlib.suppress(OSError), member.connect_sentinel() as client:
        return named_port(client)
    return 0


@sanitized
def test_sentinel_events(group: Group) -> None:
    """subscribers hear of a dead master and of its successor, and a member without a majority recommends none"""
    group.share_no_settings()
    members = group.form(timeout_ms=PATIENT_MS)
    dead, (member, other) = group.master(), group.replicas()
    subscriber, client = sentinel_of(group, member), sentinel_of(group, member)
    subscriber.call("PSUBSCRIBE", "*")
    assert named_port(client) == dead.port
    dead.kill()
    dead.set_flag("cluster-node-timeout", BRISK_MS)
    for survivor in (member, other):
        survivor.configure("cluster-node-timeout", BRISK_MS)
    await_event(subscriber, rf"\+switch-master {MASTER_NAME} {HOST} {dead.port} {HOST} ({member.port}|{other.port})")
    about_dead = rf"slave {dead.address} {HOST} {dead.port} @ {MASTER_NAME} {HOST} \d+"
    await_event(subscriber, rf"\+slave {about_dead}")
    await_event(subscriber, rf"\+sdown {about_dead}")
    assert port_named_by(member) != dead.port
    other.kill()
    member.await_state("no-majority")
    assert all(b"s_down,master,disconnected" in row for row in client.call("SENTINEL", "MASTERS"))
    client.expect(f"SENTINEL CKQUORUM {MASTER_NAME}", "NOQUORUM * usable Sentinels. *")
    dead.start()
    other.start()
    await_event(subscriber, rf"-sdown sentinel \w{{40}} {HOST} {dead.sentinel_port} @ .*")
    until("it names a master again", lambda: port_named_by(member) in [each.port for each in members])


def test_sentinel_passwords(group: Group) -> None:
    """SENTINEL FAILOVER needs a password if the server has one, and redis-py follows the handover"""
    members = group.form(flags=["--cluster-manual-failover-timeout", PATIENT_MS], password="secret",
                         timeout_ms=PATIENT_MS)
    early = sentinel_of(group, members[0])
    assert named_port(early) == group.master().port
    early.expect(f"SENTINEL FAILOVER {MASTER_NAME}", "NOPERM *FAILOVER to the member's own port*")
    group.share("CONFIG", "SET", "sentinel-requirepass", "other")
    for member in members:
        until(f"{member.name} has the password", lambda: member.ask("CONFIG", "GET", "sentinel-requirepass")[1])
        sentinel_of(group, member).expect("SENTINEL MASTERS", "NOAUTH *")
    early.expect(f"SENTINEL FAILOVER {MASTER_NAME}", "NOAUTH *")
    early.expect("AUTH secret", "WRONGPASS *")
    old = group.master()
    client_program = pathlib.Path(__file__).with_name("programs") / "sentinel_client.py"
    subprocess.run([python_with("redis"), client_program, "secret", "other",
                    *(str(member.sentinel_port) for member in members)], check=True, timeout=WAIT_SECONDS)
    assert group.master() is not old


def test_sentinel_while_busy(group: Group) -> None:
    """the port answers during a script and during a load"""
    group.form(flags=["--threads", 1, "--lua-time-limit", 10], timeout_ms=PATIENT_MS)
    group.order("SET", "key", "value")
    master, replica = group.master(), group.replicas()[0]
    with master.open() as looping:
        looping.send_requests([("EVAL", "while true do end", 0)])
        with master.open() as other:
            until("the script runs", lambda: resp.is_error(other.call("PING"), "BUSY"))
            assert named_port(sentinel_of(group, master)) == master.port
            other.ok("SCRIPT KILL")
    until("the replica has the key", lambda: replica.ask("DBSIZE") == 1)
    replica.stop()
    replica.set_flag("key-load-delay", 2_000_000_000)
    replica.restart()
    until("the member that loads names the master", lambda: port_named_by(replica) == master.port)
    replica.kill()


@sanitized
def test_sentinel_limits(group: Group) -> None:
    """a port in use fails the start; clients and requests are bounded; the port follows bind"""
    member = group.prepare(flags=["--maxclients", 3, "--sentinel-requirepass", "pw"])[0]
    with socket.create_server((HOST, member.sentinel_port)):
        member.start()
        assert member.await_exit() == 1 and "sentinel-port: " in member.log()
    member.start()
    own = group.connect(member)
    stranger = sentinel_of(group, member)
    stranger.expect("PING", "NOAUTH *")
    clients = []
    for _ in range(3):
        clients.append(sentinel_of(group, member))
        clients[-1].ok("AUTH pw")
    assert stranger.is_closed()
    assert sentinel_of(group, member).read() == "ERR max number of clients reached"
    assert len(clients[0].call_all(2000 * [("SENTINEL", "REPLICAS", MASTER_NAME)])[-1]) == 3
    clients[1].socket.sendall(b"*1\r\n$100000\r\n")
    assert resp.is_error(clients[1].read(), "ERR Protocol error") and clients[1].is_closed()
    clients[2].send_requests([("PING",)])
    clients[2].socket.shutdown(socket.SHUT_WR)
    assert clients[2].read() == b"PONG" and clients[2].is_closed()

    def listens_on(host: str) -> bool:
        with contextlib.suppress(ConnectionError), Client(member.sentinel_port, host) as client:
            return client.call("AUTH", "pw") == b"OK"
        return False

    own.ok("CONFIG SET bind 127.0.0.2")
    until("the port has moved", lambda: listens_on("127.0.0.2"))
    assert not listens_on(HOST)
    clients[0].expect("PING", "PONG")


@needs(program("openssl"))
def test_sentinel_with_tls(group: Group) -> None:
    """with tls-replication the port has TLS, and names the master's TLS port"""
    authority = Authority(f"{group.folder}/tls")
    members = group.prepare(flags=authority.server_flags(), timeout_ms=PATIENT_MS)
    tls_ports = {member: group.free_port() for member in members}
    for member in members:
        member.flags += ["--tls-port", str(tls_ports[member]), "--tls-replication", "yes"]
        member.start()
    master = group.await_whole()
    with Client(members[0].sentinel_port, tls=authority.context(authority.client)) as client:
        assert named_port(client) == tls_ports[master]
        assert len(client.call_all(300 * [("SENTINEL", "SENTINELS", MASTER_NAME)])[-1]) == 2
    with contextlib.suppress(OSError, ValueError), members[0].connect_sentinel() as plain:
        assert plain.call("PING") != b"PONG"
