"""Maps whose rows are documents: `value-type json`."""
from __future__ import annotations

import json

from tests.harness import Client, modules
from tests.harness.fixtures.databases import AnyTable
from tests.harness.fixtures.log import LOGGED
from tests.harness.fixtures.modules import LARGE, ModuleFixture, assert_follows, write_samples
from tests.harness.fixtures.stores import BEHIND, THROUGH, map_of, with_each
from tests.harness.http_store import HttpStore
from tests.harness.marks import smoke
from tests.harness.requests import run, script

from .valkey import meaning

JSON = "value-type json"
ROWS = {"a": '{ "n": 1, "tags": ["größe"] }', "b": "[1]", "c": '{"only": 1}', "d": "null", "large": LARGE}


class Service:
    """An HTTP store with the methods of a table."""

    def __init__(self, fixture: ModuleFixture) -> None:
        self.store = fixture.endings.enter_context(HttpStore())

    def fields(self) -> str:
        return f"store http store-address {self.store.address}"

    def put(self, rows: dict[str, str]) -> None:
        self.store.values |= {key.encode(): text.encode() for key, text in rows.items()}

    def rows(self) -> dict[str, str]:
        return {key.decode(): text.decode() for key, text in self.store.values.items()}


def change_rows(client: Client) -> dict[str, object]:
    """Each first command meets a key that is not in memory. Returns what ROWS have become."""
    script(client, """
        JSON.NUMINCRBY m:a $.n 1 -> [2]
        TYPE m:a -> ReJSON-RL
        JSON.DEL m:b -> 1
        JSON.DEL m:c $.only -> 1
        JSON.SET m:d $ 1 NX -> None
        JSON.DEL m:large $.items[?(@.id<2)] -> 2
        JSON.MSET m:new $ {"x":[]} m:a $.more true -> OK
        JSON.ARRAPPEND m:new $.x 0.5 -> [1]
        JSON.MGET m:b m:c m:d m:none . -> [None {} null None]""")
    large = json.loads(LARGE)
    del large["items"][:2]
    return {"a": {"n": 2, "tags": ["größe"], "more": True}, "c": {}, "d": None, "large": large,
            "new": {"x": [0.5]}}


def check_writes(fixture: ModuleFixture, database: AnyTable | Service) -> None:
    def stored() -> dict[str, object]:
        return {key: json.loads(text) for key, text in database.rows().items()}

    database.put(ROWS)
    node, client = fixture.node(*LOGGED, maps=map_of(database.fields(), f"{JSON} {THROUGH}"))
    assert change_rows(client) == stored()
    client.ok("FLUSHALL")
    database.put(ROWS)
    before = stored()
    client = node.restart(node.terminate, map_of(database.fields(), f"{JSON} {BEHIND}"))
    node.delay_writes()
    wanted = change_rows(client)
    script(client, "MAP.EVICT m:a -> 1 \n JSON.GET m:a .n -> 2")
    node.kill()
    assert stored() == before
    node.start()
    node.await_sent()
    assert stored() == wanted == {key: json.loads(node.ask("JSON.GET", f"m:{key}")) for key in wanted}
    node.terminate()
    node.kill()


def check_bad_rows(fixture: ModuleFixture, database: AnyTable | Service) -> None:
    bad = {"torn": '{"secret":', "empty": "", "deep": "[" * 200 + "]" * 200}
    database.put(ROWS | bad)
    node, client = fixture.node(maps=map_of(database.fields(), f"{JSON} {THROUGH}"))
    *refused, good = client.call_all([("JSON.GET", f"m:{key}") for key in [*bad, "b"]])
    assert good == b"[1]" and all("no JSON document" in str(reply) for reply in refused), (refused, good)
    assert node.in_memory() == ["m:b"] and "secret" not in node.log()
    database.put({"torn": "[2]"})
    script(client, "JSON.GET m:torn -> [2] \n DEL m:empty -> ? \n JSON.SET m:empty $ 1 -> OK")


def test_postgres_columns(fixture: ModuleFixture) -> None:
    """loads, write-through, and write-behind with a kill, for columns of the types json, jsonb and text"""
    database = fixture.database("postgres")
    for column in ("json", "jsonb", "text"):
        database.sql(f"DROP TABLE texts; CREATE TABLE texts (id text PRIMARY KEY, body {column}, expires bigint)")
        check_writes(fixture, database)
    check_bad_rows(fixture, database)


@smoke
def test_sqlite(fixture: ModuleFixture) -> None:
    """documents are loaded from and written to SQLite; a row that is no JSON fails alone"""
    check_writes(fixture, database := fixture.database("sqlite"))
    check_bad_rows(fixture, database)


@smoke
def test_http(fixture: ModuleFixture) -> None:
    """documents are loaded from and written to an HTTP service; a value that is no JSON fails alone"""
    check_writes(fixture, service := Service(fixture))
    check_bad_rows(fixture, service)


@with_each("postgres", "sqlite")
def test_follow(fixture: ModuleFixture, database: AnyTable) -> None:
    """a followed map shows the documents that others commit"""
    if "postgres" in database.source.split():
        database.sql("CREATE PUBLICATION cobnut FOR TABLE texts")
    database.put(ROWS)
    _, client = fixture.node(maps=map_of(database.fields(), f"{JSON} {THROUGH} follow yes max-stale 1h"))
    script(client, "MAP.SYNC m:* -> OK \n JSON.MGET m:a m:b m:new $.n -> [[1] [] None]")
    database.put({"a": '{"n":5}', "new": '{"n":6}'})
    database.sql("DELETE FROM texts WHERE id = 'b'")
    script(client, """
        MAP.SYNC m:* -> OK
        JSON.NUMINCRBY m:a $.n 2 -> [7]
        JSON.MGET m:a m:b m:new $.n -> [[7] None [6]]""")
    assert database.rows()["a"] == '{"n":7}'


def test_rows_after_random_writes(fixture: ModuleFixture) -> None:
    """keys leave memory between random writes; the rows equal a server without a store, and the replica its master"""
    store = fixture.database("own")
    maps = map_of(store.fields(), f"{JSON} {BEHIND}")
    (node, client), (_, twin) = fixture.node(maps=maps), fixture.node()
    replica = fixture.replica(node, maps)
    keys = [f"m:{key}" for key in modules.KEYS["json"]]
    for _ in range(fixture.options.writes):
        words = modules.write(fixture.chance, "json", *fixture.chance.choices(keys, k=2))
        assert client.call(*words) == twin.call(*words), words[:3]
        run(client, [("MAP.EVICT", fixture.chance.choice(keys))])
    node.await_sent()
    for key in keys:
        assert meaning(store.rows()[key[2:]]) == meaning(twin.call("JSON.GET", key)), key
    assert_follows(replica, node)


def test_other_types(fixture: ModuleFixture) -> None:
    """a map of documents that writes refuses other types, and one of strings refuses documents and filters"""
    store = fixture.database("own")
    for fields, refused in ((JSON, ["SET m:k 1", "HSET m:k f 1", "RPUSH m:k 1", "COPY text m:k"]),
                            ("", ["JSON.SET m:k $ 1", "JSON.MSET other $ 1 m:k $ 1", "JSON.MERGE m:k $ 1"])):
        _, client = fixture.node(maps=map_of(store.fields(), f"{fields} {THROUGH}"))
        client.ok("SET text 1")
        for line in [*refused, "BF.ADD m:k a", "BF.RESERVE m:k 0.1 10"]:
            client.expect(line, "WRONGTYPE the store of this map holds only*")
        for key in write_samples(client):
            client.expect(f"COPY {key} m:k", "WRONGTYPE*")
            client.expect("RESTORE m:k 0", "WRONGTYPE*", client.call("DUMP", key))
        assert client.call("EXISTS", "m:k", "other") == 0 and not store.batches
