"""What client libraries need of a group beyond Sentinel's replies."""
from __future__ import annotations

from tests.harness import WAIT_SECONDS, Client, until
from tests.harness.failover_group import BRISK_MS, PATIENT_MS, Group, Member

from .planned import LONG_WAITS
from .upgrades import make_master


def client_of(group: Group, member: Member) -> Client:
    return group.endings.enter_context(member.connect(WAIT_SECONDS))


def role_at(client: Client) -> bytes:
    return bytes(client.call("ROLE")[0])


def test_new_role_closes(group: Group) -> None:
    """the successor and the other replica close their clients, except for the one that has asked for the change"""
    group.form(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    successor, other = group.replicas()
    readers = [client_of(group, replica) for replica in (successor, other)]
    assert [role_at(reader) for reader in readers] == [b"slave", b"slave"]
    subscriber, operator = client_of(group, successor), client_of(group, successor)
    subscriber.call("SUBSCRIBE", "news")

    until("the replica accepts FAILOVER",
          lambda: operator.call("FAILOVER", "TO", successor.host, successor.port) == b"OK")
    until("the replica is promoted", lambda: role_at(operator) == b"master")
    for client in *readers, subscriber:
        assert client.is_closed()
    assert group.await_whole() is successor
    assert operator.in_step()


def test_stopped_master_closes(group: Group) -> None:
    """when the master stops, both replicas close their clients, even if only the master has a sentinel-port"""
    group.front_ports = []
    first, *others = group.prepare(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    first.set_flag("sentinel-port", first.sentinel_port)
    for member in group.members:
        member.start()
    make_master(group, first)
    group.await_whole()
    for member in others:
        until(f"{member.name} follows the master", member.is_linked)
    readers = [client_of(group, member) for member in others]
    until("the group can lose its master", lambda: first.glance().get("failover_can_lose_one") == "1")
    first.terminate()
    for reader in readers:
        assert reader.is_closed()
