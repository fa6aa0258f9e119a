"""A client hears that its copy is old before a reply or a message shows it a later change."""
import itertools
from collections.abc import Sequence
from typing import Any

from tests.harness import Client, Fixture, Server, resp, until
from tests.harness.marks import sanitized
from tests.harness.requests import Request, lines

from .tracking import invalidated, tracking_client

THREADS = (1, 2)
INVALIDATION = [b"invalidate", [b"k"]]
HOLD = "redis.call('PUBLISH', 'holds', '') while redis.call('PUBLISH', 'release', '') == 0 do end "


def block(server: Server, client: Client, line: str) -> None:
    client.send_requests(lines(line))
    until("the client waits", lambda: server.info("clients")["blocked_clients"] == "1")


def two_next(client: Client) -> list[Any]:
    return [client.read(), client.read()]


@sanitized
def test_invalidation_before_wake(fixture: Fixture) -> None:
    """a blocked client hears of earlier writes before it gets its job"""
    jobs = [("BLPOP q 0", "LPUSH q job"), ("BZPOPMIN z 0", "ZADD z 1 job"),
            ("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "XADD s * job 1")]
    for threads in THREADS:
        with fixture.running(["--threads", threads]) as server:
            writer = fixture.connect(server)
            writer.ok("XGROUP CREATE s g $ MKSTREAM")
            for options in ((), ("BCAST", "PREFIX", "k")):
                with tracking_client(fixture, server, *options) as worker:
                    for wait, push in jobs:
                        for writes in (f"SET k new; {push}", f"MULTI; SET k new; {push}; EXEC"):
                            worker.call("GET", "k")
                            block(server, worker, wait)
                            writer.call_all(lines(writes))
                            first, second = two_next(worker)
                            assert first == INVALIDATION and not isinstance(second, resp.Push), (writes, first, second)


def test_event_before_wake(fixture: Fixture) -> None:
    """a blocked client gets the keyspace notification of an earlier write first, and its invalidation before that"""
    with fixture.running(["--notify-keyspace-events", "K$"]) as server:
        worker = tracking_client(fixture, server)
        worker.call_all(lines("SUBSCRIBE __keyspace@0__:k; GET k"))
        block(server, worker, "BLPOP q 0")
        fixture.connect(server).call_all(lines("SET k new; LPUSH q job"))
        assert [*two_next(worker), worker.read()] == [INVALIDATION, [b"message", b"__keyspace@0__:k", b"set"],
                                                      [b"q", b"job"]]


def test_wake_before_later_invalidation(fixture: Fixture) -> None:
    """a woken client hears of its own change, and of later ones, after its reply"""
    with fixture.running() as server:
        worker, writer = tracking_client(fixture, server), fixture.connect(server)
        worker.call("LLEN", "k")
        block(server, worker, "BLMOVE q k LEFT LEFT 0")
        writer.call("LPUSH", "q", "job")
        assert two_next(worker) == [b"job", INVALIDATION]
        writer.call("DEL", "k")
        block(server, worker, "XREAD BLOCK 0 STREAMS k $")
        writer.call_all(lines("XADD k 1 job 1; DEL k"))
        assert worker.read() == INVALIDATION  # It has read the stream when it began to wait.
        assert two_next(worker) == [[(b"k", [[b"1-0", [b"job", b"1"]]])], INVALIDATION]


@sanitized
def test_invalidation_before_message(fixture: Fixture) -> None:
    """a subscriber hears of a write before the message that the same transaction or script publishes"""
    script = "redis.call('SET', KEYS[1], 'new') redis.call('PUBLISH', 'jobs', 'job') return redis.call('GET', 'k')"
    script_call: list[Request] = [("EVAL", script, 1, "k")]
    message = [b"message", b"jobs", b"job"]
    for threads in THREADS:
        with fixture.running(["--threads", threads]) as server:
            worker, writer = tracking_client(fixture, server), fixture.connect(server)
            worker.call("SUBSCRIBE", "jobs")
            for writes in (lines("MULTI; SET k new; PUBLISH jobs job; EXEC"), script_call):
                worker.call("GET", "k")
                writer.call_all(writes)
                assert two_next(worker) == [INVALIDATION, message], writes
            # The reply of its own script may show the old value, so it comes first.
            assert worker.call("EVAL", "redis.call('GET', 'k') " + script, 1, "k") == b"new"
            assert two_next(worker) == [INVALIDATION, message]


def check_poll(server: Server, writer: Client, worker: Client, reader: Client, polls: Sequence[Sequence[object]],
               is_worker_first: bool) -> None:
    """The worker gets the invalidations of what the reader has read."""
    sends = [(writer, lines("SET k new; LPUSH jobs job")), (worker, polls)]
    reader.call("GET", "k")
    server.pause()  # So the requests of both clients arrive together.
    for client, requests in reversed(sends) if is_worker_first else sends:
        client.send_requests(requests)
    server.resume()
    received: list[Any] = []
    for _ in polls:
        received.append(worker.read())
        while isinstance(received[-1], resp.Push):
            received.append(worker.read())
    two_next(writer)
    before_job = list(itertools.takewhile(lambda each: "job" not in repr(each), received))
    assert before_job == received or INVALIDATION in before_job, (polls[0], received)
    assert invalidated(worker) or INVALIDATION in received
    writer.call("DEL", "jobs")


def check_polls(fixture: Fixture, server: Server, worker: Client, reader: Client) -> None:
    # The polls note no key, so that only `k` is invalidated.
    pop, peek = "return redis.call('LPOP', KEYS[1])", "return redis.call('KEYS', 'j*')"
    kinds: list[Sequence[Sequence[object]]] = [
        lines("LPOP jobs") * 20, lines("BLPOP jobs 0"), lines("MULTI; LPOP jobs; EXEC") * 5, lines("KEYS j*") * 5,
        [("EVAL", pop, 1, "jobs")] * 5, [("EVAL_RO", peek, 0)] * 5, [("FCALL", "pop", 1, "jobs")] * 5,
        [("MULTI",), ("EVAL", pop, 1, "jobs"), ("EXEC",)] * 5]
    writers = [fixture.connect(server), fixture.connect(server)]  # Two threads get one each.
    writers[0].call("FUNCTION", "LOAD", "REPLACE",
                    f"#!lua name=polls\nredis.register_function('pop', function(KEYS) {pop} end)")
    for _, polls, writer, is_worker_first in itertools.product(range(5), kinds, writers, (False, True)):
        check_poll(server, writer, worker, reader, polls, is_worker_first)


@sanitized
def test_invalidation_before_polled_job(fixture: Fixture) -> None:
    """a client that polls by any kind of command hears of earlier writes before it gets its job"""
    for threads in THREADS:
        with fixture.running(["--threads", threads]) as server:
            for options in ((), ("BCAST", "PREFIX", "k")):
                with tracking_client(fixture, server, *options) as worker:
                    check_polls(fixture, server, worker, worker)


@sanitized
def test_redirected_invalidation_before_polled_job(fixture: Fixture) -> None:
    """the same holds for the target of REDIRECT, also after another client has ceased to name it"""
    for threads in THREADS:
        with fixture.running(["--threads", threads]) as server:
            worker = fixture.connect(server)
            redirect = ("REDIRECT", str(worker.call_all(lines("HELLO 3; CLIENT ID"))[-1]))
            reader = tracking_client(fixture, server)
            assert reader.call("CLIENT", "TRACKING", "ON", *redirect) == b"OK"
            tracking_client(fixture, server, *redirect).ok("CLIENT TRACKING OFF")
            check_polls(fixture, server, worker, reader)


def test_tracking_begun_in_transaction(fixture: Fixture) -> None:
    """the reads of the transaction that turns tracking on are invalidated after its reply"""
    with fixture.running() as server:
        client = fixture.connect(server)
        client.call("HELLO", 3)
        replies = client.call_all([*lines("MULTI; CLIENT TRACKING ON; GET k"), ("EVAL", "return 1", 0), ("EXEC",)])
        assert replies[-1] == [b"OK", None, 1]
        assert client.read() == [b"invalidate", None]


@sanitized
def test_invalidation_before_deferred_reply(fixture: Fixture) -> None:
    """a command that has waited for a script's lock stripes is answered after the script's invalidations"""
    script = HOLD + "redis.call('SET', KEYS[1], 'new') redis.call('LPUSH', KEYS[2], 'job')"
    polls = [("LPOP", "q"), ("BLPOP", "q", 0), ("EVAL", "return redis.call('LPOP', KEYS[1])", 1, "q")]
    for threads in THREADS:
        with fixture.running(["--threads", threads, "--busy-reply-threshold", 1_000_000]) as server:
            worker, writer = tracking_client(fixture, server), fixture.connect(server)
            line = f"CLIENT LIST ID {worker.call('CLIENT', 'ID')}"
            for poll in polls:
                worker.call("GET", "k")
                with server.connect() as listener, server.connect() as admin:
                    until("nobody releases", lambda: admin.call("PUBSUB", "NUMSUB", "release")[1] == 0)
                    listener.call("SUBSCRIBE", "holds")
                    writer.send_requests([("EVAL", script, 2, "k", "q")])
                    listener.read()
                    worker.send_requests([poll])
                    until("the command waits", lambda: f" cmd={str(poll[0]).lower()} " in admin.text(line))
                    listener.call("SUBSCRIBE", "release")
                    assert writer.read() is None
                first, second = two_next(worker)
                assert first == INVALIDATION and second in (b"job", [b"q", b"job"]), (poll, first, second)


@sanitized
def test_invalidation_before_reply_of_publisher(fixture: Fixture) -> None:
    """a script that has published gets its reply after the invalidations of other clients, and before its own"""
    # The three keys have three lock stripes. The script locks that of `q` only after it is released.
    call = ("EVAL", "redis.call('SET', KEYS[1], 'new') " + HOLD + "return redis.call('LPOP', 'q')", 1, "b")
    own = [b"invalidate", [b"b"]]
    cases: list[tuple[list[Request], list[Any]]] = [
        ([call], [INVALIDATION, b"job", own]),
        ([("MULTI",), ("CLIENT", "TRACKING", "ON"), call, ("EXEC",)],
         [b"OK", b"QUEUED", b"QUEUED", INVALIDATION, [b"OK", b"job"], [b"invalidate", None], own])]
    for threads in THREADS:
        with fixture.running(["--threads", threads, "--busy-reply-threshold", 1_000_000]) as server:
            worker, writer = tracking_client(fixture, server), fixture.connect(server)
            for requests, expected in cases:
                worker.call("MGET", "k", "b")
                until("nobody releases", lambda: writer.call("PUBSUB", "NUMSUB", "release")[1] == 0)
                with server.connect() as listener:
                    listener.call("SUBSCRIBE", "holds")
                    worker.send_requests(requests)
                    listener.read()
                    writer.call_all(lines("SET k new; LPUSH q job"))
                    listener.call("SUBSCRIBE", "release")
                    received = [worker.read() for _ in expected]
                assert received == expected, received
