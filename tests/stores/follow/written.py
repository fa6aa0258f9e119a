"""F10: a write that the store lacks excuses only its own fields from the bound."""
from tests.harness import until
from tests.harness.fixtures.databases import AnyTable
from tests.harness.fixtures.follow import ALL_KEYS, FOLLOW, SHORT, SYNC, FollowFixture, pass_bound
from tests.harness.fixtures.stores import BEHIND, THROUGH, in_hours, map_of
from tests.harness.marks import not_under_tsan
from tests.harness.requests import script


def check_pending_fields(fixture: FollowFixture, table: AnyTable, more_sql: str = "") -> None:
    table.sql("CREATE TABLE users (id integer PRIMARY KEY, hits integer CHECK (hits >= 0), state text, note text);"
              f"INSERT INTO users VALUES (1, 0, 'ok', 'x'), (2, 0, 'ok', 'x'), (3, 0, 'ok', 'x'); {more_sql}")
    node, client = fixture.serve_maps(map_of(table.fields("users", "id,*"), f"{FOLLOW} {BEHIND}"))
    node.await_store(following=1)
    client.expect("HINCRBY m:2 hits -1", "-1")
    node.await_store(set_aside=1)
    node.tune("write-delay 1h")
    script(client, "HINCRBY m:1 hits 1 -> 1 \n HDEL m:1 note -> 1 \n HINCRBY m:3 hits 1 -> 1")
    table.sql("UPDATE users SET state = 'banned', note = 'y'; DELETE FROM users WHERE id = 3")
    script(client, f"""
        {SYNC}
        HGETALL m:1 -> [hits 1 state banned]
        HGETALL m:2 -> [hits -1 note y state banned]
        HGETALL m:3 -> [hits 1]""")
    table.sql("UPDATE users SET state = 'new'")
    script(client, f"""
        {SYNC}
        EVAL return(redis.call('HGET','m:1','state')) 0 -> *only the KEYS of a script*
        HINCRBY m:1 hits 1 -> 2
        MAP.EVICT m:1 -> ?
        HGETALL m:1 -> [hits 2 state new]""")
    node.tune("write-delay 1ms")
    node.await_store(outbox_keys=2, set_aside=2)
    assert table.sql("SELECT * FROM users ORDER BY id") == ["1|2|new|", "2|0|new|y"]


@not_under_tsan
def test_pending_fields(fixture: FollowFixture) -> None:
    """a hash shows reported columns beside fields that wait or are set aside, and brings no deleted row back"""
    check_pending_fields(fixture, fixture.database("postgres"), "CREATE PUBLICATION cobnut FOR TABLE users")


def test_pending_fields_resets(fixture: FollowFixture) -> None:
    """with SQLite, where each commit is a reset, a hash shows changed columns beside fields that wait"""
    check_pending_fields(fixture, fixture.database("sqlite"))


def test_pending_ttl(fixture: FollowFixture) -> None:
    """a waiting TTL hides no value, nor a waiting value an expiry: after reports, resets, and without a stream"""
    store = fixture.scripted(a=1, b=1)
    node, client = fixture.follow(store, BEHIND)
    node.delay_writes()
    late = in_hours(9)
    script(client, f"PEXPIREAT m:a {late} -> 1 \n INCR m:b -> 2")
    near = fixture.near_cache(node, "m:a")
    for value, reported in ((5, ["a", "b"]), (6, ALL_KEYS)):
        store.put({"a": value, "b": value}, late + value)
        store.report(reported)
        script(client, f"{SYNC} \n PEXPIRETIME m:a -> {late} \n PEXPIRETIME m:b -> {late + value} \n GET m:b -> 2")
        near.await_empty()
        assert near.get("m:a") == str(value)
    with store.without_streams():
        node.await_store(following=0)
        resets = node.store()["resets"]
        node.tune(SHORT)
        until("the map is reset", lambda: node.store()["resets"] > resets)
        client.expect("GET m:a", "6")
        store.put({"a": 7})
        pass_bound()
        client.expect("GET m:a", "7")


def test_pending_through(fixture: FollowFixture) -> None:
    """a read loads the reported row while a write-through of its key is under way"""
    store = fixture.scripted(a=1)
    node, client = fixture.follow(store, THROUGH)
    with store.holding("EXEC") as batch:
        writer = fixture.begin(node, f"PEXPIREAT m:a {in_hours(9)}")
        batch.wait()
        store.commit({"a": 2})
        script(client, SYNC)
        reader = fixture.begin(node, "GET m:a")
        until("the read has run", lambda: node.in_memory() == ["m:a"])
    assert (writer.read(), reader.read()) == (1, b"2")


def test_stored_part(fixture: FollowFixture) -> None:
    """F6: a part that the store has taken hides the row no longer, although its entry stays"""
    store = fixture.scripted()
    node, client = fixture.follow(store, BEHIND)
    with store.holding("EXEC") as batch:
        client.ok("SET m:a 1")
        batch.wait()
        node.tune("write-delay 1h")
        client.expect("EXPIRE m:a 9000", "1")
    until("the key has left", lambda: not node.in_memory())
    store.put({"a": 2})  # as if its report had come before the batch was answered
    client.expect("GET m:a", "2")
