"""The console's first line, as now.json has it."""
from __future__ import annotations

import fnmatch
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from tests.harness import until
from tests.harness.fixtures.http import HttpFixture, Observed

from .outages import OUTAGES, Outage, Steps

HEALTHY = "good: Healthy.*"
# Where the tests run under a memory limit, a server that has no other problem says this.
HEALTHY_IN_CONTAINER = "warning: No maxmemory is set*"


def line_of(server: Observed) -> str:
    return "{level}: {finding} {advice}".format(**server.json("/console/now.json")["verdict"])


def await_line(read: Callable[[], str], pattern: str, retry: Callable[[], object] = lambda: None) -> None:
    def matches() -> bool:
        retry()
        line = read()
        return fnmatch.fnmatchcase(line, pattern) or (pattern == HEALTHY and
                                                      fnmatch.fnmatchcase(line, HEALTHY_IN_CONTAINER))

    try:
        until(f"the first line is {pattern!r}", matches, pause=0.2)
    except AssertionError as error:
        raise AssertionError(f"{error}: {read()!r}") from None


def outages(fixture: HttpFixture) -> None:
    """each outage turns the first line, which turns back afterwards; the probes pass meanwhile"""
    def go_through(steps: Steps, outage: Outage | None) -> None:
        assert outage
        server = outage.server
        next(steps)
        await_line(lambda: line_of(server), outage.line, outage.retry)
        assert server.get("/health/live").status == server.get("/health/ready").status == 200
        next(steps, None)
        await_line(lambda: line_of(server), HEALTHY)

    begun = [begin(fixture) for begin in OUTAGES]
    with ThreadPoolExecutor(len(begun)) as pool:
        list(pool.map(go_through, begun, [next(steps) for steps in begun]))


def whose_errors(fixture: HttpFixture) -> None:
    """mistakes and BLPOP are no outage; refusals in EXEC and scripts are, also when errorstats is full"""
    server = fixture.server("--threads", "1")
    client = fixture.connect(server)
    fixture.connect(server).send_requests([("BLPOP", "list", 0)])
    made_up = ("EVAL", "return redis.error_reply(ARGV[1] .. ' made up')", 0)
    client.call_all([(*made_up, f"CODE{number}") for number in range(130)])

    def make_mistakes() -> None:
        client.call_all([("SET", "key", 1), ("LPOP", "key"), ("EVALSHA", "0" * 40, 0), ("NONE",), (*made_up, "OOM"),
                         ("EVAL", "error({err = 'BUSY made up'})", 0)])

    def serial() -> int:
        return max((sample["serial"] for sample in server.json("/console/seconds.json")["samples"]), default=0)

    last = serial() + 2
    await_line(lambda: line_of(server) if serial() >= last else "", HEALTHY, make_mistakes)
    await_line(lambda: line_of(server), "bad: Writes fail with OOM*", lambda: client.call_all([
        ("CONFIG", "SET", "maxmemory", 1), ("EVAL", "redis.pcall('SET', 'key', 1)", 0),
        ("CONFIG", "SET", "maxmemory", 0)]))

    def refuse_exec() -> None:
        for _ in range(3):  # The commonest error is named.
            client.call_all([("CONFIG", "SET", "min-replicas-to-write", 0), ("MULTI",), ("SET", "key", 1)])
            server.order("CONFIG", "SET", "min-replicas-to-write", 1)
            client.expect("EXEC", "EXECABORT*NOREPLICAS*")

    await_line(lambda: line_of(server), "bad: Writes fail for lack of replicas*", refuse_exec)

    def connect_in_vain() -> None:
        for _ in range(9):
            with server.client() as extra:
                extra.read()

    client.ok("CONFIG SET maxclients 1")
    await_line(lambda: line_of(server), "bad: Connections are refused*", connect_in_vain)
