"""The reply to a write-through is true: beside other writes of its key, after a lost answer, and in a pipeline."""
import concurrent.futures
import random

from tests.harness import Client, until
from tests.harness.fixtures.databases import BAD, AnyTable, OwnStore, PostgresTable, SqliteTable
from tests.harness.fixtures.stores import MAY_HAPPEN, NOT_RUN, THROUGH, StoreFixture, StoreNode, map_of, with_each
from tests.harness.http_store import HttpStore, Response
from tests.harness.requests import lines, script
from tests.harness.resp import is_error
from tests.harness.sql_session import SqlSession

REFUSED = "STORE this value breaks a check; 'm:a' is not stored"
OTHERS_MAY_BE = ", but the request's other keys may be"
IN_DOUBT = "STORE this value breaks a check; 'm:a' may or may not be stored"
ONE_LOOP = ("--threads", 1)  # for `arrive`


def arrive(fixture: StoreFixture, node: StoreNode, line: str) -> Client:
    """Returns when the last request has run, or stands in its queues. Only its reply is left to read."""
    client = fixture.connect(node)
    number = client.call("CLIENT", "ID")
    *first, last = lines(line)
    client.call_all(first)
    client.send_requests([last])
    shown = f"cmd={str(last[0]).lower()} "
    until(f"{line} has arrived", lambda: shown in node.ask("CLIENT", "LIST", "ID", number).decode())
    node.order("SWAPDB", 1, 2)  # it gets each shard after the request
    return client


def serve_own(fixture: StoreFixture) -> tuple[OwnStore, StoreNode, Client]:
    store = fixture.own_store()
    node, client = fixture.serve(store, THROUGH, *ONE_LOOP)
    client.expect("MSET m:a b m:b b", "OK")
    return store, node, client


def race(fixture: StoreFixture, store: OwnStore, node: StoreNode, first: str, *later: str) -> list[object]:
    """The later requests arrive in order, while the store holds the batch of the first. Returns all replies."""
    store.batches.clear()
    with store.holding("EXEC") as hold:
        clients = [arrive(fixture, node, first)]
        hold.wait()
        clients += [arrive(fixture, node, line) for line in later]
    return [client.read() for client in clients]


def taken(store: OwnStore) -> list[str]:
    return [b" ".join(words).decode() for batch in store.batches for words in batch]


def test_write_after_refused_write(fixture: StoreFixture) -> None:
    """no write builds on a value that the store refuses; one that cannot wait shares the refusal"""
    store, node, client = serve_own(fixture)
    for line, reply, rows in [("APPEND m:a x", 2, "bx b"),
                              ("MULTI; APPEND m:a x; APPEND m:b y; EXEC", [2, 2], "bx by"),
                              ("EVAL return(redis.call('APPEND',KEYS[1],'x')) 1 m:a", 2, "bx b"),
                              ("COPY m:a m:b REPLACE", 1, "b b"),
                              ("SET m:a new", b"OK", "new b"),
                              ("EVAL return(redis.call('APPEND','m:a','x')) 0", REFUSED, "b b"),
                              ("EVAL redis.call('MSET','m:a',1,'m:b',1) 0", REFUSED + OTHERS_MAY_BE, "b 1"),
                              ("GET m:a", REFUSED, "b b")]:
        client.expect("MSET m:a b m:b b", "OK")
        replies = race(fixture, store, node, "APPEND m:a ad", line)
        node.await_sent()
        assert [store.rows()[key] for key in "ab"] == rows.split(), (line, store.rows())
        assert replies == [REFUSED, reply], (line, replies)
        assert client.call("MGET", "m:a", "m:b") == rows.encode().split()


def test_what_merges(fixture: StoreFixture) -> None:
    """plain SETs merge with each other, and overtake nobody; a DEL reaches the store, unless its request replaces it"""
    store, node, _ = serve_own(fixture)
    for requests, writes in [
            (["SET m:a 1", "DEL m:a", "SET m:a 2"], "SET a 1, DEL a, SET a 2"),
            (["SET m:b 1", "UNLINK m:a", "EVAL redis.call('SET','m:a',2) 0"], "SET b 1, DEL a, SET a 2"),
            (["SET m:a 1", "SET m:a 2", "MSET m:a 3"], "SET a 1, SET a 3"),
            (["SET m:a 1", "INCR m:a", "SET m:a 7", "INCR m:a"], "SET a 1, SET a 2, SET a 7, SET a 8"),
            (["MULTI; DEL m:a; SET m:a 1; EXEC"], "SET a 1")]:
        replies = race(fixture, store, node, *requests)
        assert not any(map(is_error, replies)) and ", ".join(taken(store)) == writes, (replies, taken(store))
    assert race(fixture, store, node, "SET m:b 1", "SET m:a 2", f"SET m:a {BAD}") == [b"OK", REFUSED, REFUSED]
    assert store.rows()["a"] == "1"


def test_queue_is_left(fixture: StoreFixture) -> None:
    """a request that times out in a queue or is killed there has no effect, and holds up nobody"""
    store, node, client = serve_own(fixture)
    with store.holding("EXEC") as hold:
        first = arrive(fixture, node, "APPEND m:a 1")
        hold.wait()
        node.tune("store-timeout 20ms")
        script(client, f"""
            APPEND m:a late -> {NOT_RUN}
            DEL m:b m:a -> {NOT_RUN}
            MULTI -> OK
            SET plain 1 -> QUEUED
            DEL m:a -> QUEUED
            EXEC -> EXECABORT*{NOT_RUN}
            EXISTS plain -> 0""")
        node.tune("store-timeout 15s")
        node.order("ACL", "SETUSER", "leaver", "on", "nopass", "~*", "+@all")
        arrive(fixture, node, "AUTH leaver any; MSET m:a killed m:b killed")
        later = [arrive(fixture, node, line) for line in ("APPEND m:b 2", "WATCH plain; MULTI; DEL m:a; EXEC")]
        script(client, "CLIENT KILL USER leaver -> 1 \n SET plain 1 -> OK")
    assert [each.read() for each in (first, *later)][:2] == [2, 2]
    assert store.rows() == {"a": "b1", "b": "b2"}


def test_script_starves_nobody(fixture: StoreFixture) -> None:
    """a request does not wait for the writes to undeclared keys that overtake it, since those may never end"""
    store, node, client = serve_own(fixture)
    with store.holding("EXEC") as first:
        arrive(fixture, node, "SET m:a 1")
        first.wait()
        queued = arrive(fixture, node, "MULTI; INCR m:a; SET plain 1; EXEC")
        arrive(fixture, node, "EVAL redis.call('INCR','m:a') 0")
        with store.holding("EXEC"):
            first.end.set()
            until("the transaction runs", lambda: client.call("EXISTS", "plain"))
    assert queued.read() == [3, b"OK"] and store.rows()["a"] == "3"


def test_doubt_of_http(fixture: StoreFixture) -> None:
    """a service may have stored what it has answered with 5xx, even if it refuses the next attempt"""
    statuses = [409, 504, 409]
    http = fixture.endings.enter_context(HttpStore())
    http.intercept = lambda request: Response(statuses.pop(0)) if request.method == "PUT" else None
    _, client = fixture.serve_maps(map_of(f"store http store-address {http.address}", THROUGH))
    client.expect("SET m:a 1", "STORE HTTP 409*'m:a' is not stored")
    client.expect("SET m:a 1", "STORE HTTP 409*'m:a' may or may not be stored")


def test_doubt_lasts(fixture: StoreFixture) -> None:
    """a refusal is reported as doubt after a lost answer, and after a batch that an own program may have half done"""
    def lose_answer(words: list[bytes]) -> None:
        if words[0] == b"EXEC":
            store.intercept = lambda _: None
            raise OSError

    store, _, client = serve_own(fixture)
    store.intercept = lose_answer
    assert client.call("SET", "m:a", BAD) == IN_DOUBT
    assert client.call("SET", "m:a", BAD) == REFUSED
    client.expect("MSET m:a 1 m:b 1", "OK")
    assert client.call("MSET", "m:a", BAD, "m:b", 2) == IN_DOUBT


@with_each("sqlite")
def test_unchecked_table_takes_no_turns(fixture: StoreFixture, database: SqliteTable) -> None:
    """all writes to a table without checks share transactions, except for DEL"""
    database.sql("CREATE TABLE counts (id text PRIMARY KEY, n integer, note text)")
    node, client = fixture.serve_maps(map_of(database.fields("counts", "id,n"), THROUGH), *ONE_LOOP)
    client.expect("MSET m:a 0 m:b 0", "OK")
    database.sql("UPDATE counts SET note = 'old'")
    with database.slow():
        clients = [arrive(fixture, node, line) for line in ["INCR m:a"] * 6 + ["DEL m:b", "SET m:b 1"]]
    assert [each.read() for each in clients] == [1, 2, 3, 4, 5, 6, 1, b"OK"]
    assert database.sql("SELECT * FROM counts ORDER BY id") == ["a|6|old", "b|1|"]
    assert int(node.text("INFO", "maps").split("store_batches=")[1].split(",")[0]) <= 8


@with_each("sqlite")
def test_stock_adds_up(fixture: StoreFixture, database: AnyTable) -> None:
    """many clients book on few rows with a CHECK, also in pipelines and crosswise: the rows have what was confirmed"""
    def book(seed: int) -> int:
        chance, client, booked = random.Random(seed), clients[seed], 0
        for _ in range(5):
            keys, steps = chance.sample(["m:a", "m:b", "m:c"], 3), chance.choices([-30, -3, 5], k=3)
            for key, step, reply in zip(keys, steps, client.call_all(list(zip(["INCRBY"] * 3, keys, steps)))):
                assert reply.endswith(f"'{key}' is not stored") if is_error(reply) else reply >= 0, reply
                booked += 0 if is_error(reply) else step
            assert not is_error(client.call_all(lines(f"MULTI; INCR {keys[0]}; INCR {keys[1]}; EXEC"))[-1])
            booked += 2
        return booked

    database.sql("CREATE TABLE stock (id text PRIMARY KEY, n integer CHECK (n >= 0))")
    node, client = fixture.serve_maps(map_of(database.fields("stock", "id,n"), THROUGH), "--threads", 2)
    assert client.call("MSET", "m:a", -1, "m:b", 0).endswith("' is not stored")
    assert not database.sql("SELECT * FROM stock")
    clients = [fixture.connect(node) for _ in range(4)]
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        total = sum(pool.map(book, range(len(clients))))
    assert database.sql("SELECT sum(n) FROM stock") == [str(total)]


@with_each("postgres")
def test_pipeline_shares_batches(fixture: StoreFixture, database: PostgresTable) -> None:
    """pipelined write-throughs share transactions, and yet each has the reply and the effect that it has alone"""
    database.sql("CREATE TABLE tree (id integer PRIMARY KEY, parent integer REFERENCES tree, number serial)")
    node, client = fixture.serve_maps(map_of(database.fields("tree", "id,parent"), THROUGH))
    node.tune("store-timeout 60s")
    assert client.call_all([("SET", f"m:{row}", max(row - 1, 0)) for row in range(300)]) == [b"OK"] * 300
    assert int(database.sql("SELECT count(DISTINCT xmin::text) FROM tree")[0]) <= 100
    assert database.sql("SELECT id FROM tree ORDER BY number") == [str(row) for row in range(300)]

    # The parent of 401 comes too late, and so does the delete of the child of 298.
    replies = client.call_all(lines("SET m:400 0; SET m:401 402; SET m:402 0; SETNX m:1 1; HSET m:2 a b; DEL m:298; "
                                    "DEL m:299; INCR m:3; INCR m:3; SET m:3 999; GET m:3; SET m:403 0; PING"))
    assert [each.split("; ")[-1][:21] if is_error(each) else each for each in replies] == [
        b"OK", "'m:401' is not stored", b"OK", 0, "WRONGTYPE the store o", "'m:298' is not stored",
        1, 3, 4, "'m:3' is not stored", b"4", b"OK", b"PONG"], replies
    assert database.sql("SELECT id FROM tree WHERE id > 297 ORDER BY number") == ["298", "400", "402", "403"]

    other = SqlSession(database.server.address(), database.server.password)
    fixture.endings.callback(other.close)
    other.run("BEGIN; SELECT id FROM tree WHERE id = 10 FOR UPDATE")
    leaver = fixture.begin(node, "SET m:500 0; SET m:10 0; SET m:501 0")
    assert leaver.read() == b"OK"
    leaver.close()
    script(client, "SET m:502 0 -> OK \n SET m:503 0 -> OK")
    assert not database.sql("SELECT id FROM tree WHERE id = 501"), "it has overtaken the write of a locked row"
    other.run("COMMIT")
    until("the pipeline ends", lambda: database.sql("SELECT id FROM tree WHERE id = 501"))

    other.run("BEGIN; SELECT id FROM tree WHERE id = 10 FOR UPDATE")
    node.tune("store-timeout 300ms")
    assert client.call_all(lines("SET m:10 1; SET m:504 0"))[0] == MAY_HAPPEN
    until("a write that has timed out holds up no other", lambda: database.sql("SELECT id FROM tree WHERE id = 504"))
    other.run("COMMIT")
    node.await_sent()
