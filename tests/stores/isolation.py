"""A failure belongs to its key, unless the store is really away. Every backlog drains."""
from __future__ import annotations

import threading
import time
from collections.abc import Callable

from tests.harness import until
from tests.harness.fixtures.databases import BAD, AnyTable, MysqlTable, PostgresTable, RemoteTable, Words
from tests.harness.fixtures.stores import BEHIND, MAP, MAY_HAPPEN, THROUGH, StoreFixture, map_of, with_each
from tests.harness.http_store import HttpStore, Request, Response
from tests.harness.marks import long, not_under_tsan, smoke
from tests.harness.mysql import raise_sql, trigger_sql
from tests.harness.requests import fields_of, fill, lines, names, run, script
from tests.harness.resp import is_error


def service(fixture: StoreFixture, intercept: Callable[[Request], Response | None]) -> tuple[HttpStore, str]:
    """It comes with the fields of a map that name it."""
    http = fixture.endings.enter_context(HttpStore())
    http.intercept = intercept
    return http, f"store http store-address {http.address}"


def add_trigger(table: AnyTable) -> None:
    """It fails for the text `odd`, with an error that names no constraint."""
    if isinstance(table, PostgresTable):
        table.sql("""
            CREATE FUNCTION no_odd() RETURNS trigger LANGUAGE plpgsql AS
                $$ BEGIN IF NEW.body = 'odd' THEN RAISE 'no odd text'; END IF; RETURN NEW; END $$;
            CREATE TRIGGER no_odd BEFORE INSERT OR UPDATE ON texts FOR EACH ROW EXECUTE FUNCTION no_odd()""")
    elif isinstance(table, MysqlTable):
        for event in ("INSERT", "UPDATE"):
            table.sql(trigger_sql(f"on_{event}", f"BEFORE {event} ON texts", raise_sql("NEW.body = 'odd'", "odd")))
    else:
        for event in ("INSERT", "UPDATE"):
            table.connection.execute(f"CREATE TRIGGER on_{event} BEFORE {event} ON texts WHEN NEW.body = 'odd' "
                                     "BEGIN SELECT json(NEW.body); END")


@long.on("mysql")
@not_under_tsan.on("postgres")
@with_each("sqlite", "postgres", "mysql")
def test_one_key_in_a_hundred(fixture: StoreFixture, table: AnyTable) -> None:
    """the writes that a trigger fails are set aside, and all others arrive"""
    add_trigger(table)
    node, client = fixture.serve(table, BEHIND)
    run(client, [("SET", f"m:{number}", "odd" if number % 100 == 7 else 1) for number in range(1000)])
    node.await_store(outbox_keys=10, set_aside=10, state="up")
    assert len(table.rows()) == 990
    script(client, f"SET m:7 1 -> OK \n DEL m:107 -> 1 \n MAP.STORE {MAP} DROP m:207 -> 1")
    node.await_store(outbox_keys=7, set_aside=7)


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_through_failure(fixture: StoreFixture, table: AnyTable) -> None:
    """write-through gets the trigger's error each time, and the correction and other keys pass"""
    add_trigger(table)
    _, client = fixture.serve(table, THROUGH)
    for _ in range(6):
        reply = client.call("SET", "m:a", "odd")
        assert is_error(reply, "STORE") and "timeout" not in reply, reply
    script(client, "GET m:a -> None \n SET m:a even -> OK \n SET m:b 1 -> OK \n DEL m:a -> 1")
    assert table.rows() == {"b": "1"}


@smoke
def test_http_statuses(fixture: StoreFixture) -> None:
    """whatever status one PUT gets, the others arrive; a write that passes later leaves the outbox by itself"""
    statuses = {b"%d" % status: status for status in (403, 404, 415, 500)}
    http, fields = service(fixture, lambda request: Response(statuses[request.key])
                           if request.method == "PUT" and request.key in statuses else None)
    node, client = fixture.serve_maps(map_of(fields, BEHIND))
    fill(client, "m:", 600)
    node.await_store(outbox_keys=4, set_aside=4, state="up")
    assert len(http.values) == 596
    statuses.clear()
    node.await_sent()


def test_all_keys_fail(fixture: StoreFixture) -> None:
    """a service that fails every write is away: nothing is set aside, and the log does not say that it works"""
    is_broken = [True]
    http, fields = service(fixture, lambda request: Response(500) if request.method == "PUT" and is_broken else None)
    node, client = fixture.serve_maps(map_of(fields, BEHIND))
    fill(client, "m:", 3)
    until("each key has failed often", lambda: sum(request.method == "PUT" for request in http.requests) >= 15)
    node.await_store(state="away", outbox_keys=3, set_aside=0)
    assert "again" not in node.log()
    is_broken.clear()
    node.await_store(state="up", outbox_keys=0)
    node.await_log("accepts writes again")


def test_key_is_always_away(fixture: StoreFixture) -> None:
    """a program that answers TRYAGAIN for one key takes the others; DROP gets rid of that one"""
    store = fixture.own_store()
    write = store.write
    vars(store)["write"] = lambda batch: b"-TRYAGAIN no\r\n" if any(w[1] == b"odd" for w in batch) else write(batch)
    node, client = fixture.serve(store, THROUGH)
    node.tune("store-timeout 20ms")
    client.expect("SET m:odd 1", MAY_HAPPEN)
    until("it has failed often", lambda: node.store()["failures"] >= 5)
    node.tune("store-timeout 15s")
    writer = fixture.begin(node, f"SET m:odd {'2' * 5000}")
    until("the second write has run", lambda: node.store()["outbox-bytes"] > 5000)
    client.ok("SET m:a 1", "SET m:b 1")
    client.expect(f"MAP.STORE {MAP} DROP m:odd", "1")
    assert is_error(reply := writer.read(), "STORE the write was given up"), reply
    node.await_store(outbox_keys=0, state="up")
    client.expect("GET m:odd", "None")


def test_drop_during_batch(fixture: StoreFixture) -> None:
    """DROP takes an entry that is on its way; if it still arrives, the cache shows that row"""
    store = fixture.own_store()
    store.put({"a": "old"})
    node, client = fixture.serve(store, BEHIND)
    with store.holding("EXEC") as hold:
        client.ok("SET m:a new")
        hold.wait()
        script(client, f"MAP.STORE {MAP} DROP m:a -> 1 \n GET m:a -> old")
    until("the cache has the row", lambda: client.call("GET", "m:a") == b"new")


def test_one_load_fails(fixture: StoreFixture) -> None:
    """a key whose GET fails gets its error, also again and again, and the others of its question get their rows"""
    http, fields = service(fixture, lambda request: Response(500) if request.key == b"50" else None)
    http.values = {b"%d" % number: b"1" for number in range(200)}
    _, client = fixture.serve_maps(map_of(fields))
    replies = client.call_all([("GET", key) for key in names("m:", 100)])
    assert is_error(replies.pop(50), "STORE") and set(replies) == {b"1"}
    for _ in range(8):
        client.expect("GET m:50", "STORE *")
    client.expect("GET m:150", "1")


def test_one_row_fails_fill(fixture: StoreFixture) -> None:
    """MAP.LOAD loses only the row that fails, and the log says so"""
    store = fixture.own_store()
    store.put(dict.fromkeys(names("", 250), 1))
    store.intercept = lambda words: b"-TRYAGAIN bad page\r\n" if words[0] == b"MGET" and b"150" in words else None
    node, client = fixture.serve(store)
    client.ok(f"MAP.LOAD {MAP}")
    node.await_log("has ended without 1 rows that failed")
    assert len(node.in_memory()) == 249 and "has filled" not in node.log()


def test_rate_limit(fixture: StoreFixture) -> None:
    """a service that takes 100 requests a second gets each write once, and its Retry-After is heeded"""
    def limit(_: Request) -> Response | None:
        with lock:
            now = time.monotonic()
            if sum(now - then < 1 for then in taken[-100:]) < 100:
                taken.append(now)
                return None
            refused.append(now)
        return Response(429, headers={"Retry-After": "1"})

    lock = threading.Lock()
    taken: list[float] = []
    refused: list[float] = []
    http, fields = service(fixture, limit)
    node, client = fixture.serve_maps(map_of(fields, BEHIND))
    run(client, [["MSET", *(word for key in names("m:", 350) for word in (key, 1))]])
    node.await_store(outbox_keys=0, rows_written=350)
    assert len(http.values) == 350 and len(refused) < 100


def test_batches_shrink(fixture: StoreFixture) -> None:
    """a store that never finishes a large batch gets smaller ones"""
    def write(batch: list[Words]) -> bytes:
        return b"-TRYAGAIN that took too long\r\n" if len(batch) > 150 else whole(batch)

    store = fixture.own_store()
    whole, vars(store)["write"] = store.write, write
    node, client = fixture.serve(store, BEHIND)
    run(client, [["MSET", *(word for key in names("m:", 1000) for word in (key, 1))]])
    node.await_store(outbox_keys=0, rows_written=1000, state="up")


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_rows_refer_to_rows(fixture: StoreFixture, table: AnyTable) -> None:
    """a chain of foreign keys arrives in either order, and so do children in one map whose parents are in another"""
    table.sql("CREATE TABLE chain (id integer PRIMARY KEY, earlier integer REFERENCES chain (id));"
              "CREATE TABLE toys (id integer PRIMARY KEY, owner integer REFERENCES people (id))")
    node, client = fixture.serve_maps(map_of(table.fields("chain", "id,earlier"), BEHIND) | {
        "toy:*": f"{table.fields('toys', 'id,owner')} strip-prefix yes {BEHIND}",
        "person:*": f"{table.fields('people', 'id,name')} strip-prefix yes write behind write-delay 700ms"})
    links = [("SET", f"m:{number}", max(number - 1, 0)) for number in range(80)]
    for part in (links[:40], links[:39:-1]):
        run(client, [["MULTI"], *part, ["EXEC"]])
        node.await_store(outbox_keys=0, rows_refused=0)
    for number in range(3):
        run(client, lines(f"SET person:{number} Ada; SET toy:{number} {number}"))
        until("the toy has arrived", lambda: table.sql("SELECT count(*) FROM toys") == [str(number + 1)])
    client.ok("SET toy:9 9")
    until("a toy without an owner is set aside", lambda: fields_of(client.call("MAP.STORE", "toy:*"))["set-aside"] == 1)
    assert fields_of(client.call("MAP.STORE", "toy:*"))["rows-refused"] == 1


@long.on("mysql")
@with_each("postgres", "mysql")
def test_locked_row(fixture: StoreFixture, table: RemoteTable) -> None:
    """a row that another session has locked holds up no other key, and is written when it is free"""
    table.put({"a": "old", "b": "old"})
    node, client = fixture.serve(table, THROUGH)
    with table.server.session() if isinstance(table, MysqlTable) else table.server.psql() as other:
        assert other.stdin and other.stdout
        other.stdin.write("BEGIN; SELECT id FROM texts FOR UPDATE;\n")
        other.stdin.flush()
        other.stdout.readline()
        writers = [fixture.begin(node, line) for line in ("SET m:a new", "DEL m:b")]
        node.await_store(outbox_keys=2)
        fill(client, "m:", 20)
        node.await_store(outbox_keys=2, set_aside=0, state="up")
        other.communicate("COMMIT;\n")
    assert [writer.read() for writer in writers] == [b"OK", 0] and table.rows()["a"] == "new"


def test_hidden_user_data(fixture: StoreFixture) -> None:
    """by default the log has neither the key nor the store's words about it"""
    store = fixture.own_store()
    store.intercept = lambda words: b"-FAILED no row for secret\r\n" if words[:2] == [b"MGET", b"secret"] else None
    node, client = fixture.serve(store, THROUGH)
    script(client, f"SET m:secret {BAD} -> STORE this value* \n GET m:secret -> STORE no row for secret")
    node.await_log("has refused the key")
    assert "secret" not in node.log() and "breaks a check" not in node.log()
    client.ok("CONFIG SET hide-user-data-from-log no")
    until("a key is logged", lambda: client.call("SET", "m:public", BAD) and "m:public" in node.log(), pause=0.2)


def test_figures(fixture: StoreFixture) -> None:
    """INFO shows how long the oldest write has waited, also while the store is away, and how long the store takes"""
    def figures() -> dict[str, int]:
        (line,) = [line for line in node.text("INFO", "maps").splitlines() if "outbox_keys" in line]
        return {name: int(value) for name, _, value in (pair.partition("=") for pair in line.split(",")[1:])}

    store = fixture.own_store()
    node, client = fixture.serve(store, BEHIND)
    client.expect("GET m:a", "None")
    with store.away():
        client.ok("SET m:a 1")
        until("the write is old", lambda: figures()["outbox_oldest_ms"] >= 200)
    until("no write waits", lambda: figures()["outbox_oldest_ms"] == 0)
    assert all(figures()[f"store_{name}"] > 0 for name in ("questions", "questions_us", "batches", "batches_us"))
