"""Which kinds of clients master-port and sentinel-port take."""
from __future__ import annotations

import os
import ssl

from tests.harness import WAIT_SECONDS, Client, until
from tests.harness.certificates import Authority
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import needs, sanitized
from tests.harness.needs import program

from .master_port import answer_to
from .sentinel import named_port, sentinel_of


def form_with_tls_ports(group: Group, *flags: object) -> tuple[dict[Member, int], ssl.SSLContext]:
    """Returns the tls-port of each member, and what a client needs."""
    authority = Authority(os.path.join(group.folder, "certificates"))
    members = group.prepare(flags=[*authority.server_flags(), *flags], timeout_ms=PATIENT_MS)
    tls_ports = {member: group.free_port() for member in members}
    for member in members:
        member.set_flag("tls-port", tls_ports[member])
        member.start()
    group.await_whole()
    return tls_ports, authority.context(authority.client)


def check_served(group: Group, master_port: int, tls: ssl.SSLContext | None) -> None:
    """Each member serves this kind of client at both ports, and names `master_port` as the port of the master."""
    for member in group.members:
        with Client(member.master_port, timeout=WAIT_SECONDS, tls=tls) as client:
            client.ok("SET key value")
        with Client(member.sentinel_port, timeout=WAIT_SECONDS, tls=tls) as client:
            assert named_port(client) == master_port


@sanitized
@needs(program("openssl"))
def test_both_transports(group: Group) -> None:
    """with a tls-port, both ports take plain and TLS clients, and silent connections keep nobody out"""
    tls_ports, tls = form_with_tls_ports(group)
    master, replica = group.master(), group.replicas()[0]
    check_served(group, master.port, None)
    check_served(group, tls_ports[master], tls)

    replica.order("CONFIG", "SET", "maxclients", 10)
    silent = [sentinel_of(group, replica) for _ in range(20)]
    assert named_port(sentinel_of(group, replica)) == master.port
    assert silent[0].is_closed()
    silent[-1].expect("PING", "PONG")


@needs(program("openssl"))
def test_plain_clients(group: Group) -> None:
    """with tls-replication, plain clients need failover-plain-clients"""
    tls_ports, tls = form_with_tls_ports(group, "--tls-replication", "yes")
    master = group.master()
    for member in group.members:
        for port in member.master_port, member.sentinel_port:
            assert b"PONG" not in answer_to(port, b"PING\r\n")
    group.share("CONFIG", "SET", "failover-plain-clients", "yes")
    until("all members have the option",
          lambda: all(member.ask("CONFIG", "GET", "failover-plain-clients")[1] == b"yes" for member in group.members))
    check_served(group, master.port, None)
    check_served(group, tls_ports[master], tls)
