"""The members of a group reach their master although clients have used up maxclients."""
from __future__ import annotations

import contextlib
import os

from tests.harness import HOST, WAIT_SECONDS, Client, until
from tests.harness.certificates import Authority
from tests.harness.client import open_socket
from tests.harness.failover_group import PATIENT_MS, Group, Member, fields_of
from tests.harness.marks import sanitized

REFUSAL = "ERR max number of clients reached"


def replace_links_at_the_limit(master: Member, only_client: Client) -> None:
    """Lowers the limit to this one client, and waits until both replicas have new links."""
    only_client.ok("CONFIG SET maxclients 1")
    assert only_client.call("CLIENT", "KILL", "TYPE", "replica") == 2
    until(f"the replicas are back at {master.name}",
          lambda: only_client.call("CLIENT", "LIST", "TYPE", "replica").count(b"\n") == 2)
    until("a write is acknowledged", lambda: only_client.call("SET", "key", "value") == b"OK")


@sanitized
def test_replicas_beyond_maxclients(group: Group) -> None:
    """replicas connect to a full master amid silent clients, and no client's command runs beyond the limit"""
    group.form(password="password", timeout_ms=PATIENT_MS)
    master = group.master()
    with master.connect() as only_client, contextlib.ExitStack() as crowd:
        only_client.ok("CONFIG SET maxclients 1")
        silent = [crowd.enter_context(Client(master.port)) for _ in range(300)]
        replace_links_at_the_limit(master, only_client)
        assert {client.read() for client in silent} == {REFUSAL}
        eager = crowd.enter_context(Client(master.port))
        with contextlib.suppress(ConnectionError):
            eager.send_requests([("AUTH", "password"), ("SET", "key", "beyond")])
        assert eager.read() == REFUSAL
        assert only_client.call("GET", "key") == b"value"
        assert int(fields_of(only_client.call("INFO", "stats"))["rejected_connections"]) > len(silent)
        only_client.ok("CONFIG SET maxclients 100")
    assert group.await_whole() is master


def test_replicas_beyond_maxclients_with_tls(group: Group) -> None:
    """the same holds for replication over TLS, beside a client that never begins its handshake"""
    flags = Authority(os.path.join(group.folder, "authority")).server_flags()
    members = group.prepare(flags=[*flags, "--tls-cluster", "yes", "--tls-replication", "yes"], timeout_ms=PATIENT_MS)
    tls_ports = {member: group.free_port() for member in members}
    for member, port in tls_ports.items():
        member.set_flag("tls-port", port)
        member.set_flag("failover-peers", " ".join(f"{HOST}:{tls_ports[peer]}@{peer.bus_port}" for peer in members))
        member.start()
    master = group.await_whole()
    with master.connect() as only_client:
        replace_links_at_the_limit(master, only_client)
        with open_socket(tls_ports[master], timeout=WAIT_SECONDS) as silent:
            assert silent.recv(1) == b""
        only_client.ok("CONFIG SET maxclients 100")
