"""Links that lag or are blocked, and then a failure. Each member has a network namespace."""
from __future__ import annotations

import contextlib
import os

from tests.harness import WAIT_SECONDS, resp, until
from tests.harness.backups import network
from tests.harness.failover_group import PATIENT_MS, Member
from tests.harness.marks import Scenario

from ..one_failure import TIMEOUT_MS, await_spare, judge
from .hosts import DROPPED, Hosts


def form(group: Hosts, *flags: object, timeout_ms: int = TIMEOUT_MS) -> tuple[Member, list[Member]]:
    """Returns the master and the replicas. All have the value of `key`."""
    group.form(flags=flags, timeout_ms=timeout_ms)
    group.order("SET", "key", "acknowledged")
    master = await_spare(group)
    replicas = [member for member in group.members if member is not master]
    until("the replicas have the key", lambda: all(each.ask("GET", "key") == b"acknowledged" for each in replicas))
    return master, replicas


def without_replication(group: Hosts, master: Member,
                        replicas: list[Member]) -> contextlib.AbstractContextManager[None]:
    cut = network.ways([master.name], [replica.name for replica in replicas], [network.DATA])
    return group.filtering(network.both(cut), DROPPED)


def is_acknowledged(master: Member, value: str) -> bool:
    with contextlib.suppress(ConnectionError), master.connect(WAIT_SECONDS) as client:
        reply = client.call("SET", "key", value)
        assert reply == b"OK" or resp.is_error(reply, "INDETERMINATE", "NOREPLICAS", "READONLY"), reply
        return bool(reply == b"OK")
    return False


def check_floor(group: Hosts, *flags: object) -> None:
    master, replicas = form(group, *flags)
    with without_replication(group, master, replicas):
        assert not is_acknowledged(master, "alone")
        master.empty()
    judge(group, master, b"acknowledged", b"alone")


def lag_then_loss(group: Hosts) -> None:
    """a master whose replicas lag acknowledges nothing alone, and the others go on when it is lost"""
    check_floor(group)


def min_replicas_raise_floor(group: Hosts) -> None:
    """the same by min-replicas-to-write, although min-backup-count is 0"""
    check_floor(group, "--min-backup-count", 0, "--min-replicas-to-write", 1, "--failover-on-fault", "no")


def no_floor(group: Hosts) -> None:
    """with min-backup-count 0 a master goes on alone, and says so"""
    # The cut also stops the probes of its port. It would keep the replicas, and give way after the node timeout.
    master, replicas = form(group, "--min-backup-count", 0, "--failover-on-fault", "no", timeout_ms=PATIENT_MS)
    with without_replication(group, master, replicas):
        assert is_acknowledged(master, "alone")
    assert "This master goes on alone if its replicas are late" in master.log()


def large_value_on_slow_link(group: Hosts) -> None:
    """a write that takes longer than five seconds to reach a replica is acknowledged when it has arrived"""
    master, replicas = form(group, timeout_ms=PATIENT_MS)
    value = os.urandom(8 << 20)
    for replica in replicas:
        group.hub.limit_rate(replica.host, "8mbit")
    with master.connect(WAIT_SECONDS) as client:
        assert client.call("SET", "large", value) == b"OK"
    assert any(replica.ask("STRLEN", "large") == len(value) for replica in replicas)


def blocked_port_gives_way(group: Hosts) -> None:
    """a master that answers on the bus, but not on its port, is replaced"""
    master, replicas = form(group)
    with without_replication(group, master, replicas):
        judge(group, master, b"acknowledged")
    await_spare(group)


def check_relay(group: Hosts, option: str, value: object) -> None:
    master, (behind, ahead) = form(group)
    ahead.order("CONFIG", "SET", option, value)
    with without_replication(group, master, [behind]):
        group.order("SET", "key", "newest")
        master.kill()
        assert judge(group, master, b"newest") is behind


def priority_zero_relays(group: Hosts) -> None:
    """a replica with replica-priority 0 passes on the write that only it has"""
    check_relay(group, "replica-priority", 0)


def no_failover_relays(group: Hosts) -> None:
    """the same with cluster-replica-no-failover"""
    check_relay(group, "cluster-replica-no-failover", "yes")


def cut_replica_is_not_ready(group: Hosts) -> None:
    """a member whose master-port leads nowhere is not ready, while the others serve"""
    master, (replica, _) = form(group)
    with group.filtering(network.both(network.ways([master.name], [replica.name])), DROPPED):
        until("the member is not ready", lambda: replica.glance().get("failover_ready") == "0")
    await_spare(group)


SCENARIOS: list[Scenario] = [lag_then_loss, min_replicas_raise_floor, no_floor, large_value_on_slow_link,
                             blocked_port_gives_way, priority_zero_relays, no_failover_relays,
                             cut_replica_is_not_ready]
