"""What PostgreSQL's stream reports for each kind of table and statement, and what --check asks for."""
from __future__ import annotations

import itertools
import pathlib
import random

from tests.harness import manual, until
from tests.harness.marks import long
from tests.harness.programs import sanitizer

from .fixture import ALL_BYTES, ODD_KEYS, fails
from .streams import ALL, Stream, StreamFixture

PLAIN = "CREATE TABLE t (id int PRIMARY KEY, body text, u int UNIQUE); INSERT INTO t VALUES (1, 'old', 7);"
PARTS = ("CREATE TABLE t (id int PRIMARY KEY, body text) PARTITION BY RANGE (id);"
         "CREATE TABLE a PARTITION OF t FOR VALUES FROM (0) TO (10); CREATE TABLE b (body text, id int NOT NULL);"
         "ALTER TABLE t ATTACH PARTITION b FOR VALUES FROM (10) TO (20); INSERT INTO t VALUES (1, 'old');")
PUBLISH = "CREATE PUBLICATION cobnut FOR TABLE t"
BY_ROOT = PUBLISH + " WITH (publish_via_partition_root)"
BY_SCHEMA = "CREATE PUBLICATION cobnut FOR TABLES IN SCHEMA public"
UPDATE = "UPDATE t SET body = 'new';"
MANY = "INSERT INTO t (id) SELECT generate_series(1000, 3499);"  # is streamed before it ends
MANY_KEYS = [b"%d" % key for key in range(1000, 3500)]


def expect(fixture: StreamFixture, stream: Stream, statements: str, *keys: bytes | None) -> None:
    fixture.sql(statements)
    assert (pushed := stream.sync()) == list(keys), (statements, pushed[:10])


def test_rows(fixture: StreamFixture) -> None:
    """each committed change of a row is pushed, and nothing else is"""
    fixture.create(PLAIN + PUBLISH)
    stream, second = fixture.follow(), Stream(fixture).accepted()
    fixture.sql(UPDATE)
    pushed = b">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\n1\r\n"
    assert stream.file.read(len(pushed)) == pushed
    expect(fixture, stream, "UPDATE t SET id = 2", b"1", b"2")
    assert second.sync() == [b"1", b"1", b"2"] and second.call_all([["PING"]] * 3) == [b"PONG"] * 3
    fails(second.call("GET", "1"), "ERR", "only PING")
    for setting in ("session_replication_role = replica", "synchronous_commit = off"):
        expect(fixture, stream, f"BEGIN; SET LOCAL {setting}; {UPDATE} COMMIT", b"2")
    expect(fixture, stream, "VACUUM (FREEZE, ANALYZE) t; CREATE INDEX ON t (body); CREATE TABLE n (id int);"
           "ALTER PUBLICATION cobnut ADD TABLE n; INSERT INTO n VALUES (5); TRUNCATE n")
    expect(fixture, stream, f"BEGIN; {MANY} SAVEPOINT s; INSERT INTO n SELECT generate_series(1, 2000)")
    expect(fixture, stream, "ROLLBACK TO s; COMMIT", *MANY_KEYS)
    expect(fixture, stream, "BEGIN; DELETE FROM t")
    expect(fixture, stream, "ROLLBACK; DELETE FROM t WHERE id = 2", b"2")

    position = fixture.sql("SELECT pg_current_wal_lsn()")[0]
    until("the WAL is released", lambda: not stream.sync() and fixture.sql(
        f"SELECT confirmed_flush_lsn >= '{position}' FROM pg_replication_slots") == ["t"])
    fixture.sql("TRUNCATE t")
    pushed = b">2\r\n$10\r\ninvalidate\r\n_\r\n"
    assert stream.file.read(len(pushed)) == pushed
    stream.close()

    fixture.create("CREATE TABLE t (body text, id int PRIMARY KEY, u int);" + PUBLISH)
    stream = Stream(fixture).accepted()
    expect(fixture, stream, "INSERT INTO t VALUES ('old', 1, 7)", b"1")
    expect(fixture, stream, "BEGIN; ALTER TABLE t DROP body;" + MANY)
    expect(fixture, stream, "ROLLBACK;" + UPDATE, b"1")

    for tables, table in ((PLAIN + PUBLISH + " (id)", "t"), (PLAIN + BY_SCHEMA, "public.t"), (PARTS + PUBLISH, "t"),
                          (PARTS + BY_ROOT, "t"), (PARTS + BY_ROOT, "b"),
                          (PARTS + "CREATE PUBLICATION cobnut FOR ALL TABLES", "t")):
        stream.close()
        fixture.create(tables)
        stream = fixture.follow(table=table)
        expect(fixture, stream, "UPDATE t SET id = 11;" + UPDATE, b"1", b"11", b"11")


def test_ddl(fixture: StreamFixture) -> None:
    """P4: DDL that the stream does not show reports all keys at the next PING, or ends it if it cannot go on"""
    fixture.start()
    for tables, statements in (
            (PLAIN + PUBLISH, "ALTER TABLE t ALTER body TYPE text USING upper(body)"),
            (PLAIN + PUBLISH, "ALTER TABLE t DROP body, ADD body int DEFAULT 5"),
            (PLAIN + PUBLISH, "ALTER TABLE t RENAME body TO w; ALTER TABLE t RENAME w TO body"),
            (PLAIN + PUBLISH, "CREATE POLICY p ON t USING (false)"),
            (PLAIN + PUBLISH, f"ALTER PUBLICATION cobnut DROP TABLE t; {UPDATE} ALTER PUBLICATION cobnut ADD TABLE t"),
            (PARTS + BY_ROOT, "TRUNCATE a"),
            (PARTS + PUBLISH, "ALTER TABLE t DETACH PARTITION a"),
            (PARTS + PUBLISH, "DROP TABLE a")):
        fixture.create(tables)
        with Stream(fixture).accepted() as stream:
            expect(fixture, stream, statements, ALL)
            expect(fixture, stream, "INSERT INTO t (id) VALUES (12)", b"12")
    for tables, statements in (
            (PLAIN + PUBLISH, "ALTER TABLE t RENAME TO o; CREATE TABLE t (LIKE o INCLUDING ALL)"),
            (PLAIN + PUBLISH, "ALTER TABLE t DROP CONSTRAINT t_pkey"),
            (PLAIN + PUBLISH, "CREATE TABLE heir () INHERITS (t)"),
            (PLAIN + PUBLISH, "DROP TABLE t"),
            (PLAIN + PUBLISH, "DROP PUBLICATION cobnut"),
            (PLAIN + PUBLISH, "ALTER PUBLICATION cobnut SET (publish = 'insert')"),
            (PLAIN + BY_SCHEMA, "ALTER PUBLICATION cobnut DROP TABLES IN SCHEMA public"),
            (PARTS + PUBLISH, "CREATE UNLOGGED TABLE c PARTITION OF t DEFAULT")):
        fixture.create(tables)
        stream = Stream(fixture).accepted()
        fixture.sql(statements)
        stream.ends("altered")
    fixture.create(PARTS + PUBLISH)
    stream = Stream(fixture).accepted()
    fixture.sql("DROP PUBLICATION cobnut; INSERT INTO t VALUES (11)")
    stream.ends("publication")
    fixture.await_no_slot()


def test_spelling(fixture: StreamFixture) -> None:
    """a pushed key loads the row that has changed"""
    def insert(column: str, values: str, *keys: bytes) -> None:
        fixture.create("CREATE EXTENSION citext; CREATE DOMAIN short AS char(6); CREATE DOMAIN code AS short;"
                       f"CREATE TABLE t (body text DEFAULT 'v', id {column} PRIMARY KEY, u text);" + PUBLISH)
        with Stream(fixture).accepted() as stream, fixture.client() as client:
            expect(fixture, stream, f"INSERT INTO t (id, u) VALUES {values}", *keys)
            assert client.call("MGET", *keys) == [b"v"] * len(keys)
            expect(fixture, stream, UPDATE, *keys)

    fixture.sql("ALTER ROLE cache SET bytea_output = escape")
    fixture.start()
    uuid, toasted = "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11", random.Random(1).randbytes(1280).hex()
    insert("bigint", "('-007', '')", b"-7")
    insert("uuid", f"('{uuid}', '')", uuid.lower().encode())
    insert("code", "(' a ', ''), ('', '')", b" a", b"")
    insert("varchar(6)", "('a ', '')", b"a ")
    insert("citext", "('Ann', '')", b"Ann")
    insert("bytea", f"('\\x{ALL_BYTES.hex()}', '')", ALL_BYTES)
    insert("text", ",".join(f"(convert_from('\\x{key.hex()}', 'UTF8'), '')" for key in ODD_KEYS), *ODD_KEYS)
    insert("text", f"('{toasted}', '')", toasted.encode())
    for encoding in ("LATIN1", "SQL_ASCII"):
        fixture.await_no_slot()
        fixture.use(fixture.server, f"TEMPLATE template0 ENCODING '{encoding}'")
        insert("text", "('größe', E'\\xff')", "größe".encode())


def test_encodings(fixture: StreamFixture) -> None:
    """bytes that UTF-8 lacks end no stream, and keys and names of columns are converted"""
    for encoding, text, odd in (("WIN1252", "€ö", "e2809d"), ("EUC_JP", "日本～", "f5a1")):
        fixture.use(fixture.server, f"TEMPLATE template0 ENCODING '{encoding}'")
        fixture.create(f'CREATE TABLE t ("{text}" text, b bytea, body text, unused text, PRIMARY KEY ("{text}", b));'
                       "CREATE TABLE unmapped (v text);" + PUBLISH + ", unmapped")
        value, key = f"convert_from('\\x{odd}', '{encoding}')", f"a{text}:".encode() + b"\xff"
        with fixture.follow(columns=f'("{text}", b), body') as stream, fixture.client() as client:
            expect(fixture, stream, f"INSERT INTO unmapped VALUES ({value})")
            expect(fixture, stream, f"INSERT INTO t VALUES ('a{text}', '\\xff', 'v', {value})", key)
            assert client.call("GET", key) == b"v"
            fixture.sql(f"INSERT INTO t VALUES ({value}, '')")
            assert ALL not in stream.sync()
            expect(fixture, stream, "DELETE FROM t WHERE body = 'v'", key)
        fixture.await_no_slot()


def test_left_out(fixture: StreamFixture) -> None:
    """FOR ALL TABLES may leave a table out. Before version 19 and its EXCEPT, only those of initdb show that"""
    left_out = "information_schema.sql_parts"
    fixture.create(f"CREATE PUBLICATION cobnut FOR ALL TABLES; ALTER TABLE {left_out} ADD PRIMARY KEY (feature_id);"
                   f"CREATE TABLE t (LIKE {left_out} INCLUDING ALL)")
    fixture.settings["columns"] = "feature_id, feature_name"
    fixture.check(0)
    fixture.check(1, f"leaves out {left_out}", table=left_out)
    fixture.sql(f"ALTER TABLE {left_out} INHERIT t")
    fixture.start()
    Stream(fixture).ends(f"leaves out {left_out}", pings=False)


def check_wide_message(fixture: StreamFixture, statement: str) -> None:
    def megabytes() -> int:
        status = pathlib.Path(f"/proc/{fixture.processes[-1].pid}/status").read_text(encoding="ascii")
        return int(status.partition("RssAnon:")[2].split()[0]) >> 10

    def writes_go_on() -> bool:
        key = next(keys)
        expect(fixture, stream, f"INSERT INTO t (id) VALUES ({key})", b"%d" % key)
        assert client.call("GET", 1) == b"old"
        return (now := fixture.sql(slots)) != first and len(now) == 1

    fixture.create(PLAIN + "CREATE TABLE files (body bytea);" + PUBLISH + ", files")
    stream, client, keys = fixture.follow(), fixture.client(), itertools.count(2)
    first, before = fixture.sql(slots := "SELECT slot_name FROM pg_replication_slots"), megabytes()
    other = fixture.session()
    other.run("BEGIN;" + MANY.replace("1000, 3499", "-2500, -1") + UPDATE)
    expect(fixture, stream, statement)
    other.run("ROLLBACK; BEGIN; INSERT INTO t (id) VALUES (0)")
    until("another connection has taken over", writes_go_on)
    other.run("COMMIT")
    assert stream.sync() == [b"0"]
    until("the memory is free", lambda: sanitizer(fixture.program) or not stream.sync() and megabytes() < before + 12)


def test_wide_row(fixture: StreamFixture) -> None:
    """the memory for a wide row is freed again, and the stream misses and repeats nothing"""
    check_wide_message(fixture, "INSERT INTO files VALUES (repeat('x', 10000000)::bytea)")


@long
def test_wide_message(fixture: StreamFixture) -> None:
    """the same for the logical messages of another program"""
    check_wide_message(fixture, "SELECT pg_logical_emit_message(true, 'other', repeat('x', n * 1000000))"
                                " FROM unnest('{20, 12, 16}'::int[]) n")


def test_no_loads(fixture: StreamFixture) -> None:
    """with the load "none" the role needs no grant; keys of several columns"""
    fixture.create("CREATE TABLE t (id text, tenant char(4)); ALTER TABLE t REPLICA IDENTITY FULL;"
                   "REVOKE pg_read_all_data FROM cache")
    fixture.settings |= {"load": "none", "columns": "(tenant, id)"}
    fixture.paste()
    fixture.check(0)
    fixture.check(1, "columns must name the key", columns="")
    fixture.check(1, "follow needs follow-tables", table="")
    fixture.check(1, "requires follow = yes", follow="no")
    for settings in ({"table": "t"}, {"table": "", "columns": "", "follow_tables": "t.(tenant, id)"}):
        stream = fixture.follow(**settings)
        expect(fixture, stream, "INSERT INTO t VALUES ('1:2', 'a'), ('2', 'a:1'), (NULL, 'b')", b"a:1:2")
        expect(fixture, stream, "UPDATE t SET tenant = 'c'", b"a:1:2", b"c:1:2", b"c:2")
        expect(fixture, stream, "INSERT INTO t VALUES (repeat('k', 70000), 'a')", ALL)
        fails(fixture.client().call("GET", "c:2"), "ERR", "load is none")
        fixture.sql("DELETE FROM t")


def test_joins(fixture: StreamFixture) -> None:
    """follow-tables must name all that a load or a view reads"""
    fixture.create(PLAIN + """CREATE SCHEMA app; CREATE TABLE app.plans (id int PRIMARY KEY);
        CREATE TABLE "a.b" (id int PRIMARY KEY, giver int, taker int, day real, g int GENERATED ALWAYS AS (id) STORED);
        CREATE FUNCTION plans() RETURNS SETOF app.plans STABLE LANGUAGE sql AS 'TABLE app.plans';
        CREATE VIEW v AS SELECT t.id, body FROM t JOIN "a.b" ON t.id IN (giver, taker);
        CREATE MATERIALIZED VIEW m AS TABLE t; CREATE PUBLICATION cobnut""")
    fixture.check(1, 'must name: t, "a.b"', table="v")
    fixture.check(1, "is a materialized view", table="m")
    fixture.settings["load"] = "SELECT v.id, body FROM v, plans() WHERE v.id = ANY($1); "
    listed = 'public.t.id, "a.b".giver, "a.b" . (taker)'
    for text, cause in (("", "must name: t, app.plans"), (listed, "must name: app.plans"), ("t.nope", "does not exist"),
                        ("t,", "but takes TABLE"), ("t.(id", "but takes TABLE"), ("t.(id, u)", "as many columns"),
                        ('"a.b".day', "must hold integers"), ('"a.b".g', "is generated"),
                        ('t, "a.b", app.plans, v.id', "is a view")):
        fixture.check(1, cause, follow_tables=text)
    fixture.settings["follow_tables"] = listed + ", app.plans"
    fixture.check(1, "no replica identity that includes giver")
    fixture.sql('ALTER TABLE "a.b" REPLICA IDENTITY FULL')
    if int(fixture.sql("SHOW server_version_num")[0]) >= 180000:
        fixture.check(1, "an unpublished generated column")
    fixture.sql('ALTER TABLE "a.b" DROP g')
    assert len(fixture.paste()) == 3
    stream = fixture.follow()
    expect(fixture, stream, UPDATE + 'INSERT INTO "a.b" VALUES (9, 2, 3)', b"1", b"2", b"3")
    expect(fixture, stream, 'UPDATE "a.b" SET giver = 4, taker = NULL', b"2", b"3", b"4")
    expect(fixture, stream, "INSERT INTO app.plans VALUES (1)", ALL)

    fixture.sql("CREATE TABLE app (plans int)")
    fixture.check(1, "both a column and a table")
    fixture.check(0, follow_tables=listed + ", app.plans.()")
    of_view = fixture.follow(table="v", load="", follow_tables=listed)
    expect(fixture, of_view, UPDATE, b"1")
    fixture.sql("CREATE OR REPLACE VIEW v AS SELECT id, body FROM t")
    stream.ends("altered")  # app.plans has become ambiguous
    assert of_view.sync() == [ALL]


def test_check(fixture: StreamFixture) -> None:
    """--check passes when its output has been pasted"""
    def restart() -> None:
        fixture.server.kill()
        fixture.server.start()
        fixture.main_session = fixture.session()

    emit = fixture.sql("SELECT min(oid)::regprocedure FROM pg_proc WHERE proname = 'pg_logical_emit_message'")[0]
    name = '"A  ""b\n\\;--"'
    fixture.create(f"CREATE TABLE {name} (id int PRIMARY KEY, body text); ALTER ROLE cache NOREPLICATION;"
                   f"REVOKE pg_read_all_data FROM cache; REVOKE ALL ON FUNCTION {emit}"
                   " FROM PUBLIC; ALTER SYSTEM SET wal_level = replica; ALTER SYSTEM SET max_wal_senders = 0")
    restart()
    fixture.start(table=name)
    Stream(fixture).ends("wal_level = logical", pings=False)
    escaped = r'public.U&"A  ""b\000A\005C;--"'
    assert (pasted := fixture.paste(table=name)) == [
        "ALTER SYSTEM SET wal_level = logical; -- needs a restart",
        "ALTER SYSTEM SET max_wal_senders = 10; -- needs a restart", "ALTER ROLE cache REPLICATION;",
        f"GRANT EXECUTE ON FUNCTION {emit} TO cache;", "CREATE PUBLICATION cobnut;",
        f"ALTER PUBLICATION cobnut ADD TABLE {escaped};", f"GRANT SELECT ON {escaped} TO cache;"], pasted
    restart()
    before = fixture.sql("SELECT pg_current_snapshot()")
    fixture.check(0, table=name)
    assert fixture.sql("SELECT pg_current_snapshot()") == before
    with Stream(fixture).accepted() as stream:
        expect(fixture, stream, f"INSERT INTO {name} VALUES (1)", b"1")

    fixture.sql("GRANT pg_read_all_data TO cache")
    fixture.start()
    for count, tables in (
            (2, PARTS), (1, PARTS + "CREATE PUBLICATION cobnut FOR TABLE b"),
            (2, PLAIN + PUBLISH + " WHERE (id > 5)"), (2, PLAIN + PUBLISH + " (u)"),
            (3, PLAIN + "DELETE FROM t; CREATE TABLE heir (PRIMARY KEY (id)) INHERITS (t);"
                        "INSERT INTO heir VALUES (1)")):
        fixture.create(tables)
        assert len(pasted := fixture.paste()) == count, (tables, pasted)
        with Stream(fixture).accepted() as stream:
            expect(fixture, stream, "UPDATE t SET id = 2", b"1", b"2")
    fixture.create("CREATE TABLE t (id int PRIMARY KEY, body text) PARTITION BY LIST (id); CREATE PUBLICATION cobnut")
    assert fixture.paste() == ["ALTER PUBLICATION cobnut ADD TABLE public.t;"]
    fixture.check(0)


def test_child_identity(fixture: StreamFixture) -> None:
    """the manual's statement and then the check's script make a one-to-many join follow a child that moves"""
    page = manual.read("docs/databases/follow-postgres.md")
    statement, = (block for block in manual.blocks(page) if "REPLICA IDENTITY" in block)
    fixture.create(PLAIN + """
        CREATE TABLE reviews (id int PRIMARY KEY, product int); INSERT INTO reviews VALUES (9, 1);
        CREATE VIEW v AS SELECT t.id, count(*) AS body FROM t JOIN reviews r ON r.product = t.id GROUP BY t.id""")
    fixture.settings |= {"table": "v", "follow_tables": "t.id, reviews.product"}
    cause = "reviews has no replica identity that includes product"
    assert cause in page
    fixture.check(1, cause)
    fixture.sql(statement)
    fixture.paste()
    expect(fixture, fixture.follow(), "UPDATE reviews SET product = 2", b"1", b"2")


def test_safe_advice(fixture: StreamFixture) -> None:
    """--check prints nothing that can break the application's writes, now or in a later partition"""
    for cause, tables in (("no replica identity", "CREATE TABLE t (id int UNIQUE, body text)"),
                          ("no replica identity", "CREATE TABLE t (id int PRIMARY KEY DEFERRABLE, body text)"),
                          ("includes id", "CREATE TABLE t (id int, u int, body text, PRIMARY KEY (u) INCLUDE (id))"),
                          ("heir has no replica identity", PLAIN + "CREATE TABLE heir () INHERITS (t)"),
                          ("a is unlogged", PARTS + "ALTER TABLE a SET UNLOGGED"),
                          ("must publish", PLAIN + PUBLISH + " WITH (publish = 'insert')")):
        fixture.create(tables)
        assert "ALTER " not in fixture.check(1, cause)
    fixture.create(PARTS.replace(" PRIMARY KEY", "") + "ALTER TABLE a ADD PRIMARY KEY (id);"
                   "ALTER TABLE b REPLICA IDENTITY FULL")
    fixture.paste()
    fixture.check(0, "each new partition needs a replica identity")
    fixture.sql("CREATE TABLE c PARTITION OF t DEFAULT; INSERT INTO t VALUES (20);" + UPDATE)
    fixture.sql("DROP TABLE c; ALTER PUBLICATION cobnut ADD TABLE t")
    fixture.check(0, "will refuse UPDATE and DELETE in a new partition")
