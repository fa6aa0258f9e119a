"""Databases as applications have them: behind PgBouncer, with rich tables, and with a schema that changes."""
import concurrent.futures
import itertools
import random
import threading
from collections.abc import Callable

from tests.harness import Client, until
from tests.harness.fixtures.databases import AnyTable, MysqlTable, PostgresTable
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, StoreNode, map_of, with_each
from tests.harness.marks import long, not_under_tsan
from tests.harness.mysql import raise_sql, trigger_sql
from tests.harness.pgbouncer import PgBouncer
from tests.harness.requests import script

ROWS = 40
CHANGES = 4  # rounds of changes of the schema
ACCOUNTS = {
    "postgres": """
        CREATE TABLE teams (id integer PRIMARY KEY);
        CREATE TABLE accounts (
            id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n integer NOT NULL DEFAULT 0, note text,
            theirs integer NOT NULL DEFAULT 0, tenant text NOT NULL DEFAULT 'ours',
            team integer DEFAULT 1 REFERENCES teams,
            seen double precision DEFAULT 1766831523.123456, born timestamptz DEFAULT '2020-02-01 12:00Z',
            twice integer GENERATED ALWAYS AS (theirs * 2) STORED, serial bigint GENERATED ALWAYS AS IDENTITY);
        CREATE TABLE births (id bigint);
        CREATE FUNCTION note_birth() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            IF NEW.note = 'bad' THEN RAISE 'no bad notes'; END IF;
            IF TG_OP = 'INSERT' THEN INSERT INTO births VALUES (NEW.id); END IF;
            RETURN NEW; END $$;
        CREATE TRIGGER births BEFORE INSERT OR UPDATE ON accounts FOR EACH ROW EXECUTE FUNCTION note_birth();
        ALTER TABLE accounts ENABLE ROW LEVEL SECURITY;
        CREATE POLICY tenants ON accounts USING (tenant = 'ours');
        GRANT ALL ON ALL TABLES IN SCHEMA public TO app;
        ALTER ROLE app SET DateStyle = 'SQL, DMY'; ALTER ROLE app SET extra_float_digits = -3;""",
    "mysql": """
        CREATE TABLE teams (id integer PRIMARY KEY);
        CREATE TABLE accounts (
            id bigint unsigned AUTO_INCREMENT PRIMARY KEY, n integer NOT NULL DEFAULT 0, note TEXT,
            theirs integer NOT NULL DEFAULT 0, tenant enum('ours', 'other') NOT NULL DEFAULT 'ours',
            team integer DEFAULT 1, FOREIGN KEY (team) REFERENCES teams (id),
            seen double DEFAULT 1766831523.123456, born timestamp(6) DEFAULT now(6),
            twice integer GENERATED ALWAYS AS (theirs * 2) STORED);
        CREATE TABLE births (id bigint);"""
    + trigger_sql("births", "BEFORE INSERT ON accounts", "INSERT INTO births VALUES (NEW.id)")
    + trigger_sql("notes", "BEFORE UPDATE ON accounts", raise_sql("NEW.note = 'bad'", "no bad notes")),
    "sqlite": """
        CREATE TABLE teams (id integer PRIMARY KEY);
        CREATE TABLE accounts (
            id integer PRIMARY KEY, n integer NOT NULL DEFAULT 0, note text,
            theirs integer NOT NULL DEFAULT 0, tenant text NOT NULL DEFAULT 'ours',
            team integer DEFAULT 1 REFERENCES teams,
            seen real DEFAULT 1766831523.123456, born DEFAULT 42,
            twice integer GENERATED ALWAYS AS (theirs * 2) STORED);
        CREATE TABLE births (id integer);
        CREATE TRIGGER births BEFORE INSERT ON accounts BEGIN INSERT INTO births VALUES (NEW.id); END;
        CREATE TRIGGER notes BEFORE UPDATE ON accounts WHEN NEW.note = 'bad'
            BEGIN SELECT RAISE(ABORT, 'no bad notes'); END;"""}
REPLACE_ACCOUNTS = """
    BEGIN; LOCK accounts; CREATE TABLE next (LIKE accounts INCLUDING ALL); GRANT ALL ON next TO app;
    DO $$ DECLARE names text := (SELECT string_agg(attname, ', ') FROM pg_attribute
                                 WHERE attrelid = 'next'::regclass AND attnum > 0 AND attgenerated = '');
    BEGIN EXECUTE format('INSERT INTO next (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM accounts', names, names); END $$;
    DROP TABLE accounts; ALTER TABLE next RENAME TO accounts; COMMIT"""


def make_accounts(fixture: StoreFixture, database: AnyTable, mode: str = "") -> str:
    """Returns the fields of a map that name the database. With a mode, PgBouncer is in between."""
    if isinstance(database, PostgresTable):
        server = database.server
        database.sql(f"CREATE USER app PASSWORD '{server.password}';" + ACCOUNTS["postgres"])
        address = server.address(user="app")
        if mode:
            address = fixture.endings.enter_context(PgBouncer(server, mode, users=("app",))).address(user="app")
        source = f'store postgres store-address "{address}" store-password-file {server.password_file}'
        key = "OVERRIDING SYSTEM VALUE"
    elif isinstance(database, MysqlTable):
        database.sql(ACCOUNTS["mysql"])
        source, key = database.source, ""
    else:
        database.connection.executescript(ACCOUNTS["sqlite"])
        source, key = database.source, ""
    rows = ", ".join(f"({number})" for number in range(ROWS))
    database.sql(f"INSERT INTO teams VALUES (1); INSERT INTO accounts (id) {key} VALUES {rows}")
    return source


def rich_table(fixture: StoreFixture, database: AnyTable, mode: str = "") -> None:
    source = make_accounts(fixture, database, mode)
    database.sql("UPDATE accounts SET tenant = 'other' WHERE id = 2")
    _, client = fixture.serve_maps(map_of(f"{source} table accounts columns id,*", THROUGH))
    script(client, """
        HGET m:1 seen -> 1766831523.123456
        HSET m:100 note new -> 1
        HGET m:100 tenant -> ours
        HSET m:1 note bad -> *no bad notes*
        HSET m:1 team 7 -> STORE *
        HSET m:1 note good -> 1
        HDEL m:1 team -> 1
        DEL m:3 -> 0""")
    if isinstance(database, PostgresTable):
        script(client, """
            HGET m:4 born -> 2020-02-01 *
            EXISTS m:2 -> 0
            HSET m:2 note stolen -> *row-level security*
            HSET m:1 tenant other -> *row-level security*
            HINCRBY m:1 n 1 -> 1""")
    assert database.sql("SELECT id, note, tenant, team FROM accounts WHERE id IN (1, 2, 3, 100) ORDER BY id") == [
        "1|good|ours|", "2||other|1", "100|new|ours|1"]
    assert len(database.sql("SELECT id FROM births")) == ROWS + 1


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_rich_table(fixture: StoreFixture, database: AnyTable) -> None:
    """defaults, triggers, identity and generated columns, foreign keys and row-level security"""
    rich_table(fixture, database)


@not_under_tsan
def test_rich_table_pooled(fixture: StoreFixture) -> None:
    """defaults, triggers, generated columns, foreign keys and row-level security work behind a transaction pooler"""
    rich_table(fixture, fixture.database("postgres"), "transaction")


def test_many_new_rows(fixture: StoreFixture) -> None:
    """new rows share statements, unless a trigger could tell; a bad row among them fails alone"""
    database = fixture.database("postgres")
    database.sql("CREATE TABLE events (id integer PRIMARY KEY, n integer CHECK (n >= 0), seen bigint DEFAULT -1)")
    node, client = fixture.serve_maps(map_of(f"{database.source} table events columns id,*", BEHIND))

    def insert(keys: range, bad: int = -1) -> None:
        client.call_all([("MULTI",), *(("HSET", f"m:{key}", "n", -1 if key == bad else key) for key in keys),
                         ("EXEC",)])

    insert(range(110))
    node.await_sent()
    assert database.sql("SELECT count(*), count(DISTINCT cmin::text) < 110 FROM events WHERE n = id") == ["110|t"]
    assert client.call("HGET", "m:30", "seen") == b"-1"
    database.sql("""
        CREATE FUNCTION look() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            UPDATE events SET seen = (SELECT max(id) FROM events) WHERE id = NEW.id; RETURN NULL; END $$;
        CREATE TRIGGER look AFTER INSERT ON events FOR EACH ROW EXECUTE FUNCTION look()""")
    insert(range(200, 310))
    node.await_sent()
    assert database.sql("SELECT count(*) FROM events WHERE seen = id") == ["110"]
    database.sql("DROP TRIGGER look ON events")
    insert(range(400, 510), bad=440)
    until("the other rows arrive",
          lambda: database.sql("SELECT count(*) FROM events WHERE id >= 400 AND n = id") == ["109"])


def two_maps(fixture: StoreFixture, mode: str) -> None:
    database = fixture.database("postgres")
    database.sql("CREATE TABLE others (LIKE texts INCLUDING ALL)")
    pooler = fixture.endings.enter_context(PgBouncer(database.server, mode, "server_round_robin = 1"))
    database.source = database.source.replace(database.server.address(), pooler.address())
    _, client = fixture.serve_maps({**map_of(database.fields(), THROUGH),
                                    "o:*": map_of(database.fields("others"), THROUGH)[MAP]})
    for key in range(100):
        client.ok(f"SET m:{key} text", f"SET o:{key} other")
        assert client.call("MAP.EVICT", f"m:{key}", f"o:{key}") == 2
        assert client.call("MGET", f"m:{key}", f"o:{key}") == [b"text", b"other"]
        assert client.call("DEL", f"{'mo'[key % 2]}:{key}") == 1
    assert database.rows() == {str(key): "text" for key in range(1, 100, 2)}
    assert database.sql("SELECT count(*), sum(id::integer % 2), max(body) FROM others") == ["50|0|other"]
    leftovers = "SELECT current_setting('statement_timeout'), count(*) FROM pg_prepared_statements"
    assert [pooler.sql(leftovers) for _ in range(10)] == [["0|0"]] * 10


@long
def test_two_maps_session_pooler(fixture: StoreFixture) -> None:
    """two maps behind one PgBouncer keep to their tables, and leave nothing in its sessions"""
    two_maps(fixture, "session")


@long
def test_two_maps_transaction_pooler(fixture: StoreFixture) -> None:
    """two maps behind a transaction pooler keep to their tables, and leave nothing in its sessions"""
    two_maps(fixture, "transaction")


class Load:
    """Clients that add to the field n of random rows, evict them and read them, and count what they were promised."""

    def __init__(self) -> None:
        self.end = threading.Event()
        self.added: list[int] = []  # a row for each acknowledged HINCRBY

    def run(self, client: Client, seed: int) -> None:
        generator = random.Random(seed)
        while not self.end.is_set():
            row, other = generator.randrange(ROWS + 10), f"m:{generator.randrange(ROWS)}"
            replies = client.call_all([["HINCRBY", f"m:{row}", "n", 1], ["MAP.EVICT", other], ["HGET", other, "n"]])
            assert isinstance(replies[0], int) and isinstance(replies[2], bytes) and replies[2].isdigit(), replies
            self.added.append(row)


def changes_of_schema(database: AnyTable, turn: int) -> list[str]:
    changes = [f"ALTER TABLE accounts ADD mail{turn} text", f"UPDATE accounts SET mail{turn} = 'mail' || id",
               "ALTER TABLE accounts ADD scrap integer DEFAULT 5", "ALTER TABLE accounts RENAME COLUMN scrap TO junk",
               "ALTER TABLE accounts DROP COLUMN junk"]
    if isinstance(database, PostgresTable):
        changes.append(f"ALTER TABLE accounts ALTER n TYPE {('bigint', 'integer')[turn % 2]}")
        changes += [REPLACE_ACCOUNTS] * (turn == CHANGES - 1)
    if isinstance(database, MysqlTable):
        changes.append(f"ALTER TABLE accounts MODIFY n {('bigint', 'integer')[turn % 2]} NOT NULL DEFAULT 0")
    return changes


def under_load(fixture: StoreFixture, node: StoreNode, steps: list[str], sql: Callable[[str], object]) -> Load:
    """After each step, the clients make progress and the store takes rows."""
    load = Load()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        clients = [pool.submit(load.run, fixture.connect(node), seed) for seed in range(2)]
        try:
            for step in steps:
                sql(step)
                goal = node.store()["rows-written"] + 5
                until("rows arrive",
                      lambda: node.store()["rows-written"] >= goal or any(each.done() for each in clients))
        finally:
            load.end.set()
        for each in clients:
            each.result()
    return load


def schema_changes(fixture: StoreFixture, database: AnyTable, write: str, mode: str = "") -> None:
    source = make_accounts(fixture, database, mode)
    untouched = f"SELECT id, note, tenant, team, seen, born FROM accounts WHERE id < {ROWS} ORDER BY id"
    before = database.sql(untouched)
    node, client = fixture.serve_maps(map_of(f"{source} table accounts columns id,*", write))
    changes = list(itertools.chain(*(changes_of_schema(database, turn) for turn in range(CHANGES))))
    theirs = f"UPDATE accounts SET theirs = theirs + 1 WHERE id < {ROWS}"
    # The other writer waits for the table, so that it cannot be the loser of a deadlock.
    lock = ("BEGIN; LOCK accounts IN EXCLUSIVE MODE" if isinstance(database, PostgresTable) else
            "LOCK TABLES accounts WRITE" if isinstance(database, MysqlTable) else "BEGIN IMMEDIATE")
    steps = [f"{lock}; {step}; COMMIT" if step.startswith("UPDATE") else step
             for change in changes for step in (change, theirs)]
    load = under_load(fixture, node, steps, database.sql)
    node.await_store(outbox_keys=0, set_aside=0, rows_refused=0, failures=0)

    assert database.sql(untouched) == before
    assert database.sql("SELECT id, n FROM accounts WHERE n > 0 ORDER BY id") == [
        f"{row}|{load.added.count(row)}" for row in sorted(set(load.added))]
    mails = ", ".join(f"mail{turn}" for turn in range(CHANGES))
    assert database.sql(f"SELECT theirs, twice, {mails} FROM accounts WHERE id < {ROWS} ORDER BY id") == [
        f"{len(changes)}|{2 * len(changes)}" + f"|mail{row}" * CHANGES for row in range(ROWS)]
    assert database.sql("SELECT id FROM births GROUP BY id HAVING count(*) > 1") == []
    client.call("MAP.EVICT", "m:1")
    assert client.call("HMGET", "m:1", f"mail{CHANGES - 1}", "junk") == [b"mail1", None]


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_schema_changes(fixture: StoreFixture, database: AnyTable) -> None:
    """columns change under write-behind, beside another writer, and no cell changes that no client has changed"""
    schema_changes(fixture, database, BEHIND)


@long
def test_schema_changes_session_pooler(fixture: StoreFixture) -> None:
    """columns change under write-through, behind a session pooler, and no cell changes that no client has changed"""
    schema_changes(fixture, fixture.database("postgres"), THROUGH, "session")


@long
def test_schema_changes_transaction_pooler(fixture: StoreFixture) -> None:
    """columns change under write-behind, behind a transaction pooler, and no cell changes that no client changed"""
    schema_changes(fixture, fixture.database("postgres"), BEHIND, "transaction")
