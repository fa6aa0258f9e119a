"""The four ports of a member follow CONFIG SET bind."""
from __future__ import annotations

import socket

from tests.harness import HOST, WAIT_SECONDS, Client, resp
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import sanitized

OTHER_HOST = "127.0.0.2"


def ports_of(member: Member) -> dict[str, int]:
    return {"port": member.port, "cluster-port": member.bus_port, "master-port": member.master_port,
            "sentinel-port": member.sentinel_port}


def answers(member: Member, port: int, host: str) -> bool:
    """False if the connection is refused. A socket that listens, but is not served, fails the scenario."""
    try:
        client = Client(port, host, WAIT_SECONDS)
    except ConnectionRefusedError:
        return False
    with client:
        if port == member.bus_port:  # The bus has no PING, but it closes a link that its peer has ended.
            client.socket.shutdown(socket.SHUT_WR)
            client.file.read()
        else:
            assert client.call("PING") == b"PONG"
    return True


def check_hosts(member: Member, only: str) -> None:
    for name, port in ports_of(member).items():
        hosts = [host for host in (HOST, OTHER_HOST) if answers(member, port, host)]
        assert hosts == [only], f"{name} answers at {hosts}"


@sanitized
def test_ports_follow_bind(group: Group) -> None:
    """all ports move to a new bind and back, and the other members reach the bus afterwards"""
    group.form(timeout_ms=PATIENT_MS)
    member, other = group.replicas()
    with member.connect(WAIT_SECONDS) as operator:
        for host in OTHER_HOST, HOST:
            operator.ok(f"CONFIG SET bind {host}")
            check_hosts(member, host)
    other.terminate()
    other.start()
    group.await_whole()


@sanitized
def test_bind_is_taken(group: Group) -> None:
    """if the new address of any port is taken, CONFIG SET fails, and no port moves"""
    group.form(timeout_ms=PATIENT_MS)
    member = group.replicas()[0]
    with member.connect(WAIT_SECONDS) as operator:
        for port in ports_of(member).values():
            with socket.create_server((OTHER_HOST, port)):
                reply = operator.call("CONFIG", "SET", "bind", OTHER_HOST)
            assert resp.is_error(reply, "ERR") and "Failed to bind" in resp.as_text(reply), reply
            member.await_log(f"cannot listen on {OTHER_HOST} port {port}")
            check_hosts(member, HOST)
