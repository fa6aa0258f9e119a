"""The scenario of `cobnut --try-cluster`."""
import contextlib
import glob
import json
import os
import re

from tests.harness import Client, Router
from tests.harness.cluster import NODE_TIMEOUT_MS, Cluster
from tests.harness.fixtures.http import request
from tests.harness.marks import smoke
from tests.harness.server import check_log
from tests.harness.slots import THIRDS, tag_of
from tests.harness.trial import check_refused, started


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
