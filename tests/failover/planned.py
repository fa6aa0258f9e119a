"""How members close their clients. In a planned change, no outcome is in doubt."""
from __future__ import annotations

import contextlib
import functools
import os
import socket
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from tests.harness import HOST, WAIT_SECONDS, Client, resp, until
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import long, sanitized

PIPELINE = 20
INCR_SCRIPT = "return redis.call('INCR', KEYS[1])"
LONG_WAITS = ["--cluster-manual-failover-timeout", PATIENT_MS, "--shutdown-timeout", PATIENT_MS // 1000]

Load = Callable[[Group], contextlib.AbstractContextManager[None]]


def hand_over(group: Group) -> None:
    old = group.await_whole()
    group.order_failover(old)
    until("another member is the master", lambda: group.master() is not old)


class Counter:
    """Sends pipelines of one INCR to a master-port, and counts the replies. It reconnects, and repeats nothing."""

    def __init__(self, member: Member, key: str, by_script: bool) -> None:
        self.port, self.key = member.master_port, key
        self.request = resp.encode(["EVAL", INCR_SCRIPT, 1, key] if by_script else ["INCR", key])
        self.replies = 0
        self.stops = threading.Event()

    def run(self) -> None:
        while not self.stops.is_set():
            try:
                client = Client(self.port, timeout=WAIT_SECONDS)
            except ConnectionError:
                self.stops.wait(0.02)
                continue
            with client:
                self.use(client)

    def use(self, client: Client) -> None:
        """A second pipeline is always on its way, so the server has unread input when it closes."""
        owed = 0
        while owed > 0 or not self.stops.is_set():
            if owed <= PIPELINE and not self.stops.is_set():
                with contextlib.suppress(ConnectionError):
                    client.socket.sendall(self.request * PIPELINE)
                owed += PIPELINE
            line = b""
            with contextlib.suppress(ConnectionError):
                line = client.file.readline()
            if not line or line.startswith(b"-MASTERDOWN"):
                return
            assert line == b":%d\r\n" % (self.replies + 1), f"{self.key}: {line!r} after {self.replies} replies"
            self.replies += 1
            owed -= 1


@contextlib.contextmanager
def counting(group: Group, prefix: str = "", through: Sequence[Member] = ()) -> Iterator[None]:
    """During the block, two clients write through each member. Afterwards each has a reply for every increment."""
    counters = [Counter(member, prefix + os.urandom(8).hex(), by_script) for member in through or group.members
                for by_script in (False, True)]
    with ThreadPoolExecutor(len(counters)) as pool:
        runs = [pool.submit(counter.run) for counter in counters]
        try:
            until("all clients have replies",
                  lambda: all(counter.replies or run.done() for counter, run in zip(counters, runs)))
            yield
        finally:
            for counter in counters:
                counter.stops.set()
    for run in runs:
        run.result()
    values = group.ask("MGET", *(counter.key for counter in counters))
    for counter, value in zip(counters, values):
        assert int(value) == counter.replies, f"port {counter.port}: {counter.replies} replies, but the count {value}"


def collect_replies(port: int, request: list, stops: threading.Event) -> list:
    """Repeats one request, and returns the replies that are no errors. It reconnects."""
    replies = []
    while not stops.is_set():
        try:
            with Client(port, timeout=WAIT_SECONDS) as client:
                while not stops.is_set():
                    if not resp.is_error(reply := client.call(*request)):
                        replies.append(reply)
        except ConnectionError:
            stops.wait(0.02)
    return replies


@contextlib.contextmanager
def queueing(group: Group) -> Iterator[None]:
    """During the block, workers wait for jobs through each member. Afterwards each job is taken or still queued."""
    queue, stops = os.urandom(8).hex(), threading.Event()
    ports = [member.master_port for member in group.members]
    with ThreadPoolExecutor(3 * len(ports)) as pool:
        pushes = [pool.submit(collect_replies, port, ["LPUSH", queue, "job"], stops) for port in ports]
        pops = [pool.submit(collect_replies, port, ["BRPOP", queue, 0.2], stops) for port in ports * 2]
        try:
            until("a worker waits", lambda: group.master().info("clients")["blocked_clients"] != "0")
            yield
        finally:
            stops.set()
    taken = sum(reply == [queue.encode(), b"job"] for run in pops for reply in run.result())
    assert taken + group.ask("LLEN", queue) == sum(len(run.result()) for run in pushes)


def change_under_load(group: Group, rounds: int, load: Load = counting) -> None:
    group.form(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    for _ in range(rounds):
        with load(group):
            hand_over(group)
        for member in group.replicas()[0], group.master():
            with load(group):
                member.terminate()
            member.start()
            group.await_whole()


@sanitized
def test_exact_counts(group: Group) -> None:
    """through FAILOVER and the stops of a replica and the master, exactly those writes take effect that get a reply"""
    change_under_load(group, rounds=1)


@long
def test_exact_counts_long(group: Group) -> None:
    """the same, twenty times"""
    change_under_load(group, rounds=20)


@long
def test_exact_counts_at_former_master(group: Group) -> None:
    """the counts are exact if a forwarder stops while scripts wait at a master that has lost a lease before"""
    group.form(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    for _ in range(60):
        hand_over(group)
        forwarder = group.replicas()[0]
        with counting(group, through=[forwarder] * 4):
            forwarder.terminate()
        forwarder.start()
        group.await_whole()


def test_exact_counts_one_tag(group: Group) -> None:
    """the counts are exact also if each member has 64 threads, and all keys have one hash tag"""
    group.flags += ["--threads", 64]
    change_under_load(group, rounds=1, load=functools.partial(counting, prefix="{tag}"))


@long
def test_blocked_pops(group: Group) -> None:
    """through ten rounds of planned changes, each job that a blocked worker takes reaches that worker"""
    change_under_load(group, rounds=10, load=queueing)


def test_old_master_closes(group: Group) -> None:
    """the old master closes idle, blocked and subscribed clients without an error, and a replica keeps its own"""
    group.front_ports = ["master-port"]  # With a sentinel-port, the replicas close their clients too.
    group.form(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    old, replicas = group.master(), group.replicas()
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(replica.connect(WAIT_SECONDS)) for replica in replicas]
        clients = []
        for port in old.port, old.master_port, replicas[0].master_port:
            idle, blocked, subscriber = (stack.enter_context(old.open(port, WAIT_SECONDS)) for _ in range(3))
            idle.expect("PING", "PONG")
            blocked.send_requests([["BLPOP", "jobs", 0]])
            subscriber.call("SUBSCRIBE", "news")
            clients += [idle, blocked, subscriber]
        until("three clients are blocked", lambda: old.info("clients")["blocked_clients"] == "3")

        clients.append(operator := stack.enter_context(old.connect(WAIT_SECONDS)))
        until("the master accepts FAILOVER", lambda: operator.call("FAILOVER") == b"OK")
        assert all(client.is_closed() for client in clients)
        group.await_whole()
        until("the old master is a replica", old.is_linked)
        assert all(reader.in_step() for reader in readers)


def test_stop_with_reader(group: Group) -> None:
    """a replica that stops ends a reader between two replies, although the reader is slow and keeps sending"""
    group.form(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    value = os.urandom(100_000)
    group.order("SET", "key", value)
    replica = group.replicas()[0]
    until("the replica has the key", lambda: replica.ask("EXISTS", "key") == 1)
    with replica.connect(WAIT_SECONDS) as reader, replica.connect(WAIT_SECONDS) as idle:
        reader.send_requests([["GET", "key"]] * 1000)
        assert reader.read() == value
        replica.process.terminate()
        assert idle.is_closed()
        reader.send_requests([["GET", "key"]] * 100)
        rest = reader.file.read()
    reply = b"$%d\r\n%s\r\n" % (len(value), value)
    assert rest and rest == reply * (len(rest) // len(reply))
    replica.await_clean_exit()


def test_unplanned_closing(group: Group) -> None:
    """connections to a frozen master end when it is replaced, and a member without a majority closes its clients"""
    group.form()
    with contextlib.ExitStack() as stack:
        def connect_to_master() -> bool:
            """Tells whether the master has stayed the same meanwhile."""
            members[:] = [group.await_whole(), *group.replicas()]
            with contextlib.suppress(ConnectionError):
                clients[:] = [stack.enter_context(members[0].open(port, WAIT_SECONDS))
                              for port in (members[0].port, members[1].master_port)]
                return all(f"tcp_port:{members[0].port}\r" in client.text("INFO server") for client in clients)
            return False

        members: list[Member] = []
        clients: list[Client] = []
        until("both clients are at the master", connect_to_master)
        old, survivor, _ = members
        old.pause()
        assert clients[1].is_closed()
        group.master()
        old.resume()
        assert clients[0].is_closed()

        def connect_with_majority() -> bool:
            with contextlib.suppress(ConnectionError):
                clients[:] = [stack.enter_context(survivor.open(timeout=WAIT_SECONDS))]
                return "failover_state:ok" in clients[0].text("INFO failover")
            return False

        until("a client is at a member that has a majority", connect_with_majority)
        for member in group.members:
            if member is not survivor:
                member.kill()
        assert clients[0].is_closed()
        survivor.await_state("no-majority")


def test_former_role_closes(group: Group) -> None:
    """a server that shows the role master closes its clients when it becomes a replica, also if it never served"""
    members = group.prepare(timeout_ms=PATIENT_MS)
    with contextlib.ExitStack() as stack:
        clients = {}
        for member in members[:2]:
            member.start()
            clients[member] = stack.enter_context(member.connect(WAIT_SECONDS))
        members[2].start()
        master = group.await_whole()
        assert all(client.is_closed() for member, client in clients.items() if member is not master)


def test_aborted_stop(group: Group) -> None:
    """a replica's master-port refuses new clients during a stop, and takes them again if the stop is aborted"""
    group.share_no_settings()
    group.form(timeout_ms=PATIENT_MS)
    replica = group.replicas()[0]

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((HOST, replica.master_port)) == 0

    with replica.connect(WAIT_SECONDS) as script, replica.connect(WAIT_SECONDS) as operator:
        operator.ok("CONFIG SET busy-reply-threshold 10")
        # A stop waits for a transaction, but would end a script that is alone.
        script.send_requests([["MULTI"], ["EVAL_RO", "while true do redis.call('GET', 'key') end", 0], ["EXEC"]])
        until("the replica is busy", lambda: resp.is_error(operator.call("PING"), "BUSY"))
        replica.process.terminate()
        until("master-port refuses clients", lambda: not listens())
        until("the stop is aborted", lambda: operator.call("SHUTDOWN", "ABORT") == b"OK")
        until("master-port listens again", listens)
        with replica.connect_master_port(WAIT_SECONDS) as client:
            client.ok("SET key value")
        operator.ok("SCRIPT KILL")
