"""Members that failover-peers lists by name, while DNS is late, wrong or down."""
from __future__ import annotations

import contextlib
import itertools
import os
import socket
import ssl
from collections.abc import Sequence

from tests.harness import WAIT_SECONDS, until
from tests.harness.certificates import Authority
from tests.harness.failover_group import BRISK_MS, PATIENT_MS, Group, Member
from tests.harness.marks import sanitized
from tests.harness.name_server import Fault, NameServer

from .planned import LONG_WAITS, hand_over
from .upgrades import elect_briskly

PORT, TLS_PORT = 6379, 6479
FREE_HOSTS = ["127.0.2.1", "127.0.2.2"]
STAYS = "but a member still answers there"


class NamedMember(Member):
    """All have the same ports, and each has a loopback address of its own. So one can take the address of another."""

    def __init__(self, program: str, *, name: str, parent: str, port: int) -> None:
        super().__init__(program, name=name, parent=parent, port=PORT)
        self.host = f"127.0.1.{ord(name)}"

    @property
    def address(self) -> str:
        return f"{name_of(self)}:{self.port}"

    def has_address(self, address: str) -> bool:
        return address.startswith(f"{name_of(self)}:")

    def start(self) -> None:
        self.set_flag("bind", self.host)
        super().start()


def name_of(member: Member) -> str:
    return f"{member.name}.group.test"


def publish(dns: NameServer, members: Sequence[Member]) -> None:
    dns.records.update({name_of(member): [member.host] for member in members})


def prepare(group: Group, flags: Sequence[object] = ()) -> NameServer:
    group.share_no_settings()
    dns = group.endings.enter_context(NameServer().running(group.folder))
    group.member_type = NamedMember
    publish(dns, group.prepare(flags=[*LONG_WAITS, *flags], password="secret", timeout_ms=PATIENT_MS))
    return dns


def start(group: Group) -> Member:
    for member in group.members:
        member.start()
    return group.await_whole()


def await_forwarding(group: Group) -> None:
    """A write through each master-port succeeds."""
    def forwards(member: Member) -> bool:
        with contextlib.suppress(OSError), member.connect_master_port(WAIT_SECONDS) as client:
            return bool(client.call("SET", "forwarded", member.name) == b"OK")
        return False

    until("each master-port leads to the master", lambda: all(map(forwards, group.present())))


def await_service(group: Group) -> None:
    """Each sentinel-port gives the master's own name, each master-port works, and each replica is linked."""
    def names_master(member: Member) -> bool:
        with contextlib.suppress(OSError), group.connect_by_sentinel(member) as client:
            return bool(client.call("SET", "named", member.name) == b"OK")
        return False

    until("each sentinel-port names the master", lambda: all(map(names_master, group.present())))
    await_forwarding(group)
    until("each replica is linked", lambda: all(replica.is_linked() for replica in group.replicas()))


def lose_master(group: Group) -> None:
    group.kill_master()
    elect_briskly(group)
    await_service(group)


def break_dns(group: Group, dns: NameServer, fault: Fault) -> None:
    dns.fault = fault
    dns.failed.clear()
    until("a look-up of each name has failed", lambda: dns.failed >= set(map(name_of, group.members)))


def await_failed_look_ups(group: Group) -> None:
    for member, peer in itertools.product(group.members, repeat=2):
        member.await_log(f"cannot look up {name_of(peer)}")


@sanitized
def test_names_are_late(group: Group) -> None:
    """all members restart at each other's addresses, and the group follows DNS as it is corrected name by name"""
    dns = prepare(group)
    master = start(group)
    group.order("SET", "key", "value")
    for replica in group.replicas():
        replica.terminate()
    master.kill()
    hosts = [member.host for member in group.members]
    for member, host in zip(group.members, hosts[1:] + hosts[:1], strict=True):
        member.host = host
        member.start()
    wanted = {"failover_state": "ok", "failover_members_reachable": "3"}
    until("each name leads to a member", lambda: all(wanted.items() <= each.glance().items() for each in group.members))

    publish(dns, group.members[:2])
    for member in group.members:
        member.await_log(STAYS)
    await_forwarding(group)
    publish(dns, group.members)
    await_service(group)
    group.await_whole()
    lose_master(group)
    assert group.ask("GET", "key") == b"value"


def test_name_leads_to_another_group(group: Group) -> None:
    """an empty member joins its own group, although its own name or a peer's has first led to another group"""
    dns = prepare(group)
    own = group.members
    strangers = group.prepare()
    publish(dns, strangers)
    start(group)
    group.order("SET", "key", "foreign")
    group.members = own
    start(group)
    group.order("SET", "key", "own")

    member = group.replicas()[0]
    first, second = (other for other in own if other is not member)
    wrong_records = [{name_of(member): [strangers[0].host]},
                     {name_of(first): [strangers[0].host], name_of(second): FREE_HOSTS[:1]}]
    for wrong in wrong_records:
        member.empty()
        dns.records.update(wrong)
        member.start()
        until("the empty member hears the stranger", lambda: "differs=failover-peers" in str(member.glance()))
        publish(dns, own)
        group.await_whole()
        await_service(group)
        until("the member has the keys of its group", lambda: member.ask("GET", "key") == b"own")


def test_wrong_name_cuts_off_nobody(group: Group) -> None:
    """the group stays with a master whose name is wrong, and follows the name when the master has moved there"""
    dns = prepare(group)
    master = start(group)
    dns.records[name_of(master)] = FREE_HOSTS
    for member in group.members:
        member.await_log(STAYS)
    await_forwarding(group)
    assert group.await_whole() is master

    master.kill()
    master.host = FREE_HOSTS[-1]  # The first address of its name refuses connections.
    master.start()
    group.await_whole()
    await_service(group)


@sanitized
def test_dns_fails(group: Group) -> None:
    """forwarding, handovers and an election need no DNS, whether it answers SERVFAIL, NXDOMAIN or nothing"""
    dns = prepare(group)
    start(group)
    dns.fault = Fault.SERVFAIL
    await_service(group)
    await_failed_look_ups(group)
    hand_over(group)
    await_service(group)
    for fault in Fault.NXDOMAIN, Fault.SILENCE:
        break_dns(group, dns, fault)
        hand_over(group)
        await_service(group)
    lose_master(group)


def test_master_restarts_without_dns(group: Group) -> None:
    """a master that restarts while DNS fails can only answer, so the others replace it"""
    dns = prepare(group)
    master = start(group)
    break_dns(group, dns, Fault.SERVFAIL)
    master.kill()
    master.start()
    others = [member for member in group.members if member is not master]
    for member in others:
        member.configure("cluster-node-timeout", BRISK_MS)
    until("the others take a write", lambda: group.master(others).ask("SET", "key", "value") == b"OK")


def test_handover_by_address(group: Group) -> None:
    """FAILOVER TO takes the address of a member that is listed by its name"""
    prepare(group)
    master = start(group)
    successor = group.replicas()[-1]
    group.order_failover(master, "TO", successor.host, successor.port)
    assert group.master([successor]) is successor


def server_name_at(listener: socket.socket, authority: Authority) -> str | None:
    """Accepts a connection, and returns the name that its TLS handshake asks for."""
    def refuse(_socket: object, name: str | None, _context: object) -> int:
        names.append(name)
        return ssl.ALERT_DESCRIPTION_ACCESS_DENIED

    names: list[str | None] = []
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.server)
    context.set_servername_callback(refuse)
    listener.settimeout(WAIT_SECONDS)
    while not names:
        with listener.accept()[0] as connection, contextlib.suppress(OSError):
            connection.settimeout(WAIT_SECONDS)
            context.wrap_socket(connection, server_side=True).close()
    return names[0]


def test_tls_keeps_the_name(group: Group) -> None:
    """while DNS fails, the bus and replication connect to the last address, and still send the name by SNI"""
    authority = Authority(os.path.join(group.folder, "authority"))
    dns = prepare(group, [*authority.server_flags(), "--tls-cluster", "yes", "--tls-replication", "yes",
                          "--tls-port", TLS_PORT])
    peers = " ".join(f"{name_of(member)}:{TLS_PORT}@{member.bus_port}" for member in group.members)
    for member in group.members:
        member.set_flag("failover-peers", peers)
    master = start(group)
    dns.fault = Fault.SERVFAIL
    master.kill()
    for port, connections in (TLS_PORT, 1), (master.bus_port, 8):  # Each member has two links on the bus.
        with socket.create_server((master.host, port)) as listener:
            assert {server_name_at(listener, authority) for _ in range(connections)} == {name_of(master)}
