"""What the console of one node knows of the others."""
from typing import Any

from tests.harness import until
from tests.harness.fixtures.http import HttpFixture, Observed
from tests.harness.slots import SLOTS, tag_of

# The cluster bus suspects nobody during a test, so only the console can notice that a node does not answer.
NO_TIMEOUT = ("--cluster-node-timeout", "3600000")


def cluster_of(viewer: Observed) -> Any:
    return viewer.json("/console/cluster.json")["cluster"]


def await_row(viewer: Observed, node: Observed, **wanted: object) -> Any:
    row: dict[str, object] = {}

    def matches() -> bool:
        nonlocal row
        row = next((each for each in cluster_of(viewer)["nodes"] if each["address"] == node.address), {})
        return all(row.get(name) == value for name, value in wanted.items())

    until(f"{viewer.name} shows {node.name} with {wanted}", matches)
    return row


def cluster_view(fixture: HttpFixture) -> None:
    """a replica's console sums up the cluster, and tells a node that refuses from one that is stopped or killed"""
    first, second, replica = fixture.cluster(2, *NO_TIMEOUT)
    first.order("SET", tag_of(0), "x")
    second.order("SET", tag_of(SLOTS - 1), "x")
    second.order("CONFIG", "SET", "async-backup-count", 1, "http-console", "no")
    until("the connections of the set-up are closed", lambda: "cmd=info" not in second.text("CLIENT", "LIST"))
    replica.json("/console/now.json")
    assert "cmd=info" not in second.text("CLIENT", "LIST"), "nobody has looked yet"
    await_row(replica, first, state="up", role="master", keys=1, missing=0, url=f"http://127.0.0.1:{first.http_port}/")
    await_row(replica, second, state="up", keys=1, missing=1, console="off", url=None)
    await_row(replica, replica, role="replica", keys=1)
    until("each key counts once", lambda: {"keys": 2, "missing": 1}.items() <= cluster_of(replica)["sums"].items())

    for node, permission in ((first, "+info"), (second, "-info")):
        node.order("ACL", "SETUSER", "node", "on", ">pw", permission)
    replica.order("CONFIG", "SET", "masteruser", "node", "masterauth", "pw")
    assert await_row(replica, second, state="refuses", keys=None)["problem"].startswith("NOPERM")
    until("it only gets probes", lambda: cluster_of(replica) and "cmd=reset" in second.text("CLIENT", "LIST"))
    until("the console logs in", lambda: cluster_of(replica) and "user=node" in first.text("CLIENT", "LIST"))
    await_row(replica, first, state="up")

    first.pause()
    second.kill()
    for node in (first, second):
        await_row(replica, node, state="unreachable", bus="up", keys=None)
    first.resume()
    await_row(replica, first, state="up", keys=1)
    second.start()
    second.await_port()
