"""What a mirror asks only of PostgreSQL: timelines, policies, and views that group their rows."""
from tests.harness import resp, until
from tests.harness.postgres import Postgres

from .fixture import PostgresFixture, StoreClient, fails
from .mirror_rows import MIRROR, report, scan_all

TABLE = "CREATE TABLE t (id int PRIMARY KEY, body text); INSERT INTO t VALUES (1, 'v')"


def as_reader(fixture: PostgresFixture) -> str:
    role = f"reader_{fixture.name}"
    fixture.sql(f"DROP ROLE IF EXISTS {role}; CREATE ROLE {role} LOGIN PASSWORD '{fixture.server.password}';"
                f"GRANT SELECT ON t TO {role}")
    fixture.settings["address"] = fixture.server.address(fixture.name, role)
    return role


def test_mirror_identity(fixture: PostgresFixture) -> None:
    """the identity outlasts a restart, changes with a promotion, and needs no special right"""
    with Postgres() as primary:
        fixture.use(primary)
        fixture.sql(TABLE)
        role = as_reader(fixture)
        identity = fixture.start(**MIRROR).call("CLOCK")[0]
        primary.kill()
        primary.start()
        assert fixture.start(**MIRROR).call("CLOCK")[0] == identity
        with Postgres(standby_of=primary) as standby:
            standby.sql("SELECT pg_promote()")
            assert fixture.start(address=standby.address(fixture.name, role), **MIRROR).call("CLOCK")[0] != identity
        fixture.sql("REVOKE EXECUTE ON FUNCTION pg_control_system, pg_current_wal_lsn FROM PUBLIC")
        assert len(fixture.start(**MIRROR).call("CLOCK")) == 2


def test_mirror_policy(fixture: PostgresFixture) -> None:
    """the check names row-level security that lets the role see nothing"""
    fixture.sql(f"{TABLE}; ALTER TABLE t ENABLE ROW LEVEL SECURITY")
    assert "no policy" not in report(fixture)
    role = as_reader(fixture)
    assert f"no policy lets the role {role} select" in report(fixture)
    fixture.sql("CREATE POLICY other ON t TO postgres USING (true); CREATE POLICY writes ON t FOR UPDATE USING (true)")
    assert "no policy" in report(fixture)
    fixture.sql(f"CREATE POLICY own ON t FOR SELECT TO {role} USING (true)")
    assert "no policy" not in report(fixture)


def test_mirror_no_refusal(fixture: PostgresFixture) -> None:
    """a failure that is not the row's own never looks like a refusal of its key"""
    fixture.sql(f"""{TABLE}; CREATE FUNCTION fail(code text) RETURNS text STABLE LANGUAGE plpgsql
                    AS $$ BEGIN RAISE 'no' USING ERRCODE = code; END $$;
                    CREATE VIEW raising AS SELECT id, fail(body) AS body FROM t""")
    client = fixture.start(table="raising", **MIRROR)
    for state in "40001 40P01 53100 53200 55P03 57014 08006 42501 58030 XX001".split():
        fixture.sql(f"UPDATE t SET body = '{state}'")
        assert resp.is_error(reply := client.call("GET", 1), "LATER", "FAILED"), reply
    fixture.sql("UPDATE t SET body = 'P0001'")
    fails(client.call("GET", 1), "ERR")
    fixture.sql("INSERT INTO t VALUES (0, 'v');"
                "CREATE VIEW ranked AS SELECT id, rank() OVER (ORDER BY 6 / id) AS body FROM t;"
                "CREATE VIEW chosen AS SELECT id, body FROM t WHERE 6 / id > 0")
    client = fixture.start(table="ranked", **MIRROR)
    fails(client.call("MGET", 0, 1), "FAILED", "whole view")
    assert client.call("PING") == b"PONG"
    fails(fixture.start(table="chosen", **MIRROR).call("SCAN", 0), "FAILED", "whole view")


def rows_read(fixture: PostgresFixture, client: StoreClient) -> int:
    """Ends the client, since a session may keep its figures to itself until then."""
    client.close()
    until("the session has ended", lambda: not fixture.sql(
        "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"
        " AND backend_type = 'client backend'"))
    return int(fixture.sql("SELECT sum(seq_tup_read + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes"
                           " WHERE relid = t.relid)) FROM pg_stat_user_tables t")[0])


def check_linear_fill(fixture: PostgresFixture, view: str, shop: str) -> None:
    """The table has three rows for each key, in no order."""
    read = []
    for groups in (2000, 20_000):
        fixture.sql(f"""DROP TABLE IF EXISTS l CASCADE;
            CREATE TABLE l (shop int, sku int, n int, q int, PRIMARY KEY (shop, sku, n))
              WITH (autovacuum_enabled = off);
            INSERT INTO l SELECT {shop}, i, n, 1 FROM generate_series(1, {groups}) i, generate_series(1, 3) n
              ORDER BY md5(i || ' ' || n);
            ANALYZE l; CREATE VIEW inner_view AS {view}; CREATE VIEW t AS TABLE inner_view""")
        client = fixture.start(columns="(shop, sku), q", **MIRROR)
        keys = scan_all(client, 1000)[0]
        assert len(set(keys)) == groups
        for first in range(0, groups, 100):
            assert client.call("MGET", *keys[first:first + 100]) == [b"3"] * 100
        read.append(rows_read(fixture, client))
        client = fixture.start(columns="(shop, sku), q", read_only="yes")
        assert client.call("MGET", keys[0], keys[-1], "0:0") == [b"3", b"3", None]
        assert (few := rows_read(fixture, client) - read[-1]) < 100, few
    assert read[1] <= 12 * read[0] and read[1] <= 5 * 60_000, read


def test_mirror_grouped_view(fixture: PostgresFixture) -> None:
    """neither a load nor a page computes all of a view that groups by a composite key"""
    check_linear_fill(fixture, "SELECT shop, sku, sum(q) AS q FROM l GROUP BY 1, 2", "i % 20")


def test_mirror_distinct_view(fixture: PostgresFixture) -> None:
    """the same with DISTINCT ON, and with keys whose parts never repeat"""
    check_linear_fill(fixture, "SELECT DISTINCT ON (shop, sku) shop, sku, 3 * q AS q FROM l ORDER BY 1, 2, n", "i")
