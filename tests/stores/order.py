"""A database gets its changes in order, and a write checks what it was built on. chain.py has the tables."""
from __future__ import annotations

import json
from collections.abc import Callable

from tests.harness import until
from tests.harness.fixtures.databases import BAD, AnyTable, MysqlTable, PostgresTable, RemoteTable, SqliteTable
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, THROUGH, StoreFixture, follow, with_each
from tests.harness.marks import Scenario, long
from tests.harness.mysql import trigger_sql
from tests.harness.pgbouncer import PgBouncer
from tests.harness.requests import Request, lines, run, script
from tests.harness.resp import as_text, is_error

from .chain import Chain, new_rows
from .outcomes import ONE_LOOP, arrive

NEW_IDS = range(10, 25)
WHOLE_CHAINS = "SELECT c.id FROM c JOIN b ON c.p = b.id JOIN a ON b.p = a.id WHERE c.id >= 10"
POSITIONS = "SELECT id, pos FROM b"
SHIFT = "HSET b:2 v x; HSET b:1 v x; HSET b:3 pos 4; HSET b:2 pos 3; HSET b:1 pos 2"
SWAP = "HSET b:2 pos 9; HSET b:3 pos 3; HSET b:2 pos 4"  # after SHIFT
# The cascade takes b:1 and c:1. Then b:1 comes back under another parent, and gets a child.
REBIRTH = "DEL a:1; HSET b:1 v new n 0 p 2 pos 7; HSET c:5 v new n 0 p 1"


def with_each_sql(scenario: Scenario) -> Scenario:
    return long.on("postgres", "mysql")(with_each("sqlite", "postgres", "mysql")(scenario))


def as_transaction(text: str) -> list[Request]:
    return lines(f"MULTI; {text}; EXEC")


def as_script(text: str) -> list[Request]:
    commands = lines(text)
    calls = " ".join(f"redis.call({', '.join(map(repr, words))})" for words in commands)
    return [("EVAL", calls, len(commands), *(words[1] for words in commands))]


REQUEST_FORMS: list[Callable[[str], list[Request]]] = [as_transaction, as_script]


# ---- valid writes are not refused

@with_each_sql
def test_chain_behind(fixture: StoreFixture, table: AnyTable) -> None:
    """rows of three tables that refer to each other all arrive, although the children are due first"""
    chain = Chain(fixture, table).serve()
    chain.hold("a")
    for number in NEW_IDS:
        chain.write(";".join(new_rows(number)))
    chain.let_writers_run()
    chain.release("a")
    chain.await_sent()
    chain.expect(WHOLE_CHAINS, *map(str, NEW_IDS))


@with_each_sql
def test_chain_through(fixture: StoreFixture, table: AnyTable) -> None:
    """a transaction or script stores rows of three tables that refer to each other"""
    chain = Chain(fixture, table).serve(THROUGH)
    for number in NEW_IDS:
        run(chain.client, REQUEST_FORMS[number % 2](";".join(new_rows(number))))
    chain.expect(WHOLE_CHAINS, *map(str, NEW_IDS))


@with_each_sql
def test_unique_moves_behind(fixture: StoreFixture, table: AnyTable) -> None:
    """unique values move up in another order than their keys first changed, and are swapped by way of a third"""
    chain = Chain(fixture, table).serve()
    for text, rows in ((SHIFT, ["1|2", "2|3", "3|4"]), (SWAP, ["1|2", "2|4", "3|3"])):
        chain.hold()
        chain.write(text)
        chain.release()
        chain.await_sent()
        chain.expect(POSITIONS, *rows)


@with_each_sql
def test_unique_moves_through(fixture: StoreFixture, table: AnyTable) -> None:
    """within one transaction or script, unique values move up and are swapped"""
    chain = Chain(fixture, table).serve(THROUGH)
    for form in REQUEST_FORMS:
        chain.reset()
        run(chain.client, form(SHIFT) + form(SWAP))
        chain.expect(POSITIONS, "1|2", "2|4", "3|3")


@with_each_sql
def test_child_first_behind(fixture: StoreFixture, table: AnyTable) -> None:
    """a row that is written before its parent and grandparent arrives after them"""
    chain = Chain(fixture, table).serve()
    chain.hold()
    a, b, c = new_rows(10)
    chain.write(";".join([c, b, a, *reversed(new_rows(11)), "HINCRBY c:10 n 1", "HSET c:1 p 11"]))
    chain.release()
    chain.await_sent()
    chain.expect("SELECT id, p, n FROM c", "1|11|10", "2|2|10", "10|10|1", "11|11|")


@with_each_sql
def test_child_first_through(fixture: StoreFixture, table: AnyTable) -> None:
    """a transaction or script may write a row before its parent and grandparent"""
    chain = Chain(fixture, table).serve(THROUGH)
    for number, form in enumerate(REQUEST_FORMS, 10):
        run(chain.client, form(";".join(reversed(new_rows(number)))))
    chain.expect(WHOLE_CHAINS, "10", "11")


@with_each_sql
def test_request_is_atomic(fixture: StoreFixture, table: AnyTable) -> None:
    """if one write of a transaction or script is refused, no table and no key keeps any other"""
    chain = Chain(fixture, table).serve(THROUGH)
    for form in REQUEST_FORMS:
        for last in (f"HSET c:10 p 10 v {BAD}", "HSET c:10 p 99"):
            reply = chain.client.call_all(form(f"HINCRBY a:1 n 1; DEL c:2; HSET a:10 v x; HSET b:10 p 10; {last}"))[-1]
            chain.await_sent()
            chain.expect("SELECT id, n FROM a UNION ALL SELECT id, n FROM c", "1|10", "2|10", "1|10", "2|10")
            chain.expect("SELECT id FROM b", "1", "2", "3")
            assert is_error(reply, "STORE") and "not stored" in reply and "may be" not in reply, reply
            script(chain.client, "HGET a:1 n -> 10 \n EXISTS c:2 -> 1 \n EXISTS a:10 b:10 c:10 -> 0")


# ---- no write overtakes a change that it depends on

@with_each_sql
def test_write_after_cascade(fixture: StoreFixture, table: AnyTable) -> None:
    """a cascade does not destroy rows that were written after its delete, whichever map is due first"""
    chain = Chain(fixture, table).serve()
    for order in ("cab", "bca"):
        chain.reset()
        chain.hold()
        chain.write(REBIRTH)
        chain.release(*order)
        chain.await_sent()
        chain.expect("SELECT id, p FROM c", "2|2", "5|1")
        chain.expect("SELECT id, p FROM b", "1|2", "2|2", "3|2")


@with_each_sql
def test_through_after_cascade(fixture: StoreFixture, table: AnyTable) -> None:
    """a write-through does not overtake the write-behind delete that precedes it, nor one of its own request"""
    chain = Chain(fixture, table).serve(THROUGH, a=BEHIND)
    chain.hold("a")
    delete, _, rest = REBIRTH.partition(";")
    chain.write(delete)
    writer = fixture.begin(chain.node, rest)
    chain.let_writers_run()
    chain.release("a")
    assert not any(is_error(writer.read()) for _ in range(2))
    chain.await_sent()
    chain.expect("SELECT id, p FROM c", "2|2", "5|1")
    run(chain.client, as_transaction("HSET c:5 p 3; DEL b:1; HSET b:3 pos 7; HSET c:6 p 3"))
    chain.expect("SELECT id, p FROM c", "2|2", "5|3", "6|3")


def chain_with_lines(fixture: StoreFixture, table: AnyTable, tag: str = "") -> Chain:
    """A trigger copies the counter of a:1 into each new row of `line`."""
    chain, price = Chain(fixture, table, tag), "(SELECT n FROM a WHERE id = 1)"
    table.sql("CREATE TABLE line (id integer PRIMARY KEY, v text, price integer)")
    if isinstance(table, SqliteTable):
        table.connection.execute(
            f"CREATE TRIGGER copy AFTER INSERT ON line BEGIN UPDATE line SET price = {price} WHERE id = NEW.id; END")
    elif isinstance(table, MysqlTable):
        table.sql(trigger_sql("copy", "BEFORE INSERT ON line", f"SET NEW.price = {price}"))
    else:
        table.sql(f"CREATE FUNCTION copy_price() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.price = {price};"
                  "RETURN NEW; END $$;"
                  "CREATE TRIGGER copy BEFORE INSERT ON line FOR EACH ROW EXECUTE FUNCTION copy_price()")
    chain.columns["line"] = "id,v"
    return chain


PRICES = "SET line:1 x; HSET a:1 n 20; SET line:2 x; HINCRBY a:1 n 10; SET line:3 x; HSET a:1 n 40"


@with_each_sql
def test_trigger_behind(fixture: StoreFixture, table: AnyTable) -> None:
    """a trigger copies the value that was current at its write, whether its own map is due first or last"""
    chain = chain_with_lines(fixture, table).serve(BEHIND)
    for order in (["line", "a"], ["a", "line"]):
        table.sql("DELETE FROM line")
        chain.reset()
        chain.hold(*order)
        chain.write(PRICES)
        chain.release(*order)
        chain.await_sent()
        chain.expect("SELECT id, price FROM line", "1|10", "2|20", "3|30")


@with_each_sql
def test_trigger_through(fixture: StoreFixture, table: AnyTable) -> None:
    """within a transaction or script, a trigger copies the value that was current at its write"""
    chain = chain_with_lines(fixture, table).serve(THROUGH)
    for form in REQUEST_FORMS:
        table.sql("DELETE FROM line")
        chain.reset()
        run(chain.client, form(PRICES))
        chain.expect("SELECT id, price FROM line", "1|10", "2|20", "3|30")


@with_each_sql
def test_replacement_in_delay(fixture: StoreFixture, table: AnyTable) -> None:
    """within write-delay, DEL and a write replace the row, although a child or a write-through hurries their map"""
    chain = Chain(fixture, table).serve(a=THROUGH)
    for hurrying in ("HSET c:10 p 10", "DEL a:99"):
        chain.hold("b")
        chain.write("HSET b:10 p 2 v new; DEL b:1")
        other = fixture.begin(chain.node, hurrying)
        chain.let_writers_run()
        chain.write("HSET b:1 v new p 1")
        chain.release("b")
        assert not is_error(other.read())
        chain.await_sent()
        chain.expect("SELECT id, p FROM c", "1|1", "2|2", "10|10")
    chain.write("DEL b:1")
    chain.await_sent()
    chain.expect("SELECT id FROM c", "2", "10")


# ---- a write checks what it was built on

@with_each_sql
def test_increment_through(fixture: StoreFixture, table: AnyTable) -> None:
    """an increment runs again on what the application commits meanwhile; a transaction is told that it is not stored"""
    chain = Chain(fixture, table).serve(THROUGH)
    for change, reply, row in (("n = n - 10", "STORE", "0"), ("n = n + 100", "99", "99")):
        chain.client.call("EXISTS", "a:1")
        with chain.open_transaction(f"UPDATE a SET {change} WHERE id = 1"):
            writer = fixture.begin(chain.node, "HINCRBY a:1 n -1")
            until("the write is pending", lambda: chain.store("a")["outbox-keys"])
        assert (found := as_text(writer.read())).startswith(reply), found
        chain.expect("SELECT n FROM a WHERE id = 1", row)
    for form in REQUEST_FORMS:
        chain.client.call("EXISTS", "a:1")
        table.sql("UPDATE a SET n = n + 1")
        refusal = chain.client.call_all(form("HSET a:2 v new; HINCRBY a:1 n 50"))[-1]
        assert is_error(refusal, "STORE") and "not stored" in refusal, refusal
    chain.expect("SELECT v, n FROM a", "old|101", "old|12")
    chain.client.expect("HGET a:1 n", "101")


@with_each("postgres")
def test_increment_after_idle_break(fixture: StoreFixture, table: PostgresTable) -> None:
    """a write that finds its connection closed is not in doubt, so it is added to the application's equal change"""
    chain = Chain(fixture, table).serve(THROUGH)
    for stock in (8, 6, 4):
        chain.client.call("EXISTS", "a:1")
        table.sql("UPDATE a SET n = n - 1 WHERE id = 1")
        table.sql("SELECT pg_terminate_backend(pid, 10000) FROM pg_locks WHERE locktype = 'advisory' GROUP BY pid")
        until("the increment has run", lambda: "was not run" not in chain.client.text("HINCRBY a:1 n -1"))
        chain.await_sent()
        chain.expect("SELECT n FROM a WHERE id = 1", str(stock))


@with_each_sql
def test_increment_behind(fixture: StoreFixture, table: AnyTable) -> None:
    """an increment is added to what the application has committed meanwhile, or is set aside if that breaks a check"""
    chain = Chain(fixture, table)
    table.put({"hits": 10})
    chain.serve().hold("a", "texts")
    chain.write("HINCRBY a:1 n -1; HINCRBY a:1 n -2; HINCRBY a:2 n -1; INCRBY texts:hits 5")
    table.sql("UPDATE a SET n = n + 100 WHERE id = 1; UPDATE a SET n = 0 WHERE id = 2")
    table.put({"hits": 20})
    chain.release("texts", "a")
    chain.await_sent(set_aside=1)
    chain.expect("SELECT n FROM a", "107", "0")
    script(chain.client, "HGET a:1 n -> 107 \n GET texts:hits -> 25")
    table.sql("UPDATE a SET n = 7 WHERE id = 2")
    chain.client.expect("MAP.STORE a:* RETRY", "1")
    chain.await_sent()
    chain.expect("SELECT n FROM a", "107", "6")


def serve_documents(fixture: StoreFixture, table: AnyTable, mode: str) -> Chain:
    """The application changes a document, a text and a NULL after their keys were loaded."""
    chain = Chain(fixture, table)
    table.sql("""CREATE TABLE docs (id integer PRIMARY KEY, body text); INSERT INTO docs VALUES (1, '{"n":1}');"""
              "UPDATE a SET v = NULL")
    table.put({"log": "x"})
    chain.columns["docs"] = "id,body value-type json"
    chain.serve(mode).client.expect("EXISTS docs:1 texts:log a:1", "3")
    return chain


def change_documents(table: AnyTable) -> None:
    table.sql("""UPDATE docs SET body = '{"n":1,"banned":true}'; UPDATE a SET v = 'theirs'""")
    table.put({"log": "xy", "lock": "theirs"})


@with_each_sql
def test_patch_through(fixture: StoreFixture, table: AnyTable) -> None:
    """a JSON patch, an append and NX run again on what the application has committed since their load"""
    chain = serve_documents(fixture, table, THROUGH)
    change_documents(table)
    script(chain.client, """
        JSON.NUMINCRBY docs:1 $.n 1 -> [2]
        APPEND texts:log z -> 3
        HSETNX a:1 v ours -> 0""")
    assert json.loads(table.sql("SELECT body FROM docs")[0]) == {"n": 2, "banned": True}
    chain.expect("SELECT v FROM a WHERE id = 1 UNION ALL SELECT body FROM texts WHERE id = 'log'", "theirs", "xyz")


@with_each("sqlite")
def test_patch_after_trigger(fixture: StoreFixture, table: SqliteTable) -> None:
    """a write-behind patch builds on what a trigger has made of the one before it"""
    chain = Chain(fixture, table)
    table.sql("""CREATE TABLE docs (id integer PRIMARY KEY, body text); INSERT INTO docs VALUES (1, '{"n":0}')""")
    table.connection.execute("CREATE TRIGGER stamp AFTER UPDATE ON docs BEGIN "
                             "UPDATE docs SET body = json_set(body, '$.seen', body ->> 'n'); END")
    chain.columns["docs"] = "id,body value-type json"
    chain.serve()
    for _ in range(3):
        chain.write("JSON.NUMINCRBY docs:1 $.n 1")
        chain.await_sent()
    assert json.loads(table.sql("SELECT body FROM docs")[0]) == {"n": 3, "seen": 3}


@with_each_sql
def test_patch_behind(fixture: StoreFixture, table: AnyTable) -> None:
    """a JSON patch, an append and NX are set aside if the application has changed their value; RETRY forces them"""
    chain = serve_documents(fixture, table, BEHIND)
    chain.hold("docs", "texts", "a")
    chain.write("JSON.NUMINCRBY docs:1 $.n 1; APPEND texts:log z; HSETNX a:1 v ours; SET texts:lock ours NX")
    change_documents(table)
    chain.delay("1ms", "docs", "texts", "a")
    chain.await_sent(set_aside=4)
    assert "banned" in table.sql("SELECT body FROM docs")[0]
    chain.expect("SELECT v FROM a WHERE id = 1 UNION ALL SELECT body FROM texts", "theirs", "xy", "theirs")
    chain.client.expect("MAP.STORE texts:* RETRY", "2")
    chain.await_sent(set_aside=2)
    assert table.rows() == {"log": "xz", "lock": "ours"}


# ---- a refused write fails alone

def check_other_deletes(chain: Chain) -> None:
    """c:2 is the only row that has a dead letter."""
    chain.write("DEL b:1")
    chain.await_sent()
    for count, (late, delete) in enumerate([("HSET c:99 p 1", "DEL b:3"), ("HSET c:007 v x", "DEL a:1"),
                                            (f"HSET c:2 v {BAD}", "DEL a:99")], 1):
        chain.write(late)
        chain.await_sent(set_aside=count)
        chain.write(delete)
        chain.await_sent(set_aside=count)
    chain.expect("SELECT id FROM a UNION ALL SELECT id FROM b", "2", "2")


@with_each_sql
def test_dead_letter_behind(fixture: StoreFixture, table: AnyTable) -> None:
    """a dead letter stops only the delete that would destroy its row"""
    chain = Chain(fixture, table).serve()
    check_other_deletes(chain)
    chain.write("DEL a:2")
    chain.await_sent(set_aside=4)
    chain.expect("SELECT id FROM c", "2")


@with_each_sql
def test_dead_letter_through(fixture: StoreFixture, table: AnyTable) -> None:
    """a dead letter refuses only the write-through delete that would destroy its row"""
    chain = Chain(fixture, table).serve(THROUGH, c=BEHIND)
    check_other_deletes(chain)
    chain.client.expect("DEL a:2", "STORE the delete could destroy an earlier write*")
    chain.expect("SELECT id FROM c", "2")


@with_each_sql
def test_own_outcomes(fixture: StoreFixture, table: AnyTable) -> None:
    """of the write-throughs that wait for one row, only those fail that break a column's range, length or NOT NULL"""
    chain, is_mysql = Chain(fixture, table), isinstance(table, MysqlTable)
    table.sql(f"CREATE TABLE u (id integer PRIMARY KEY, name varchar(3) NOT NULL, n integer{' unsigned' * is_mysql});"
              "INSERT INTO u VALUES (1, 'ann', 0)")
    chain.columns["u"] = "id,*"
    chain.serve(THROUGH, *ONE_LOOP)
    invalid = (["HINCRBY u:1 n -2"] * is_mysql + ["HSET u:1 name long"] * (not isinstance(table, SqliteTable)) +
               ["HDEL u:1 name"])
    for line in invalid:
        chain.client.expect("HSET u:1 n 0", "0")
        with chain.open_transaction("UPDATE u SET name = 'ann'"):
            clients = [arrive(fixture, chain.node, each) for each in ("HINCRBY u:1 n 1", line, "HINCRBY u:1 n 5")]
        first, refusal, last = replies = [client.read() for client in clients]
        assert (first, last) == (1, 6) and is_error(refusal, "STORE"), (line, replies)
        chain.expect("SELECT name, n FROM u", "ann|6")


# ---- what order must not cost

@long.on("mysql")
@with_each("postgres", "mysql")
def test_locked_row(fixture: StoreFixture, table: RemoteTable) -> None:
    """an update or a move that waits for a locked row delays no plain write to another row of the related tables"""
    chain = Chain(fixture, table)
    for writer, mode in enumerate((BEHIND, THROUGH)):
        chain.serve(f"{mode} store-writer w{writer}")
        for line in ("HINCRBY b:1 n 1", "HSET b:1 p 2"):
            chain.reset()
            with chain.open_transaction("UPDATE b SET v = 'locked' WHERE id = 1"):
                waiter = fixture.begin(chain.node, line)
                until("the write is pending", lambda: chain.store("b")["outbox-keys"])
                chain.write("HINCRBY b:2 n 1; HINCRBY a:1 n 1; HINCRBY c:2 n 1")
                until("the other writes have arrived", lambda: chain.total("outbox-keys") == 1)
                chain.expect("SELECT max(a.n), max(b.n), max(c.n) FROM a, b, c", "11|11|11")
            assert not is_error(waiter.read())
            chain.await_sent()


@with_each("sqlite")
def test_through_after_young_delete(fixture: StoreFixture, table: AnyTable) -> None:
    """a write-through that must follow a write-behind DEL has the time to wait for its delay"""
    chain = Chain(fixture, table).serve(THROUGH, a=BEHIND)
    chain.client.call("EXISTS", "b:1")
    chain.delay("6s", "a")
    chain.client.ok("MAP.SET b:* store-timeout 5s")
    chain.write("DEL a:2; HSET b:1 pos 2")
    chain.expect(POSITIONS, "1|2")


@with_each("sqlite")
def test_dropped_delete(fixture: StoreFixture, table: AnyTable) -> None:
    """a write that waits for the delay of a DEL passes once that DEL is dropped"""
    chain = Chain(fixture, table).serve()
    chain.hold("a")
    chain.write("DEL a:2; HSET b:1 pos 9")
    chain.let_writers_run()
    chain.client.expect("MAP.STORE a:* DROP a:2", "1")
    chain.await_sent()
    chain.expect(POSITIONS, "1|9", "2|2", "3|3")


@with_each_sql
def test_counters_in_outage(fixture: StoreFixture, table: AnyTable) -> None:
    """while the database is away, counters of related tables that take turns do not grow, also between inserts"""
    chain = Chain(fixture, table).serve()
    turn = "MULTI; HINCRBY a:1 n 1; HINCRBY b:1 n 1; EXEC"
    chain.write(turn)
    chain.await_sent()
    with table.slow() if isinstance(table, SqliteTable) else table.away():
        chain.write(turn)
        first = {name: chain.store(name)["outbox-bytes"] for name in "ab"}
        for number in range(10, 1010):
            chain.write(f"{turn}; DEL c:{number}; HSET c:{number} p 1")
        for name, size in first.items():
            store = chain.store(name)
            # Each attempt to send may seal a step.
            assert store["outbox-keys"] == 1 and store["outbox-bytes"] <= 10 * size, (size, store)
    chain.await_sent()
    chain.expect("SELECT a.n, b.n, (SELECT count(*) FROM c) FROM a, b WHERE a.id = 1 AND b.id = 1", "1012|1012|1002")


@long
@with_each("postgres")
def test_one_connection(fixture: StoreFixture, table: PostgresTable) -> None:
    """twenty maps that write hold their names in one session, so PgBouncer's pool of twenty has room for others"""
    pooler = fixture.endings.enter_context(PgBouncer(table.server, "session"))
    names = [f"t{number}" for number in range(20)]
    table.sql("".join(f"CREATE TABLE {name} AS SELECT 1 AS id, 'old' AS body; ALTER TABLE {name} ADD PRIMARY KEY (id);"
                      for name in names))
    source = f'store postgres store-address "{pooler.address()}" store-password-file {table.server.password_file}'
    _, client = fixture.serve_maps({f"{name}:*": f"{source} table {name} columns id,body strip-prefix yes "
                                                 f"store-timeout 15s {THROUGH}" for name in names})
    for name in names:
        client.ok(f"SET {name}:2 new")
    assert table.sql("SELECT count(DISTINCT pid) FROM pg_locks WHERE locktype = 'advisory'") == ["1"]
    assert client.call("MGET", *(f"{name}:1" for name in names)) == [b"old"] * len(names)
    assert pooler.sql("SELECT 1") == ["1"]


# ---- the order is data

def fill_outboxes(chain: Chain) -> None:
    chain.reset()
    chain.hold()
    chain.write(";".join(["HINCRBY b:2 n 1", SHIFT, SWAP, REBIRTH, *new_rows(10), "HINCRBY b:2 n 2"]))


def check_arrival(chain: Chain) -> None:
    chain.release()
    chain.await_sent()
    chain.expect("SELECT id, p, pos, n FROM b", "1|2|7|0", "2|2|4|13", "3|2|3|10", "10|10||")
    chain.expect("SELECT id, p FROM c", "2|2", "5|1", "10|10")


@with_each_sql
def test_order_in_log(fixture: StoreFixture, table: AnyTable) -> None:
    """writes that only work in their order arrive after kill -9, after a compaction, and in a graceful stop"""
    chain = Chain(fixture, table).serve(BEHIND, *DURABLE)
    node = chain.node
    for end, compacts in ((node.kill, False), (node.kill, True), (node.terminate, False)):
        fill_outboxes(chain)
        if compacts:
            node.compact()
        node.restart(end).close()
        chain.use(node)
        check_arrival(chain)


@with_each_sql
def test_order_at_replica(fixture: StoreFixture, table: AnyTable) -> None:
    """writes that only work in their order arrive after FAILOVER, whether a full sync or the stream has brought them"""
    chain = Chain(fixture, table).serve()
    fill_outboxes(chain)
    first, second = chain.node, follow(fixture, chain.node)
    for master, replica in ((first, second), (second, first)):
        if master is second:
            replica.await_synced(master)
            fill_outboxes(chain)
        replica.await_synced(master)
        with table.slow():  # a master that hands over may send what it has
            master.order("FAILOVER")
            until("the replica leads", lambda: replica.info("replication")["role"] == "master")
        chain.use(replica)
        check_arrival(chain)
