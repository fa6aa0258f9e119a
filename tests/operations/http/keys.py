"""The routes of the console that show keys and streams."""
import json
import types
import urllib.parse
from typing import Any

from tests.harness import compression, resp, until
from tests.harness.fixtures.http import ODD_KEYS, HttpFixture, Observed, biggest_keys
from tests.harness.marks import long, needs
from tests.harness.migrations import moves
from tests.harness.migrations.gate import Gate
from tests.harness.needs import DIRECT_IO
from tests.harness.slots import tag_of

from .port import basic

CONSOLE_RULES = ["on", ">pw", "+info", "+slowlog|get", "+client|list", "+scan"]
TIER = ["--tier-dir", ".", "--tier-size", "64mb", "--tier-segment-size", "256kb", "--enable-debug-command", "yes"]


class Viewer:
    def __init__(self, server: Observed, user: str = "") -> None:
        self.server = server
        self.headers = {"Authorization": basic(user, "pw")} if user else {}

    def ask(self, route: str, **query: object) -> Any:
        answer = self.server.get(f"/console/{route}.json?{urllib.parse.urlencode(query)}", headers=self.headers)
        assert answer.status == 200, answer
        return json.loads(answer.body)

    def settled(self, route: str, **query: object) -> Any:
        """Asks again while the server is busy or scanning."""
        answers = []

        def is_settled() -> bool:
            answers.append(answer := self.ask(route, **query))
            return (answer["state"] not in ("busy", "throttled", "runs") and
                    all(each["stream"] for each in answer.get("streams", [])))

        until(f"{route}.json has its answer", is_settled)
        answers[-1].pop("pauseMs", None)
        return answers[-1]

    def key(self, link: str, db: int = 0) -> Any:
        return self.settled("key", db=db, key=link)

    def browse(self, **query: object) -> list[Any]:
        keys, cursor = [], 0
        while cursor is not None:
            page = self.settled("browse", cursor=cursor, **query)
            assert len(page["keys"]) < 150, len(page["keys"])
            keys += page["keys"]
            cursor = page["cursor"]
        return keys

    def biggest(self) -> Any:
        return biggest_keys(self.server.http_port, self.headers)


def names_of(keys: list[Any]) -> list[str]:
    return sorted(key["name"] for key in keys)


def run(server: Observed, *lines: str) -> None:
    with server.connect() as client:
        replies = client.call_all([line.split() for line in lines])
    assert not any(isinstance(reply, resp.Error) for reply in replies), replies


def key_pages(fixture: HttpFixture) -> None:
    """the key browser: pages, patterns, links of any name, bad requests, a busy lock stripe"""
    server = fixture.server("--shards", "4", "--busy-reply-threshold", "1")
    viewer = Viewer(server)
    many = sorted(f"n:{i}" for i in range(160))
    odd = [*ODD_KEYS, b"", b"%41 +&#=", b"\xff" * 1024]
    run(server, *(f"SET {name} x" for name in many))
    with server.connect() as client:
        client.call_all([("SELECT", 3), ("SET", "k" * 1025, ""), *(("SET", key, "x" * i) for i, key in enumerate(odd))])
    assert names_of(viewer.browse()) == many
    assert names_of(viewer.browse(match="n:[12]")) == ["n:1", "n:2"]
    links = [key.get("link", key["name"]) for key in viewer.browse(db=3)]
    links.remove(None)
    assert sorted(viewer.key(link, 3)["length"] for link in links) == list(range(len(odd)))
    for bad in ("key.json?db=16", "browse.json?db=-1", "browse.json?cursor=x", "browse.json?match=" + "*" * 257):
        assert server.get("/console/" + bad).status == 400, bad
    assert viewer.settled("browse", cursor=2 ** 64 - 1)["cursor"] is None

    with server.connect() as client, server.connect() as killer:
        client.send_requests([("EVAL", "while true do end", 1, "n:1")])
        until("the script runs", lambda: "BUSY" in killer.text("PING"))
        assert viewer.ask("key", key="n:1")["state"] == "busy"
        killer.ok("SCRIPT KILL")
    server.order("FLUSHALL")
    assert viewer.browse() == [] and viewer.key("n:1")["state"] == "absent"


def key_values(fixture: HttpFixture) -> None:
    """a look at a small and a large key of each type, whose values show only with http-console-values"""
    server = fixture.server("--map", "string* ttl 1h")
    viewer = Viewer(server)
    small = {"SET string 12": [["12"]], "RPUSH list a 7": [["0", "a"], ["1", "7"]], "SADD set 5": [["5"]],
             "ZADD zset 1.5 a": [["1.5", "a"]], "HSET hash 1 2": [["1", "2"]],
             "XADD stream 1-1 a 1 b c": [["1-1", "a", "1"], ["", "b", "c"]],
             'JSON.SET json $ {"a":[1,"x"],"b":{}}': [["$.a[0]", "1"], ["$.a[1]", '"x"'], ["$.b", "{}"]],
             "BF.RESERVE bloom 0.01 70": [["capacity", "70"], ["filters", "1"], ["expansion", "2"]],
             "FT.SUGADD words Ada 1.5 PAYLOAD 7": [["1.5", "Ada", "7"]]}
    run(server, *small)
    key = viewer.key("string")
    assert (key["map"], key["isMapTtl"], key["noPreview"]) == ("string*", True, "off") and "preview" not in key, key
    assert 0 < key["ttlMs"] <= 3_600_000
    server.order("CONFIG", "SET", "http-console-values", "yes")
    for line, rows in small.items():
        key = viewer.key(name := line.split()[1])
        assert (key["preview"]["rows"], key["preview"]["hasMore"]) == (rows, False), key
        assert (key["type"], key["encoding"], key["bytes"]) == (
            server.text("TYPE", name), server.text("OBJECT", "ENCODING", name), server.ask("MEMORY", "USAGE", name))

    texts = [f"{i:x>300}" for i in range(60)]
    members, pairs = " ".join(texts), " ".join(f"{i} {text}" for i, text in enumerate(texts))
    run(server, "FLUSHALL", f"RPUSH list {members}", f"SADD set {members}", f"ZADD zset {pairs}", f"HSET hash {pairs}",
        "JSON.SET json $ " + json.dumps(texts).replace(" ", ""), *(f"XADD stream * f {text}" for text in texts),
        "SET string " + "x" * 9000)
    for name in ("list", "set", "zset", "hash", "json", "stream"):
        key = viewer.key(name)
        assert (key["length"], key["preview"]["hasMore"]) == (60, True), name
        assert [len(row[-1]) for row in key["preview"]["rows"]] == [256 + len("...")] * 50, name
    assert viewer.key("string")["preview"]["rows"] == [["x" * 4096 + "..."]]
    run(server, "XADD wide 1-1" + " f v" * 1001)
    assert viewer.key("wide")["preview"]["rows"] == [["1-1", "...", "1001 fields"]]


def key_permissions(fixture: HttpFixture) -> None:
    """keys, values, prefixes, hot keys and consumer groups follow the ACL, and its changes"""
    server = fixture.server("--shards", "4", "--http-console-values", "yes")
    server.order("ACL", "SETUSER", "ann", *CONSOLE_RULES, "+get", "%R~own:*", "~*k", "%W~secret:w*",
                 "(~shared:* +hgetall +xinfo|groups)", "(~secret:s* +set)")
    hidden = ["secret:a", "secret:w", "secret:s", "secret:" + "k" * 2000 + "!"]  # The last one's beginning fits *k.
    run(server, *(f"SET {name} x" for name in ["own:a", "shared:a", *hidden]), "HSET own:h f v", "HSET shared:h f v",
        *(f"XADD {name}:q 1-{i} f v" for name in ("own", "shared", "secret") for i in (1, 2, 3)),
        "XGROUP CREATE shared:q mail 0", "XGROUP CREATE shared:q audit $",
        "XREADGROUP GROUP mail worker COUNT 1 STREAMS shared:q >")
    ann, default = Viewer(server, "ann"), Viewer(server)
    readable = [f"{prefix}:{name}" for prefix in ("own", "shared") for name in "ahq"]
    assert "secret" in str(default.biggest()["all"])
    assert "secret" not in str([ann.ask("keys"), scan := ann.biggest()]) and scan["all"]["keys"] == len(readable)
    assert [name for name in readable if "preview" in ann.key(name)] == ["own:a", "shared:h"]
    for name in [*hidden[:3], "secret:absent"]:
        assert ann.key(name) == {"state": "forbidden", "name": name}

    (found,) = ann.settled("streams")["streams"]
    assert [(each["name"], each["lag"], each["pending"], each["consumerCount"])
            for each in found["stream"]["groups"]] == [("mail", 2, 1, 1), ("audit", 0, 0, 0)]
    assert "stream" not in ann.key("own:q") and "worker" not in str(ann.key("shared:q"))
    assert names_of(default.key("shared:q")["stream"]["groups"][0]["consumers"]) == ["worker"]
    assert names_of(ann.browse()) == readable

    with server.connect() as client:
        def are_hot() -> bool:
            for _ in range(20):
                client.call_all([("EXISTS", "own:a", *hidden)] * 5)
            return len(default.ask("hottest")["keys"]) > len(hidden) and "own:a" in str(ann.ask("hottest"))

        until("the keys are hot", are_hot)
    assert "secret" not in str(before := ann.ask("hottest"))
    server.order("ACL", "SETUSER", "ann", "resetkeys", "clearselectors")
    assert ann.ask("hottest")["keys"] == ann.ask("keys")["largest"] == ann.ask("streams")["streams"] == []
    assert ann.key("own:a")["state"] == "forbidden" and ann.ask("hottest")["rules"] != before["rules"]


@needs(DIRECT_IO)
def key_effects(fixture: HttpFixture) -> None:
    """the console expires, loads and promotes nothing, and counts no use"""
    server = fixture.server(*TIER, "--shards", "4", "--http-console-values", "yes", "--lfu-decay-time", "0",
                            "--maxmemory-policy", "allkeys-lfu", "--lfu-log-factor", "0",
                            "--map", f"row:* store unix:{fixture.folder}/nobody.sock")
    viewer = Viewer(server)
    compression.turn_on(server)
    server.order("SET", "packed", compression.record(1))
    run(server, "DEBUG SET-ACTIVE-EXPIRE 0", "HSET hash a 1 b 2", "HPEXPIRE hash 1 FIELDS 1 b", "SET gone x PX 1",
        "DEBUG TIER ALWAYS", "HSET cold f v", "DEBUG TIER NO")

    def state() -> list[Any]:
        stats = server.info("stats")
        return [server.ask("DBSIZE"), server.ask("OBJECT", "FREQ", "packed"),
                *(stats[name] for name in ("keyspace_hits", "keyspace_misses", "expired_keys"))]

    before = state()
    until("the key has expired", lambda: viewer.key("gone")["state"] == "absent")
    until("the field has expired", lambda: viewer.key("hash")["preview"]["rows"] == [["a", "1"]])
    until("the value is cold", lambda: viewer.key("cold").get("noPreview") == "cold")
    assert names_of(viewer.biggest()["largest"]) == names_of(viewer.browse()) == ["cold", "hash", "packed"]
    packed = viewer.key("packed")
    assert packed["preview"]["rows"] == [[compression.record(1).decode()]] and packed["compressedBytes"] > 0
    assert viewer.key("row:1")["state"] == "absent" and viewer.key("cold")["coldBytes"] > 0
    assert state() == before and before[0] == 4


@long
def key_arrivals(fixture: HttpFixture) -> None:
    """keys stay hidden until their slot migration or their full sync has ended"""
    source, target, _ = nodes = fixture.cluster(2)
    cluster: Any = types.SimpleNamespace(endings=fixture.endings, present=lambda: nodes)
    viewer, gate, name = Viewer(target), Gate(cluster, target), tag_of(1)
    run(source, f"XADD {name} * f v")
    gate.close_at("SNAPSHOT-EOF")
    moves.begin(source, target)
    until("the target has the key", lambda: moves.keys_in_slots(target) == 1)
    assert viewer.browse() == viewer.biggest()["largest"] == viewer.settled("streams")["streams"] == []
    assert viewer.key(name)["state"] == "absent" and viewer.key(name)["slot"]["port"] == source.port
    gate.wait()
    gate.open()
    until("the next scan finds the stream", lambda: viewer.ask("streams")["streams"])
    assert names_of(viewer.browse()) == [name] and viewer.key(name)["slot"]["owner"] == "myself"

    master, replica = fixture.server("--repl-diskless-sync-delay", "0"), fixture.server()
    run(master, "MSET a 1 b 2")
    run(replica, "CONFIG SET key-load-delay 2000000000", f"REPLICAOF 127.0.0.1 {master.port}")
    viewer = Viewer(replica)
    until("the replica loads", lambda: viewer.key("a")["state"] == viewer.settled("browse")["state"] == "loading")
    until("the delay is off", lambda: replica.glance("CONFIG", "SET", "key-load-delay", 0) == "OK")
    until("the key is shown", lambda: viewer.key("a")["state"] == "ok")


SCENARIOS = [key_pages, key_values, key_permissions, key_effects, key_arrivals]
