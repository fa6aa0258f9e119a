"""A member takes its addresses and ports from its own entry of failover-peers, so all have the same file."""
from __future__ import annotations

import contextlib
import os
import pathlib
import socket
import subprocess
from unittest import SkipTest

from tests.harness import HOST, WAIT_SECONDS, Client, resp, until
from tests.harness.certificates import Authority
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.name_server import NameServer

from .names import await_forwarding, start
from .planned import LONG_WAITS
from .refusals import reply_of
from .upgrades import await_redundancy

ON_ONE_HOST = "127.0.0.1:7001 127.0.0.1:7003 127.0.0.1:7005"  # These lists are only checked.
ON_ONE_PORT = "127.0.0.2:7001 127.0.0.3:7001 127.0.0.4:7001"
ELSEWHERE = "192.0.2.2:7001 192.0.2.3:7001"  # No machine has these addresses.


def checked(group: Group, peers: str, *flags: object) -> str:
    """What --check-config prints."""
    return subprocess.run([group.binary, "--check-config", "--failover-peers", peers, *map(str, flags)],
                          cwd=group.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=WAIT_SECONDS, check=False).stdout


def check_implied(group: Group, peers: str, flags: str, *wanted: str) -> None:
    output = checked(group, peers, *flags.split())
    lines = [line.removeprefix("implied: ").partition(",")[0] for line in output.splitlines()]
    found = [line for line in lines if line.startswith(("bind ", "port ", "cluster-port ", "master-port "))]
    assert found == list(wanted) and "is good" in output, f"{peers} {flags}: {output}"


def option_of(member: Member, name: str) -> str:
    return reply_of(member, "CONFIG", "GET", name).removeprefix(f"[{name} ").removesuffix("]")


def test_implied_addresses(group: Group) -> None:
    """--check-config shows what the own entry implies, and a written option wins"""
    check_implied(group, ON_ONE_HOST, "--port 7003", "master-port 7004")
    check_implied(group, ON_ONE_PORT, "--bind 127.0.0.3", "port 7001", "master-port 7002")
    check_implied(group, "127.0.0.2:7001 127.0.0.3:7003@9000 127.0.0.4:7005", "--port 7003",
                  "bind 127.0.0.3 127.0.0.1 -::1", "cluster-port 9000", "master-port 7004")
    check_implied(group, "127.0.0.1:6379 127.0.0.1:6381 127.0.0.1:6383", "", "master-port 6380")
    for flag in "--master-port 0", "--master-port 7010", "--http-port 7002", "--sentinel-port 7002":
        check_implied(group, ON_ONE_HOST, f"--port 7001 {flag}")
    for port in 7001, 7003:
        check_implied(group, "127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003", f"--port {port}")
    check_implied(group, "127.0.0.1:7001 127.0.0.1:7003@7002 127.0.0.1:7005", "--port 7001")
    check_implied(group, ON_ONE_HOST, "--port 7001 --bind * --protected-mode no")


def test_no_single_entry(group: Group) -> None:
    """if several entries fit or none does, the refusal says what to write"""
    for peers, flags, advice in ((ON_ONE_HOST, "", "as with --port 7001"),
                                 (ON_ONE_PORT, "", "as with --bind 127.0.0.2"),
                                 (ON_ONE_HOST, "--port 7002", "and the port 7002"),
                                 (ON_ONE_PORT, "--bind 127.0.0.9", "set both bind and port")):
        output = checked(group, peers, *flags.split())
        assert "cannot start" in output and advice in output, output
    check_implied(group, ON_ONE_PORT, "--bind 127.0.0.9 --port 7100", "master-port 7101")


def test_own_entry_by_name(group: Group) -> None:
    """a name chooses the entry, unless only this machine can reach its address"""
    dns = group.endings.enter_context(NameServer().running(group.folder))
    dns.records.update({"a.group.test": ["127.0.1.1"], "b.group.test": ["127.0.1.2"], "c.group.test": ["127.0.1.3"]})
    check_implied(group, "a.group.test:7001 b.group.test:7003 c.group.test:7005", "--port 7003",
                  "bind 127.0.1.2 127.0.0.1 -::1", "master-port 7004")
    assert "127.0.1.1, which the other machines cannot reach" in checked(group, f"a.group.test:7001 {ELSEWHERE}")
    assert "cannot look up unknown.group.test" in checked(group, f"unknown.group.test:7001 {ELSEWHERE}")


def test_three_lines_on_one_machine(group: Group) -> None:
    """one file forms a group whose master-ports work, and neither a new list nor CONFIG REWRITE changes its ports"""
    member, *others = group.form_from_three_lines(timeout_ms=PATIENT_MS)
    await_forwarding(group)
    member.order("CONFIG", "REWRITE")
    text = pathlib.Path(member.file).read_text(encoding="ascii")
    assert "master-port" not in text and "bind" not in text, text
    above = f"{HOST}:{member.master_port}"
    member.configure("failover-peers", " ".join([above, *(other.entry for other in others)]))
    assert (option_of(member, "port"), option_of(member, "master-port")) == (str(member.port), str(member.master_port))


def test_port_of_own_entry(group: Group) -> None:
    """members that only --bind tells apart take their ports from the list, and keep them in a reload"""
    members = group.prepare_three_lines(timeout_ms=PATIENT_MS)
    for number, member in enumerate(members, 2):
        member.host = f"127.0.0.{number}"
        member.set_flag("bind", member.host)
    group.write_three_lines(member.entry for member in members)
    for member in members:
        member.start()
    group.await_whole()
    await_forwarding(group)
    with member.connect() as client:
        assert not resp.is_error(reply := client.call("CONFIG", "RELOAD")), reply
        client.ok(f"CONFIG SET port {group.free_port()}")
        assert not resp.is_error(reply := client.call("CONFIG", "FORGET", "OPTION", "port")), reply
    assert option_of(member, "port") == str(member.port)


def test_upgrade_implies_master_port(group: Group) -> None:
    """a group of the last release without master-ports gets them member by member, and keeps its keys"""
    if not group.old_binary:
        raise SkipTest("it needs --old-binary")
    for member in group.prepare_three_lines(flags=[*LONG_WAITS, "--appendonly", "yes"], timeout_ms=PATIENT_MS):
        member.program = os.path.abspath(group.old_binary)
    start(group)
    group.order("SET", "key", "value")
    for member in group.members:
        await_redundancy(group)
        member.terminate()
        member.program = os.path.abspath(group.binary)
        member.start()
    await_redundancy(group)
    await_forwarding(group)
    assert group.ask("GET", "key") == b"value"


def test_implied_master_port_is_taken(group: Group) -> None:
    """the member starts, is ready, and can be the master; a written master-port stops the start"""
    member, other, _ = group.prepare_three_lines(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    with socket.create_server((HOST, member.master_port)):
        master = start(group)
        assert "goes on without the implied master-port" in member.log()
        assert option_of(member, "master-port") == "0"
        if master is not member:
            group.order_failover(master, "TO", member.host, member.port)
        until("it is the master", lambda: group.whole_master() is member)
        other.await_log("has no master-port")
        member.kill()
        member.set_flag("master-port", member.master_port)
        member.start()
        assert member.await_exit() == 1


def test_listed_tls_ports(group: Group) -> None:
    """a list of TLS ports implies TLS between the members, with a plain port or without one"""
    authority = Authority(os.path.join(group.folder, "certificates"))
    members = group.prepare_three_lines(flags=authority.server_flags(), timeout_ms=PATIENT_MS)
    tls_ports = [group.free_port() for _ in members]
    group.write_three_lines(f"{HOST}:{port}" for port in tls_ports)
    for member, port in zip(members, tls_ports, strict=True):
        member.set_flag("tls-port", port)
        member.start()
    for member in members:
        member.await_state("ok")
        assert (option_of(member, "tls-cluster"), option_of(member, "tls-replication")) == ("yes", "yes")

    def takes_write() -> bool:
        with contextlib.suppress(OSError), Client(members[0].master_port, tls=context) as client:
            return bool(client.call("AUTH", group.password) == b"OK" and client.call("SET", "key", "value") == b"OK")
        return False

    context = authority.context(authority.client)
    until("a write is replicated", takes_write)
    members[0].order("CONFIG", "SET", "tls-port", group.free_port())
    assert option_of(members[0], "tls-cluster") == "yes"

    output = checked(group, ON_ONE_HOST, "--port", 0, "--tls-port", 7003, *authority.server_flags())
    assert "implied: tls-cluster yes" in output and "implied: master-port 7004" in output, output
    output = checked(group, ON_ONE_HOST, "--port", 7003, "--tls-port", 7004, *authority.server_flags())
    assert "is good" in output and "tls-cluster" not in output and "master-port" not in output, output
