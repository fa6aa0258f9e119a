"""A load or a batch is held in the store while its key changes."""
from tests.harness import until, within
from tests.harness.fixtures.databases import BAD
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture
from tests.harness.preload import DISK_HANGS
from tests.harness.requests import lines, run, script


def test_change_during_load(fixture: StoreFixture) -> None:
    """the old answer of a load is not used after a change of its key, or a flush"""
    store = fixture.own_store()
    node, client = fixture.serve(store, THROUGH)
    cases = {"SET {0} new": b"new", "DEL {0}": None, "SET {0} new; MAP.EVICT {0}": b"new",
             "SET {0} new; FLUSHALL": b"new", "FLUSHALL": b"outside", "MAP.EVICT {0}": b"outside",
             f"MAP.CLEAR {MAP}": b"outside"}
    for number, (change, wanted) in enumerate(cases.items()):
        store.put({str(number): "old"})
        with store.holding("MGET") as hold:
            reader = fixture.begin(node, f"GET m:{number}")
            hold.wait()
            store.put({str(number): "outside"})
            run(client, lines(change.format(f"m:{number}")))
        assert (got := (reader.read(), client.call("GET", f"m:{number}"))) == (wanted, wanted), (change, got)


def test_unused_answer(fixture: StoreFixture) -> None:
    """an answer that waits for the other keys of its request is dropped when its key changes"""
    store = fixture.own_store()
    store.put({"a": "old", "b": "old"})
    node, client = fixture.serve(store, THROUGH)
    with store.holding("MGET") as hold:
        fixture.begin(node, "GET m:b")
        hold.wait()
        store.holds.clear()
        reader = fixture.begin(node, "MGET m:a m:b")
        node.await_store(loads=1)
        script(client, "SET m:a new -> OK \n MAP.EVICT m:a -> 1")
    assert reader.read() == [b"new", b"old"]


def test_change_during_batch(fixture: StoreFixture) -> None:
    """a change behind a batch is sent after it; until then misses are answered by the outbox"""
    store = fixture.own_store()
    store.put({"b": "old"})
    node, client = fixture.serve(store, BEHIND)
    with store.holding("EXEC") as hold:
        client.ok(f"MSET m:a first m:b first m:c {BAD}")
        hold.wait()
        script(client, """
            MSET m:a second m:c mended -> OK
            DEL m:b -> 1
            FLUSHALL -> OK
            MGET m:a m:b -> [second None]""")
        assert store.requests.count([b"EXEC"]) == 1
    node.await_sent()
    assert store.rows() == {"a": "second", "c": "mended"} and store.loaded() == []


def test_replies_wait(fixture: StoreFixture) -> None:
    """write-through answers when the row is written; clients that leave meanwhile lose nothing"""
    store = fixture.own_store()
    store.put({"row": 1})
    node, client = fixture.serve(store, THROUGH)
    with store.slow() as hold:
        first = fixture.begin(node, "SET m:a 1; ECHO after")
        hold.wait()
        second = fixture.begin(node, "MULTI; INCR m:a; EXEC")
        leaving = [fixture.begin(node, line) for line in ("SET m:left 1", "GET m:row")]
        node.await_store(outbox_keys=2)
        until("all requests have come", lambda: "cmd=exec" in node.text("CLIENT", "LIST") and "row" in store.loaded())
        for each in leaving:
            each.close()
        script(client, "INCR plain -> 1")
        assert not first.has_input()
    assert [first.read(), first.read(), second.read(), second.read(), second.read()] == [
        b"OK", b"after", b"OK", b"QUEUED", [2]]
    assert store.rows()["a"] == "2"
    node.await_store(outbox_keys=0, rows_written=3)


def test_store_waits_for_disk(fixture: StoreFixture) -> None:
    """with appendfsync always, the store gets no change that the disk lacks; a load waits for no disk"""
    store, disk = fixture.own_store(), fixture.disk()
    store.put({"row": 1})
    node, client = fixture.serve(store, BEHIND, *DURABLE)
    client.expect("GET m:none", "None")
    with disk.at(DISK_HANGS):
        client.expect("GET m:row", "1")
        writer = fixture.begin(node, "SET m:a 1")
        assert not within(0.3, lambda: store.batches or writer.has_input())
    assert writer.read() == b"OK"
    node.await_sent()
    assert store.rows()["a"] == "1"


def test_key_expires_before_batch(fixture: StoreFixture) -> None:
    """the map's TTL ends a key, and not the change that the store still lacks"""
    store = fixture.own_store()
    store.put({"n": 10})
    node, client = fixture.serve(store, f"{BEHIND} ttl 20ms")
    node.delay_writes()
    for value in (11, 12):
        assert client.call("INCR", "m:n") == value
        node.await_keys(MAP, 0)
    node.tune("write-delay 1ms")
    node.await_sent()
    assert (store.rows(), store.expiry("n")) == ({"n": "12"}, -1)


def test_key_leaves_in_transaction(fixture: StoreFixture) -> None:
    """a command inside EXEC or a script never takes a key that is only out of memory for an absent row"""
    store = fixture.own_store()
    _, client = fixture.serve(store, THROUGH)
    for key, text in (("evicted", "MULTI; MAP.EVICT {0}; INCR {0}; EXEC"),
                      ("flushed", "MULTI; FLUSHALL; INCR {0}; EXEC"),
                      ("selected", "SELECT 1; EVAL redis.call('SELECT',0)redis.call('INCR',KEYS[1]) 1 {0}")):
        store.put({key: 10})
        replies = client.call_all(lines(text.format(f"m:{key}")))
        assert store.rows()[key] == ("10" if "STORE" in str(replies) else "11"), (text, replies)


def test_sweep_during_script(fixture: StoreFixture) -> None:
    """a writer that wakes inside a script takes all of its writes, in their order"""
    store = fixture.own_store()
    node, client = fixture.serve(store, BEHIND)
    client.expect("GET m:none", "None")
    client.call("EVAL", "for n = 1, 40 do redis.call('SET', 'm:' .. n, 1) for _ = 1, 300000 do end end", 0)
    node.await_sent()
    assert [[int(words[1]) for words in batch] for batch in store.batches] == [list(range(1, 41))]
