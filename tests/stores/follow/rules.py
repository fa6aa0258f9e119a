"""The rules of src/store/FOLLOW.md on one server, against a scripted store."""
import time

from tests.harness import until, within
from tests.harness.fixtures.follow import ALL_KEYS, FOLLOW, SHORT, SYNC, FollowFixture, commits, pass_bound
from tests.harness.fixtures.maps import DURABLE, HOUR_MS
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, map_of
from tests.harness.marks import smoke
from tests.harness.preload import DISK_HANGS
from tests.harness.requests import names, run, script
from tests.harness.resp import is_error

READS = ["GET m:a", "MGET m:a m:a", "GETEX m:a", "MULTI; GET m:a; EXEC",
         "EVAL return(redis.call('GET',KEYS[1])) 1 m:a"]


@smoke
def test_drops(fixture: FollowFixture) -> None:
    """F1, F2: a reported key leaves memory and near caches and fails WATCH, also if it was absent; others stay"""
    store = fixture.scripted(a=1, b=1)
    node, client = fixture.follow(store, "", "--notify-keyspace-events", "Ee")
    near = fixture.near_cache(node, "m:a", "m:b", "m:new")
    by_prefix = fixture.near_cache(node, "m:a", "m:b", "m:new", mode="BCAST NOLOOP")
    watchers = [fixture.watcher(node, key) for key in ("m:a", "m:b", "m:new")]
    (subscriber := fixture.connect(node)).call("SUBSCRIBE", "__keyevent@0__:evicted")
    store.commit({"a": 2, "new": 2})
    script(client, SYNC)
    assert subscriber.read()[-1] == b"m:a"
    assert node.in_memory() == near.kept() == by_prefix.kept() == ["m:b"]
    assert list(map(commits, watchers)) == [False, True, False]
    client.expect("MGET m:a m:b m:new", "[2 1 2]")
    assert node.store()["invalidations"] == 2 and node.stats(MAP)["evicted"] == 0
    assert "store_following=1" in node.text("INFO", "maps")


@smoke
def test_drop_during_load(fixture: FollowFixture) -> None:
    """F1, F3: an answer that was read before a report or a reset does not stay"""
    store = fixture.scripted()
    node, client = fixture.follow(store)
    for key, reported in (("a", ["a"]), ("b", ALL_KEYS)):
        store.put({key: 1})
        with store.holding("MGET") as hold:
            early = fixture.begin(node, f"GET m:{key}")
            hold.wait()
            store.put({key: 2})
            store.report(reported)
            script(client, SYNC)
            late = fixture.begin(node, f"GET m:{key}")
        assert early.read() == late.read() == b"2"


def test_other_maps(fixture: FollowFixture) -> None:
    """reports and resets leave the keys and the WATCHes of other maps and databases alone"""
    store = fixture.scripted()
    node, client = fixture.serve_maps({MAP: f"{store.fields()} store-timeout 15s {FOLLOW}", "m:own:*": ""})
    client.ok("MSET plain 1 m:own:a 1", "SELECT 1", "SET m:a 1", f"MAP.SYNC {MAP}")
    watcher = fixture.watcher(node, "m:own:a plain")
    for reported in (["plain", "m:own:a", "m:a"], ALL_KEYS):
        store.report(reported)
        script(client, SYNC)
    script(client, "GET m:a -> 1 \n SELECT 0 -> OK \n MGET plain m:own:a -> [1 1]")
    assert commits(watcher)


def test_resets(fixture: FollowFixture) -> None:
    """F3: a null, a new stream after any kind of end, and a change of max-stale drop all that was known"""
    store = fixture.scripted()
    node, client = fixture.follow(store)
    causes = [lambda: store.report(ALL_KEYS), store.end_streams, lambda: store.send(b"-ERR gone\r\n"),
              lambda: store.send(b"?\r\n"), lambda: node.tune("max-stale 2h")]
    for version, cause in enumerate(causes):
        near, watcher = fixture.near_cache(node, "m:a", f"m:{version}"), fixture.watcher(node, "m:none")
        resets = node.store()["resets"]
        store.put({"a": version, str(version): "new"})
        cause()
        node.await_store(resets=resets + 1)
        assert near.kept() == [] and not commits(watcher)
        client.expect(f"MGET m:a m:{version}", f"[{version} new]")
    node.await_store(last_reset="max-stale has changed", stream_error="the store has sent an unexpected reply")


def test_large_push(fixture: FollowFixture) -> None:
    """one push may name any number of keys; those that are not in memory add nothing to the log"""
    store = fixture.scripted(**dict.fromkeys(names("", 3000), 1))
    node, client = fixture.follow(store, "", *DURABLE)
    run(client, [("GET", key) for key in names("m:", 3000)])
    with store.holding("PONG") as hold:
        waiter = fixture.begin(node, f"MAP.SYNC {MAP}")
        hold.wait()
        store.report(names("", 3000)[1:] + names("absent" * 50, 4000))
    assert (reply := waiter.read()) == b"OK", reply
    script(client, f"{SYNC} \n SET plain 1 -> OK")
    assert node.in_memory() == ["m:0"]
    assert 0 < int(node.info("persistence")["aof_current_size"]) < 1_000_000


@smoke
def test_silent_stream(fixture: FollowFixture) -> None:
    """F4: the bound holds while the stream stalls"""
    store = fixture.scripted(a=1)
    node, client = fixture.follow(store, SHORT)
    with store.holding("PONG"):
        near = fixture.near_cache(node, "m:a", "m:b")
        store.put({"a": 2, "b": 2})
        pass_bound()
        client.expect("MGET m:a m:b", "[2 2]")
        assert near.kept() == []
        node.await_store(stream_error="the stream has fallen behind by more than max-stale")


def test_late_pong(fixture: FollowFixture) -> None:
    """F4: the bound counts from the sending of the PING"""
    store = fixture.scripted(a=1)
    _, client = fixture.follow(store, SHORT)
    with store.holding("PONG") as first:
        first.wait()
        client.expect("GET m:a", "1")
        with store.holding("PONG"):
            store.put({"a": 2})
            time.sleep(0.5)
            first.end.set()
            time.sleep(0.502)
            client.expect("GET m:a", "2")


def test_paused_server(fixture: FollowFixture) -> None:
    """F4: a server that wakes after the bound serves nothing old, in any way to read, and confirms no near cache"""
    store = fixture.scripted(a=1)
    node, _ = fixture.follow(store, SHORT)
    readers = [fixture.connect(node) for _ in READS]
    near = fixture.near_cache(node, "m:a")
    with fixture.paused(node):
        store.put({"a": 2})
        pass_bound()
        near.client.send_requests([("PING",)])
        for reader, line in zip(readers, READS):
            reader.send_requests(map(str.split, line.split(";")))
    for reader, line in zip(readers, READS):
        assert "b'2'" in str([reader.read() for _ in line.split(";")]), line
    assert near.reply() == b"PONG" and not near.values


def test_paused_writes(fixture: FollowFixture) -> None:
    """F4: while drops have to wait, near caches are emptied and reads wait"""
    store = fixture.scripted(a=1)
    node, client = fixture.follow(store, SHORT)
    near = fixture.near_cache(node, "m:a")
    client.ok("CLIENT PAUSE 600000 WRITE")
    store.commit({"a": 2})
    near.await_empty()
    pass_bound()
    readers = [fixture.begin(node, line) for line in ("GET m:a", "DUMP m:a")]
    client.expect("EVAL_RO return(redis.call('GET','m:a')) 0", "STORE this map may be older than max-stale*")
    assert not within(0.1, lambda: any(reader.has_input() for reader in readers))
    client.ok("CLIENT UNPAUSE")
    assert readers[0].read() == b"2"


def test_slow_script(fixture: FollowFixture) -> None:
    """F4: a script stays whole although a reset begins meanwhile; near caches do not wait for its end"""
    store = fixture.scripted(a=1)
    node, client = fixture.follow(store, SHORT, "--busy-reply-threshold", 1)
    near = fixture.near_cache(node, "m:a")
    runner = fixture.connect(node)
    runner.send_requests([("EVAL", "while true do redis.call('GET', KEYS[1]) end", 1, "m:a")])
    until("the script runs", lambda: is_error(client.call("PING"), "BUSY"))
    store.report(ALL_KEYS)
    near.await_empty()
    client.ok("SCRIPT KILL")
    assert "killed" in runner.read()


def test_without_stream(fixture: FollowFixture) -> None:
    """F5: rows and absences last at most max-stale, also in near caches and when the clock is set back"""
    clock, store = fixture.clock(), fixture.scripted(a=1, n=1)
    with store.without_streams():
        node, client = fixture.serve(store, f"{FOLLOW} {SHORT} {THROUGH}")
        node.await_store(following=0, stream_error="unknown command")
        client.expect("INCR m:n", "2")
        assert store.expiry("n") == -1
        until("a key stays", lambda: client.call("GET", "m:a") and node.in_memory() == ["m:a"])
        near = fixture.near_cache(node, "m:a", "m:b")
        store.put({"a": 2, "b": 2})
        clock.set(-HOUR_MS)
        pass_bound()
        client.expect("MGET m:a m:b", "[2 2]")
        assert near.kept() == []
    node.await_store(following=1)


def test_slow_load_without_stream(fixture: FollowFixture) -> None:
    """F5: the time counts from the beginning of the load"""
    store = fixture.scripted(a=1)
    with store.without_streams():
        node, client = fixture.serve(store, f"{FOLLOW} {SHORT}")
        with store.holding("MGET") as hold:
            early = fixture.begin(node, "GET m:a")
            hold.wait()
            store.put({"a": 2})
            pass_bound()
        early.read()
        client.expect("GET m:a", "2")


def test_writes_without_entry(fixture: FollowFixture) -> None:
    """F6: with write none, what a request writes lasts until its end, in every way to write"""
    store = fixture.scripted(a=1)
    node, client = fixture.follow(store)
    mover = fixture.begin(node, "BLMOVE list m:moved LEFT LEFT 0")
    until("the client is blocked", lambda: node.info("clients")["blocked_clients"] == "1")
    script(client, """
        SET m:a 5 -> OK
        INCR m:a -> 2
        MULTI -> OK
        INCR m:a -> QUEUED
        INCR m:a -> QUEUED
        EXEC -> [2 3]
        EVAL redis.call('SET','m:x',7);return(redis.call('INCR','m:x')) 0 -> 8
        EVAL redis.call('SET','m:x',7);error('ends') 0 -> ERR *ends*
        RPUSH list 1 2 -> 2
        SORT list STORE m:sorted -> 1
        COPY list m:copy -> 1
        RENAME list m:renamed -> OK
        SELECT 1 -> OK
        SET m:y 1 -> OK
        MOVE m:y 0 -> 1
        SELECT 0 -> OK
        DBSIZE -> 0
        SETNX m:a 9 -> 0
        DBSIZE -> 1""")
    assert mover.read() == b"1"


def test_key_leaves_with_entry(fixture: FollowFixture) -> None:
    """F6: an unsent write shows through reports and resets; afterwards the row shows, also after a DEL"""
    store = fixture.scripted(a=1, b=1)
    node, client = fixture.follow(store, BEHIND)
    node.delay_writes()
    script(client, "SET m:a 2 -> OK \n DEL m:b -> 0")
    for reported in (["a", "b"], ALL_KEYS):
        store.report(reported)
        script(client, f"{SYNC} \n MGET m:a m:b -> [2 None]")
    near = fixture.near_cache(node, "m:a", "m:b")
    node.tune("write-delay 1ms")
    node.await_sent()
    assert store.rows() == {"a": "2"} and node.in_memory() == near.kept() == []


def test_hot_row(fixture: FollowFixture) -> None:
    """F8: a row that changes during each load stays readable, and nobody keeps it; writes and WATCH load again"""
    def change(words: list[bytes]) -> None:
        if words[0] == b"MGET":
            store.report([word.decode() for word in words[1:]])
            node.ask("MAP.SYNC", MAP)

    def change_four_times(words: list[bytes]) -> None:
        if len(store.loaded()) <= 4:
            change(words)

    store = fixture.scripted(a=1, b=1)
    node, client = fixture.follow(store, THROUGH)
    near = fixture.near_cache(node)
    store.intercept = change
    assert [near.get("m:a"), near.get("m:none")] == ["1", "None"]
    assert node.in_memory() == near.kept() == []
    store.intercept = change_four_times
    for line in ("INCR m:a -> 2", "WATCH m:b -> OK"):
        store.requests.clear()
        script(client, line)
        assert len(store.loaded()) == 5


def test_failed_load(fixture: FollowFixture) -> None:
    """a near cache does not keep the miss that hides a failed load"""
    store = fixture.scripted(a=1)
    node, _ = fixture.follow(store, "store-on-error miss")
    near = fixture.near_cache(node)
    store.intercept = lambda words: b"-ERR not now\r\n" if words[0] == b"MGET" else None
    assert near.get("m:a") == "None" and near.kept() == []


def test_pushes_pass_a_waiting_read(fixture: FollowFixture) -> None:
    """a near cache hears of changes while one of its reads waits for the store"""
    store = fixture.scripted(a=1)
    node, _ = fixture.follow(store)
    near = fixture.near_cache(node, "m:a")
    with store.holding("MGET") as hold:
        near.client.send_requests([("GET", "m:b")])
        hold.wait()
        store.commit({"a": 2})
        assert near.client.read() == [b"invalidate", [b"m:a"]]


def test_flood_overtakes_reply(fixture: FollowFixture) -> None:
    """a near cache keeps no reply that its invalidation has overtaken"""
    store = fixture.scripted()
    node, client = fixture.follow(store, THROUGH)
    near = fixture.near_cache(node, mode="BCAST")
    with store.holding("EXEC") as hold:
        near.client.send_requests([("INCR", "m:a")])
        hold.wait()
        for key in names("x" * 1000, 100):
            store.report([key])
        script(client, SYNC)
    near.values["m:shown"] = near.reply()
    assert near.kept() == []


@smoke
def test_sync(fixture: FollowFixture) -> None:
    """MAP.SYNC waits for a PING that is sent after it, also through a new stream"""
    store = fixture.scripted(a=1)
    node, client = fixture.follow(store)
    client.expect("GET m:a", "1")
    with store.holding("PONG") as first:
        first.wait()
        with store.holding("PONG") as second:
            waiters = [fixture.begin(node, f"MAP.SYNC {MAP}; GET m:a") for _ in range(20)]
            until("all wait", lambda: client.text("CLIENT LIST").count("cmd=map.sync") == 20)
            waiters.pop().close()
            first.end.set()
            second.wait()
            assert not within(0.1, lambda: any(each.has_input() for each in waiters))
            store.put({"a": 2})
            store.end_streams()
    assert [[each.read(), each.read()] for each in waiters] == [[b"OK", b"2"]] * 19


def test_sync_errors(fixture: FollowFixture) -> None:
    """MAP.SYNC needs a followed map, read access and a stream, and runs in no transaction or script"""
    store = fixture.scripted()
    node, client = fixture.serve_maps(map_of(store.fields(), FOLLOW) | {"plain:*": store.fields()})
    script(client, f"""
        MAP.SYNC plain:* -> ERR no map of this name follows its store
        MAP.SYNC none -> ERR no map of this name follows its store
        EVAL return(redis.call('MAP.SYNC','{MAP}')) 0 -> ERR *not allowed from script*
        MULTI -> OK
        MAP.SYNC {MAP} -> ERR *not allowed inside a transaction
        DISCARD -> OK
        ACL SETUSER reader on >pw +@read %R~m:* -> OK
        ACL SETUSER narrow on >pw +@read ~m:1* -> OK""")
    with node.client("reader") as reader, node.client("narrow") as narrow:
        script(reader, SYNC)
        narrow.expect(f"MAP.SYNC {MAP}", "NOPERM *")
    with store.without_streams():
        node.await_store(stream_error="unknown command")
        node.tune("store-timeout 20ms")
        client.expect(f"MAP.SYNC {MAP}", "STORE timeout: unknown command")
        node.tune("store-timeout 1h")
        fixture.begin(node, f"CLIENT SETNAME waiter; MAP.SYNC {MAP}")
        until("a client waits", lambda: any("name=waiter" in line and "cmd=map.sync" in line
                                            for line in client.text("CLIENT LIST").splitlines()))


def test_map_load(fixture: FollowFixture) -> None:
    """MAP.LOAD waits for the stream"""
    store = fixture.scripted(a=1, b=1)
    with store.without_streams():
        node, client = fixture.serve(store, FOLLOW)
        client.ok(f"MAP.LOAD {MAP}")
        assert not within(0.3, store.loaded)
    node.await_keys(MAP, 2)


def test_disk_hangs(fixture: FollowFixture) -> None:
    """F1: no reply waits for the record of a drop"""
    disk, store = fixture.disk(), fixture.scripted(a=1)
    _, client = fixture.follow(store, "", *DURABLE)
    client.expect("GET m:a", "1")
    with disk.at(DISK_HANGS):
        store.commit({"a": 2})
        script(client, f"{SYNC} \n GET m:a -> 2")


def test_fields(fixture: FollowFixture) -> None:
    """fields that cannot work are refused; follow is protected, and can be switched at run time"""
    store = fixture.scripted(a=1)
    own, postgres = store.fields(), "store postgres store-address host=/nowhere"
    for fields, error in [("store http store-address http://127.0.0.1/{key} follow yes", "can be followed"),
                          ("store mysql store-address mysql:// table t columns a,b follow yes", "can be followed"),
                          (f"{own} follow yes max-stale 999ms", "from 1s to 1d"),
                          (f"{own} follow yes follow-tables t", "only for postgres"),
                          (f"{own} load none", "needs follow"),
                          (f"{own} follow yes load none {THROUGH}", "cannot write"),
                          (f"{postgres} follow yes load SELECT columns a,b", "needs follow-tables"),
                          (f"{postgres} follow yes load none", "needs a table")]:
        status, said = fixture.check_config(fields)
        assert status == 1 and error in said, said
    assert "no effect without follow" in fixture.check_config(f"{own} max-stale 5s")[1]
    assert fixture.check_config(f"{own} follow yes")[0] == 0
    with store.without_streams():
        assert "does not report its changes" in fixture.check_config(f"{own} follow yes")[1]
    fixture.serve(store)[1].expect(f"MAP.SET {MAP} follow yes", "ERR *enable-protected-configs")
    node, client = fixture.serve(store, "", "--enable-protected-configs", "yes")
    near = fixture.near_cache(node, "m:a", "m:b")
    store.put({"a": 2, "b": 2})
    node.tune(FOLLOW)
    script(client, SYNC)
    assert near.kept() == [] and near.get("m:a") == "2"
    node.tune("follow no")
    assert "following" not in node.store()
