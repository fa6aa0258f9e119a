"""The cluster view in a real browser."""
from tests.harness import until
from tests.harness.fixtures.http import HttpFixture
from tests.harness.marks import long
from tests.harness.slots import tag_of

from .page import HTML_NAME, Page


def with_cluster(fixture: HttpFixture, page: Page) -> None:
    first, second, third, replica = nodes = fixture.cluster(3, "--maxmemory", "1gb")
    first.order("SET", tag_of(100), "x")
    first.order("CLUSTER", "SETSLOT", 2000, "MIGRATING", second.id)
    second.order("CONFIG", "SET", "cluster-announce-human-nodename", "east-2")
    with third.connect() as admin:
        for node in nodes:
            node.order("ACL", "SETUSER", HTML_NAME, "on", ">pw", "+@all")
            node.order("CONFIG", "SET", "backup-count", 1, "masteruser", HTML_NAME, "masterauth", "pw",
                       "requirepass", "secret")
        page.visit(first, "cluster", login="default:secret")
        lacks = "lacks 1 synchronous replica"
        until("two masters lack a replica", lambda: [row[1] for row in page.rows("#nodes") if row[7]] ==
              ["up", "up", lacks, lacks])
        until("the name has spread", lambda: "east-2" in page.text("#nodes"))
        assert "4 nodes, 3 shards, 1 slot in migration" in page.text("#cluster-sums")
        assert second.address in page.text("#nodes") and replica.address in page.text("#nodes")
        assert "replicas that a write waits for1" in page.text("#own-node")
        assert page.tab.evaluate("[...document.querySelectorAll('#nodes a')].map((link) => link.href)") == [
            f"http://127.0.0.1:{node.http_port}/" for node in (replica, second, third)]
        page.look("cluster", canvases=["#cluster-sums"])
        assert admin.call_all([("AUTH", "secret"), ("ACL", "SETUSER", HTML_NAME, "-info")]) == [b"OK"] * 2
    second.pause()
    for text in (f"{second.address} does not answer", f"{third.address} refuses", HTML_NAME, "sums leave out 2 nodes"):
        until(text, lambda: text in page.text("#cluster-sums"))
    page.look("cluster-trouble", canvases=["#cluster-sums"])
    second.resume()
    page.check(first)


def without_cluster(fixture: HttpFixture, page: Page) -> None:
    master = fixture.server()
    page.visit(master, "cluster")
    until("the server is alone", lambda: "no replica and no cluster" in page.text("#replication"))
    replica = fixture.server("--replicaof", f"127.0.0.1 {master.port}")
    until("the replica has a row", lambda: [(row[0], row[1], row[3]) for row in page.rows("#replication")] ==
          [(replica.address, "replica", "up")])
    page.look("replication")
    page.check(master)


@long
def browser_cluster(fixture: HttpFixture) -> None:
    """the cluster view in Chromium"""
    with Page(fixture) as page:
        with_cluster(fixture, page)
        without_cluster(fixture, page)
