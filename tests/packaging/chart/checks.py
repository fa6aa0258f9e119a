"""`cobnut --check-config`, and the Job that runs it: what they pass must start."""
import contextlib
import pathlib
import sqlite3
import subprocess

from tests.harness import Server
from tests.harness.marks import needs
from tests.harness.needs import library

from . import manifests
from .kubernetes import Kubernetes
from .manifests import HELM, Values

SQLITE: Values = {"store": "sqlite", "store-address": "/var/lib/cobnut/users.db", "table": "users",
                  "columns": "id, body"}


def run_server(kube: Kubernetes, *flags: object, files_max: int = 4096) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["prlimit", f"--nofile={files_max}", kube.binary, "--dir", kube.folder, *map(str, flags)],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=120)


def create_unfit_certificate(kube: Kubernetes) -> None:
    """The Secret `unfit` has the key of another certificate. The Secret `certificate` is good."""
    kube.create_certificate("unfit")
    kube.create_certificate("certificate")
    kube.around.secrets["unfit"]["tls.key"] = kube.around.secrets["certificate"]["tls.key"]


def like_a_start(kube: Kubernetes) -> None:
    """--check-config refuses the files, ports and addresses that a start refuses"""
    create_unfit_certificate(kube)
    folder, port = kube.around.folder, kube.port
    (folder / "other.crt").write_bytes(kube.around.secrets["unfit"]["tls.crt"])
    (folder / "text").write_text("no socket, key or node\n")
    tls = ["--tls-port", port + 1, "--tls-cert-file", "tls.crt", "--tls-key-file", "tls.key", "--tls-auth-clients=no"]
    cluster = ["--cluster-enabled", "yes"]
    refused: list[tuple[list[object], str]] = [
        ([*tls, "--tls-cert-file", "other.crt"], "tls.key"), ([*tls, "--tls-key-file", "text"], "text"),
        ([*tls, "--tls-ciphers", "NONSENSE"], "tls-ciphers"), ([*tls, "--tls-port", port], "are the same"),
        (["--logfile", "none/server.log"], "none/server.log"), (["--logfile", "image-0"], "Is a directory"),
        (["--unixsocket", "none/socket"], "none/socket"), (["--unixsocket", "text"], "not a socket"),
        (["--unixsocket", "socket", "--unixsocketgroup", "no-such-group"], "no-such-group"),
        (["--bind", "192.0.2.1"], "192.0.2.1"), (["--bind", "127.0.0.1", "127.0.0.1"], "127.0.0.1"),
        ([*cluster, "--cluster-port", port], "cluster-port"), ([*cluster, "--cluster-config-file", "text"], "text"),
        ([*cluster, "--cluster-config-file", "none/nodes.conf"], "none/nodes.conf"),
        (["--threads", 64], "limit of open files")]
    passed = []
    for flags, reason in refused:
        words = ["--port", port, "--threads", 1, *flags]
        check = run_server(kube, "--check-config", *words, files_max=256)
        start = run_server(kube, *words, files_max=256)
        assert start.returncode == 1 and reason in start.stdout, (flags, start.stdout)
        if check.returncode != 1 or reason not in check.stdout:
            passed.append((flags, check.stdout))
    assert not passed, passed


def beside_a_server(kube: Kubernetes) -> None:
    """--check-config creates no file, and passes the configuration of a server that runs"""
    kube.create_certificate("certificate")
    data = kube.around.folder / "data"
    data.mkdir()
    flags = ["--dir", data, "--logfile", "server.log", "--unixsocket", "socket", "--appendonly", "yes",
             "--cluster-enabled", "yes", "--tls-port", kube.port, "--tls-cert-file", "../tls.crt", "--tls-key-file",
             "../tls.key", "--tls-auth-clients", "no", "--maxmemory", "75%"]
    report = run_server(kube, "--check-config", *flags).stdout
    assert [line for line in report.splitlines() if not line.startswith("implied: ")] == ["the configuration is good"]
    assert not list(data.iterdir())
    server = kube.add(Server(kube.binary, flags, name="server", parent=kube.folder))
    assert server.ask("PING") == b"PONG"
    assert run_server(kube, "--check-config", *flags, "--port", server.port).stdout == report


def log_of_check(kube: Kubernetes, values: Values) -> tuple[bool, str]:
    """Whether the Job succeeds, and what it prints."""
    rendered = kube.on_free_ports(manifests.render(values))
    kube.create_config_maps(rendered)
    log = kube.around.folder / "cobnut-check.log"
    log.unlink(missing_ok=True)
    return kube.job_succeeds(*manifests.of_kind(rendered, "Job")), log.read_text()


@needs(library("sqlite"))
@needs(HELM)
def job(kube: Kubernetes) -> None:
    """the Job fails for options, Secrets and maps that stop a start, but not for a SQLite file that it cannot see"""
    create_unfit_certificate(kube)
    kube.around.secrets.update({"empty": {"password": b"\n"}, "long": {"password": b"x" * 600}})
    seen = pathlib.Path(kube.folder, "seen.db")
    with contextlib.closing(sqlite3.connect(seen)) as database:
        database.execute("CREATE TABLE users (id text PRIMARY KEY, body text)")

    def with_map(fields: Values) -> Values:
        return {"config": {"map": {"-a $(b) 'c'\n*": SQLITE, "user:*": SQLITE | fields}}}

    cases: list[tuple[Values, bool, str]] = [
        ({"config": {"memory": {"maxmemroy": "1gb"}}}, False, "maxmemroy"),
        ({"password": {"secret": "empty"}}, False, "password in the Secret is empty"),
        ({"password": {"secret": "long"}}, False, "Password is longer"),
        ({"tls": {"secret": "unfit"}}, False, "tls.key"),
        (with_map({"colums": "id"}), False, "colums"), (with_map({"table": ""}), False, "needs a table"),
        (with_map({"store-address": str(seen), "table": "usres"}), False, "usres"),
        (with_map({"store-address": str(seen)}), True, "is good"), (with_map({}), True, "does not see")]
    wrong = []
    for values, succeeds, said in cases:
        outcome, log = log_of_check(kube, values)
        if outcome != succeeds or said not in log:
            wrong.append((values, log))
    assert not wrong, wrong
    assert not manifests.of_kind(manifests.parse(manifests.render({"checkConfig": False})), "Job")
