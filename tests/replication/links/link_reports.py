"""What a master and its replica say about each other, and what a restart finds."""
import os
from unittest import SkipTest

from tests.harness import programs, until
from tests.harness.marks import smoke

from .fixture import LinkFixture, Linked

FOREVER = "2000000000"  # microseconds, for key-load-delay and rdb-key-save-delay


def hold_in_load(master: Linked, replica: Linked) -> None:
    replica.order("CONFIG", "SET", "key-load-delay", FOREVER)
    replica.order("REPLICAOF", "127.0.0.1", master.port)
    until("the replica loads", lambda: "Loading DB in memory" in replica.log())


@smoke
def test_only_ack_counts(fixture: LinkFixture) -> None:
    """A replica that has got its snapshot counts only when it has loaded it."""
    master, replica = fixture.start("master"), fixture.start("replica")
    client, operator = fixture.connect(master), fixture.connect(replica)
    assert client.call("SET", "k", "v") == b"OK"
    hold_in_load(master, replica)
    until("the snapshot is sent", lambda: "state=online" in master.info("replication")["slave0"])
    assert client.call("WAIT", 1, 200) == 0
    master.order("CONFIG", "SET", "min-replicas-to-write", 1)
    assert str(client.call("SET", "k", "w")).startswith("NOREPLICAS")
    assert operator.call("CONFIG", "SET", "key-load-delay", 0) == b"OK"
    assert client.call("WAIT", 1, 0) == 1
    assert master.number("min_slaves_good_slaves") == 1


def test_stop_during_sync(fixture: LinkFixture) -> None:
    """A master that stops names the replicas that are not through their full sync."""
    master = fixture.start("master", "--shutdown-timeout", "1")
    loading, waiting = fixture.start("loading"), fixture.start("waiting")
    master.order("SET", "k", "v")
    hold_in_load(master, loading)
    master.order("CONFIG", "SET", "rdb-key-save-delay", FOREVER)
    waiting.order("REPLICAOF", "127.0.0.1", master.port)
    until("both are connected", lambda: master.number("connected_slaves") == 2)
    master.process.terminate()
    until("the master has given up", lambda: "replicas are in sync" in master.log())
    assert "0 of 2 replicas are in sync" in master.log()
    assert master.log().count("has not finished its sync") == 2


def test_dump_after_sync(fixture: LinkFixture, peer: str) -> None:
    """With save points, a promoted replica that is killed comes back with the keys of its full sync."""
    master, replica = fixture.start("master", program=peer), fixture.start("replica", "--save", "3600 1")
    master.order("SET", "k", "of the master")
    replica.order("SET", "old", "of the replica")
    replica.order("SAVE")
    dump = os.path.join(replica.folder, "dump.rdb")
    mode = os.stat(dump).st_mode
    replica.follow(master)
    replica.order("REPLICAOF", "NO", "ONE")
    replica.kill()
    replica.start()
    assert replica.ask("KEYS", "*") == [b"k"]
    assert os.listdir(replica.folder) == ["dump.rdb"] and os.stat(dump).st_mode == mode


def test_failed_commands(fixture: LinkFixture) -> None:
    """The count of failed commands is as new as the offset, and stays after a promotion."""
    master, replica = fixture.start("master"), fixture.start("replica")
    master.order("SET", "k", "no list")
    replica.follow(master)
    watcher = fixture.connect(replica)
    for count in range(1, 21):
        master.order("DEBUG", "REPLICATE", "LPOP", "k")
        while b"errorstat_WRONGTYPE:count=%d\r" % count not in watcher.call("INFO", "errorstats"):
            pass  # a pause would give an old count time to catch up
        assert b"cobnut_master_commands_failed:%d\r" % count in watcher.call("INFO", "replication")
    replica.order("REPLICAOF", "NO", "ONE", "FORCE")
    assert replica.info("replication").get("cobnut_master_commands_failed") == "20"


def test_link_down_since(fixture: LinkFixture, peer: str) -> None:
    """The link is down since -1 seconds until it has been up once. The peer is the replica here."""
    master, replica = fixture.start("master"), fixture.start("replica", program=peer)

    def down_since(port: int, promoted: bool = False) -> int:
        seen = len(replica.log())
        requests = [("REPLICAOF", "NO", "ONE")] * promoted + [("REPLICAOF", "127.0.0.1", port)]
        assert fixture.connect(replica).call_all(requests) == [b"OK"] * len(requests)
        until("an attempt has failed", lambda: "Connection refused" in replica.log()[seen:])
        return replica.number("master_link_down_since_seconds")

    assert down_since(fixture.free_port()) == -1
    replica.follow(master)
    assert down_since(fixture.free_port()) >= 0
    assert down_since(fixture.free_port(), promoted=True) == -1


def test_client_list(fixture: LinkFixture, peer: str) -> None:
    """CLIENT LIST shows the link with the flags S and M alone."""
    master, replica = fixture.start("master", program=peer), fixture.start("replica", program=peer)
    replica.follow(master)
    assert " flags=S " in master.text("CLIENT", "LIST", "TYPE", "replica")
    assert " flags=M " in replica.text("CLIENT", "LIST", "TYPE", "master")


def test_client_list_is_current(fixture: LinkFixture, peer: str) -> None:
    """CLIENT LIST shows both ends of the link, and that it is in use."""
    def line(server: Linked, kind: str) -> dict[str, str]:
        return dict(field.split("=", 1) for field in server.text("CLIENT", "LIST", "TYPE", kind).split())

    def is_in_use(fields: dict[str, str]) -> bool:
        return int(fields["idle"]) + 1 < int(fields["age"])

    master, replica = fixture.start("master", program=peer), fixture.start("replica", program=peer)
    master.order("CONFIG", "SET", "repl-ping-replica-period", 1)
    replica.follow(master)
    until("the master has heard the replica", lambda: is_in_use(line(master, "replica")))
    until("the replica has heard the master", lambda: is_in_use(line(replica, "master")))
    of_replica, of_master = line(master, "replica"), line(replica, "master")
    assert of_replica["laddr"] == of_master["addr"] == master.address
    assert of_replica["addr"] == of_master["laddr"]
    assert of_replica["cmd"] == "replconf" and "-1" not in (of_replica["fd"], of_master["fd"])
    assert master.ask("CLIENT", "KILL", "ADDR", of_replica["addr"]) == 1


def test_wait_for_own_writes(fixture: LinkFixture, peer: str) -> None:
    """WAIT covers each way in which its client has written, and no write of others if it has not."""
    if programs.version(peer).startswith(("Redis 6", "Redis 7.0")):
        raise SkipTest("this server waits for all writes before the client's last command")
    master, replica = fixture.start("master", program=peer), fixture.start("replica")
    replica.follow(master)
    idle = fixture.connect(master)
    assert fixture.connect(master).call_all([("SET", "k", 1), ("WAIT", 1, 0)]) == [b"OK", 1]
    replica.pause()
    for writes in ("SET k 2", "MSET a 1 b 2", "EVAL redis.call('INCR','k') 0", "MULTI|INCR k|EXEC",
                   "MULTI|INCR k|WAIT 1 1|EXEC", "FLUSHALL"):
        requests = [request.split() for request in f"{writes}|WAIT 1 20|WAIT 1 20".split("|")]
        assert fixture.connect(master).call_all(requests)[-2:] == [0, 0], writes
    assert idle.call_all([("GET", "k"), ("WAIT", 1, 1000)]) == [None, 1]
    if programs.is_cobnut(peer):
        assert idle.call_all([("CLIENT", "PAUSE", 60000, "WRITE"), ("WAIT", 1, 20)]) == [b"OK", 0]


def test_offset_covers_writes(fixture: LinkFixture) -> None:
    """INFO and ROLE count every acknowledged write, so a replica with the same offset lacks none."""
    master, replica = fixture.start("master"), fixture.start("replica")
    replica.follow(master)
    client = fixture.connect(master)
    value = b"v" * 10_000

    def offset_in_info(text: bytes) -> int:
        return int(text.partition(b"master_repl_offset:")[2].split()[0])

    for request, offset_in in [(("INFO", "replication"), offset_in_info), (("INFO",), offset_in_info),
                               (("ROLE",), lambda role: role[1])] * 10:
        before = offset_in(client.call(*request))
        *written, report = client.call_all([*(("SET", number, value) for number in range(50)), request])
        assert offset_in(report) >= before + len(written) * len(value), request
