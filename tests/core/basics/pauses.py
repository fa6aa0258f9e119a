"""Writes that a pause holds."""
from tests.harness import Fixture, until


def test_paused_write_ends_with_client(fixture: Fixture) -> None:
    """a paused write is dropped when its client has closed, whether or not the server has read it before"""
    with fixture.running() as server, server.connect() as operator:
        def count(kind: str) -> bytes:
            return operator.call("INFO", "clients").split(kind.encode() + b"_clients:")[1].split()[0]

        assert operator.call("CLIENT", "PAUSE", 3_600_000, "WRITE") == b"OK"
        for request, is_held_first in ((["SET", "a", 1], True), (["SET", "b", 1], False),
                                       (["EVAL", "redis.call('SET', 'c', 1)", 0], True)):
            with server.connect() as client:
                assert client.call("PING") == b"PONG"
                client.send_requests([request])
                if is_held_first:
                    until("the write is held", lambda: count("blocked") == b"1")
            until("the client is gone", lambda: (count("connected"), count("blocked")) == (b"1", b"0"))
        assert operator.call("CLIENT", "UNPAUSE") == b"OK"
        assert operator.call("DBSIZE") == 0
