"""The server's Unix time is that of the system."""
import os
import time

from tests.harness import Client, Fixture
from tests.harness.preload import clock_switch
from tests.harness.requests import Request

MINUTE_MS = 60_000
SET_AND_ASK = f"redis.call('SET', KEYS[1], 'v', 'PX', {MINUTE_MS}) return redis.call('PEXPIRETIME', KEYS[1])"


def check_clock(client: Client, shift_s: int = 0) -> None:
    """In each way to run a command, its time lies between the request and the reply."""
    def now_ms() -> int:
        return time.time_ns() // 1_000_000 + shift_s * 1000

    set_key, ask = ("SET", "k", "v", "PX", MINUTE_MS), ("PEXPIRETIME", "k")
    began_ms = now_ms()
    assert client.call_all([("SET", "k", "v", "PXAT", began_ms + MINUTE_MS), ("PTTL", "k")])[1] <= MINUTE_MS
    ways: list[list[Request]] = [[set_key, ask], [("MULTI",), set_key, ask, ("EXEC",)], [("EVAL", SET_AND_ASK, 1, "k")]]
    for requests in ways:
        began_ms = now_ms()
        reply = client.call_all(requests)[-1]
        server_ms = (reply[-1] if isinstance(reply, list) else reply) - MINUTE_MS
        assert began_ms <= server_ms <= now_ms(), (requests, server_ms - began_ms)


def test_clock(fixture: Fixture) -> None:
    """the time of a command is neither behind the system's clock nor ahead of it"""
    with fixture.running() as node:
        client = node.client()
        for _ in range(300):
            check_clock(client)


def test_clock_steps(fixture: Fixture) -> None:
    """the first command after a step of the system's clock has the new time"""
    switch = clock_switch(os.path.join(fixture.folder, "clock_shift"))
    with fixture.running(environment=switch.environment) as node:
        client = node.client()
        for shift_s in (3600, 0, -3600, 1, 0):
            switch.set(shift_s)
            check_clock(client, shift_s)
