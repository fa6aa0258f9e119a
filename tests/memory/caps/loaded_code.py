"""Scripts and libraries have limits, which do not depend on the keys."""
from typing import Any

from tests.harness import HOST, Fixture, resp, until
from tests.harness.capped import MB, Capped

LIMIT, COUNT = 4 * MB, 60
PADDING = " --" + "x" * 100_000
SMALL = ["--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru"]
REFUSAL = f"may take {LIMIT} bytes"


def library(number: int) -> str:
    return f"#!lua name=l{number}\nredis.register_function('f{number}', function() return {number} end){PADDING}"


def count_accepted(replies: list[Any]) -> int:
    count = sum(not resp.is_error(reply) for reply in replies)
    assert count == LIMIT // len(PADDING), count
    assert all(reply.startswith("OOM ") and REFUSAL in reply for reply in replies[count:])
    return count


def test_scripts_are_bounded(fixture: Fixture) -> None:
    """a full cache loads scripts up to their limit, and EVAL then evicts its own scripts instead of failing"""
    with Capped(fixture, SMALL) as server:
        client = server.admin
        for number in range(120):
            server.ok("SET", number, PADDING)
        assert int(server.field("evicted_keys")) > 0
        shas = [client.call("SCRIPT", "LOAD", f"return {number}{PADDING}") for number in range(COUNT)]
        loaded = count_accepted(shas)
        assert client.call("SCRIPT", "LOAD", f"return 0{PADDING}") == shas[0]
        for number in range(COUNT, 2 * COUNT):
            assert client.call("EVAL", f"return {number}{PADDING}", 0) == number
        assert server.field("number_of_cached_scripts") == str(2 * loaded)
        assert REFUSAL in client.call("SCRIPT", "LOAD", f"return {number}{PADDING}")
        assert REFUSAL in client.call("EVAL", "--" + "x" * LIMIT, 0)
        assert client.call("EVALSHA", shas[0], 0) == 0
        client.ok("SCRIPT FLUSH")
        server.ok("SCRIPT", "LOAD", f"return {number}{PADDING}")


def test_libraries_are_bounded(fixture: Fixture) -> None:
    """libraries stop at their limit, can still be replaced there, and all reach a smaller replica"""
    with Capped(fixture, [*SMALL, "--repl-diskless-sync-delay", "0"]) as server, Capped(fixture, SMALL) as replica:
        client = server.admin
        loaded = count_accepted([client.call("FUNCTION", "LOAD", library(number)) for number in range(COUNT)])
        assert len(client.call("FUNCTION", "LIST")) == loaded and int(server.field("used_memory_scripts")) > 3 * MB
        server.ok("FUNCTION", "LOAD", "REPLACE", library(0))
        server.ok("CONFIG", "SET", "maxmemory", "64mb")
        server.ok("FUNCTION", "LOAD", library(COUNT))
        assert REFUSAL in replica.admin.call("FUNCTION", "RESTORE", client.call("FUNCTION", "DUMP"))
        assert replica.admin.call("FUNCTION", "LIST") == []
        replica.ok("REPLICAOF", HOST, server.port)
        replica.await_link()
        server.ok("FUNCTION", "LOAD", library(COUNT + 1))
        until("the replica has all", lambda: replica.field("number_of_libraries") == str(loaded + 2))
