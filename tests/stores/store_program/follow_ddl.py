"""P4: which DDL of PostgreSQL reports all keys, and what no stream can follow."""
from tests.harness import until

from .fixture import flags_of
from .follow_tables import BY_ROOT, BY_SCHEMA, PARTS, PLAIN, PUBLISH, UPDATE, expect
from .streams import ALL, Stream, StreamFixture

TYPES = ("CREATE TYPE mood AS ENUM ('glad'); CREATE TYPE pair AS (a int, b mood); CREATE DOMAIN pairs AS pair[];"
         "CREATE TABLE t (id int PRIMARY KEY, body pairs);")
GROUPS = ("GRANT staff TO cache; GRANT readers TO staff; ALTER TABLE t ENABLE ROW LEVEL SECURITY;"
          "CREATE POLICY p ON t TO readers USING (true);")
NEW_PARTITION = "CREATE TABLE c PARTITION OF t FOR VALUES FROM (20) TO (30);"
UNLOGGED = "ALTER TABLE {0} SET UNLOGGED; DELETE FROM t; ALTER TABLE {0} SET LOGGED"
FULL = "ALTER TABLE t REPLICA IDENTITY FULL;"


def test_harmless_ddl(fixture: StreamFixture) -> None:
    """DDL that changes no row reports nothing, and the stream goes on"""
    fixture.sql("CREATE ROLE other")
    fixture.start()
    for tables, leaf in ((PLAIN + "ALTER TABLE t ADD w int DEFAULT 5;" + PUBLISH, "t"), (PARTS + PUBLISH, "a")):
        fixture.create(tables)
        with Stream(fixture).accepted() as stream:
            for statement in (
                    "GRANT SELECT ON t TO cache", "GRANT SELECT ON ALL TABLES IN SCHEMA public TO cache, other",
                    "REVOKE ALL ON t FROM other", "GRANT UPDATE (body) ON t TO other", "GRANT other TO cache",
                    "GRANT USAGE ON SCHEMA public TO other", f"ALTER TABLE {leaf} SET (autovacuum_enabled = off)",
                    "REINDEX TABLE t", "REINDEX TABLE CONCURRENTLY t", "CREATE INDEX ON t (body)",
                    "COMMENT ON TABLE t IS 'x'", "VACUUM FULL t", f"CLUSTER {leaf} USING {leaf}_pkey", "ANALYZE t",
                    "ALTER TABLE t ALTER body SET DEFAULT 'x'", "ALTER TABLE t ALTER body SET NOT NULL",
                    "ALTER TABLE t ALTER body SET STATISTICS 5", "ALTER TABLE t ADD CHECK (id > 0)",
                    "CREATE TABLE n (id int REFERENCES t); ALTER PUBLICATION cobnut ADD TABLE n",
                    "ALTER TABLE t OWNER TO other"):
                expect(fixture, stream, statement)
            expect(fixture, stream, UPDATE, b"1")
            expect(fixture, stream, f"DROP TABLE n; TRUNCATE {leaf}", ALL)
    for tables, statement in ((PARTS + PUBLISH, NEW_PARTITION), (PARTS + BY_ROOT, NEW_PARTITION),
                              (TYPES + PUBLISH, "ALTER TYPE mood ADD VALUE 'sad'")):
        fixture.create(tables)
        with Stream(fixture).accepted() as stream:
            expect(fixture, stream, statement)
            expect(fixture, stream, "INSERT INTO t VALUES (21)", b"21")


def test_hidden_ddl(fixture: StreamFixture) -> None:
    """DDL reports all keys also if it is undone, looks harmless, or touches only a type or a role"""
    fixture.sql("CREATE ROLE staff; CREATE ROLE readers")
    fixture.start()
    for tables, statements in (
            (TYPES + PUBLISH, "ALTER TYPE pair DROP ATTRIBUTE a"),
            (TYPES + PUBLISH, "ALTER TYPE mood RENAME VALUE 'glad' TO 'happy'"),
            (PLAIN + GROUPS + PUBLISH, "REVOKE staff FROM cache"),
            (PLAIN + GROUPS + PUBLISH, "REVOKE readers FROM staff; GRANT readers TO staff"),
            (PLAIN + GROUPS + PUBLISH,
             "ALTER TABLE t DISABLE ROW LEVEL SECURITY; ALTER TABLE t ENABLE ROW LEVEL SECURITY"),
            (PLAIN + PUBLISH, "ALTER TABLE t ALTER body TYPE text USING upper(body), ALTER body SET NOT NULL"),
            (PLAIN + PUBLISH, "ALTER TABLE t RENAME TO o; ALTER TABLE o RENAME TO t"),
            (PLAIN + BY_SCHEMA, "CREATE SCHEMA s; ALTER TABLE t SET SCHEMA s; DELETE FROM s.t;"
                                "ALTER TABLE s.t SET SCHEMA public"),
            ("CREATE TABLE t (id int, body int);" + FULL + BY_SCHEMA, UNLOGGED.format("t")),
            (PARTS + PUBLISH, UNLOGGED.format("a")),
            ("CREATE TABLE t (id int, body int PRIMARY KEY); INSERT INTO t VALUES (1, 1);" + FULL + PUBLISH,
             f"BEGIN; ALTER TABLE t REPLICA IDENTITY DEFAULT; DELETE FROM t; {FULL} COMMIT"),
            (PARTS + PUBLISH, "ALTER TABLE t DETACH PARTITION a; DELETE FROM a;"
                              "ALTER TABLE t ATTACH PARTITION a FOR VALUES FROM (0) TO (10)"),
            (PARTS + PUBLISH, "CREATE TABLE c (LIKE t); INSERT INTO c VALUES (21);"
                              "ALTER TABLE t ATTACH PARTITION c DEFAULT"),
            (PARTS + PUBLISH, NEW_PARTITION + "INSERT INTO t VALUES (21)"),
            (PLAIN + PUBLISH, "REVOKE pg_read_all_data FROM cache")):
        fixture.create(tables)
        with Stream(fixture).accepted() as stream:
            fixture.sql(statements)
            assert ALL in stream.sync(), statements


def test_policies_of_roles(fixture: StreamFixture) -> None:
    """after a change of a role, loads get its new policies, also through a view, in a function or without a stream"""
    fixture.create(PLAIN + """
        CREATE ROLE readers; CREATE ROLE maker IN ROLE pg_read_all_data; GRANT SELECT ON t TO cache;
        ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t TO readers USING (true);
        CREATE VIEW v AS TABLE t; ALTER VIEW v OWNER TO maker;
        CREATE FUNCTION all_rows() RETURNS SETOF t LANGUAGE plpgsql AS 'BEGIN RETURN QUERY TABLE t; END';""" + PUBLISH)
    sources: list[tuple[str, dict[str, object]]] = [
        ("cache", {}), ("maker", {"table": "v", "follow_tables": "t.id"}),
        ("cache", {"load": "SELECT id, body FROM all_rows() WHERE id = ANY($1)", "follow_tables": "t.id"})]
    for role, source in sources:
        with fixture.follow(**source) as stream, fixture.client() as client:
            for statement, body in ((f"GRANT readers TO {role}", b"old"), (f"REVOKE readers FROM {role}", None),
                                    (f"ALTER ROLE {role} BYPASSRLS", b"old"), (f"ALTER ROLE {role} NOBYPASSRLS", None),
                                    (f"ALTER ROLE {role} SUPERUSER", b"old"), (f"ALTER ROLE {role} NOSUPERUSER", None)):
                client.call("GET", 1)
                expect(fixture, stream, statement, ALL)
                assert client.call("GET", 1) == body, (source, statement)

    client = fixture.start(follow="no")
    assert client.call("GET", 1) is None
    fixture.sql("GRANT readers TO cache")
    until("the policy applies", lambda: client.call("GET", 1) == b"old")


def test_blind_spots(fixture: StreamFixture) -> None:
    """a swapped table names its statement, and the check warns of self-joins and of Citus"""
    def warnings(**settings: object) -> str:
        status, told = fixture.run(fixture.kind, "--check", *flags_of(fixture.settings | settings))
        assert status == 0, told
        return told

    join = "SELECT t.id, boss.body FROM t JOIN t boss ON boss.id = t.u"
    fixture.create(PLAIN + f"CREATE VIEW v AS {join};" + PUBLISH)
    for source in ({"load": join + " WHERE t.id = ANY($1);"}, {"table": "v"}):
        assert "warning: loads read t more often" in warnings(follow_tables="t.id", **source)
    assert "self-join" not in warnings(table="v", follow_tables="t")
    assert "self-join" not in warnings(load="SELECT id, body FROM t WHERE id = ANY($1)", follow_tables="t.id")

    stream = fixture.follow()
    fixture.sql("ALTER TABLE t RENAME TO o; CREATE TABLE t (LIKE o INCLUDING ALL)")
    stream.ends("altered")
    Stream(fixture).ends(statement := "ALTER PUBLICATION cobnut ADD TABLE public.t;", pings=False)
    fixture.sql(statement)

    # This table stands in for the catalog of Citus.
    fixture.sql("SET allow_system_table_mods = on; CREATE TABLE pg_catalog.pg_dist_partition (logicalrelid regclass)")
    stream = Stream(fixture).accepted()
    expect(fixture, stream, "INSERT INTO pg_dist_partition VALUES ('o')")
    fixture.sql("INSERT INTO pg_dist_partition VALUES ('t')")
    stream.ends("altered")
    Stream(fixture).ends("Citus", pings=False)
    assert "warning: Citus keeps the rows of t in shards" in warnings()
