"""Single promises about keys, loads and resets."""
import contextlib
import pathlib
import signal
import threading

from tests.harness import until
from tests.harness.fixtures.databases import Words
from tests.harness.fixtures.follow import ALL_KEYS, SHORT, SYNC, commits, pass_bound
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import MAP, THROUGH, StoreNode, map_of
from tests.harness.marks import long, sanitized, smoke
from tests.harness.requests import fields_of, script
from tests.harness.resp import is_error
from tests.harness.stores import signalled

from .fixture import COUNT, MIRROR, MirrorFixture, Refused, answer, answered, check_equal
from .table import DOCUMENTS, HASHES, NOW_MS, ROWS, STRINGS, Shape


def await_whole(node: StoreNode) -> None:
    answered(lambda: answer(node.ask("MAP.SYNC", MAP)))
    node.await_store(mirror="whole", mirror_pending=0)


@sanitized
def test_reported_key(fixture: MirrorFixture) -> None:
    """a key stays between its report and its load; a key that a whole map lacks causes no load"""
    store = fixture.scripted(a=1)
    node, client = fixture.follow(store, "mirror yes")
    await_whole(node)
    script(client, "GET m:none -> None \n MULTI -> OK \n EXISTS m:none2 -> QUEUED \n EXEC -> [0]")
    assert client.call("EVAL", "return redis.call('EXISTS', KEYS[1], 'm:none4')", 1, "m:none3") == 0
    assert set(store.loaded()) == {"a"}
    with store.holding("MGET") as hold:
        store.commit({"a": 2, "b": 2})
        hold.wait()
        syncing = fixture.begin(node, f"MAP.SYNC {MAP}")
        assert node.in_memory() == ["m:a"] and not syncing.has_input()
    assert syncing.read() == b"OK"
    script(client, "DBSIZE -> 2 \n MGET m:a m:b -> [2 2]")


@sanitized
def test_hot_row(fixture: MirrorFixture) -> None:
    """a row changes during each of its loads, yet the map gets whole, MAP.SYNC ends, and the row can be read"""
    def change(words: Words) -> None:
        if words[0] == b"MGET":
            with lock:
                reports = node.store()["invalidations"]
                store.commit({"hot": int(store.texts["hot"]) + 1})
                until("the report has arrived", lambda: node.store()["invalidations"] > reports)

    def is_whole_beside_readers() -> bool:
        for reader in readers:
            reader.send_requests([("GET", "m:hot")] * 3)
        is_whole = node.store()["mirror"] == "whole"
        assert all(reader.read().isdigit() for reader in 3 * readers)
        return is_whole

    store, lock = fixture.scripted(hot=0), threading.Lock()
    node, client = fixture.follow(store, "mirror yes")
    store.intercept = change
    readers = [fixture.connect(node) for _ in range(4)]
    for request in ("MAP.EVICT m:hot", f"MAP.LOAD {MAP}", "FLUSHALL"):
        client.text(request)
        until("the map is whole", is_whole_beside_readers)
        with lock:
            earlier = int(store.texts["hot"])
        script(client, SYNC)
        assert int(client.call("GET", "m:hot")) >= earlier
    store.intercept = lambda _: None
    await_whole(node)


def test_write_during_load(fixture: MirrorFixture) -> None:
    """a load that began before a client's write does not undo it"""
    store = fixture.scripted(a=1)
    node, client = fixture.follow(store, f"mirror yes {THROUGH}")
    await_whole(node)
    with contextlib.ExitStack() as later:
        with store.holding("MGET") as first:
            store.commit({"a": 2})
            first.wait()
            store.commit({"a": 3})
            node.await_store(mirror_pending=2)
            client.ok("SET m:a 4")
            node.await_sent()
            second = later.enter_context(store.holding("MGET"))
        second.wait()
        reply = client.call("EVAL", "return redis.call('GET', 'm:a')", 0)
        assert reply == b"4" or is_error(reply, "STORE"), reply
    script(client, f"{SYNC} \n GET m:a -> 4")


def test_failed_comparison(fixture: MirrorFixture) -> None:
    """a near cache hears of a change to a row that it has read after a reset, and that the mirror cannot load"""
    store = fixture.scripted(a=1, b=1)
    node, client = fixture.follow(store, "mirror yes value-type json")
    await_whole(node)
    near, resets = fixture.near_cache(node), node.store()["resets"]
    with store.holding("SCAN") as hold:
        client.ok(f"MAP.LOAD {MAP}")
        hold.wait()
        store.report(ALL_KEYS)
        node.await_store(resets=resets + 1)
        near.values["m:a"] = near.call("JSON.GET", "m:a")
        store.put({"a": "{"})
    until("the fill has ended", lambda: node.store()["mirror"] != "filling")
    store.report(["a"])
    near.await_empty()


def work_of(node: StoreNode) -> list[object]:
    """The query waits for the queue of the index."""
    index = {}
    if node.ask("FT._LIST"):
        answered(lambda: answer(node.ask(*COUNT.split())))
        index = fields_of(node.ask("FT.INFO", "items"))
    files = node.info("persistence")
    return [files["aof_current_size"], files["rdb_changes_since_last_save"], index.get("max_doc_id")]


def check_quiet_resets(fixture: MirrorFixture, shape: Shape) -> None:
    items = fixture.create(shape)
    items.change(100)
    items.sql("UPDATE items SET price = price")  # The trigger now has nothing left to change.
    node = fixture.mirror("", *DURABLE, "--notify-keyspace-events", "EAn")
    fixture.judge()
    log = pathlib.Path(node.folder, "log/1.log")
    until("the AOF has the digest of the maps, and then the age", lambda: b"maps" in (text := log.read_bytes()) and
          b"mirror:m:" in text.rpartition(b"maps")[2])
    until("the AOF is written", lambda: node.info("persistence")["aof_buffer_length"] == "0")
    listener = fixture.connect(node)
    listener.call("PSUBSCRIBE", "*")
    before = work_of(node)
    for reset in (lambda: items.refill(""), items.end_streams):
        resets = node.store()["resets"]
        reset()
        until("the map was reset", lambda: node.store()["resets"] > resets)
        await_whole(node)
        assert node.store()["mirror-compared"] > 0
    items.sql("UPDATE items SET price = price")
    await_whole(node)
    assert work_of(node) == before, (work_of(node), before)
    items.sql("UPDATE items SET price = price + 1 WHERE id = 7")
    await_whole(node)
    assert (event := listener.read())[-1] == b"m:7", event
    assert work_of(node) != before


def test_quiet_resets(fixture: MirrorFixture) -> None:
    """equal rows cause no keyspace event, no record in the AOF and no work for indexes"""
    check_quiet_resets(fixture, HASHES)


@long
def test_quiet_documents(fixture: MirrorFixture) -> None:
    """the same for JSON documents"""
    check_quiet_resets(fixture, DOCUMENTS)


@long
def test_quiet_strings(fixture: MirrorFixture) -> None:
    """the same for strings"""
    check_quiet_resets(fixture, STRINGS)


def test_near_caches(fixture: MirrorFixture) -> None:
    """near caches and WATCH hear of changed, deleted and new rows, by a report and through each kind of reset"""
    items = fixture.create(STRINGS)
    node = fixture.mirror()
    for row, cause in enumerate(["report", "truncate", "stream", "flush"], 1):
        fixture.judge()
        keys = [f"m:{each}" for each in (row, row + 100, -row)]
        near, watchers = fixture.near_cache(node, *keys), [fixture.watcher(node, key) for key in keys]
        change = f"UPDATE {{0}} SET price = 500 WHERE id = {row}; UPDATE {{0}} SET id = {-row} WHERE id = {row + 100}"
        with signalled(items.walsenders(), signal.SIGSTOP):
            if cause == "truncate":
                items.refill(change.format("kept"))
            else:
                items.sql(change.format("items"))
            if cause == "stream":
                items.end_streams()
            if cause == "flush":
                node.order("FLUSHALL")
        answered(lambda: answer(node.ask("MAP.SYNC", MAP)))
        near.await_empty()
        assert not any(map(commits, watchers)), cause
        assert list(map(near.get, keys)) == ["500", "None", str(row)], cause


@long
def test_locked_table(fixture: MirrorFixture) -> None:
    """near caches, WATCH and queries keep the bound while a lock holds up the loads after a report or a reset"""
    items = fixture.create(STRINGS)
    node = fixture.mirror(SHORT)
    for change in (lambda: items.sql("UPDATE items SET price = price + 1"),
                   lambda: items.refill("UPDATE kept SET price = price + 1")):
        fixture.judge()
        near, watcher = fixture.near_cache(node, "m:1"), fixture.watcher(node, "m:1")
        with contextlib.ExitStack() as lock:
            with signalled(items.walsenders(), signal.SIGSTOP):
                change()
                lock.enter_context(items.locked())
            pass_bound()
            assert not near.kept() and not commits(watcher)
            fixture.connect(node).expect(f"MAP.FCALL price MATCH {MAP}", "*STORE *")
    fixture.judge()


@long
def test_stalled_stream(fixture: MirrorFixture) -> None:
    """without MAP.SYNC, a search that begins max-stale after a commit shows it, or gets an error"""
    items = fixture.create()
    fixture.mirror(SHORT)
    fixture.judge()
    with fixture.reader() as reader:
        answered(reader.sync)
        with signalled(items.walsenders(), signal.SIGSTOP), contextlib.suppress(Refused):
            items.change(20)
            pass_bound()
            check_equal("FT.SEARCH", reader.search("*"), items.prices())
    fixture.judge()


def test_odd_rows(fixture: MirrorFixture) -> None:
    """a row that is no JSON fails alone until it is fixed; rows expire and come back; the table becomes empty"""
    items = fixture.create(DOCUMENTS)
    items.sql("UPDATE items SET body = '{' WHERE id = 7")
    node = fixture.mirror()
    client = fixture.connect(node)
    node.await_store(mirror="whole", mirror_left_out=1)
    items.sql("DELETE FROM items WHERE id = 7")
    fixture.judge()
    node.await_store(mirror_left_out=0)
    items.sql("UPDATE items SET body = '{\"x\": 1e400}' WHERE id = 8; UPDATE items SET price = 500 WHERE id = 9")
    script(client, f"""
        {SYNC}
        JSON.GET m:8 -> STORE *
        JSON.GET m:9 .price -> 500
        MULTI -> OK
        {COUNT} -> QUEUED
        EXEC -> [[{ROWS - 2}]]""")
    items.sql(f"UPDATE items SET price = 1 WHERE id = 8; UPDATE items SET expires = {NOW_MS} + id WHERE id % 2 = 0")
    until("the rows have expired", lambda: not items.sql(f"SELECT id FROM items WHERE expires + 1 >= {NOW_MS}"))
    for statement in ("SELECT 1", "UPDATE items SET expires = NULL WHERE id % 4 = 0", "TRUNCATE items"):
        items.sql(statement)
        fixture.judge()


@smoke
def test_sqlite(fixture: MirrorFixture) -> None:
    """a mirror of a SQLite table shows each commit"""
    database = fixture.database("sqlite")
    database.sql("INSERT INTO people (id, city) VALUES (1, 'Rome'), (2, 'Oslo'), (3, 'Rome')")
    node, client = fixture.serve_maps(map_of(database.fields("people", "id,*"), MIRROR))
    client.ok("FT.CREATE people PREFIX 1 m: SCHEMA city TAG")
    for statement in ("SELECT 1", "UPDATE people SET city = 'Rome', id = 4 WHERE id = 2",
                      "UPDATE people SET city = 'Oslo' WHERE id = 1", "DELETE FROM people"):
        database.sql(statement)
        script(client, SYNC)
        _, *keys = answered(lambda: answer(node.ask("FT.SEARCH", "people", "@city:{Rome}", "NOCONTENT")))
        assert set(map(bytes.decode, keys)) == set(database.sql("SELECT 'm:' || id FROM people WHERE city = 'Rome'"))
