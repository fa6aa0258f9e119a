"""What clients and operators see: permissions, notifications, other threads, and the console."""
import concurrent.futures
import json

from tests.harness import HOST, modules, resp
from tests.harness.fixtures.http import biggest_keys
from tests.harness.fixtures.modules import ModuleFixture, assert_same, contents, write_samples
from tests.harness.marks import smoke
from tests.harness.requests import lines, run, script

# Writes in their order, and the event of each. A filter sends none.
EVENTS = {"JSON.SET K $.count 2": "json.set", "JSON.MSET K $.count 3": "json.mset",
          'JSON.MERGE K $.meta {"a":1}': "json.merge", "JSON.NUMINCRBY K $..qty 1": "json.numincrby",
          "JSON.NUMMULTBY K $.count 2": "json.nummultby", "JSON.NUMPOWBY K $.count 2": "json.numpowby",
          "JSON.TOGGLE K $.paid": "json.toggle", 'JSON.STRAPPEND K $.name "s"': "json.strappend",
          "JSON.ARRAPPEND K $.tags 1 2": "json.arrappend", "JSON.ARRINSERT K $.tags 0 1": "json.arrinsert",
          "JSON.ARRPOP K $.tags": "json.arrpop", "JSON.ARRTRIM K $.tags 0 0": "json.arrtrim",
          "JSON.CLEAR K $.meta": "json.clear", "JSON.FORGET K $.meta": "json.del", "JSON.DEL K": "json.del"}
CHANGES = {line.replace(" K", f" {key}"): event for key in ("small", "large") for line, event in EVENTS.items()} | {
    "BF.ADD redis new": "", "BF.MADD valkey a b c d e f g h i j k l m n": "", "BF.RESERVE reserved 0.1 10": ""}
NO_CHANGES = ["JSON.SET small $ 1 NX", "JSON.SET small $.count {", "JSON.DEL large $.none", "JSON.TOGGLE large $.name",
              "BF.ADD redis 1", "BF.RESERVE valkey 0.1 10"]


@smoke
def test_permissions(fixture: ModuleFixture) -> None:
    """@json and @bloom, and permissions to read and to write keys"""
    node, admin = fixture.node()
    for category, prefix in (("json", "json"), ("bloom", "bf")):
        commands = set(admin.call("COMMAND", "LIST", "FILTERBY", "PATTERN", f"{prefix}.*"))
        assert commands - {b"json.debug"} == set(admin.call("ACL", "CAT", category)) - {b"json.debug"} != set()
    for prefix in ("r:", "w:", "secret:"):
        write_samples(admin, prefix)
    before = contents(node)
    admin.ok("ACL SETUSER json on >pw +@json ~*", "ACL SETUSER bloom on >pw +@bloom ~*",
             "ACL SETUSER reader on >pw +@read ~*", "ACL SETUSER keys on >pw +@all %R~r:* %W~w:*")
    script(node.client("json"), "JSON.GET r:small .count -> 0 \n BF.CARD r:redis -> NOPERM* \n DEL r:small -> NOPERM*")
    script(node.client("bloom"), "BF.EXISTS r:redis 1 -> 1 \n JSON.GET r:small -> NOPERM*")
    reader, limited = node.client("reader"), node.client("keys")
    for client in (reader, limited):
        script(client, "JSON.MGET r:small r:large .count -> [0 0] \n BF.EXISTS r:valkey 1 -> 1")
        for line in CHANGES:
            client.expect(line.replace(" ", " r:", 1), "NOPERM*")
    for line in ("JSON.GET w:small", "JSON.RESP w:small", "JSON.OBJKEYS w:small", "JSON.ARRPOP w:small $.tags",
                 "JSON.NUMINCRBY w:small $.count 0", "BF.SCANDUMP w:redis 0", "JSON.MGET r:small secret:small $",
                 "JSON.MSET w:small $ 1 secret:small $ 1", "JSON.DEBUG MEMORY secret:small", "BF.INFO secret:redis"):
        limited.expect(line, "NOPERM*")
    assert_same(contents(node), before)
    script(limited, "JSON.SET w:small $.count 1 -> OK \n BF.ADD w:new a -> 1")


@smoke
def test_watch_and_tracking(fixture: ModuleFixture) -> None:
    """each change ends a WATCH and invalidates the key, and a write without effect does neither"""
    node, writer = fixture.node()
    write_samples(writer)
    watcher, cache = fixture.connect(node), fixture.connect(node)
    run(cache, lines("HELLO 3; CLIENT TRACKING ON"))
    for line in [*NO_CHANGES, *CHANGES]:
        key = line.split()[1]
        watcher.ok(f"WATCH {key}", "MULTI")
        run(cache, [("JSON.TYPE" if line.startswith("JSON") else "BF.CARD", key), ("GET", "mark")])
        writer.text(line)
        writer.ok("SET mark 1")
        assert (watcher.call("EXEC") is resp.NIL_ARRAY) == (line in CHANGES), line
        for name in [key, "mark"] if line in CHANGES else ["mark"]:
            assert cache.read() == [b"invalidate", [name.encode()]], line


@smoke
def test_keyspace_events(fixture: ModuleFixture) -> None:
    """the classes d and A have one event for each change of a document"""
    node, writer = fixture.node()
    for classes in ("Kd", "KA", "K$lshz"):
        writer.ok("FLUSHALL", f"CONFIG SET notify-keyspace-events {classes}")
        write_samples(writer)
        listener = fixture.connect(node)
        listener.call("PSUBSCRIBE", "*")
        for line in [*NO_CHANGES, *CHANGES]:
            writer.text(line)
            writer.call("PUBLISH", "mark", "end")
            heard = list(iter(lambda: resp.as_text(listener.read()[2:]), "[mark end]"))
            event = classes in ("Kd", "KA") and CHANGES.get(line)
            assert heard == ([f"[__keyspace@0__:{line.split()[1]} {event}]"] if event else []), (classes, line, heard)


@smoke
def test_readers_beside_writers(fixture: ModuleFixture) -> None:
    """readers on several threads see whole changes, while documents change their form and names become shared"""
    def write_documents() -> None:
        with node.connect() as client:
            for number in range(fixture.options.writes):
                rows = [{"n": number, "note": "x" * 150}] * (modules.LARGE_ITEMS if number % 2 else 3)
                run(client, [("JSON.SET", "rows", "$.all", modules.text_of(rows)),
                             ("JSON.NUMINCRBY", "rows", "$..n", 1), ("JSON.DEL", "rows", "$.all[0]")])

    def write_names(prefix: str) -> None:
        with node.connect() as client:
            for number in range(fixture.options.writes):
                key, text = f"{prefix}{number}", modules.text_of({"n": 1, f"name{number // 50}": number})
                replies = run(client, [("JSON.SET", key, "$", text), ("BF.ADD", prefix, key), ("JSON.GET", key)])
                assert replies[-1] == text.encode()

    def read() -> None:
        with node.connect() as client:
            while not all(writer.done() for writer in writers):
                numbers, *found = run(client, [("JSON.GET", "rows", '$.all[?(@.note=~"x+")].n'),
                                               *(("BF.MEXISTS", kind, *range(20)) for kind in ("redis", "valkey"))])
                assert len(set(json.loads(numbers))) == 1 and all(map(all, found)), (numbers, found)

    with fixture.running(["--save", ""]) as node, concurrent.futures.ThreadPoolExecutor(7) as pool:
        write_samples(fixture.connect(node))
        node.order("JSON.SET", "rows", "$", '{"all":[{"n":0,"note":"x"}]}')
        writers = [pool.submit(write_documents), pool.submit(write_names, "redis"), pool.submit(write_names, "valkey")]
        for task in writers + [pool.submit(read) for _ in range(4)]:
            task.result()
    node.kill()


def test_console(fixture: ModuleFixture) -> None:
    """the console, SCAN and MEMORY USAGE agree on the types and sizes"""
    port = fixture.free_port()
    _, client = fixture.node("--http-bind", HOST, "--http-port", port)
    types = dict(zip(write_samples(client), ["ReJSON-RL"] * 2 + ["MBbloom--"] * 2))
    largest = biggest_keys(port)["largest"]
    assert {key["name"]: key["type"] for key in largest} == types
    assert largest[0]["name"] == "large" and largest[0]["bytes"] > 16 << 10
    for key in largest:
        assert key["bytes"] == client.call("MEMORY", "USAGE", key["name"], "SAMPLES", 0)
        scanned = client.call("SCAN", 0, "COUNT", 100_000, "TYPE", key["type"])[1]
        assert [types[name.decode()] for name in scanned] == [key["type"]] * 2
