"""A whole cluster is restored from its archive onto new servers."""
import itertools
import os
import time

from tests.harness import HOST, archive, until
from tests.harness.cluster import Cluster, Node, router_of
from tests.harness.marks import long
from tests.harness.migrations import moves
from tests.harness.migrations.gate import Gate
from tests.harness.slots import THIRDS, tag_of

KEYS = [f"{tag_of(slot)}{number}" for slot in (*moves.SLOTS, *(third[-1] for third in THIRDS)) for number in range(2)]


def url_of(cluster: Cluster) -> str:
    return os.path.join(cluster.folder, "archive")


def form_archived(cluster: Cluster, replicas: int = 0) -> list[Node]:
    """Returns the masters. No node fails and no migration gives up only because the machine is busy."""
    cluster.flags += ["--appendonly", "yes", "--archive-url", url_of(cluster), "--archive-interval", "100ms",
                      "--cluster-manual-failover-timeout", "600000", "--cluster-node-timeout", "60000"]
    masters = cluster.form(replicas)[:len(THIRDS)]
    router = router_of(cluster)
    for key in KEYS:
        until(f"{key} is set", lambda: router.call("SET", key, key) == b"OK")
    return masters


def archived_moment(masters: list[Node]) -> str:
    """A time that each shard can restore. It is after all earlier writes, and before all later ones."""
    for master in masters:
        archive.await_archived(master)
    time_ms = time.time_ns() // 1_000_000 + 1
    until("the clock has advanced", lambda: time.time_ns() // 1_000_000 > time_ms)
    return archive.time_text(time_ms)


def restore_all(cluster: Cluster, *flags: str) -> list[Node]:
    """Kills all nodes, and starts a new master for each shard. They have not met yet."""
    for node in cluster.present():
        cluster.kill(node)
    for shard in range(len(THIRDS)):
        name, port = cluster.next_name(), cluster.free_port()
        node = Node(cluster.binary, cluster.flags_of(name, cluster.binary, port), name=name, parent=cluster.folder,
                    port=port)
        archive.restore(cluster.binary, url_of(cluster), node.folder, "--shard", shard, *flags)
        cluster.nodes.append(cluster.adopt(node))
    for node in cluster.present():
        node.start()
        node.connect().close()
    return cluster.present()


def join_and_check(cluster: Cluster, masters: list[Node]) -> None:
    for node, other in itertools.combinations(masters, 2):
        node.order("CLUSTER", "MEET", HOST, other.port)
    cluster.settle()
    router = router_of(cluster)
    for key in KEYS:
        until(f"{key} is back", lambda: router.call("GET", key) == key.encode())
    until("each key is on one master", lambda: sum(master.ask("DBSIZE") for master in masters) == len(KEYS))


def restore_open_slot(cluster: Cluster) -> None:
    """the shards return to one time, at which a slot was half migrated, and go on with their archives"""
    source, target, _ = old = form_archived(cluster)
    shards = [master.text("CLUSTER", "MYSHARDID") for master in old]
    target.order("CLUSTER", "SETSLOT", 0, "IMPORTING", source.id)
    source.order("CLUSTER", "SETSLOT", 0, "MIGRATING", target.id)
    source.order("MIGRATE", HOST, target.port, KEYS[0], 0, 60_000)
    moment = archived_moment(old)
    for master in old:
        master.order("FLUSHALL")
    histories = [archive.await_archived(master) for master in old]
    source, target, _ = new = restore_all(cluster, "--until", moment, "--inexact")
    assert [master.text("CLUSTER", "MYSHARDID") for master in new] == shards
    target.stop()  # It must remember the open slot without the mark of a restored log.
    target.start()
    target.connect().close()
    join_and_check(cluster, new)
    assert f"[0->-{target.id}]" in source.text("CLUSTER", "NODES")
    assert f"[0-<-{source.id}]" in target.text("CLUSTER", "NODES")
    history = archive.await_archived(source)
    (span,) = [span for span in archive.list_archive(cluster.binary, url_of(cluster)).spans if span.history == history]
    assert (span.shard, span.parent) == (shards[0], histories[0]), span


@long
def restore_amid_move(cluster: Cluster) -> None:
    """at each step of an atomic migration, a restore gives each slot to one master that has all its keys"""
    masters = form_archived(cluster)
    for step in ("SNAPSHOT-EOF", "REQUEST-FAILOVER", "FAILOVER-GRANTED", "RELEASED"):
        source, target, _ = sorted(masters, key=moves.owns, reverse=True)
        gate = Gate(cluster, target)
        gate.close_at(step)
        moves.begin(source, target)
        gate.wait()
        masters = restore_all(cluster, "--until", archived_moment(masters), "--inexact")
        join_and_check(cluster, masters)
        until("no stray key is left", lambda: sum(map(moves.keys_in_slots, masters)) == 2 * len(moves.SLOTS))


@long
def restore_with_backups(cluster: Cluster) -> None:
    """empty nodes with seeds become the synchronous replicas of restored masters, and can take over"""
    cluster.flags += ["--backup-count", "1"]
    masters = form_archived(cluster, replicas=3)
    masters[0] = cluster.nodes[3]
    cluster.fail_over(masters[0])  # The data now have a later epoch than a new node.
    archived_moment(masters)
    masters = restore_all(cluster)
    cluster.flags += ["--cluster-seeds", masters[0].address]
    for master in masters:
        master.order("CONFIG", "SET", "cluster-seeds", masters[0].address)
    replicas = [cluster.start_node() for _ in masters]
    join_and_check(cluster, masters)
    wanted = {"cluster_backups_missing": "0", "cluster_roster_settled": "1"}
    until("each master has a backup", lambda: all(wanted.items() <= node.info("cluster").items() for node in masters))
    cluster.settle()
    for replica in replicas:
        cluster.fail_over(replica)
    join_and_check(cluster, replicas)
    for node in cluster.present():
        cluster.kill(node)  # A graceful stop would wait for a handover.
