"""P2 and P4: a change of the schema keeps the stream, and waits only for the transactions that concern it."""
import re

from tests.harness import until

from .follow_paths import BRANDS, RENAME, SHOP, expect_set
from .follow_races import begin_write
from .follow_tables import MANY, PLAIN, PUBLISH, UPDATE, expect
from .streams import ALL, SqlSession, Stream, StreamFixture

SLOT_NAMES = "SELECT slot_name FROM pg_replication_slots"
REWRITE = "ALTER TABLE t ALTER body TYPE text USING upper(body)"


def write_elsewhere(fixture: StreamFixture) -> SqlSession:
    """Begins a transaction in another database."""
    fixture.sessions.append(fixture.server.psql("postgres"))
    begin_write(session := SqlSession(fixture.sessions[-1]))
    return session


def test_unread_columns(fixture: StreamFixture) -> None:
    """DDL on a column that no load reads pushes nothing, unless the catalog cannot tell"""
    fixture.create(PLAIN + PUBLISH)
    with fixture.follow() as stream:
        for change in ("ADD note text", "ADD w int DEFAULT 5", "RENAME w TO x", "DROP x", "ALTER u TYPE bigint"):
            expect(fixture, stream, f"ALTER TABLE t {change}")
        expect(fixture, stream, UPDATE, b"1")
        expect(fixture, stream, "ALTER TABLE t RENAME body TO old; ALTER TABLE t RENAME note TO body", ALL)
        expect(fixture, stream, "ALTER TABLE t DROP old")
        expect(fixture, stream, REWRITE + ", ADD y int", ALL)

    fixture.sql("""CREATE VIEW whole AS SELECT id, to_jsonb(t) AS body FROM t;
        CREATE FUNCTION f(int) RETURNS text STABLE LANGUAGE plpgsql
          AS 'BEGIN RETURN (SELECT t FROM t WHERE id = $1); END';
        CREATE VIEW called AS SELECT id, f(id) AS body FROM t""")
    listed = {"follow_tables": "t.id"}
    for number, settings in enumerate(({"columns": "id, *"}, {"load": "none", "columns": "id"},
                                       {"table": "whole"} | listed, {"table": "called"} | listed,
                                       {"load": "SELECT id, t::text AS body FROM t WHERE id = ANY($1)"} | listed)):
        with fixture.follow(**settings) as stream:
            expect(fixture, stream, f"ALTER TABLE t ADD c{number} int", ALL)

    fixture.create(SHOP)
    stream = fixture.follow(follow_tables=BRANDS)
    expect(fixture, stream, "ALTER TABLE brands ADD logo text; ALTER TABLE products ADD note text")
    expect(fixture, stream, "CREATE OR REPLACE VIEW t AS SELECT p.id, logo AS body"
           " FROM products p JOIN brands b ON b.id = brand", ALL)
    expect_set(fixture, stream, RENAME, b"10", b"11")


def test_unrelated_writers(fixture: StreamFixture) -> None:
    """writers of other databases and tables delay neither a migration nor a map that joins a stream"""
    fixture.create(PLAIN + "CREATE TABLE other (id int);" + PUBLISH)
    stream, slots = fixture.follow(), fixture.sql(SLOT_NAMES)
    write_elsewhere(fixture)
    fixture.session().run("BEGIN; INSERT INTO other VALUES (1)")
    expect(fixture, stream, REWRITE, ALL)
    late = Stream(fixture).accepted()
    expect(fixture, stream, UPDATE, b"1")
    assert late.sync() == [b"1"] and fixture.sql(SLOT_NAMES) == slots


def test_swapped_table(fixture: StreamFixture) -> None:
    """the report of all keys waits for a writer whose rows the stream has skipped"""
    fixture.create(PLAIN + "CREATE SCHEMA app; CREATE TABLE app.t (LIKE t INCLUDING ALL);"
                   "ALTER ROLE cache SET search_path = public, app; CREATE PUBLICATION cobnut FOR ALL TABLES")
    stream, writer = fixture.follow(), fixture.session()
    writer.run("BEGIN;" + MANY.replace("INTO t", "INTO app.t"))
    assert stream.sync() == []
    fixture.sql("DROP TABLE public.t")
    stream.send_requests([["PING"]])
    fixture.await_session("query = 'SELECT pg_current_snapshot()'")
    assert not stream.has_input()
    writer.run("COMMIT")
    keys, reply = stream.until_reply()
    assert keys[-1] is ALL and reply == b"PONG", reply
    expect(fixture, stream, "DELETE FROM app.t WHERE id = 1000", b"1000")


def test_named_writer(fixture: StreamFixture) -> None:
    """the error names the transaction that delays a new slot, or a map that joins"""
    def await_name(session: SqlSession, age: str) -> None:
        pid, = session.run("SET application_name = report; SELECT pg_backend_pid() AS secret")

        def is_named() -> bool:
            with Stream(fixture, timeout_ms=1000) as attempt:
                error = str(attempt.read())
            assert "secret" not in error, error
            return bool(re.search(f"pid {pid}, application 'report', database .*, age {age}", error))

        until("the error names the writer", is_named)
        session.run("ROLLBACK")

    fixture.create(PLAIN + PUBLISH)
    fixture.start()
    await_name(write_elsewhere(fixture), "unknown without pg_read_all_stats")
    fixture.await_no_slot()
    fixture.sql("GRANT pg_read_all_stats TO cache")
    stream, writer = Stream(fixture).accepted(), fixture.session()
    write_elsewhere(fixture)
    writer.run("BEGIN;" + UPDATE)
    await_name(writer, r"\d+ s")
    writer.run("BEGIN; LOCK t")
    await_name(writer, r"\d+ s")
    assert stream.sync() == []
