"""Single small writes, which take the short way on both sides, where they have to leave it."""
import select

from tests.harness import Client, resp, until
from tests.harness.marks import smoke

from .fixture import LinkFixture, Linked
from .link_cluster import CLUSTER, form_group


def linked_pair(fixture: LinkFixture) -> tuple[Linked, Linked]:
    master, replica = fixture.start("master"), fixture.start("replica")
    replica.follow(master)
    client = fixture.connect(master)
    assert client.call("SET", "k", "first") == b"OK"
    assert client.call("WAIT", 1, 0) == 1
    return master, replica


def test_single_writes_fill_socket(fixture: LinkFixture) -> None:
    """The socket of a paused replica takes a part of a write. The rest follows, in order."""
    master, replica = linked_pair(fixture)
    client = fixture.connect(master)
    replica.pause()
    written = 0
    while master.number("master_repl_offset") - master.number("total_net_repl_output_bytes") < 100_000:
        for _ in range(200):
            written += 1
            assert client.call("RPUSH", "list", f"{written:01500d}") == written
    replica.resume()
    assert client.call("WAIT", 1, 0) == 1
    assert list(map(int, replica.ask("LRANGE", "list", 0, -1))) == list(range(1, written + 1))
    assert master.number("sync_full") == 1 and master.number("sync_partial_ok") == 0


@smoke
def test_single_write_after_kill(fixture: LinkFixture) -> None:
    """A replica that was killed gets no further write over its old link."""
    master, replica = linked_pair(fixture)
    replica.order("CONFIG", "SET", "masterauth", "wrong")  # so that it cannot come back
    client = fixture.connect(master)
    assert client.call("CLIENT", "KILL", "TYPE", "replica") == 1
    assert client.call("SET", "k", "second") == b"OK"
    until("the link is down", lambda: replica.link_status() == "down")
    assert replica.ask("GET", "k") == b"first"


def test_single_write_serves_reader(fixture: LinkFixture) -> None:
    """A client that is blocked at the replica gets the entry."""
    master, replica = linked_pair(fixture)
    reader = fixture.connect(replica)
    reader.send_requests([("XREAD", "BLOCK", 0, "STREAMS", "stream", "$")])
    until("the client is blocked", lambda: replica.number("blocked_clients") == 1)
    assert master.ask("XADD", "stream", "1-1", "field", "value") == b"1-1"
    assert reader.read() == [[b"stream", [[b"1-1", [b"field", b"value"]]]]]


def test_single_backed_writes(fixture: LinkFixture) -> None:
    """One client's loop reads the acknowledgements, while the backup pauses, loses its link, and takes over."""
    master, replica = (fixture.start(name, *CLUSTER, "--backup-count", "1", "--threads", "2")
                       for name in ("master", "replica"))
    form_group(master, replica)
    until("the replica is a backup", lambda: master.number("cluster_backups_missing") == 0
          and master.number("cluster_roster_settled") == 1)
    client, other, reader = fixture.connect(master), fixture.connect(master), fixture.connect(replica)
    assert reader.call("READONLY") == b"OK"

    def write(writer: Client = client) -> None:
        for _ in range(30):
            assert writer.call("INCR", "count") == int(reader.call("GET", "count"))

    write()
    write(other)
    write()
    replica.pause()
    client.send_requests([("SET", "k", "held")])
    assert not select.select([client.socket], [], [], 0.15)[0], "the reply has left without the backup"
    replica.resume()
    assert client.read() == b"OK"
    for node, peer in ((replica, "master"), (master, "replica")):
        write()
        resyncs = master.number("sync_partial_ok")
        assert node.ask("CLIENT", "KILL", "TYPE", peer) == 1
        while master.number("sync_partial_ok") == resyncs:
            write()
    write()
    count = client.call("GET", "count")
    replica.order("CLUSTER", "FAILOVER")
    until("the replica has taken over", lambda: replica.ask("GET", "count") == count)


def test_single_awaited_writes(fixture: LinkFixture) -> None:
    """Each write has a WAIT, so the sends ask in advance, and one loop reads the acknowledgements."""
    master = fixture.start("master", "--threads", "2", "--appendonly", "yes")
    replica = fixture.start("replica", "--appendonly", "yes")
    replica.follow(master)
    client, other, reader = fixture.connect(master), fixture.connect(master), fixture.connect(replica)

    def write(*writers: Client) -> None:
        for _ in range(30):
            for writer in writers:
                count, copies = writer.call_all([("INCR", "count"), ("WAIT", 1, 0)])
                assert (copies, int(reader.call("GET", "count"))) == (1, count)

    def bytes_of_write() -> int:
        before = master.number("master_repl_offset")
        assert client.call("SET", "k", "v") == b"OK"
        until("the write is sent", lambda: master.number("master_repl_offset") > before)
        return master.number("master_repl_offset") - before

    master.order("CONFIG", "SET", "repl-ping-replica-period", 3600)
    write(client)
    write(client, other)
    write(client)
    replica.pause()
    assert client.call_all([("INCR", "count"), ("WAIT", 1, 50)])[1] == 0
    client.send_requests([("WAIT", 1, 0)])
    replica.resume()
    assert client.read() == 1
    write(client)
    assert other.call("CLIENT", "KILL", "TYPE", "replica") == 1
    write(client)
    assert client.call_all([("INCR", "count"), ("WAITAOF", 1, 1, 0)])[1] == [1, 1]
    until("writes without WAIT ask no more", lambda: bytes_of_write() == len(resp.encode([b"SET", b"k", b"v"])))
