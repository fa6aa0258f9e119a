"""The image, as skopeo reads it and umoci unpacks it. The chart's scripts run as its templates join them."""
from __future__ import annotations

import json
import os
import subprocess
import urllib.request
from pathlib import Path

from tests.harness import HOST, ROOT, needs, until
from tests.harness.certificates import Authority
from tests.harness.http_store import HttpStore
from tests.harness.quiet import check_quiet

from .chroot import USER, Chroot

PASSWORD = "it's \"a\" $ecret"


def output_of(program: str, *words: str | Path) -> str:
    needs.program(program).require()
    return subprocess.run([program, *words], stdout=subprocess.PIPE, text=True, check=True).stdout


def install(chroot: Chroot) -> list[str]:
    """Returns the entrypoint."""
    chroot.isolate()
    layout, bundle = Path(chroot.folder, "layout"), Path(chroot.folder, "bundle")
    layout.mkdir()
    output_of("tar", "-xf", chroot.archives["image"], "-C", layout)
    tag = output_of("umoci", "list", "--layout", layout).strip()
    output_of("umoci", "unpack", *(["--rootless"] if os.geteuid() else []), "--image", f"{layout}:{tag}", bundle)
    process = json.loads((bundle / "config.json").read_bytes())["process"]
    chroot.root, chroot.working_directory = bundle / "rootfs", process["cwd"]
    chroot.environment = dict(variable.split("=", 1) for variable in process["env"])
    chroot.write("/dev/null", "")
    chroot.mounts.append("/dev/null")
    return process["args"]


def install_for_chart(chroot: Chroot, hosts: str) -> None:
    install(chroot)
    chroot.write("/run/secrets/cobnut/password", PASSWORD)
    chroot.write("/etc/hosts", hosts)
    chroot.environment |= {"NAME": "cobnut", "DOMAIN": "pods.test"}


def script(*names: str, flags: str = "-ec") -> list[str]:
    texts = [Path(ROOT, "conf/chart/scripts", f"{name}.sh").read_text(encoding="utf-8") for name in names]
    return ["sh", flags, "".join(texts), names[-1]]


def ask(chroot: Chroot, port: int, *words: object) -> str:
    return chroot.run("redis-cli", "-c", "-p", port, "--no-auth-warning", "-a", PASSWORD, *words)


def test_image_formats(chroot: Chroot) -> None:
    """The one file is an archive of OCI and one of Docker."""
    for kind in "oci-archive", "docker-archive":
        copy = f"dir:{chroot.folder}/{kind}"
        output_of("skopeo", "copy", f"{kind}:{chroot.archives['image']}", copy)  # verifies the digests
        config = json.loads(output_of("skopeo", "inspect", "--config", copy))["config"]
        assert config["User"] == f"{USER}:{USER}" and config["StopSignal"] == "SIGTERM", config
        assert set(config["ExposedPorts"]) == {"6379/tcp", "9121/tcp"}, config


def test_entrypoint(chroot: Chroot) -> None:
    """It listens on every address, loads from an HTTPS store, saves into its directory, and ends on SIGTERM."""
    entrypoint, http_port = install(chroot), chroot.free_port()
    assert chroot.run("id", "-un", USER) == "cobnut\n"
    authority = Authority(f"{chroot.folder}/tls")
    store = chroot.endings.enter_context(HttpStore(authority.server))
    store.values[b"page:1"] = b"text"
    bundle = chroot.outside("/etc/ssl/certs/ca-certificates.crt")
    assert bundle.read_bytes().count(b"BEGIN CERTIFICATE") > 50
    bundle.write_bytes(bundle.read_bytes() + Path(authority.own.cert).read_bytes())
    server = chroot.serve(*entrypoint, "/etc/cobnut/cobnut.toml", "--http-port", http_port,
                          "--map", f"page:* store http store-address {store.address}", host="")
    until("the page is loaded", lambda: server.ask("GET", "page:1") == b"text")
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with without_proxy.open(f"http://127.0.0.2:{http_port}/health/ready") as response:
        assert response.status == 200
    assert chroot.run("redis-cli", "-h", "127.0.0.2", "-p", server.port, "SAVE") == "OK\n"
    assert chroot.outside("/var/lib/cobnut/dump.rdb").exists()
    server.terminate()


def test_quiet_image(chroot: Chroot) -> None:
    """Without a configuration it keeps its keys through a restart, and logs no warning."""
    server = chroot.serve(*install(chroot), host="")
    server.order("SET", "job", "waits")
    server.order("CONFIG", "SET", "notify-keyspace-events", "Ex")
    server.terminate()
    server.start()
    assert server.ask("GET", "job") == b"waits"
    server.terminate()
    check_quiet(server.log())


def test_chart_server(chroot: Chroot) -> None:
    """check.sh, start.sh and await_standbys.sh."""
    install_for_chart(chroot, f"{HOST} cobnut-0.pods.test standbys.test\n")
    check = [*script("check", "start"), "--check-config", "/etc/cobnut/cobnut.toml"]
    chroot.write("/etc/cobnut/1.map", "user:*")
    chroot.write("/etc/cobnut/1.path", "/absent.db")
    assert "does not see /absent.db" in chroot.run(*check)
    chroot.write("/etc/cobnut/cobnut.toml", "[memory]\nmaxmemory = 'plenty'\n")
    assert "plenty" in chroot.run(*check, status=1)

    master = chroot.serve(*script("start"), "--repl-diskless-sync-delay", 0)
    chroot.serve(*script("start"), "--replicaof", "cobnut-0.pods.test", master.port)
    until("the standby follows", lambda: "state=online" in ask(chroot, master.port, "INFO", "replication"))
    chroot.environment |= {"STANDBYS": "standbys.test", "WAIT_SECONDS": "3"}
    trace = chroot.run(*script("ask", "await_standbys", flags="-xc"), "-p", master.port)
    assert f"online={HOST}" in trace and "most=1" in trace and "not found" not in trace, trace


def test_chart_cluster(chroot: Chroot) -> None:
    """settle.sh makes a cluster of two pods, and shrink.sh moves the keys of the second one to the first."""
    pods = {f"127.0.0.{number + 1}": f"cobnut-{number}.pods.test" for number in range(2)}
    install_for_chart(chroot, "".join(f"{address} {name}\n" for address, name in pods.items()))
    port = chroot.free_port()
    for address, name in pods.items():
        chroot.serve(*script("start"), "--dir", chroot.make_writable_directory(f"/{name}"), "--cluster-enabled", "yes",
                     "--cluster-seeds", f"cobnut-0.pods.test:{port}", "--cluster-announce-ip", address,
                     "--cluster-announce-hostname", name, "--backup-count", 0, port=port, host=address)
    chroot.environment |= {"PODS": "2", "MASTERS": "2", "BACKUPS": "0", "ASYNC_BACKUPS": "0", "JOB_SECONDS": "600"}
    said = chroot.run(*script("ask", "nodes", "settle"), "-p", port)
    assert "The cluster has 2 masters on 2 pods." in said and "not found" not in said, said
    for key in "abcd":
        until(f"{key} is set", lambda: ask(chroot, port, "SET", key, 1) == "OK\n")
    chroot.environment |= {"PODS": "1", "MASTERS": "1", "PODS_BEFORE": "2"}
    said = chroot.run(*script("ask", "nodes", "shrink"), "-p", port)
    assert "cobnut-1 has left the cluster" in said and "not found" not in said, said
    assert ask(chroot, port, "DBSIZE") == "4\n"
