"""A replica with many shards, of which each slice of the stream holds only some."""
from tests.harness import until
from tests.harness.requests import Request, run

from .fixture import LinkFixture

SINGLES = [f"single:{n}" for n in range(100)]
TOGETHER = [f"together:{n}" for n in range(100)]  # more than a slice has
ROUNDS = 20


def writes_of(number: int) -> list[Request]:
    writes: list[Request] = [("SET", key, number) for key in SINGLES]
    writes += [("MULTI",), *(("INCR", key) for key in TOGETHER), ("EXEC",)]
    # These reach the replica inside an ECHO, without a key, and with two keys.
    writes += [("HSET", f"hash:{number}", "f", 1), ("HEXPIRE", f"hash:{number}", 10**6, "FIELDS", 1, "f"),
               ("PUBLISH", "channel", number), ("SET", "large", "x" * 20_000), ("RENAME", "large", f"large:{number}")]
    if number % 8 == 0:
        writes += [("MOVE", f"large:{number}", 1), ("SWAPDB", 1, 2)]
    return writes


def test_slices_keep_order(fixture: LinkFixture) -> None:
    """A reader sees the master's order across shards, and no part of a transaction."""
    master, replica = fixture.start("master"), fixture.start("replica", "--threads", "3", "--shards", "512")
    replica.follow(master)
    writer = fixture.connect(master)
    readers = [fixture.connect(replica) for _ in range(3)]

    def finished_rounds() -> int:
        """Each reader has the shards of a few keys, so that some slices find theirs busy."""
        for index, reader in enumerate(readers):
            reader.send_requests([("MGET", *SINGLES[index::20], *TOGETHER[index::20])] * 20)
        views = [[int(value or 0) for value in reader.read()] for reader in readers for _ in range(20)]
        for view in views:
            assert view == sorted(view, reverse=True) and view[0] - view[-1] <= 1, view
            assert len(set(view[len(view) // 2:])) == 1, view
        return views[-1][-1]

    for number in range(1, ROUNDS + 1):
        run(writer, writes_of(number))
        finished_rounds()
    until("the replica has all rounds", lambda: finished_rounds() == ROUNDS)
    assert writer.call("WAIT", 1, 0) == 1
    assert replica.ask("DEBUG", "DIGEST") == master.ask("DEBUG", "DIGEST")
    assert master.number("sync_full") == 1


def test_slice_serves_move(fixture: LinkFixture) -> None:
    """The master's push wakes a chain of moves on a writable replica, into shards that the push does not name."""
    master = fixture.start("master")
    replica = fixture.start("replica", "--shards", "512", "--replica-read-only", "no")
    replica.follow(master)
    writer, first, second = fixture.connect(master), fixture.connect(replica), fixture.connect(replica)
    writer.call("SET", "synced", 1)
    assert writer.call("WAIT", 1, 0) == 1
    first.send_requests([("BLMOVE", "a", "b", "LEFT", "LEFT", 0)])
    second.send_requests([("BLMOVE", "b", "c", "LEFT", "LEFT", 0)])
    until("both wait", lambda: replica.number("blocked_clients") == 2)
    writer.call("LPUSH", "a", "element")
    assert first.read() == second.read() == b"element"
    assert replica.ask("LRANGE", "c", 0, -1) == [b"element"]
