"""Ordinary use causes no warning: a start, writes, CONFIG SET, a graceful stop, a restart and a planned failover."""
import contextlib
import pathlib

from tests.harness import HOST, Fixture, Server, manual, until
from tests.harness.failover_group import PATIENT_MS, Group
from tests.harness.quiet import check_quiet, warnings_in
from tests.harness.sentinel import follows

HANDOVER_MS = 60_000  # A busy machine may need more than the default, and an attempt that times out warns.


def use_and_restart(server: Server) -> None:
    server.order("SET", "key", "value")
    server.order("CONFIG", "SET", "notify-keyspace-events", "Ex")
    server.terminate()
    server.start()
    server.order("SET", "other", "value")
    with server.connect() as client, contextlib.suppress(ConnectionError):
        client.call("SHUTDOWN")
    server.await_clean_exit()
    check_quiet(server.log())


def with_shipped_file(fixture: Fixture, name: str, *uncommented: str) -> Server:
    text = manual.read(f"conf/{name}").replace("http-port = 9121", f"http-port = {fixture.free_port()}")
    for option in uncommented:
        assert f"\n# {option} = " in text, option
        text = text.replace(f"\n# {option} = ", f"\n{option} = ")
    server = Server(fixture.binary, name=fixture.next_name(), parent=fixture.folder)
    server.file = f"{server.folder}.toml"
    pathlib.Path(server.file).write_text(text, encoding="utf-8")
    return fixture.add(server)


def test_quiet_server(fixture: Fixture) -> None:
    """a server logs no warning without a file, with each shipped file, and as the cache of cobnut.toml"""
    use_and_restart(fixture.add(Server(fixture.binary, name=fixture.next_name(), parent=fixture.folder)))
    use_and_restart(with_shipped_file(fixture, "cobnut.toml"))
    use_and_restart(with_shipped_file(fixture, "cobnut.toml", "maxmemory-policy"))
    use_and_restart(with_shipped_file(fixture, "durable.toml"))


def test_quiet_check_can_fail(fixture: Fixture) -> None:
    """the check finds the warning about a maxmemory of a few bytes"""
    with fixture.running(["--maxmemory", 512]) as server:
        assert any("maxmemory" in text for text in warnings_in(server.log())), server.log()


def test_shipped_file_keeps_jobs(fixture: Fixture) -> None:
    """with the AOF or without it, a full server of cobnut.toml refuses writes and evicts no job"""
    for added in ([], ["appendonly"]):
        server = with_shipped_file(fixture, "cobnut.toml", *added)
        assert server.ask("RPUSH", "jobs", "first") == 1
        server.order("CONFIG", "SET", "maxmemory", 1)
        assert str(server.ask("SET", "page", "text")).startswith("OOM")
        assert server.ask("LLEN", "jobs") == 1


def test_quiet_pair(fixture: Fixture) -> None:
    """a master and its replica log no warning in a restart of the master and in a FAILOVER"""
    patience = ["--repl-timeout", PATIENT_MS // 1000, "--shutdown-timeout", PATIENT_MS // 1000]
    with fixture.running(patience) as master, fixture.running([*patience, "--replicaof", HOST, master.port]) as replica:
        # A stop warns of a replica whose sync has not ended in the master's view.
        with master.connect() as client:
            client.ok("SET key old")
            until("the replica has confirmed the key", lambda: client.call("WAIT", 1, 1000) == 1)
        master.terminate()
        master.start()
        master.order("SET", "key", "new")
        until("the replica has the new value", lambda: replica.ask("GET", "key") == b"new")
        until("the master accepts FAILOVER", lambda: master.ask("FAILOVER") == b"OK")
        until("the roles are swapped", lambda: follows(master, replica))
        check_quiet(master.log(), replica.log())


def test_quiet_three_lines(fixture: Fixture) -> None:
    """no member logs a warning while they start one by one, fail over, restart one by one, and restart together"""
    group = Group(fixture.binary, fixture.folder)
    fixture.endings.enter_context(group.endings)
    group.servers = fixture.servers
    patience = ["--cluster-manual-failover-timeout", HANDOVER_MS]
    first, *others = members = group.prepare_three_lines(flags=patience, timeout_ms=PATIENT_MS)
    first.start()
    first.await_log(others[0].address)  # It says for whom it waits.
    for member in others:
        member.start()
    group.await_whole()
    assert group.ask("SET", "key", "value") == b"OK"
    until("the group takes an option", lambda: group.ask("CONFIG", "SET", "notify-keyspace-events", "Ex") == b"OK")
    group.order_failover(master := group.await_whole())
    until("another member is the master", lambda: group.whole_master() not in (None, master))
    for member in (master, group.master()):
        member.terminate()
        member.start()
        group.await_whole()
    for member in members:
        member.process.terminate()
    for member in members:
        member.await_clean_exit()
    for member in members:
        member.start()
    group.await_whole()
    assert group.ask("GET", "key") == b"value"
    check_quiet(*(member.log() for member in members))
