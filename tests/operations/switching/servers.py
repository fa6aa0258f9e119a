"""The ways in which the check finds the servers, and fails to."""
import contextlib
import os
import socket
import subprocess
import threading
from collections.abc import Iterator

from tests.harness import HOST, sentinel, until
from tests.harness.certificates import Authority
from tests.harness.cluster import Cluster

from .fixture import SwitchingFixture

SECRET = "hush-7f3a"


def expect_failure(run: subprocess.CompletedProcess[str], *causes: str) -> None:
    assert run.returncode == 2 and not run.stdout, run
    assert all(cause in run.stderr for cause in causes), run
    assert SECRET not in run.stderr and "\x1b" not in run.stderr, run


@contextlib.contextmanager
def impostor(greeting: bytes) -> Iterator[tuple[str, list[bytes]]]:
    """Yields the address of a server that answers everything with `greeting`, and the list of what it reads."""
    received: list[bytes] = []

    def serve() -> None:
        with contextlib.suppress(OSError), listener.accept()[0] as connection:
            while request := connection.recv(4096):
                received.append(request)
                connection.sendall(greeting)

    with socket.create_server((HOST, 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield f"{HOST}:{listener.getsockname()[1]}", received


def test_alone(fixture: SwitchingFixture) -> None:
    """an empty server has no obstacle, and its report fits a screen"""
    for kind in fixture.kinds():
        server = fixture.source(kind)
        run = fixture.run_check(server)
        assert run.returncode == 0 and run.stdout.endswith("\nThe check has found no obstacle.\n"), run
        assert len(run.stdout.splitlines()) <= 24 and max(map(len, run.stdout.splitlines())) <= 100, run.stdout
        fixture.check(server).expect("Servers", "fine", kind, server.address)


def test_replica(fixture: SwitchingFixture) -> None:
    """a master and its replica each say that the other's commands were not checked"""
    master = fixture.source(flags=["--repl-diskless-sync-delay", 0])
    replica = fixture.source(flags=["--replicaof", HOST, master.port])
    replica.await_link()
    fixture.check(master).expect("Servers", "not checked", "1 replica")
    fixture.check(replica).expect("Servers", "not checked", f"the master {master.address}")


def test_sentinel(fixture: SwitchingFixture) -> None:
    """a Sentinel leads to its master and replicas, with their password or its own"""
    for kind in fixture.kinds():
        master = fixture.source(kind, ["--repl-diskless-sync-delay", 0])
        replica = fixture.source(kind, ["--replicaof", HOST, master.port])
        replica.await_link()
        watcher = sentinel.start_sentinel(fixture, fixture.program(kind), fixture.next_name(), master)
        until("the Sentinel knows the replica", lambda: replica.port in sentinel.priorities_known_to(watcher))
        replica.ask("SORT_RO", "nothing")
        for server in (master, replica):
            server.order("CONFIG", "SET", "requirepass", SECRET)
        url = f"redis://:{SECRET}@{watcher.address}"
        report = fixture.check(url)
        report.expect("Servers", "fine", master.address, sentinel.GROUP, "1 replica")
        report.expect("Commands", "note", "SORT")

        watcher.order("SENTINEL", "MONITOR", "other", HOST, fixture.free_port(), 2)
        watcher.order("ACL", "SETUSER", "default", "resetpass", ">its-own")
        own = {"SENTINEL_AUTH": "its-own"}
        fixture.check(url, "--master-name", sentinel.GROUP, environment=own).expect("Servers", "fine", master.address)
        expect_failure(fixture.run_check(url, "--master-name", sentinel.GROUP), "cannot log in", watcher.address)
        expect_failure(fixture.run_check(url, "--master-name", "wrong", environment=own), sentinel.GROUP, "other")
        expect_failure(fixture.run_check(url, "--master-name", "other", environment=own), "connection refused")
        expect_failure(fixture.run_check(f"redis://:its-own@{watcher.address}"), "choose one with --master-name")
        expect_failure(fixture.run_check(f"redis://:{SECRET}@{master.address}", "--master-name", "x"), "a Sentinel")


def test_cluster(fixture: SwitchingFixture) -> None:
    """any node leads to all masters and replicas, and a master that is down ends the check"""
    for kind in fixture.kinds():
        cluster = Cluster([fixture.program(kind)], os.path.join(fixture.folder, kind.split()[1]))
        fixture.endings.push(cluster.endings)
        first, second, third, replica = cluster.form(replicas=1)
        first.await_replica(0)
        until("CLUSTER SLOTS has the replica", lambda: replica.id in str(second.ask("CLUSTER", "SLOTS")))
        third.ask("EVAL", "return 1", 0)
        replica.ask("KEYS", "*")
        third.order("CONFIG", "SET", "timeout", 600)
        report = fixture.check(second)
        report.expect("Servers", "fine", "3 masters and 1 replica")
        report.expect("Commands", "note", "Scripts")
        report.expect("Commands", "note", "KEYS")
        report.expect("Options", "note", "The masters differ in timeout.")
        assert report.status == 0 and not report.findings("Servers", "not checked"), report.output
        with fixture.trial(report.lines("Options")) as trial:
            assert trial.info("cluster")["cluster_enabled"] == "1"

        second.order("ACL", "SETUSER", "narrow", "on", ">pw", "~*", "+@all", "-cluster")
        fixture.check(f"redis://narrow:pw@{second.address}").expect("Servers", "not checked", "Other nodes")
        replica.kill()
        fixture.check(second).expect("Servers", "not checked", "The commands of")
        third.kill()
        expect_failure(fixture.run_check(second), third.address, "connection refused")


def test_tls(fixture: SwitchingFixture) -> None:
    """TLS works with a client certificate, and each mistake with it is named"""
    ours, other = Authority(f"{fixture.folder}/ours"), Authority(f"{fixture.folder}/other")
    trust = ["--tls-ca-cert-file", ours.own.cert]
    identity = ["--tls-cert-file", ours.client.cert, "--tls-key-file", ours.client.key]
    for kind in fixture.kinds():
        port = fixture.free_port()
        server = fixture.source(kind, ["--tls-port", port, *ours.server_flags()])
        server.ask("PING")
        url = f"rediss://{HOST}:{port}"
        report = fixture.check(url, *trust, *identity)
        report.expect("Servers", "fine", kind)
        report.expect("Options", "note", "TLS only as comments")
        expect_failure(fixture.run_check(url, *trust), "certificate")
        expect_failure(fixture.run_check(url, *identity), "--tls-ca-cert-file")
        expect_failure(fixture.run_check(url, "--tls-ca-cert-file", other.own.cert, *identity), "certificate")
        expect_failure(fixture.run_check(f"redis://{HOST}:{port}"), "rediss://")
        expect_failure(fixture.run_check(url, *trust, "--tls-cert-file", other.client.cert,
                                         "--tls-key-file", other.client.key), "certificate")
    expect_failure(fixture.run_check(f"rediss://{server.address}", *trust), "redis://")


def test_tls_host_name(fixture: SwitchingFixture) -> None:
    """the certificate must have the host's name, and the system's authorities count unless another is given"""
    ours, other = Authority(f"{fixture.folder}/ours"), Authority(f"{fixture.folder}/other")
    port, named = fixture.free_port(), ours.sign("named", "DNS:localhost")
    fixture.source(flags=["--tls-port", port, "--tls-cert-file", named.cert, "--tls-key-file", named.key,
                          "--tls-auth-clients", "no"]).ask("PING")
    by_address, by_name = f"rediss://{HOST}:{port}", f"rediss://localhost:{port}"
    trust, system = ["--tls-ca-cert-file", ours.own.cert], {"SSL_CERT_FILE": ours.own.cert}
    expect_failure(fixture.run_check(by_address, *trust), f"certificate is not for {HOST}", "--tls-host-name")
    fixture.check(by_address, *trust, "--tls-host-name", "localhost")
    run = fixture.run_check(by_name, environment=system)
    assert "Servers" in run.stdout, run
    expect_failure(fixture.run_check(by_name, "--tls-ca-cert-file", other.own.cert, environment=system), "certificate")


def test_tls_with_plain_cluster(fixture: SwitchingFixture) -> None:
    """a Redis 7.0 cluster that names only its plain ports gets the advice to use one"""
    ours, port = Authority(f"{fixture.folder}/ours"), fixture.free_port()
    node = fixture.source(flags=["--tls-port", port, *ours.server_flags(), "--tls-cluster", "no",
                                 "--cluster-enabled", "yes", "--cluster-port", fixture.free_port()])
    node.order("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    run = fixture.run_check(f"rediss://{HOST}:{port}", "--tls-ca-cert-file", ours.own.cert,
                            "--tls-cert-file", ours.client.cert, "--tls-key-file", ours.client.key)
    expect_failure(run, node.address, "tls-cluster no", "redis:// and a plain port")
    fixture.check(node).expect("Servers", "fine", "a cluster of 1 master")


def test_passwords(fixture: SwitchingFixture) -> None:
    """a password comes from the URL or the environment, and no message repeats it"""
    for kind in fixture.kinds():
        server = fixture.source(kind, ["--requirepass", "p@ss/word"])
        assert fixture.check(f"redis://:p%40ss%2Fword@{server.address}").status == 0
        assert fixture.check(server, environment={"REDISCLI_AUTH": "p@ss/word"}).status == 0
        expect_failure(fixture.run_check(server), "needs a password")
        for login in (f":{SECRET}", f"nobody:{SECRET}", SECRET):
            expect_failure(fixture.run_check(f"redis://{login}@{server.address}"), "the password is wrong")
    unguarded, without_auth = fixture.source(), fixture.source(flags=["--rename-command", "AUTH", ""])
    expect_failure(fixture.run_check(f"redis://:{SECRET}@{unguarded.address}"), "it has no password")
    expect_failure(fixture.run_check(f"redis://:{SECRET}@{without_auth.address}"), "does not know AUTH")


def test_wrong_arguments(fixture: SwitchingFixture) -> None:
    """a mistake on the command line has the status 2"""
    where = f"{HOST}:{fixture.free_port()}"
    url = f"redis://:{SECRET}@{where}"
    for words, cause in (([url], "connection refused"), ([f"{url}/3"], "no database"),
                         ([f"http://:{SECRET}@{where}"], "needs a URL"), ([f":{SECRET}@{where}"], "no such dump file"),
                         ([url, url], "one URL"), ([url, "--json", url], "one URL"), ([""], "needs a value"),
                         ([url, "--rate", "0"], "--rate"), ([url, "--sample", "5", "--full-scan"], "--sample"),
                         ([url, "--json", "--print-config"], "only one"), ([url, "--pass", SECRET], "is no flag"),
                         ([url, "--print-config", "--full-scan"], "read no keys"),
                         ([url, "--tls-ca-cert-file", "ca"], "rediss://"), (["dump.rdb", "--print-config"], "a URL")):
        expect_failure(fixture.run_check(*words), cause)


def test_no_redis(fixture: SwitchingFixture) -> None:
    """a server of another kind is named as such, and does not get the password"""
    for greeting in (b"HTTP/1.1 400 Bad Request\r\n\r\n", b"ERROR\r\n", b"+OK POP3 \x1b[2J\r\n", b"$99999999999\r\n",
                     b"*1\r\n" * 100):
        with impostor(greeting) as (address, received):
            expect_failure(fixture.run_check(f"redis://:{SECRET}@{address}"), "is no Redis")
        assert received and SECRET.encode() not in b"".join(received), received
    with impostor(b"+PONG\r\n") as (address, _):
        expect_failure(fixture.run_check(f"redis://{address}"), "no redis_version")


def test_hang(fixture: SwitchingFixture) -> None:
    """a server that hangs ends the check"""
    server = fixture.source()
    server.pause()
    expect_failure(fixture.run_check(server), "does not answer in time")


def test_lost_connection(fixture: SwitchingFixture) -> None:
    """a connection that breaks later gives no report"""
    with fixture.scripted({"INFO": b"+redis_version:7.0.0\r\n", "CLIENT LIST": b"garbage\r\n"}) as url:
        expect_failure(fixture.run_check(url), "was lost")
