"""A member that forwards its master-port must not harm the master's clients, or hide an outage."""
from __future__ import annotations

import contextlib
import pathlib
import select
from collections.abc import Callable

from tests.harness import WAIT_SECONDS, Client, needs, until
from tests.harness.failover_group import BRISK_MS, PATIENT_MS, Group, Member
from tests.harness.marks import long
from tests.harness.namespaces import enter_own_network

from .master_port import answer_to, raw, rest_of
from .operating import Watched

WORKERS = 3
SOURCE = "127.0.0.3"  # the bind-source-addr of the members
CLIENTS = 20
SOURCE_PORTS = pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range")
TIME_WAIT = "06"  # in /proc/net/tcp


def blocked_at(master: Member) -> int:
    return int(master.info("clients")["blocked_clients"])


def start_workers(group: Group, member: Member, queue: str) -> list[Client]:
    """They wait for jobs through the member's master-port."""
    master = group.master()
    wanted = blocked_at(master) + WORKERS
    workers = [group.endings.enter_context(member.connect_master_port(WAIT_SECONDS)) for _ in range(WORKERS)]
    for worker in workers:
        worker.send_requests([["BRPOP", queue, 0]])
    until("the workers are blocked", lambda: blocked_at(master) == wanted)
    return workers


def test_frozen_forwarder(group: Group) -> None:
    """the master closes the blocked clients of a frozen member, so that they swallow no job"""
    group.share_no_settings()
    group.form(timeout_ms=PATIENT_MS)
    master, frozen = group.master(), group.replicas()[0]
    master.configure("cluster-node-timeout", BRISK_MS)  # The others stay patient, and elect nobody.

    def blocks_worker() -> bool:
        """The master also closes its clients if a busy machine costs it its majority for a moment."""
        with contextlib.suppress(ConnectionError):
            worker = group.endings.enter_context(frozen.connect_master_port(WAIT_SECONDS))
            worker.send_requests([["BRPOP", "jobs", 0]])
            until("the worker is blocked or closed", lambda: worker.has_input() or blocked_at(master) > 0)
            return master.state() == "ok" and not worker.has_input()
        return False

    until("a worker is blocked", blocks_worker)
    frozen.pause()
    until("the master has closed the worker", lambda: blocked_at(master) == 0)
    group.ask("RPUSH", "jobs", "job")
    assert group.ask("LINDEX", "jobs", 0) == b"job"
    frozen.kill()


def test_replaced_forwarder(group: Group) -> None:
    """it does so too when it drops a frozen member from the group, and keeps the clients of the other members"""
    group.form(4, timeout_ms=PATIENT_MS)
    master, (frozen, other, _) = group.master(), group.replicas()
    start_workers(group, frozen, "jobs")
    workers = start_workers(group, other, "jobs")
    frozen.pause()
    group.remove_member(frozen)
    until("the master has closed the workers of that member", lambda: blocked_at(master) == WORKERS)
    frozen.kill()
    group.ask("RPUSH", "jobs", *["job"] * WORKERS)
    for worker in workers:
        assert worker.read() == [b"jobs", b"job"]


def ports_in_time_wait(master: Member) -> int:
    """Counts the sockets that have led to the master's master-port."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text(encoding="ascii").splitlines()[1:]]
    return sum(row[2].endswith(f":{master.master_port:04X}") and row[3] == TIME_WAIT for row in rows)


def test_source_ports(group: Group) -> None:
    """a connection that has ended keeps no source port of the forwarder, and a half-closed one gets all its replies"""
    group.form(timeout_ms=PATIENT_MS)
    master, forwarder = group.master(), group.replicas()[0]
    spent = ports_in_time_wait(master)  # by earlier servers with this port
    value = b"x" * 300_000
    group.order("SET", "large", value)
    for _ in range(CLIENTS):
        with forwarder.connect_master_port(WAIT_SECONDS) as client:
            client.expect("PING", "PONG")
        raw(forwarder.master_port, b"INCR unread\r\n").close()
        assert answer_to(forwarder.master_port, b"QUIT\r\n") == b"+OK\r\n"
        assert answer_to(forwarder.master_port, b"GET large\r\n") == b"$%d\r\n%s\r\n" % (len(value), value)
    # The forwarder's probe remains. On a busy machine, a few clients may get an ordinary close too.
    assert ports_in_time_wait(master) - spent < CLIENTS


def test_shared_source_ports(group: Group) -> None:
    """with bind-source-addr, forwarded clients leave the source ports to the links between the members"""
    try:
        enter_own_network()
        SOURCE_PORTS.write_text(SOURCE_PORTS.read_text(encoding="ascii"), encoding="ascii")
    except OSError as error:
        raise needs.Missing(f"it needs a network namespace with its own settings: {error}") from None
    group.form(flags=["--bind-source-addr", SOURCE], timeout_ms=PATIENT_MS)
    forwarder = group.replicas()[0]
    operator = group.endings.enter_context(forwarder.connect(WAIT_SECONDS))
    clients = [group.endings.enter_context(Client(forwarder.master_port, timeout=WAIT_SECONDS))]
    clients[0].expect("PING", "PONG")
    SOURCE_PORTS.write_text(f"61000 {61000 + CLIENTS - 1}", encoding="ascii")
    for _ in range(CLIENTS):
        clients.append(group.endings.enter_context(Client(forwarder.master_port, timeout=WAIT_SECONDS)))
        clients[-1].expect("PING", "PONG")

    assert operator.call("CLIENT", "KILL", "TYPE", "master") == 1
    clients[0].send_requests([["SET", "key", "value"]])
    until("the replica follows its master again", lambda: operator.call("GET", "key") == b"value")


def await_red(watched: Watched, member: Member, words: str, provoke: Callable[[], object]) -> None:
    """The console soon forgets, so `provoke` runs before each look."""
    def is_red() -> bool:
        provoke()
        verdict = watched.console(member, "now")["verdict"]
        return verdict["level"] == "bad" and words in verdict["finding"]

    until(f"the console of {member.name} is red, and says: {words}", is_red)


def test_waits_are_shown(group: Group) -> None:
    """the console is red while clients wait at master-port or are refused there, and recovers"""
    watched = Watched(group, PATIENT_MS)
    first, *others = watched.members
    watched.start(first)
    waiting = [raw(first.master_port, b"PING\r\n")]

    def keep_waiting() -> None:
        if select.select(waiting, [], [], 0)[0]:  # Its ten seconds are over.
            waiting.pop().close()
            waiting.append(raw(first.master_port, b"PING\r\n"))

    await_red(watched, first, "waiting for a failover", keep_waiting)
    waiting.pop().close()
    with first.connect(WAIT_SECONDS) as operator:
        operator.ok("CONFIG SET maxclients 1")
        await_red(watched, first, "Connections are refused", lambda: answer_to(first.master_port, b"PING\r\n"))
        operator.ok("CONFIG SET maxclients 100")
    watched.start(*others)
    group.await_whole()
    until("the console is not red", lambda: watched.console(first, "now")["verdict"]["level"] != "bad")


@long
def test_masterdown_is_counted(group: Group) -> None:
    """a client that has waited in vain counts as an error, and not as a rejected connection"""
    first = group.prepare()[0]
    first.start()
    first.await_state("forming")
    with first.connect(WAIT_SECONDS) as operator:
        operator.ok("CONFIG RESETSTAT")
        with raw(first.master_port, b"GET key\r\n") as client:
            assert rest_of(client).startswith(b"-MASTERDOWN")
        until("the error is counted", lambda: "errorstat_MASTERDOWN:count=1\r" in operator.text("INFO errorstats"))
        assert "rejected_connections:0\r" in operator.text("INFO stats")
