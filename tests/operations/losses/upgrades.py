"""Each deployment passes from --old-binary to this server under load, by the steps of docs/operating/upgrading.md."""
from __future__ import annotations

import contextlib
import itertools
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from tests.harness import HOST, Server, until, within

from .deployments import TAG, Members, Pair, PlainShards, Shards, Single

KEY = TAG + "numbers"
ATTEMPT_SECONDS = 10  # CLUSTER FAILOVER gives up after half of this
SAFE = ["appendonly yes", "keep-settings yes", "maxmemory 75%", "maxmemory-clients 10%"]


@contextlib.contextmanager
def writing(nodes: Single) -> Iterator[Callable[[], None]]:
    """A client writes during the block. The function waits for more of its writes, and checks that none is lost."""
    def add_numbers() -> None:
        for number in itertools.count():
            if stops.wait(0.005):
                return
            assert nodes.ask("SADD", KEY, number) in (0, 1)
            acknowledged.append(number)

    def check_writes() -> None:
        wanted = len(acknowledged) + 20
        until("the client writes", lambda: len(acknowledged) >= wanted or run.done() and run.result())
        lost = set(acknowledged) - set(map(int, nodes.ask("SMEMBERS", KEY)))
        assert not lost, f"{len(lost)} acknowledged writes are lost, the first is {min(lost)}"

    acknowledged: list[int] = []
    stops = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        run = pool.submit(add_numbers)
        try:
            yield check_writes
        finally:
            stops.set()
    run.result()


def is_master(nodes: Single, node: Server) -> bool:
    return nodes.info(node, "replication").get("role") == "master"


def stop_with_save(nodes: Single, node: Server) -> None:
    nodes.send(node, ("SHUTDOWN", "SAVE"))
    node.await_clean_exit()


def stop_by_signal(_: Single, node: Server) -> None:
    node.terminate()


def stop_in_pair(nodes: Single, node: Server) -> None:
    if is_master(nodes, node):
        other = next(other for other in nodes.servers if other is not node)
        until("the master accepts FAILOVER", lambda: node.ask("FAILOVER") == b"OK")
        until("the replica has taken over", lambda: is_master(nodes, other) and node.is_linked())
        node.flags += ["--replicaof", HOST, str(other.port)]
    node.terminate()


def stop_in_plain_cluster(nodes: Single, node: Server) -> None:
    def is_replaced() -> bool:
        successor.ask("CLUSTER", "FAILOVER")
        return within(ATTEMPT_SECONDS, node.is_linked)

    if is_master(nodes, node):
        port = nodes.info(node, "replication")["slave0"].split("port=")[1].split(",")[0]
        successor = next(other for other in nodes.servers if other.port == int(port))
        until("the replica has taken over", is_replaced)
    node.terminate()


class BareMembers(Members):
    """A group with a password, and no other option."""

    def lines(self) -> list[str]:
        return [self.peers_line(), f"requirepass {self.password}"]


class SecretShards(Shards):
    def lines(self) -> list[str]:
        return [*super().lines(), self.secret_line(), "cluster-require-secret yes"]


class Upgrade(NamedTuple):
    title: str
    deployment: type[Single]
    lines: list[str]
    stop: Callable[[Single, Server], None]


UPGRADES = [
    Upgrade("a server with defaults", Single, [], stop_with_save),
    Upgrade("a server with safe options", Single, SAFE, stop_by_signal),
    Upgrade("a pair with defaults", Pair, [], stop_in_pair),
    Upgrade("a pair with safe options", Pair, [*SAFE, "replica-refuses-empty-master yes"], stop_in_pair),
    Upgrade("a group with defaults", BareMembers, [], stop_by_signal),
    Upgrade("a group with safe options", Members, [*SAFE, "cluster-require-secret yes", "pops-wait-for-backups no"],
            stop_by_signal),
    Upgrade("a cluster with defaults", PlainShards, [], stop_in_plain_cluster),
    Upgrade("a cluster with safe options", SecretShards, [*SAFE, "backup-count 1"], stop_by_signal)]


def check_upgrade(nodes: Single, upgrade: Upgrade, old_binary: str) -> None:
    nodes.launch(old_binary, upgrade.lines)
    with writing(nodes) as check_writes:
        check_writes()
        for node in sorted(nodes.servers, key=lambda node: is_master(nodes, node)):
            upgrade.stop(nodes, node)
            node.program = nodes.binary
            node.start()
            nodes.await_whole()
            check_writes()
