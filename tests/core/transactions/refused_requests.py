"""A request that is refused for its number of arguments does not change what the rest of its pipeline means."""
from collections.abc import Iterator
from typing import Any

from tests.harness import Fixture
from tests.harness.marks import smoke
from tests.harness.resp import as_text

KEYED = [["MSET", "a", "2", "b", "2"], ["GET", "a"], ["DEL", "a"], ["MGET", "a", "b"], ["BLPOP", "list", "0"]]
START = [["FLUSHALL"], ["MSET", "a", "1", "b", "1"], ["RPUSH", "list", "x"]]
END = [["DISCARD"], ["MGET", "a", "b"], ["LLEN", "list"]]


def wrong_arities(rows: list[Any]) -> Iterator[list[Any]]:
    """Each command and subcommand with too few and with too many arguments. So none of them runs."""
    for name, arity, *rest in rows:
        words = name.split(b"|")
        counts = [abs(arity) - 1] + ([arity + 1, arity + 2] if arity > 0 else [])
        yield from (words + [b"a"] * (count - len(words)) for count in counts if count >= len(words))
        yield from wrong_arities(rest[-1])


def test_wrong_arity_in_pipeline(fixture: Fixture) -> None:
    for threads in (1, 2):
        with fixture.running(["--threads", threads]) as node:
            client = node.client()
            requests = list(wrong_arities(client.call("COMMAND")))
            assert [b"exec", b"a"] in requests and [b"client", b"reply"] in requests
            for request in requests:
                for before in ([], [["MULTI"]]):
                    client.call_all(START)
                    alone = [client.call(*each) for each in (*before, request)]
                    assert "wrong number of arguments" in as_text(alone[-1]), (request, alone)
                    alone += client.call_all(KEYED + END)
                    client.call_all(START)
                    together = client.call_all([*before, request, *KEYED, *END])
                    assert as_text(together) == as_text(alone), (request, together, alone)


@smoke
def test_refused_exec_ends_transaction(fixture: Fixture) -> None:
    with fixture.running() as node:
        client = node.client()
        for queue in ([], [["SET", "queued", "1"]], [["SELECT", "1"], ["NOSUCH"]]):
            client.call_all(START)
            replies = client.call_all([["MULTI"], *queue, ["EXEC", "NX", "a"], *KEYED, ["EXISTS", "queued"]])
            refusal, *rest = replies[1 + len(queue):]
            assert as_text(refusal).startswith("EXECABORT"), refusal
            assert as_text(rest) == as_text([b"OK", b"2", 1, [None, b"2"], [b"list", b"x"], 0]), rest
