"""WATCH with many keys, and with many clients."""
from tests.harness import Fixture, until
from tests.harness.marks import sanitized, unsanitized
from tests.harness.requests import lines


@unsanitized
def test_watch_many_keys(fixture: Fixture) -> None:
    """WATCH takes 200,000 keys, and counts each once"""
    keys = [b"key:%06d" % i for i in range(200_000)]
    with fixture.running() as server:
        client = fixture.connect(server)
        assert client.call("WATCH", *keys, *keys[:10]) == b"OK"
        server.order("SET", keys[-1], 1)
        assert client.call("WATCH", keys[-1]) == b"OK"
        client.expect("CLIENT INFO", f"* watch={len(keys)} *")
        assert not client.call_all(lines("MULTI; PING; EXEC"))[-1]
        assert server.info("clients")["total_watched_keys"] == "0"


@sanitized
def test_watchers_of_one_key(fixture: Fixture) -> None:
    """a change fails the transactions of those who watched before it, and of nobody else"""
    with fixture.running() as server:
        writer, *watchers = (fixture.connect(server) for _ in range(7))
        for change in ("SET key 1", "INCR key", "DEL key", "SET key 1", "SWAPDB 0 1", "SWAPDB 0 1", "FLUSHALL"):
            early, late = watchers[:3], watchers[3:]
            for watcher in early:
                watcher.ok("WATCH key")
            writer.text(change)
            for watcher in late:
                watcher.ok("WATCH key")
            have_run = [bool(watcher.call_all(lines("MULTI; PING; EXEC"))[-1]) for watcher in watchers]
            assert have_run == [False] * len(early) + [True] * len(late), change
        watchers[0].ok("WATCH key")
        watchers[0].close()
        until("nothing is watched", lambda: server.info("clients")["total_watched_keys"] == "0")
