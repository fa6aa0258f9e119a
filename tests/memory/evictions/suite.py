"""A full cache: every reader of changes hears of each eviction, and the coldest keys of all shards go."""
from collections.abc import Callable

from tests.harness import HOST, Client, Fixture, Runner, Server, Suite, until
from tests.harness.marks import smoke
from tests.harness.runner import named

from . import after_room, small_groups, uneven

CACHE = ["--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru", "--save", "", "--threads", 1]
CLIENTS, ROUNDS, VALUE = 16, 200, "v" * 4000


def keys_of(server: Server) -> set[bytes]:
    return set(server.ask("KEYS", "*"))


def overfill(fixture: Fixture, server: Server, after_round: Callable[[list[bytes]], object] = len) -> set[bytes]:
    """Returns the evicted keys. Each key is written once, so no later write hides a lost eviction."""
    clients = [fixture.connect(server) for _ in range(CLIENTS)]
    written: set[bytes] = set()
    for lap in range(ROUNDS):
        keys = [b"key:%d:%d" % (lap, number) for number in range(CLIENTS)]
        writes: list[list[object]] = [["SET", key, VALUE] for key in keys]
        pipelines: list[list[list[object]]] = [[["MULTI"], write, ["EXEC"]] if number % 3 else [write]
                                               for number, write in enumerate(writes)]
        server.pause()  # so that the requests meet in one batch
        for client, pipeline in zip(clients, pipelines):
            client.send_requests(pipeline)
        server.resume()
        for client, pipeline in zip(clients, pipelines):
            assert [client.read() for _ in pipeline][-1] in (b"OK", [b"OK"])
        written.update(keys)
        after_round(keys)
    server.order("CONFIG", "SET", "maxmemory", 0)
    evicted = written - keys_of(server)
    assert len(evicted) > len(written) / 2
    return evicted


def messages_until(subscriber: Client, last: object) -> list:
    return list(iter(lambda: subscriber.read()[2], last))


@smoke
def replica(fixture: Fixture) -> None:
    """a replica has just the keys of its master"""
    with fixture.running([*CACHE, "--repl-diskless-sync-delay", 0]) as master:
        with fixture.running(["--save", "", "--replicaof", HOST, master.port]) as copy:
            copy.await_link()
            overfill(fixture, master)
            master.order("SET", "last", 1)
            until("the replica has the last write", lambda: copy.ask("GET", "last") == b"1")
            assert keys_of(copy) == keys_of(master)


def restart(fixture: Fixture) -> None:
    """no evicted key returns from the log"""
    with fixture.running([*CACHE, "--maxmemory", 0, "--appendonly", "yes", "--keep-settings", "no"]) as server:
        server.order("CONFIG", "SET", "maxmemory", "4mb")  # the next start has no limit, and so evicts nothing
        overfill(fixture, server)
        kept = keys_of(server)
        server.terminate()
        server.start()
        assert set(fixture.connect(server).call("KEYS", "*")) == kept


def notifications(fixture: Fixture) -> None:
    """a subscriber gets one event for each evicted key, also from several threads"""
    with fixture.running([*CACHE, "--threads", 2, "--shards", 4, "--notify-keyspace-events", "Eeg"]) as server:
        subscriber = fixture.connect(server)
        subscriber.call_all([["SUBSCRIBE", "__keyevent@0__:evicted"], ["SUBSCRIBE", "__keyevent@0__:del"]])
        evicted = overfill(fixture, server)
        server.order("SET", "last", 1)
        server.ask("DEL", "last")
        assert sorted(messages_until(subscriber, b"last")) == sorted(evicted)


def near_cache(fixture: Fixture) -> None:
    """a client that has read a key is told of its eviction"""
    def read(keys: list[bytes]) -> None:
        cached.update(key for key, value in zip(keys, reader.call("MGET", *keys)) if value)

    with fixture.running(CACHE) as server:
        reader, subscriber = fixture.connect(server), fixture.connect(server)
        reader.ok(f"CLIENT TRACKING ON REDIRECT {subscriber.call('CLIENT', 'ID')}")
        subscriber.call("SUBSCRIBE", "__redis__:invalidate")
        cached: set[bytes] = set()
        overfill(fixture, server, read)
        kept = keys_of(server)
        read([b"last"])
        server.order("SET", "last", 1)
        assert cached.difference(*messages_until(subscriber, [b"last"])) == kept


SUITE = Suite(__doc__, named([replica, restart, notifications, near_cache, *uneven.SCENARIOS, *small_groups.SCENARIOS,
                              *after_room.SCENARIOS]),
              sanitizers=("asan", "tsan"))


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
