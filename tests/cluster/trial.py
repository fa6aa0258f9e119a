"""The scenario of `cobnut --try-cluster`."""
import contextlib
import glob
import json
import os
import re
import signal
import subprocess
from collections.abc import Iterator

from tests.harness import WAIT_SECONDS, Client, Router, programs
from tests.harness.cluster import NODE_TIMEOUT_MS, Cluster
from tests.harness.fixtures.http import request
from tests.harness.marks import smoke
from tests.harness.server import check_log
from tests.harness.slots import THIRDS, tag_of


@contextlib.contextmanager
def started(words: list[str], folder: str) -> Iterator[str]:
    """What the program prints until the cluster is ready. After the block it gets a Ctrl-C, and must leave no node."""
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True, env=dict(os.environ, TMPDIR=folder),
                          preexec_fn=programs.belong_to_parent_only) as process:
        try:
            said = ""
            while "redis-cli -c" not in said:
                line = process.stdout.readline() if process.stdout else ""
                assert line, f"{' '.join(words)} did not start"
                said += line
            yield said
            os.killpg(process.pid, signal.SIGINT)
            assert process.wait(WAIT_SECONDS) == 0, f"exit status {process.returncode} after Ctrl-C"
        finally:
            process.kill()
    for pid in re.findall(r"pid (\d+)", said):
        assert not os.path.exists(f"/proc/{pid}"), f"the node with pid {pid} still runs"


def check_refused(words: list[str], why: str) -> None:
    run = subprocess.run(words, capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
    assert run.returncode == 1 and why in run.stderr, f"{' '.join(words)}: status {run.returncode}, {run.stderr}"


@smoke
def try_cluster(cluster: Cluster) -> None:
    """`cobnut --try-cluster` serves when it says so, and keeps its data only in --dir"""
    port, http_port = cluster.free_port(6), cluster.free_port(6)
    folder = os.path.join(cluster.folder, "kept")
    single = [cluster.programs[0], "--try-cluster", "1", "--port", str(port)]
    kept = [cluster.programs[0], "--try-cluster", "3", "--replicas", "1", "--port", str(port), "--dir", folder,
            "--cluster-node-timeout", str(NODE_TIMEOUT_MS), "--http-port", str(http_port)]
    for before in (None, b"value"):
        with started(kept, cluster.folder) as said, contextlib.closing(Router([port])) as router:
            assert f"redis-cli -c -p {port}\n" in said and said.count(" replica ") == 3, said
            for third in THIRDS:
                reply = router.call("GETSET", tag_of(third[10]), "value")
                assert reply == before, f"GETSET gave {reply!r}, and not {before!r}"
            assert len(set(router.owners.values())) == 3, f"the slots are served by {router.owners}"
            check_refused(single, "--port moves the cluster")
            for i in range(6):
                assert re.search(rf":{port + i} .* console http://127.0.0.1:{http_port + i}/\n", said), said
                assert json.loads(request(http_port + i, "/console/now.json").body)["server"]["port"] == port + i
            check_refused([*single[:-1], str(cluster.free_port()), "--http-port", str(http_port)], "--http-port moves")
    check_refused([*single, "--dir", folder], "holds another cluster")
    for log in glob.glob(os.path.join(folder, "*", "cobnut.log")):
        check_log(log)
    with started([*single, "--maxclients", "77"], cluster.folder), Client(port) as client:
        assert client.call("CONFIG", "GET", "maxclients") == [b"maxclients", b"77"]
    assert os.listdir(cluster.folder) == ["kept"], "the temporary folder is still there"


def try_cluster_with_password(cluster: Cluster) -> None:
    """with --requirepass, clients of the trial cluster must log in, and its replicas sync"""
    port, password = cluster.free_port(2), 'a "long" text'
    words = [cluster.programs[0], "--try-cluster", "1", "--replicas", "1", "--port", str(port),
             "--requirepass", password]
    with started(words, cluster.folder) as said, Client(port) as client:
        assert f"redis-cli -c -p {port} --askpass\n" in said and said.count(" replica ") == 1, said
        client.expect("GET key", "NOAUTH *")
        client.expect("AUTH", "OK", password)
        client.ok("SET key value")
        client.expect("WAIT 1 0", "1")
