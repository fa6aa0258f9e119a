"""What TIME shows in scripts and transactions."""
import time

from tests.harness import Fixture
from tests.harness.requests import Request

from .paused import NEVER_BUSY, paused

NOW = "local t = redis.call('TIME') local now = t[1] * 1000000 + t[2] "
LIMIT = 100
LIMITER = ("local t = redis.call('TIME') if redis.call('ZCARD', {key}) >= " + str(LIMIT) + " then return 0 end "
           "redis.call('ZADD', {key}, t[1], t[1] .. '.' .. t[2]) return 1")
# It returns how far the time in the key lies in its future.
STAMP = ("local last = tonumber(redis.call('GET', {key}) or 0) "
         "redis.call('SET', {key}, string.format('%.0f', now)) return math.max(last - now, 0)")
NAMED, BUILT = "KEYS[1]", "KEYS[1] .. ':last'"


def microseconds(reply: list[bytes]) -> int:
    return int(reply[0]) * 1_000_000 + int(reply[1])


def test_sliding_window(fixture: Fixture) -> None:
    """A rate limiter that takes its members from TIME admits exactly its limit."""
    with fixture.running() as node:
        clients = [node.client() for _ in range(4)]
        function = f"function(KEYS) {LIMITER.format(key=NAMED)} end"
        clients[0].expect("FUNCTION LOAD", "lib", f"#!lua name=lib\nredis.register_function('limit', {function})")
        proven, unproven = (("EVAL", LIMITER.format(key=key), 1) for key in (NAMED, BUILT))
        ways: list[list[Request]] = [
            [(*proven, "a")], [(*unproven, "b")], [("FCALL", "limit", 1, "c")],
            [("MULTI",), (*proven, "d"), ("EXEC",)], [(*proven, "e:last"), (*unproven, "e")]]
        for requests in ways:
            for client in clients:
                client.send_requests(requests * LIMIT)
            replies = [client.read() for client in clients for _ in requests * LIMIT]
            assert replies.count(1) + replies.count([1]) == LIMIT, requests


def test_mixed_scripts_have_distinct_times(fixture: Fixture) -> None:
    """A proven and an unproven script that begin at once and meet at a key do not share their microsecond."""
    script = "local t = redis.call('TIME') return redis.call('SADD', {key}, t[1] .. '.' .. t[2])"
    with fixture.running() as node:
        proven, unproven = node.client(), node.client()
        for _ in range(rounds := 20):
            proven.send_requests([("EVAL", script.format(key=NAMED), 1, "times:last")] * 500)
            unproven.send_requests([("EVAL", script.format(key=BUILT), 1, "times")] * 500)
            for client in [proven, unproven] * 500:
                client.read()
        assert node.ask("SCARD", "times:last") == rounds * 1000


def test_time_has_microseconds(fixture: Fixture) -> None:
    """TIME lies between the request and the reply. An EXEC with scripts has one time, which is that of its TTLs."""
    script = ("redis.call('SET', KEYS[1], 'v', 'PX', 1000) "
              "return {redis.call('TIME'), redis.call('PEXPIRETIME', KEYS[1])}")
    with fixture.running(NEVER_BUSY) as node:
        client = node.client()
        for _ in range(50):
            began_us = time.time_ns() // 1000
            first, (inner, expiry_ms), last = client.call_all(
                [("MULTI",), ("TIME",), ("EVAL", script, 1, "k"), ("TIME",), ("EXEC",)])[-1]
            assert began_us <= microseconds(inner) <= time.time_ns() // 1000
            assert first == inner == last and expiry_ms == microseconds(inner) // 1000 + 1000
            began_us = time.time_ns() // 1000
            (alone,) = client.call_all([("MULTI",), ("TIME",), ("EXEC",)])[-1]
            assert began_us <= microseconds(alone) <= time.time_ns() // 1000


def test_time_of_overtaken_script(fixture: Fixture) -> None:
    """A script that locks a key late finds no time of a later script there."""
    stamp = ("EVAL", NOW + STAMP.format(key=NAMED), 1, "k:last")
    with fixture.running(NEVER_BUSY) as node:
        runner, other = node.client(), node.client()
        assert other.call(*stamp) == 0
        ways: list[list[Request]] = [[stamp], [("MULTI",), stamp, ("EXEC",)]]
        for requests in ways:
            with paused(node, runner, NOW, STAMP.format(key=BUILT), "k"):
                other.send_requests(requests)
            assert runner.read() == 0
            assert [other.read() for _ in requests][-1] in (0, [0])


def test_times_follow_effects(fixture: Fixture) -> None:
    """Proven and unproven scripts race for one key, and its time never runs backwards."""
    requests = [("EVAL", NOW + STAMP.format(key=NAMED), 1, "k:last"),
                ("EVAL", NOW + "for i = 1, 2000 do end " + STAMP.format(key=BUILT), 1, "k")]
    with fixture.running(NEVER_BUSY) as node:
        clients = [node.client() for _ in range(4)]
        for _ in range(10):
            for index, client in enumerate(clients):
                client.send_requests([requests[index % 2]] * 50)
            assert {client.read() for client in clients for _ in range(50)} == {0}
