"""FAILOVER swaps the roles of a master and its replica, and loses no acknowledged write."""
from tests.harness import resp, until

from .fixture import LinkFixture
from .link_stops import WAITS


def test_write_queued_behind_failover(fixture: LinkFixture) -> None:
    """A write that has queued for its lock stripes behind FAILOVER waits, and is refused by the former master."""
    # With declared keys the script needs no script lock, so FAILOVER joins the queue of each stripe at once.
    master = fixture.start("master", "--script-keys", "declared", "--busy-reply-threshold", "1000000")
    replica = fixture.start("replica")
    replica.follow(master)
    admin, runner, operator, writer = (fixture.connect(master) for _ in range(4))
    until("the replica is online", lambda: "state=online" in admin.text("INFO replication"))
    runner.send_requests([("EVAL_RO", WAITS, 1, "k")])
    master.await_log("the script waits")
    operator.send_requests([("FAILOVER",)])
    until("FAILOVER is queued", lambda: " cmd=failover " in admin.text("CLIENT LIST"))
    writer.send_requests([("MSET", "k", 1, "q", 1)])  # A write to only one stripe would run before FAILOVER.
    until("the write is queued", lambda: " cmd=mset " in admin.text("CLIENT LIST"))
    admin.call("SUBSCRIBE", "go")
    assert operator.read() == b"OK"
    reply = writer.read()
    assert resp.as_text(reply).startswith("READONLY "), reply
    assert replica.info("replication")["role"] == "master"
    assert replica.ask("EXISTS", "k", "q") == 0
