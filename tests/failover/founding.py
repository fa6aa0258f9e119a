"""Groups and shards that are founded with the data of another one, whose rosters and epochs come along."""
from __future__ import annotations

import contextlib
import os
import shutil
from collections.abc import Callable

from tests.harness import HOST
from tests.harness.cluster import Cluster, Node
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import long
from tests.harness.server import Server
from tests.harness.slots import SLOTS
from tests.harness.waiting import until

from .members import await_reason, await_value, await_value_everywhere, fill
from .standalone import PATIENT_HANDOVER, hand_over

# No ping moves the offsets, and no timeout makes a replica connect anew.
FLAGS = [*PATIENT_HANDOVER, "--repl-diskless-sync-delay", 0, "--repl-ping-replica-period", 3600, "--repl-timeout", 7200]


# ---- The histories of the source

def with_failovers(old: Group) -> None:
    for _ in range(2):
        hand_over(old, old.replicas()[0])


def with_changed_members(old: Group) -> None:
    leaver = old.master()
    old.add_member()
    old.await_whole()
    old.remove_member(leaver)
    old.await_whole()
    leaver.kill()


def with_takeover(old: Group) -> None:
    survivor = old.replicas()[0]
    lost = [member for member in old.members if member is not survivor]
    for member in lost:
        member.kill()
    survivor.configure("cluster-node-timeout", 1000)
    await_reason(survivor, "FAILOVER TAKEOVER")

    def takes_over() -> bool:
        with contextlib.suppress(ConnectionError):  # The member closes its clients when it loses the majority.
            survivor.ask("FAILOVER", "TAKEOVER")
        return "FAILOVER TAKEOVER ends this group" in survivor.log()

    until("the survivor has founded a group", takes_over)
    survivor.configure("cluster-node-timeout", PATIENT_MS)
    for member in lost:
        member.start()
    old.await_whole()


def old_master(group: Group, history: Callable[[Group], None]) -> Member:
    """Returns the master of a group that has this history. Its keys have the value `old`."""
    group.share_no_settings()
    group.form(flags=FLAGS, timeout_ms=PATIENT_MS)
    history(group)
    fill(master := group.await_whole(), "old")
    return master


def new_cluster(group: Group, name: str) -> Cluster:
    os.mkdir(folder := os.path.join(group.folder, name))
    cluster = Cluster([group.binary], folder)
    group.endings.callback(cluster.endings.close)
    cluster.flags += map(str, ["--appendonly", "yes", "--backup-count", 1, "--cluster-node-timeout", PATIENT_MS,
                               *FLAGS])
    return cluster


# ---- The ways of founding

def found_by_replicaof(group: Group, source: Server, port: int) -> None:
    """The members of `group` are those of the new group afterwards."""
    founder = group.prepare(own_flags=dict.fromkeys(range(3), ["--replicaof", HOST, port]))[0]
    for member in group.members:
        member.start()
    for member in group.members:
        member.await_link()
    until("the founder has all of the stream", lambda: founder.info("replication")["slave_repl_offset"] ==
          source.info("replication")["master_repl_offset"])
    source.kill()
    founder.order("REPLICAOF", "NO", "ONE")
    assert group.await_whole() is founder


def copy_log(source: Server, target: Server) -> None:
    source.order("BACKUP", "copy")
    shutil.copytree(os.path.join(source.folder, "backups", "copy"), os.path.join(target.folder, "log"))


def check_own_life(group: Group) -> None:
    """The new group has the keys, and survives a handover, a dead master, and a restart of all members."""
    assert group.ask("GET", "key") == b"old"
    fill(group.await_whole(), "new")
    hand_over(group, group.replicas()[0])
    for member in group.members:
        member.configure("cluster-node-timeout", 1000)
    dead = group.kill_master()
    assert group.ask("GET", "key") == b"new"
    dead.start()
    group.await_whole()
    for member in group.members:
        member.terminate()
    for member in group.members:
        member.start()
    await_value_everywhere(group, "new")
    group.order("SET", "key", "newest")


def check_replicas_found_group(group: Group, history: Callable[[Group], None]) -> None:
    source = old_master(group, history)
    found_by_replicaof(group, source, source.master_port)
    check_own_life(group)


def test_from_group_with_failovers(group: Group) -> None:
    """replicas of a group that has changed its master found a group, which then fails over and restarts"""
    check_replicas_found_group(group, with_failovers)


@long
def test_from_young_group(group: Group) -> None:
    """the same if the source still has its first roster, whose version equals that of the new one"""
    check_replicas_found_group(group, lambda _: None)


@long
def test_from_group_with_changed_members(group: Group) -> None:
    """the same if the source has replaced a member"""
    check_replicas_found_group(group, with_changed_members)


@long
def test_from_group_with_takeover(group: Group) -> None:
    """the same if FAILOVER TAKEOVER has founded the source"""
    check_replicas_found_group(group, with_takeover)


@long
def test_from_group_through_replica(group: Group) -> None:
    """the same if a plain replica stands between the two groups"""
    master = old_master(group, with_failovers)
    between = group.add(Server(group.binary, ["--threads", 2, "--replicaof", HOST, master.port, *FLAGS],
                               name=group.next_name(), parent=group.folder))
    await_value(between, "old")
    found_by_replicaof(group, between, between.port)
    check_own_life(group)


@long
def test_from_log_of_group(group: Group) -> None:
    """the same if the founder starts with a backup of the source"""
    source = old_master(group, with_failovers)
    copy_log(source, group.prepare()[0])
    for member in group.members:
        member.start()
    check_own_life(group)


@long
def test_from_shard_with_failovers(group: Group) -> None:
    """the same if the source is the shard of a cluster"""
    group.share_no_settings()
    cluster = new_cluster(group, "cluster")
    first, second = cluster.form_groups([range(SLOTS)], [0])
    for master, replica in (first, second), (second, first):
        await_backup(master)
        cluster.fail_over(replica)
    first.order("SET", "key", "old")
    group.flags, group.timeout_ms = [*group.flags, *FLAGS], PATIENT_MS
    found_by_replicaof(group, first, first.port)
    check_own_life(group)


def await_backup(master: Node) -> None:
    def has_backup() -> bool:
        info = master.info("cluster")
        return info["cluster_roster_settled"] == "1" and info["cluster_backups_missing"] == "0"

    until(f"{master.name} has a synchronous replica", has_backup)


def test_shard_from_log_of_group(group: Group) -> None:
    """a shard whose master starts with a backup of a group turns on its synchronous replica, fails over and restarts"""
    group.form(flags=FLAGS, timeout_ms=PATIENT_MS)
    with_failovers(group)
    group.order("SET", "key", "old")
    cluster = new_cluster(group, "cluster")
    cluster.flags += ["--backup-count", "0"]  # So the replica gets the roster of the group first.
    master, replica = cluster.start_node(), cluster.start_node()
    master.terminate()
    shutil.rmtree(os.path.join(master.folder, "log"))
    copy_log(group.master(), master)
    master.start()
    taken = master.ask("CLUSTER", "KEYSLOT", "key")  # A start claims the slots that have keys.
    master.order("CLUSTER", "ADDSLOTSRANGE", 0, taken - 1, taken + 1, SLOTS - 1)
    master.order("CLUSTER", "MEET", HOST, replica.port)
    until("the replica knows its master", lambda: master.id in replica.table())
    replica.order("CLUSTER", "REPLICATE", master.id)
    cluster.settle()
    for node in cluster.nodes:
        node.order("CONFIG", "SET", "backup-count", 1)
        node.flags += ["--backup-count", "1"]
    await_backup(master)
    assert master.ask("SET", "key", "new", "GET") == b"old"
    cluster.fail_over(replica)
    await_backup(replica)
    for node in cluster.nodes:
        node.terminate()
    for node in cluster.nodes:
        node.start()
    until("the shard serves its key", lambda: any(node.ask("GET", "key") == b"new" for node in cluster.nodes))
    cluster.finish()
