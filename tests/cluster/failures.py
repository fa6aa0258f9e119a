"""Scenarios in which nodes are killed, paused and started again."""
from __future__ import annotations

import contextlib
import os
import shutil
import time

from tests.harness import resp, until
from tests.harness.cluster import QUICK_FAILOVER, Cluster, router_of
from tests.harness.libraries import FOLDER, install
from tests.harness.marks import long
from tests.harness.needs import python_with
from tests.harness.slots import THIRDS, tag_of

from . import changes, traffic

HERE = os.path.dirname(os.path.abspath(__file__))
LEARNING_SECONDS = 1.0  # after a failover a client may need this long to ask for the new master
WAITING_WRITES = 200


@long
def restart(cluster: Cluster) -> None:
    """all nodes stop or are killed, and come back from nodes.conf with their ids, roles, slots and keys"""
    cluster.flags += ["--appendonly", "yes", "--appendfsync", "always"]
    nodes = cluster.form(replicas=1)
    stock = traffic.Stock(cluster)
    changes.reshard(cluster, nodes[0], nodes[1], 3)
    before = nodes[0].table()
    for orderly in (True, False):
        for node in reversed(nodes):
            (node.stop if orderly else node.kill)()
        for node in nodes:
            cluster.revive(node)
            assert node.text("CLUSTER", "MYID") == node.id, f"{node.name} has another id"
        cluster.settle()
        assert nodes[0].table() == before, f"before the restart the nodes were {before}"
        stock.check()


def pause(cluster: Cluster) -> str:
    """a master is paused until its replica has taken over; no write that waited in its socket gets OK"""
    cluster.flags += QUICK_FAILOVER
    master, _, _, replica = cluster.form(replicas=1)
    key = tag_of(0) + "paused"
    until("the master takes a write", lambda: master.ask("SET", key, "before") == b"OK")
    master.await_replica(0)
    taken = 0
    with master.connect() as client:
        with cluster.paused(master):
            client.send_requests([("SET", key, n) for n in range(WAITING_WRITES)])
            until("the replica has taken over", replica.is_master)
            cluster.settle()
        with contextlib.suppress(ConnectionError):  # to cut the client is a right answer, too
            for _ in range(WAITING_WRITES):
                taken += not isinstance(client.read(), resp.Error)
    assert taken == 0 or not master.is_cobnut, f"the old master answered OK to {taken} writes"
    cluster.settle()
    assert master.entry().master == replica.id, "the old master does not follow the new one"
    until("the new master serves the old value", lambda: replica.ask("GET", key) == b"before")
    return f"{taken} of {WAITING_WRITES} writes got OK"


@long
def failover(cluster: Cluster) -> str:
    """load through a kill -9 of a master, its return, a manual failover and a reshard"""
    cluster.flags += QUICK_FAILOVER
    cluster.form(replicas=3)
    return disturb(cluster, [router_of(cluster)])


@long
def libraries(cluster: Cluster) -> str:
    """ioredis, node-redis and redis-py keep working through a master's kill and return, a failover and a reshard"""
    cluster.flags += QUICK_FAILOVER
    nodes = cluster.form(replicas=3)
    for master, third in zip(nodes, THIRDS):
        master.await_replica(third[0])
    script = os.path.join(FOLDER, "node_client.mjs")
    programs = {"ioredis": ["node", script, "ioredis"], "node-redis": ["node", script, "redis"],
                "redis-py": [python_with("redis"), os.path.join(HERE, "python_client.py")]}
    ports = [node.port for node in nodes]
    return disturb(cluster, [cluster.endings.enter_context(contextlib.closing(traffic.Library(name, words, ports)))
                             for name, words in programs.items()])


def install_libraries() -> None:
    install()
    shutil.copy(os.path.join(HERE, "node_client.mjs"), FOLDER)


def disturb(cluster: Cluster, callers: list[traffic.Router | traffic.Library]) -> str:
    """One master of each program dies. Errors may come only until its replica serves."""
    stock = traffic.Stock(cluster)
    outages = []
    with traffic.running(*callers) as loads:
        for master, replica, slots in zip(cluster.nodes[:len(cluster.programs)], cluster.nodes[3:], THIRDS):
            copied = time.monotonic()
            master.await_replica(slots[0])
            killed = time.monotonic()
            cluster.kill(master)
            dead = time.monotonic()
            until(f"{replica.name} has taken over", replica.is_master)
            cluster.settle()
            outages.append(traffic.Outage(slots, copied, killed, dead, time.monotonic() + LEARNING_SECONDS))
            time.sleep(LEARNING_SECONDS)
            for load in loads:
                load.await_round()
            cluster.revive(master)
            cluster.settle()
            assert master.entry().master == replica.id, "the old master does not follow the new one"
            cluster.fail_over(master)
        changes.reshard(cluster, cluster.nodes[1], cluster.nodes[0], 10)
        changes.reshard(cluster, cluster.nodes[0], cluster.nodes[1], 10)
    stock.check()
    return "; ".join(load.check(outages) for load in loads)
