"""PostgreSQL's own logic runs as for any client, and OK means that it keeps the write."""
from tests.harness import until
from tests.harness.marks import unsanitized
from tests.harness.postgres import Postgres

from .changes import put, trigger
from .fixture import PostgresFixture, fails
from .real_postgres import sessions_that, use_pooler
from .tables import STRINGS


def test_formats_of_triggers(fixture: PostgresFixture) -> None:
    """defaults and deferred triggers get the database's formats and zone, and values get ours"""
    shown = "concat_ws(' ', timestamptz '2030-02-01 00:00Z', bytea 'ab', pi())"
    settings = ("DateStyle = German", "bytea_output = escape", "extra_float_digits = -12", "timezone = 'Asia/Tokyo'")
    fixture.sql(f"CREATE TABLE t (id bytea PRIMARY KEY, day date, early text DEFAULT {shown}, late text);"
                "CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql"
                f" AS $$ BEGIN UPDATE t SET late = {shown}; RETURN NULL; END $$;"
                "CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t INITIALLY DEFERRED"
                " FOR EACH ROW EXECUTE FUNCTION late();"
                + "".join(f"ALTER DATABASE {fixture.name} SET {setting};" for setting in settings))
    client, theirs = fixture.start(columns="id, *"), b"01.02.2030 09:00:00 JST ab 3.14"
    assert client.batch(["DEL", "x"], put("k", day="2030-01-02"), put("k", "CREATE", day="2030-03-04")) == [0, 2, 2]
    assert (row := client.hash("k")) == {b"day": b"2030-03-04", b"early": theirs, b"late": theirs}, row
    assert fixture.start(columns="id, *", delete="DELETE FROM t WHERE id = $1 RETURNING id").call("DEL", "k") == 1


def test_routed_and_guarded_rows(fixture: PostgresFixture) -> None:
    """a trigger may put a row into a child table, and a delete that a policy skips is refused"""
    user = fixture.name + "_guarded"
    fixture.sql(f"{STRINGS}; CREATE TABLE child () INHERITS (t);"
                f"CREATE USER {user} PASSWORD '{fixture.server.password}'; GRANT ALL ON t TO {user};"
                "ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY reads ON t FOR SELECT USING (true);"
                "DO $$ BEGIN EXECUTE (SELECT 'REVOKE ALL ON FUNCTION ' || string_agg(oid::regprocedure::text, ',')"
                " || ' FROM PUBLIC' FROM pg_proc WHERE proname = 'pg_logical_emit_message'); END $$")
    trigger(fixture, "routes", "BEFORE INSERT ON t", "INSERT INTO child VALUES (NEW.id, upper(NEW.body))", "NULL")
    fixture.start().ok("SET k v")
    client = fixture.start(address=fixture.server.address(fixture.name, user))
    fails(client.call("DEL", "k"), "ERR", "has skipped")
    assert client.call("DEL", "absent") == 0 and client.call("GET", "k") == b"V"


def test_deferrable_key(fixture: PostgresFixture) -> None:
    """a table with a deferrable key takes new rows, also in groups, through a view, and beside another insert"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY DEFERRABLE INITIALLY DEFERRED, body text);"
                "CREATE TABLE u (id integer UNIQUE DEFERRABLE, body text); CREATE VIEW v AS TABLE u")
    for table in ("v", "t"):
        client = fixture.start(table=table, timeout_ms=600_000)
        client.ok(f"FENCE {table}")
        for value in ("old", "new"):
            assert client.batch(*(["SET", key, value] for key in range(1, 31))) == [b"OK"] * 30
        assert fixture.sql(f"SELECT body, count(*) FROM {table} GROUP BY body") == ["new|30"]
    trigger(fixture, "wait", "BEFORE INSERT ON t",
            "WHILE NEW.body = 'ours' AND NOT EXISTS (SELECT FROM t WHERE id = 0) LOOP PERFORM pg_sleep(0.01); END LOOP")
    client.send_batch(["SET", 0, "ours"])
    until("the insert waits", lambda: sessions_that(fixture, "wait_event = 'PgSleep'"))
    fixture.sql("INSERT INTO t VALUES (0, 'theirs')")
    assert client.read() == [b"OK"] and fixture.sql("SELECT body FROM t WHERE id = 0") == ["ours"]


def test_settings_of_strangers(fixture: PostgresFixture) -> None:
    """what another client leaves in a pooler's session leads to no other table, and weakens no commit"""
    fixture.sql(f"{STRINGS}; ALTER TABLE t ADD commits text DEFAULT current_setting('synchronous_commit');"
                "CREATE SCHEMA other; CREATE TABLE other.t (LIKE t INCLUDING ALL);"
                "CREATE TABLE other.u (LIKE t INCLUDING ALL)")
    pooler = use_pooler(fixture, "transaction", "default_pool_size = 1")
    client = fixture.start()
    for key, left in enumerate(("SET search_path = ''", "SET search_path = other", "SET synchronous_commit = off",
                                "CREATE TEMP TABLE t (LIKE public.t INCLUDING ALL)")):
        pooler.sql(left, fixture.name)
        client.ok(f"SET {key} v")
        assert client.call("GET", 0) == b"v"
    assert fixture.sql("SELECT commits FROM t") == ["on"] * 4
    assert pooler.sql("SHOW search_path", fixture.name) == ["other"]
    fixture.start(table="u").ok("SET k v")  # as if the pooler had set the path


@unsanitized
def test_absent_standby(fixture: PostgresFixture) -> None:
    """a cancelled wait for the standby is no OK, and a retry that changes nothing waits again"""
    fixture.use(fixture.endings.enter_context(Postgres("synchronous_standby_names=nobody", "synchronous_commit=local")))
    # The checkpointer tells the sessions to wait.
    fixture.sql(f"{STRINGS}; INSERT INTO t VALUES ('k', 'v'); CHECKPOINT")
    client = fixture.start(address=f"{fixture.settings['address']} options=-csynchronous_commit=on", timeout_ms=600_000,
                           save="INSERT INTO t VALUES ($1, $2) ON CONFLICT DO NOTHING")
    for write in ("DEL k", "DEL k", "SET k w", "SET k w"):
        client.send_batch(write.split())
        until("the commit waits", lambda: sessions_that(fixture, "wait_event = 'SyncRep'"))
        fixture.sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
        fails(client.read(), "TRYAGAIN", "synchronous standby")
    assert client.call("GET", "k") == b"w"


def test_hidden_catalogs(fixture: PostgresFixture) -> None:
    """a map works for a role that may read neither routines nor constraints"""
    user = fixture.name + "_blind"
    fixture.sql(f"{STRINGS}; CREATE USER {user} PASSWORD '{fixture.server.password}'; GRANT ALL ON t TO {user};"
                "REVOKE SELECT ON pg_proc, pg_constraint FROM PUBLIC")
    fixture.settings["address"] = fixture.server.address(fixture.name, user)
    fixture.check(0)
    client = fixture.start()
    client.ok("FENCE users", "SET k v")
    assert client.call("CATALOG")[1:4] == [1, [b"*"], [b"*"]]
    assert client.call("GET", "k") == b"v" and client.call("DEL", "k") == 1


def test_unknown_commit(fixture: PostgresFixture) -> None:
    """a COMMIT that has lost a further server, as that of a foreign table, is no refusal"""
    fixture.sql(f"{STRINGS}; CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql"
                " AS 'BEGIN RAISE USING errcode = NEW.body; END';"
                "CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON t INITIALLY DEFERRED"
                " FOR EACH ROW EXECUTE FUNCTION fail()")
    client = fixture.start()
    for sqlstate, code in (("08006", "TRYAGAIN"), ("40003", "TRYAGAIN"), ("40001", "LATER"), ("23505", "ERR")):
        fails(client.call("SET", "k", sqlstate), code, sqlstate)
