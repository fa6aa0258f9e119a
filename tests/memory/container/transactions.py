"""Requests that make many writes before a key can be evicted or a record is written: EXEC, scripts and JSON."""
import json
import random

from tests.harness import Fixture, Server, resp
from tests.harness.container import start_in_container
from tests.harness.needs import require
from tests.harness.values import send

from .single_requests import is_refused

LIMIT = "the container's limit of 128 MB"


def start_full(fixture: Fixture, megabytes: int, *flags: object) -> Server:
    server = start_in_container(fixture, 128, [
        "--threads", 2, "--save", "", "--maxmemory", "96mb", "--maxmemory-policy", "allkeys-lru", *flags])
    require("prlimit" not in server.wrapper, "a memory cgroup", in_ci=False)
    send(server, (["SET", f"old:{number}", "v" * 10_000] for number in range(megabytes * 100)))
    return server


def test_transactions_that_grow(fixture: Fixture) -> None:
    """an EXEC or a script that would outgrow the container gets OOM for the rest of its growth"""
    transactions: list[list[list[object]]] = [
        [["MULTI"], *(["SETBIT", number, 480_000, 1] for number in range(2500)), ["EXEC"]],
        [["MULTI"], *(["SETBIT", number, 7_000_000, 1] for number in range(200)), ["EXEC"]],
        [["MULTI"], *(["SETBIT", number, 2_000_000, 1] for number in range(5000)), ["EXEC"]],
        [["MULTI"], *(["SETRANGE", number, 40_000, "v" * 1000] for number in range(5000)), ["EXEC"]],
        [["EVAL", "for i = 1, 200000 do redis.call('SET', i, ARGV[1]) end", 0, "v" * 1000]],
        [["EVAL", "for i = 1, 100 do redis.call('HSET', i, 'field', ARGV[1]) end", 0, "v" * 3_000_000]]]
    for requests in transactions:
        server = start_full(fixture, 0, "--maxmemory-policy", "noeviction")
        with server.connect() as client:
            reply = client.call_all(requests)[-1]
        if resp.is_error(reply):
            assert "OOM the command needs more memory" in reply and server.ask("DBSIZE") > 0, reply
        else:
            errors = [each for each in reply if resp.is_error(each)]
            assert errors and all(is_refused(each, LIMIT) for each in errors), errors[:1]
            assert server.ask("DBSIZE") == len(reply) - len(errors) > 0
        assert server.ask("FLUSHALL") == b"OK"


def test_long_exec_runs_whole_or_not_at_all(fixture: Fixture) -> None:
    """with the AOF, a full server runs an EXEC of 3 MB, and refuses one whose values and records do not fit"""
    server = start_full(fixture, 90, "--appendonly", "yes")
    outcomes = []
    for count in (30, 60, 90, 120):
        keys = [f"{count}:{number}" for number in range(count)]
        with server.connect() as client:
            reply = client.call_all([["MULTI"], *(["SET", key, "v" * 100_000] for key in keys), ["EXEC"]])[-1]
        outcomes.append(reply == [b"OK"] * count)
        assert outcomes[-1] or (reply.startswith("EXECABORT") and server.ask("EXISTS", *keys) == 0), reply
    assert outcomes[0] and not outcomes[-1], outcomes


def test_records_of_scripts(fixture: Fixture) -> None:
    """a script that adds no data, but more records for the AOF than fit, gets OOM"""
    for script in ("for i = 1, 200000 do redis.call('SET', 'key', ARGV[1]) end",
                   "for i = 1, 3000000 do redis.call('EXPIRE', 'old:1', 1000 + i) end"):
        server = start_full(fixture, 60, "--appendonly", "yes")
        assert LIMIT in server.ask("EVAL", script, 0, "v" * 1000), script
        assert server.ask("SET", "key", "short") == b"OK"
        server.kill()


def test_renames_into_the_aof(fixture: Fixture) -> None:
    """a short EXEC that moves many values out of a map without persistence gets OOM for those that do not fit"""
    server = start_full(fixture, 40, "--appendonly", "yes", "--map", "unlogged:* persistence no")
    numbers = range(900)
    send(server, (["SET", f"unlogged:{number}", random.randbytes(50_000)] for number in numbers))
    renames = [["RENAME", f"unlogged:{number}", f"logged:{number}"] for number in numbers]
    with server.connect() as client:
        replies = client.call_all([["MULTI"], *renames, ["EXEC"]])[-1]
    assert replies[0] == b"OK" and is_refused(replies[-1], LIMIT)
    assert server.ask("WAITAOF", 1, 0, 0) == [1, 0]


def test_json_writes(fixture: Fixture) -> None:
    """a text whose parser needs too much, and JSON.MSET whose documents fit only one by one, change nothing"""
    server = start_full(fixture, 60)
    rows = [{"id": number, "tags": [1, 2, 3]} for number in range(250_000)]
    for document in ([0] * 3_000_000, rows):
        assert is_refused(server.ask("JSON.SET", "new", "$", json.dumps(document, separators=(",", ":"))), LIMIT)
    keys = [f"document:{number}" for number in range(40)]
    send(server, (["JSON.SET", key, "$", json.dumps([0] * 1000)] for key in keys))
    value = json.dumps("v" * 3000)
    assert is_refused(server.ask("JSON.MSET", *(word for key in keys for word in (key, "$[*]", value))), LIMIT)
    assert server.ask("EXISTS", "new") == 0 and server.ask("JSON.GET", keys[0], "$[0]") == b"[0]"
    assert server.ask("JSON.SET", "new", "$", json.dumps(rows[:20_000])) == b"OK"
