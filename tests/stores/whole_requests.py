"""A request is stored whole or not at all, its key gets what the row has, and one row holds up no more than it must."""
from __future__ import annotations

from tests.harness import until
from tests.harness.fixtures.databases import BAD, AnyTable, PostgresTable, RemoteTable
from tests.harness.fixtures.maps import Maps
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, map_of, with_each
from tests.harness.requests import lines, run
from tests.harness.resp import as_text, is_error

from .order import REQUEST_FORMS, as_transaction, with_each_sql
from .shop import Shop, order

ACCOUNTS = """CREATE TABLE accounts (id integer PRIMARY KEY, bal integer, d double precision, r real, n numeric(9, 2));
              CREATE TABLE entries (id integer PRIMARY KEY, amount integer);
              INSERT INTO accounts VALUES (1, 100, 5200.1, 5200.1, 0)"""


def accounts(table: AnyTable, mode: str = THROUGH) -> Maps:
    table.sql(ACCOUNTS)
    return (map_of(table.fields("accounts", "id,*"), f"{mode} insert no") |
            {"e:*": map_of(table.fields("entries", "id,*"), mode)[MAP]})


@with_each_sql
def test_refused_half(fixture: StoreFixture, table: AnyTable) -> None:
    """if the server refuses one write of a transaction or script, the others are not stored, and leave memory"""
    _, client = fixture.serve_maps(accounts(table))
    run(client, lines("HSET e:0 amount 0"))
    for form in REQUEST_FORMS:
        for wrong in ("HINCRBY m:9 bal 10", "HSET e:1 amuont 10", "SET e:1 10"):
            reply = client.call_all(form(f"HINCRBY m:1 bal -1; {wrong}; HSET e:2 amount 1"))[-1]
            assert is_error(reply, "STORE", "EXECABORT"), (wrong, reply)
            assert table.sql("SELECT bal FROM accounts") + table.sql("SELECT id FROM entries") == ["100", "0"], wrong
            client.expect("HGET m:1 bal", "100")
            client.expect("EXISTS e:2", "0")


@with_each("sqlite")
def test_caught_refusal(fixture: StoreFixture, table: AnyTable) -> None:
    """a refusal dooms nothing if a script catches it, or if it is another command of a pipeline"""
    _, client = fixture.serve_maps(accounts(table))
    debit = "redis.call('HINCRBY', KEYS[1], 'bal', -1)"
    for credit in ("redis.pcall('HINCRBY', KEYS[2], 'bal', 1)", "return redis.pcall('HINCRBY', KEYS[2], 'bal', 1)",
                   "pcall(redis.call, 'HINCRBY', KEYS[2], 'bal', 1)"):
        client.call("EVAL", f"{debit} {credit}", 2, "m:1", "m:9")
    replies = client.call_all(lines("HINCRBY m:1 bal -1; HINCRBY m:9 bal 1; HINCRBY m:1 bal -1"))
    assert replies[::2] == [96, 95] and table.sql("SELECT bal FROM accounts") == ["95"], replies


@with_each_sql
def test_rounded_values(fixture: StoreFixture, table: AnyTable) -> None:
    """a key gets the value that its column has rounded, so the next increment does not take it for another writer's"""
    _, client = fixture.serve_maps(accounts(table))
    for column in "dr":
        for _ in range(20):
            run(client, as_transaction(f"HINCRBYFLOAT m:1 {column} 0.1; HINCRBY m:1 bal 1"))
    run(client, lines("HSET m:1 n 1.005"))
    assert [client.text("HGET m:1 n")] == table.sql("SELECT n FROM accounts")
    run(client, as_transaction("HINCRBYFLOAT m:1 n 1; HINCRBY m:1 bal 1"))
    assert table.sql("SELECT bal FROM accounts") == ["141"]


@with_each("sqlite")
def test_own_trigger(fixture: StoreFixture, table: AnyTable) -> None:
    """the error of an increment whose value the request's own trigger has changed names that cause"""
    shop = Shop(fixture, table, THROUGH)
    reply = fixture.connect(shop.serve()).call_all(order(1, "HINCRBY p:1 stock 5"))[-1]
    assert "or a trigger of an earlier write in this request" in as_text(reply) and not table.sql("SELECT id FROM o")


STAMPED = """CREATE TABLE actors (id integer PRIMARY KEY, name text, changed timestamp);
             CREATE TABLE countries (LIKE actors INCLUDING ALL);
             CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.changed = now(); RETURN NEW; END$$;
             CREATE TRIGGER stamp BEFORE UPDATE ON actors FOR EACH ROW EXECUTE FUNCTION stamp();
             CREATE TRIGGER stamp BEFORE UPDATE ON countries FOR EACH ROW EXECUTE FUNCTION stamp();
             INSERT INTO actors VALUES (1, 'old'), (2, 'old'); INSERT INTO countries VALUES (1, 'old')"""


def stamped(table: RemoteTable, more: str = "") -> Maps:
    table.sql(STAMPED)
    return (map_of(table.fields("actors", "id,*"), f"{BEHIND} {more}") |
            {"c:*": map_of(table.fields("countries", "id,*"), f"{THROUGH} {more}")[MAP]})


@with_each("postgres")
def test_held_up(fixture: StoreFixture, table: PostgresTable) -> None:
    """a writer whose writes wait for a locked row does not show `up`, and names the key"""
    node, client = fixture.serve_maps(stamped(table))
    with fixture.endings.enter_context(table.server.psql()) as session:
        assert session.stdin and session.stdout
        print("BEGIN; SELECT id FROM actors WHERE id = 1 FOR UPDATE;", file=session.stdin, flush=True)
        assert session.stdout.readline() == "1\n"
        run(client, lines("HSET m:1 name new; HSET m:2 name new"))
        node.await_store(state="held-up", held_up_by="m:1")
    node.await_store(state="up", held_up_by=None, outbox_keys=0)


@with_each("postgres")
def test_own_row_triggers(fixture: StoreFixture, table: PostgresTable) -> None:
    """with `triggers own-row`, other writes pass a locked row"""
    node, client = fixture.serve_maps(stamped(table, "triggers own-row"))
    run(client, lines("HSET c:1 name first; DEL m:0"))
    node.await_sent()
    with fixture.endings.enter_context(table.server.psql()) as session:
        assert session.stdin and session.stdout
        print("BEGIN; SELECT id FROM actors WHERE id = 1 FOR UPDATE;", file=session.stdin, flush=True)
        assert session.stdout.readline() == "1\n"
        run(client, lines("HSET m:1 name new; HSET m:2 name new; HSET c:1 name new"))
        node.await_store(state="up", outbox_keys=1)
    node.await_sent()
    assert table.sql("SELECT count(changed) FROM actors WHERE name = 'new'") == ["2"]


BALANCED = """CREATE TABLE bookings (id integer PRIMARY KEY, pair integer, amount integer);
              CREATE FUNCTION balance() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
                IF (SELECT sum(amount) FROM bookings WHERE pair = NEW.pair) <> 0 THEN RAISE check_violation; END IF;
                RETURN NULL; END$$;
              CREATE CONSTRAINT TRIGGER balance AFTER INSERT ON bookings DEFERRABLE INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION balance()"""


@with_each("postgres")
def test_halves_between_requests(fixture: StoreFixture, table: PostgresTable) -> None:
    """a refused write among balanced transactions and scripts splits none of them"""
    table.sql(BALANCED)
    node, client = fixture.serve_maps(map_of(table.fields(), BEHIND) |
                                      {"b:*": map_of(table.fields("bookings", "id,*"), BEHIND)[MAP]})
    node.delay_writes()
    client.ok("MAP.SET b:* write-delay 1h")
    requests = []
    for pair in range(20):
        requests += REQUEST_FORMS[pair % 2](
            f"HSET b:{2 * pair} pair {pair} amount 5; HSET b:{2 * pair + 1} pair {pair} amount -5")
        requests += lines(f"SET m:{pair} {BAD}") * (pair in (6, 13))
    run(client, requests)
    client.ok("MAP.SET b:* write-delay 1ms", "MAP.SET m:* write-delay 1ms")
    node.await_store(set_aside=2)
    until("all bookings are stored", lambda: table.sql("SELECT count(*) FROM bookings") == ["40"])
