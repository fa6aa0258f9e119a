"""Workers that wait in BLMOVE, beside scripts and transactions."""
import contextlib
from collections.abc import Iterator, Sequence

from tests.harness import Client, Fixture, Server, until
from tests.harness.marks import sanitized
from tests.harness.requests import Request, lines
from tests.harness.resp import as_text
from tests.harness.slots import SLOTS, tag_of

SHARDS = 16
FLAGS = ["--threads", "2", "--shards", SHARDS, "--script-keys", "declared", "--busy-reply-threshold", "1000000"]
HOLD = "redis.call('PUBLISH', 'holds', '') while redis.call('PUBLISH', 'release', '') == 0 do end return 1"


def key_in(shard: int, name: str, slot: int = 0) -> str:
    """`slot` counts from the first slot of the shard."""
    return tag_of(shard * SLOTS // SHARDS + slot) + name


def start_workers(fixture: Fixture, server: Server, moves: Sequence[tuple[str, str]]) -> list[Client]:
    """A worker for each source and target. They begin to wait in this order."""
    workers = [fixture.connect(server) for _ in moves]
    with server.connect() as admin:
        for worker, (source, target) in zip(workers, moves):
            line = f"CLIENT LIST ID {worker.call('CLIENT', 'ID')}"
            worker.send_requests([("BLMOVE", source, target, "LEFT", "RIGHT", 0)])
            until("the worker waits", lambda: " flags=b " in admin.text(line), pause=0.001)
    return workers


@contextlib.contextmanager
def held_by_script(server: Server, key: str) -> Iterator[None]:
    with server.connect() as script, server.connect() as listener:
        listener.call("SUBSCRIBE", "holds")
        script.send_requests([("EVAL", HOLD, 1, key)])
        listener.read()
        try:
            yield
        finally:
            listener.call("SUBSCRIBE", "release")
        assert script.read() == 1


def test_targets_of_others_may_be_busy(fixture: Fixture) -> None:
    """a request does not wait for the target of a worker that only shares its lock stripe"""
    counter, source, target = key_in(0, "counter"), key_in(0, "wait", 1), key_in(9, "active")
    with fixture.running(FLAGS) as server:
        client, (worker,) = fixture.connect(server), start_workers(fixture, server, [(source, target)])
        client.expect("FUNCTION LOAD", "lib", "#!lua name=lib\nredis.register_function('count', "
                      "function(keys) return redis.call('INCR', keys[1]) end)")
        with held_by_script(server, target):
            assert client.call_all(lines(f"MULTI; INCR {counter}; EXEC"))[-1] == [1]
            assert client.call_all(lines(f"WATCH {counter}; MULTI; INCR {counter}; EXEC"))[-1] == [2]
            assert client.call("EVAL", "return redis.call('INCR', KEYS[1])", 1, counter) == 3
            assert client.call("FCALL", "count", 1, counter) == 4
            assert client.call("ZUNIONSTORE", counter, 1, key_in(0, "none")) == 0
            assert client.call("EVAL_RO", "return redis.call('LLEN', KEYS[1])", 1, source) == 0
            client.send_requests([("LPUSH", source, "job")])
        assert (client.read(), worker.read()) == (1, b"job")


def test_script_leaves_targets_free(fixture: Fixture) -> None:
    """a script does not lock the targets of workers that only share its lock stripe or its hash tag"""
    moves = [(key_in(0, "wait", 1), key_in(9, "active")), (key_in(0, "wait"), key_in(0, "active"))]
    with fixture.running(FLAGS) as server:
        start_workers(fixture, server, moves)
        with held_by_script(server, key_in(0, "counter")):
            assert server.ask("INCR", key_in(9, "counter")) == 1


@sanitized
def test_every_writer_serves_a_chain(fixture: Fixture) -> None:
    """an element passes all workers before the writer's next command, whichever request has made the list"""
    first, spare = key_in(0, "first"), key_in(5, "spare")
    chain = [first, key_in(0, "same slot"), key_in(9, "other stripe"), key_in(9, "other slot", 1), key_in(3, "last")]
    push = "redis.call('RPUSH', %s, 'job')"
    writers: list[list[Request]] = [
        lines(f"RPUSH {first} job"), lines(f"MULTI; RPUSH {first} job; EXEC"),
        lines(f"WATCH {spare}; MULTI; RPUSH {first} job; EXEC"), lines(f"RPUSH {spare} job; RENAME {spare} {first}"),
        lines(f"RPUSH {spare} job; SORT {spare} ALPHA STORE {first}; DEL {spare}"),
        lines(f"RPUSH {spare} job; MULTI; SORT {spare} ALPHA STORE {first}; DEL {spare}; EXEC"),
        lines(f"SELECT 1; RPUSH {first} job; MOVE {first} 0; SELECT 0"),
        [("EVAL", push % "KEYS[1]", 1, first)], [("EVAL", push % "ARGV[1]", 1, key_in(0, "other"), first)],
        [("MULTI",), ("EVAL", push % "KEYS[1]", 1, first), ("EXEC",)],
        [("CONFIG", "SET", "script-keys", "all"), ("EVAL", push % "ARGV[1]", 0, first)]]
    with fixture.running(FLAGS) as server:
        client = fixture.connect(server)
        for requests in writers:
            workers = start_workers(fixture, server, list(zip(chain, chain[1:])))
            assert client.call_all([*requests, ("LPOP", chain[-1])])[-1] == b"job", requests
            assert [worker.read() for worker in workers] == [b"job"] * len(workers)


@sanitized
def test_workers_of_one_list(fixture: Fixture) -> None:
    """workers with a target each are served in order, and one that fails leaves the element to the next"""
    targets = [key_in(1 + i % 8, f"active:{i}") for i in range(24)]
    source, done = key_in(0, "wait"), key_in(12, "done")
    with fixture.running(FLAGS) as server:
        client = fixture.connect(server)
        workers = start_workers(fixture, server, [(source, target) for target in targets])
        client.call_all([("SET", target, "no list") for target in targets[1:20]])
        assert client.call_all(lines(f"RPUSH {source} a b; LLEN {source}; LPOP {targets[20]}")) == [2, 0, b"b"]
        assert [as_text(worker.read()).split()[0] for worker in workers[:21]] == ["a", *["WRONGTYPE"] * 19, "b"]
        # A target becomes a source after a push has found that it is none.
        start_workers(fixture, server, [(targets[21], done), (done, source)])
        assert client.call_all(lines(f"RPUSH {source} c; LPOP {targets[22]}")) == [1, b"c"]
        until("only the last worker waits", lambda: server.info("clients")["blocked_clients"] == "1")
