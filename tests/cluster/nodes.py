"""The nodes of a cluster on 127.0.0.1: starting and joining them, and what they tell of each other."""
import binascii
import contextlib
import functools
import itertools
import os
import random
import re
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import peers
import resp

SLOTS = 16384
THIRDS = [range(0, 5461), range(5461, 10923), range(10923, SLOTS)]  # as `redis-cli --cluster create` gives them out
BUS_PORT_ABOVE = 10000
PORTS = range(10000, 22000)  # so that the bus ports lie below the kernel's ephemeral ones, too
WAIT_SECONDS = 90.0  # for anything that has to come
NODE_TIMEOUT_MS = 10000  # no node fails only because the machine is busy
SANITIZER_REPORT = re.compile(r"Sanitizer|runtime error:")


def slot_of(key: str) -> int:
    tag = re.search(r"{(.+?)}", key)
    return binascii.crc_hqx((tag[1] if tag else key).encode(), 0) % SLOTS


@functools.cache
def tag_of(slot: int) -> str:
    """Keys that begin with this tag lie in the slot."""
    return "{%d}" % next(n for n in itertools.count() if binascii.crc_hqx(b"%d" % n, 0) % SLOTS == slot)


def until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + WAIT_SECONDS
    while not holds():
        assert time.monotonic() < end, f"waited in vain until {what}"
        time.sleep(0.05)  # between two looks


def check_log(path: str) -> None:
    with open(path, encoding="utf-8", errors="replace") as file:
        text = file.read()
    if found := SANITIZER_REPORT.search(text):
        raise AssertionError(f"{path}: {text[max(0, found.start() - 200):][:10000]}")


@contextlib.contextmanager
def reserved_ports(count: int) -> Iterator[int]:
    """The first of `count` ports in a row. They and their bus ports stay bound here, so no other test takes them while
    a node is dead. Servers can listen there all the same, because they set SO_REUSEADDR."""
    for first in random.SystemRandom().sample(PORTS, 100):
        with contextlib.ExitStack() as holders:
            try:
                for port, above in itertools.product(range(first, first + count), (0, BUS_PORT_ABOVE)):
                    holder = holders.enter_context(socket.socket())
                    holder.bind(("127.0.0.1", port + above))
                    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            except OSError:
                continue  # in use
            yield first
            return
    raise AssertionError("no ports are free")


class Entry(NamedTuple):
    """What all nodes must agree on in a line of CLUSTER NODES."""

    flags: frozenset[str]
    master: str
    slots: list[str]  # `0-5460`, `7`

    def slot_count(self) -> int:
        ends = [part.split("-") for part in self.slots]
        return sum(int(pair[-1]) - int(pair[0]) + 1 for pair in ends)


class Node(peers.Server):
    @functools.cached_property
    def id(self) -> str:
        return self.text("CLUSTER", "MYID")

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    def text(self, *words: object) -> str:
        reply = self.ask(*words)
        assert isinstance(reply, bytes), f"{words} at {self.name}: {reply!r}"
        return reply.decode()

    def order(self, *words: object) -> None:
        reply = self.ask(*words)
        assert reply == b"OK", f"{words} at {self.name}: {reply!r}"

    def table(self) -> dict[str, Entry]:
        lines = [line.split() for line in self.text("CLUSTER", "NODES").splitlines()]
        return {words[0]: Entry(frozenset(words[2].split(",")) - {"myself"}, words[3],
                                [part for part in words[8:] if not part.startswith("[")]) for words in lines}

    def entry(self) -> Entry:
        return self.table()[self.id]

    def is_master(self) -> bool:
        return "master" in self.entry().flags

    def is_ready(self) -> bool:
        return ("cluster_state:ok" in self.text("CLUSTER", "INFO") and
                self.info("replication").get("master_link_status", "up") == "up")

    def await_replica(self, slot: int) -> None:
        """Returns when a replica has all that this master has answered so far. The slot is one of the master's."""
        with contextlib.closing(self.connect()) as client:
            key = tag_of(slot) + "mark"
            until(f"the replica of {self.name} has all",
                  lambda: client.call_all([("SET", key, 1), ("DEL", key), ("WAIT", 1, 1000)]) == [b"OK", 1, 1])


class Cluster:
    """Its nodes run the programs in turn."""

    node_type = Node

    def __init__(self, programs: Sequence[str], folder: str) -> None:
        self.programs = programs
        self.folder = folder
        self.nodes: list[Node] = []
        self.absent: set[Node] = set()  # killed, paused or removed on purpose
        self.flags = ["--cluster-enabled", "yes", "--cluster-node-timeout", str(NODE_TIMEOUT_MS), "--save", "",
                      "--repl-diskless-sync-delay", "0", "--shutdown-timeout", "0"]
        self.endings = contextlib.ExitStack()

    def flags_of(self, name: str, program: str, port: int) -> list[str]:
        return self.flags + (["--threads", "2"] if peers.is_cobnut(program) else [])

    def start_node(self, program: str = "", port: int = 0) -> Node:
        """It knows no other node yet."""
        number = len(self.nodes)
        program = program or self.programs[number % len(self.programs)]
        name, port = chr(ord("a") + number), port or self.endings.enter_context(reserved_ports(1))
        node = self.node_type(name, program, self.folder, self.flags_of(name, program, port), port)
        self.endings.callback(node.kill)
        self.nodes.append(node)
        assert len(node.id) == 40
        return node

    def form(self, replicas: int = 0) -> list[Node]:
        """Starts three masters with a third of the slots each, then a replica for each of the first `replicas`."""
        return self.form_groups(THIRDS, range(replicas))

    def form_groups(self, ranges: Sequence[range], followed: Sequence[int]) -> list[Node]:
        """Starts a master for each range of slots, then a replica for each number of a master in `followed`."""
        nodes = [self.start_node() for _ in range(len(ranges) + len(followed))]
        for node, slots in zip(nodes, ranges):
            node.order("CLUSTER", "ADDSLOTSRANGE", slots[0], slots[-1])
        for epoch, node in enumerate(nodes, 1):
            node.order("CLUSTER", "SET-CONFIG-EPOCH", epoch)
        for node, other in itertools.combinations(nodes, 2):
            node.order("CLUSTER", "MEET", "127.0.0.1", other.port)
        for master, replica in zip((nodes[number] for number in followed), nodes[len(ranges):]):
            until(f"{replica.name} knows {master.name}", lambda: master.id in replica.table())
            replica.order("CLUSTER", "REPLICATE", master.id)
        self.settle()
        return nodes

    def present(self) -> list[Node]:
        return [node for node in self.nodes if node not in self.absent]

    def settle(self) -> None:
        """Waits until the nodes that are present agree about each other and serve, and the replicas have synced."""
        def agree() -> bool:
            tables = [node.table() for node in self.present()]
            own = {node.id: table[node.id] for node, table in zip(self.present(), tables)}
            return (all(table.get(name) == entry for table in tables for name, entry in own.items()) and
                    not any("handshake" in entry.flags for table in tables for entry in table.values()) and
                    sum(entry.slot_count() for entry in own.values()) == SLOTS and
                    all(map(Node.is_ready, self.present())))

        until("all nodes agree and serve", agree)

    def cli(self, *words: object) -> None:
        """Runs `redis-cli --cluster`, which has to succeed."""
        run = subprocess.run(["redis-cli", "--cluster", *map(str, words), "--cluster-yes"], input="yes\n" * 3,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                             timeout=3 * WAIT_SECONDS, check=False)
        assert run.returncode == 0, f"{' '.join(run.args)}: status {run.returncode}\n{run.stdout[-2000:]}"

    def remove(self, node: Node) -> None:
        self.absent.add(node)
        self.cli("del-node", self.present()[0].address, node.id)
        node.stop()
        for other in self.present():
            assert node.id not in other.table(), f"{other.name} still knows {node.name}"

    def kill(self, node: Node) -> None:
        self.absent.add(node)
        node.kill()

    def revive(self, node: Node) -> None:
        node.start()
        self.absent.discard(node)

    @contextlib.contextmanager
    def paused(self, node: Node) -> Iterator[None]:
        self.absent.add(node)
        node.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
        yield
        node.process.send_signal(signal.SIGCONT)
        self.absent.discard(node)

    def fail_over(self, replica: Node) -> None:
        replica.order("CLUSTER", "FAILOVER")
        until(f"{replica.name} has taken over", replica.is_master)
        self.settle()

    def stop(self) -> None:
        """Ends the nodes in good order, so that a sanitizer looks for leaks, and reads what it has reported."""
        for node in self.present():
            node.stop()
        for node in self.nodes:
            check_log(f"{node.folder}.log")

    def describe(self) -> str:
        """What each node knows and has logged last, for the report of a failure."""
        parts = []
        for node in self.nodes:
            parts.append(f"--- {node.name}: {peers.version(node.program)}, {node.address}, "
                         f"exit status {node.process.poll()}")
            with contextlib.suppress(OSError), contextlib.closing(resp.Client(node.port, timeout=1)) as client:
                table = client.call("CLUSTER", "NODES")
                parts.append(table.decode().strip() if isinstance(table, bytes) else table)
            with open(f"{node.folder}.log", encoding="utf-8", errors="replace") as file:
                text = file.read()
            parts += text.splitlines()[-150 if SANITIZER_REPORT.search(text) else -8:]
        return "\n".join(parts)
