"""Redis or Valkey as a store: a write leaves the rest of its key alone."""
from __future__ import annotations

import os

from tests.harness import Client, until
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, in_hours
from tests.harness.programs import redis_server
from tests.harness.requests import script


def start(fixture: StoreFixture, program: str) -> tuple[Client, str]:
    """A client of the store, and the fields of a map before it."""
    path = f"{fixture.folder}/redis.sock"
    node = fixture.server({}, "--save", "", "--unixsocket", path, program=os.environ.get("COBNUT_TEST_REDIS", program))
    return fixture.connect(node), f"store unix:{path} store-timeout 15s"


def test_redis_parts(fixture: StoreFixture) -> None:
    """fields, values and TTLs that others have set since the load stay"""
    rows, store = start(fixture, redis_server())
    _, client = fixture.serve_maps({MAP: f"{store} {THROUGH}", "h:*": f"{store} {THROUGH} columns id,*"})
    late = in_hours(9)
    script(rows, "HSET h:1 a 1 b 1 c 1 -> 3 \n SET m:1 old -> OK")
    script(client, "HLEN h:1 -> 3 \n GET m:1 -> old")
    script(rows, f"HSET h:1 b theirs d theirs -> 1 \n PEXPIREAT h:1 {late} -> 1 \n SET m:1 theirs -> OK")
    script(client, f"HSET h:1 a 2 -> 0 \n HDEL h:1 c -> 1 \n PEXPIREAT m:1 {late} -> 1")
    script(rows, f"""HMGET h:1 a b c d -> [2 theirs None theirs]
        PEXPIRETIME h:1 -> {late}
        GET m:1 -> theirs
        PEXPIRETIME m:1 -> {late}""")
    script(client, "PERSIST m:1 -> 1 \n HDEL h:1 a b -> 2")
    script(rows, "PTTL m:1 -> -1 \n GET m:1 -> theirs \n HGETALL h:1 -> [d theirs]")
    assert client.call_all([["MULTI"], ["DEL", "h:1"], ["HSET", "h:1", "e", 1], ["EXEC"]])[-1][1] == 1
    script(rows, "HGETALL h:1 -> [e 1] \n PTTL h:1 -> -1")


def test_redis_other_types(fixture: StoreFixture) -> None:
    """a key of another type is not taken for absent, and only DEL removes it"""
    rows, store = start(fixture, redis_server())
    _, client = fixture.serve_maps({MAP: f"{store} {THROUGH}", "h:*": f"{store} {THROUGH} columns id,*"})
    script(rows, "RPUSH m:1 a -> 1 \n SADD h:1 a -> 1 \n HSET h:2 f 1 -> 1")
    script(client, "HLEN h:2 -> 1")
    script(rows, "SET h:2 text -> OK")
    for line in ("SETNX m:1 x", "GET m:1", "SET m:1 x", "HSET h:1 f 1", "HSET h:2 f 2"):
        client.expect(line, "*WRONGTYPE*")
    script(rows, "LLEN m:1 -> 1 \n SCARD h:1 -> 1 \n GET h:2 -> text")
    script(client, "SETNX m:2 x -> 1 \n DEL m:1 -> 0 \n SET m:1 x -> OK")
    script(rows, "MGET m:1 m:2 -> [x x]")


def test_redis_field_ttls(fixture: StoreFixture) -> None:
    """the TTLs of fields are loaded, and only HSET of that field clears one. Redis 7.0 has none, so Cobnut plays it"""
    rows, store = start(fixture, fixture.binary)
    modes = {"r:*": "", "t:*": THROUGH, MAP: BEHIND}
    node, client = fixture.serve_maps({name: f"{store} columns id,* {mode}" for name, mode in modes.items()})
    late = in_hours(9)
    for key in ("r:1", "t:1", "m:1"):
        script(rows, f"HSET {key} name ann otp 1 n 1 old 1 -> 4 \n HPEXPIREAT {key} {late} FIELDS 3 otp n old -> *")
        client.expect(f"HPEXPIRETIME {key} FIELDS 2 name otp", f"[-1 {late}]")
    node.delay_writes()
    for key in ("t:1", "m:1"):
        script(client, f"HSET {key} name anna old 2 -> 0 \n HINCRBY {key} n 1 -> 2 \n MAP.EVICT {key} -> *")
    node.tune("write-delay 1ms")
    node.await_sent()
    for each in (rows, client):
        for key in ("t:1", "m:1"):
            each.expect(f"HPEXPIRETIME {key} FIELDS 4 name otp n old", f"[-1 {late} {late} -1]")
    script(rows, "HSET r:2 name bo otp 1 -> 2 \n HPEXPIRE r:2 300 FIELDS 1 otp -> [1]")
    until("the field expires", lambda: client.text("HGETALL r:2") == "[name bo]")


def test_own_program_gets_whole_rows(fixture: StoreFixture) -> None:
    """a user's program gets only the commands of the manual, also if it knows no FENCE"""
    store = fixture.own_store()
    store.put({"1": "old"})
    answers = {b"FENCE": b"-ERR unknown command 'FENCE'\r\n", b"HGETALL": b"*4\r\n" + b"$1\r\na\r\n$1\r\n1\r\n"
               b"$1\r\nb\r\n$1\r\n1\r\n"}
    store.intercept = lambda words: answers.get(words[0])
    fields = f"{store.fields()} strip-prefix yes store-timeout 15s {THROUGH}"
    _, client = fixture.serve_maps({MAP: fields, "h:*": f"{fields} columns id,*"})
    script(client, "HSET h:1 a 2 -> 0 \n SET m:2 new -> OK")
    assert [b" ".join(words) for batch in store.batches for words in batch] == [
        b"DEL 1", b"HSET 1 a 2 b 1", b"SET 2 new"]
    assert {words[0] for words in store.requests} <= set(
        b"PING FENCE COLUMNS HGETALL PEXPIRETIME MULTI EXEC DEL HSET SET".split())
