"""Scenarios in which nodes with `cluster-seeds` join, balance, leave and stop by themselves."""
import collections
import time

from tests.harness import until
from tests.harness.cluster import QUICK_FAILOVER, Cluster, Node, router_of
from tests.harness.marks import long
from tests.harness.slots import SLOTS

from . import traffic
from .failures import LEARNING_SECONDS

SEEDS = 3


def seed_flags(first_port: int) -> list[str]:
    """A name, an address, and an address with its bus port."""
    return ["--cluster-seeds",
            f"localhost:{first_port} 127.0.0.1:{first_port + 1},127.0.0.1:{first_port + 2}@{first_port + 10002}"]


def start_seeds(cluster: Cluster) -> list[Node]:
    first = cluster.free_port(SEEDS)
    cluster.flags += [*seed_flags(first), *([] if "--backup-count" in cluster.flags else ["--backup-count", "0"])]
    return [cluster.start_node(port=first + number) for number in range(SEEDS)]


def await_rest(cluster: Cluster, sizes: list[int]) -> None:
    """Waits until the groups have these sizes, in ascending order, and their masters equal shares of the slots."""
    def rests() -> bool:
        entries = {node.id: node.entry() for node in cluster.present()}
        groups = collections.Counter(name if entry.master == "-" else entry.master for name, entry in entries.items())
        shares = [entry.slot_count() for entry in entries.values() if entry.master == "-"]
        mean = SLOTS // len(sizes)
        return sorted(groups.values()) == sizes and all(abs(share - mean) <= mean / 50 for share in shares)

    until(f"groups of {sizes} nodes have equal shares", rests)
    cluster.settle()


def learning(since: float, load: traffic.Load) -> traffic.Outage:
    """A node has ended. The client may get errors until it has learnt that, but no write may be lost."""
    load.await_round()
    return traffic.Outage(range(0), since, since, since, time.monotonic())


def leave(cluster: Cluster, node: Node, load: traffic.Load) -> traffic.Outage:
    """The client may get errors only when the node has no slots any more."""
    served = time.monotonic()
    node.order("CLUSTER", "LEAVE")

    def is_alone() -> bool:
        nonlocal served
        asked, table = time.monotonic(), node.table()
        if node.id in table and table[node.id].slots:
            served = asked
        return len(table) == 1

    until(f"{node.name} has left", is_alone)
    cluster.absent.add(node)
    node.stop()
    until(f"all have forgotten {node.name}", lambda: all(node.id not in other.table() for other in cluster.present()))
    return learning(served, load)


def stop(cluster: Cluster, master: Node, load: traffic.Load) -> traffic.Outage:
    began = time.monotonic()
    heirs = [node for node in cluster.present() if node.entry().master == master.id]
    cluster.absent.add(master)
    master.stop()
    assert any(map(Node.is_master, heirs)), f"{master.name} has stopped without a handover"
    return learning(began, load)


def implied_backups(cluster: Cluster) -> None:
    """with cluster-seeds alone, the second node becomes a synchronous replica, and stays one without the seeds"""
    port = cluster.free_port()
    cluster.flags += ["--cluster-seeds", f"127.0.0.1:{port}"]
    master = cluster.start_node(port=port)
    master.order("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    backup = cluster.start_node()
    until("the master has a backup", lambda: backup.id in master.info("cluster").get("cluster_roster", ""))
    master.order("CONFIG", "SET", "cluster-seeds", "")
    assert master.ask("CONFIG", "GET", "backup-count")[1] == b"1"


def balance(cluster: Cluster) -> str:
    """create with cluster-seeds; under load two masters join and one leaves; then all addresses change"""
    cluster.flags += ["--appendonly", "yes"]
    seeds = start_seeds(cluster)
    cluster.cli("create", *(node.address for node in seeds))
    cluster.settle()
    stock = traffic.Stock(cluster)
    with traffic.running(router_of(cluster)) as (load,):
        new = [cluster.start_node() for _ in range(2)]
        await_rest(cluster, [1] * 5)
        stock.check()
        outage = leave(cluster, new[0], load)
        await_rest(cluster, [1] * 4)

    before = seeds[0].table()
    for node in cluster.present():
        node.stop()
    first = cluster.free_port(len(before))
    for port, node in enumerate(cluster.present(), first):
        node.port = port
        node.flags += seed_flags(first)
        node.start()
    cluster.settle()
    assert seeds[0].table() == before, f"before the restart the nodes were {before}"
    stock.check()
    return load.check([outage])


@long
def groups(cluster: Cluster) -> str:
    """nodes pick their roles; under load a master stops, one is killed while two nodes join, and two leave"""
    cluster.flags += [*QUICK_FAILOVER, "--backup-count", "1"]
    nodes = start_seeds(cluster) + [cluster.start_node() for _ in range(3)]
    nodes[0].order("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1)
    await_rest(cluster, [2, 2, 2])
    stock = traffic.Stock(cluster)
    with traffic.running(router_of(cluster)) as (load,):
        outages = [stop(cluster, nodes[0], load)]
        cluster.revive(nodes[0])
        await_rest(cluster, [2, 2, 2])

        new = [cluster.start_node() for _ in range(2)]
        victim = next(filter(Node.is_master, nodes))
        copied = time.monotonic()
        victim.await_replica(int(victim.entry().slots[-1].split("-")[-1]))
        until("the new nodes have met the others", lambda: all(len(node.table()) > len(nodes) for node in new))
        killed = time.monotonic()
        cluster.kill(victim)
        dead = time.monotonic()
        cluster.settle()
        time.sleep(LEARNING_SECONDS)
        outages.append(traffic.Outage(range(SLOTS), copied, killed, dead, time.monotonic()))
        cluster.revive(victim)
        until("the old master is a replica", lambda: not victim.is_master())
        for node in new:
            outages.append(leave(cluster, node, load))
        await_rest(cluster, [2, 2, 2])
    stock.check()
    return load.check(outages)
