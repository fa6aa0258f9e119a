"""PostgreSQL as its users run it: poolers, several hosts, policies, locks, and the less common types."""
import socket

from tests.harness import HOST, until
from tests.harness.pgbouncer import PgBouncer
from tests.harness.postgres import Postgres

from .changes import put, trigger
from .fixture import PostgresFixture, fails
from .names import await_claim
from .tables import STRINGS


def use_pooler(fixture: PostgresFixture, mode: str, *settings: str) -> PgBouncer:
    pooler = fixture.endings.enter_context(PgBouncer(fixture.server, mode, *settings))
    fixture.settings["address"] = pooler.address(fixture.name)
    return pooler


def sessions_that(fixture: PostgresFixture, condition: str) -> list[str]:
    return fixture.sql(f"SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND {condition}")


def test_shared_session(fixture: PostgresFixture) -> None:
    """two stores share one session of a transaction pooler, and leave nothing in it"""
    fixture.sql(f"{STRINGS}; CREATE TABLE u (LIKE t INCLUDING ALL)")
    pooler = use_pooler(fixture, "transaction", "default_pool_size = 1")
    state = "SELECT name, setting FROM pg_settings UNION ALL SELECT name, statement FROM pg_prepared_statements"
    before = pooler.sql(state, fixture.name)
    first, second = fixture.start(), fixture.start(table="u")
    for turn in range(3):
        first.ok(f"SET k t{turn}", "SET only t")
        second.ok(f"SET k u{turn}")
        assert second.call("DEL", "only") == 0
        assert first.call("MGET", "k", "only") == [b"t%d" % turn, b"t"] and second.call("GET", "k") == b"u%d" % turn
    assert pooler.sql(state, fixture.name) == before


def test_pooled_writers(fixture: PostgresFixture) -> None:
    """behind a pooler a writer keeps its session through failures, and its lock ends with it"""
    fixture.sql("CREATE TABLE t (id text PRIMARY KEY,"
                " body text CHECK (body <> 'bad') UNIQUE DEFERRABLE INITIALLY DEFERRED)")
    for mode in ("transaction", "session"):
        pooler = use_pooler(fixture, mode, "server_round_robin = 1")
        old, new, loader = fixture.start(), fixture.client(), fixture.client()
        old.ok(f"FENCE {mode} ann", "SET k old")
        for value in ("bad", "old"):
            fails(old.call("SET", "other", value), "ERR")
            assert loader.call("GET", "k") == b"old"
            assert pooler.sql("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()",
                              fixture.name) == ["0"]
            old.ok("SET k old")
        assert sessions_that(fixture, "backend_xmin IS NOT NULL AND state = 'idle in transaction'") == []
        fails(new.call("CLAIM", mode, "bob"), "FENCED")
        new.ok(f"FENCE {mode} bob", "SET k new")
        fails(old.call("SET", "k", "late"), "FENCED")
        new.close()
        assert await_claim(old, mode, "ann") == b"FREE" and loader.call("GET", "k") == b"new"
    use_pooler(fixture, "statement")
    fails(fixture.start().call("FENCE", "users"), "TRYAGAIN", "statement pooling")


def test_own_session_lingers(fixture: PostgresFixture) -> None:
    """behind a pooler, a writer does not take its own slow session for a successor"""
    fixture.sql(STRINGS)
    trigger(fixture, "slow", "BEFORE INSERT ON t", "LOOP BEGIN PERFORM pg_sleep(60); EXIT;"
            " EXCEPTION WHEN query_canceled THEN END; END LOOP")
    for mode in ("session", "transaction"):
        use_pooler(fixture, mode)
        client = fixture.start()
        client.ok(f"FENCE {mode} ann", "TIMEOUT 1000")
        fails(client.call("SET", "k", "v"), "TRYAGAIN", "has not answered")
        client.ok("TIMEOUT 10000")
        fails(client.call("PING"), "TRYAGAIN")
        assert client.call("CLAIM", mode, "ann") == b"KEPT"


def test_released_lock(fixture: PostgresFixture) -> None:
    """a session that has lost its lock writes nothing more"""
    fixture.sql(STRINGS)
    trigger(fixture, "unlock", "AFTER INSERT ON t", "PERFORM pg_advisory_unlock_all()")
    client = fixture.start()
    client.ok("FENCE users", "SET k first")
    fails(client.call("SET", "k", "second"), "TRYAGAIN", "no longer holds its name")
    assert fixture.sql("SELECT * FROM t") == ["k|first"]


def test_older_holder(fixture: PostgresFixture) -> None:
    """CLAIM leaves a holder alone that has the locks of an older program, and FENCE ends it"""
    fixture.sql(STRINGS)
    lock = 0xcbf29ce484222325
    for byte in b"users":
        lock = (lock ^ byte) * 0x100000001b3 % 2**64
    high, low = lock >> 33, lock % 2**31
    client = fixture.start()
    with fixture.holding(f"DO $$ BEGIN PERFORM pg_advisory_lock_shared({high}, {low}),"
                         f" pg_advisory_lock({high << 32 | low}); END $$"):
        fails(client.call("CLAIM", "users", "ann"), "FENCED")
        assert len(sessions_that(fixture, "application_name = 'psql' AND pid <> pg_backend_pid()")) >= 1
        client.ok("FENCE users ann")
        assert fixture.sql(f"SELECT pg_try_advisory_lock({high}, {low}),"
                           f" pg_try_advisory_lock({high << 32 | low})") == ["f|f"]


def test_several_hosts(fixture: PostgresFixture) -> None:
    """a writer passes over a silent host and a standby, and --check names a standby"""
    fixture.use(fixture.endings.enter_context(Postgres()))
    fixture.sql(STRINGS + "; INSERT INTO t VALUES ('old', 'row')")
    standby = fixture.endings.enter_context(Postgres(standby_of=fixture.server))
    silent = fixture.endings.enter_context(socket.create_server((HOST, 0))).getsockname()[1]

    def address(*ports: int) -> str:
        hosts = ",".join([HOST] * len(ports))
        return f"host={hosts} port={','.join(map(str, ports))} dbname={fixture.name} user=postgres"

    fixture.start(address=address(standby.port, fixture.server.port)).ok("FENCE users", "SET k v")
    fixture.start(address=address(silent, standby.port, fixture.server.port), timeout_ms=6000).ok("SET k w")
    fixture.check(1, "read-only", address=address(standby.port))
    fixture.check(0, address=address(standby.port, standby.port), read_only="yes")
    client = fixture.start(address=address(standby.port))
    assert client.call("GET", "old") == b"row"
    for request in (["SET", "k", "x"], ["DEL", "k"]):
        fails(client.call(*request), "TRYAGAIN", "read-only")


def test_keepalives(fixture: PostgresFixture) -> None:
    """an idle connection is probed within a minute, and not after the kernel's two hours"""
    fixture.sql(STRINGS)
    fixture.start().expect("PING", "PONG")
    port, = fixture.sql("SELECT client_port FROM pg_stat_activity WHERE application_name = 'cobnut-store'"
                        " AND datname = current_database()")

    def timers() -> list[str]:
        with open("/proc/net/tcp", encoding="ascii") as table:
            return [words[5] for words in map(str.split, table)
                    if words[1].endswith(f":{int(port):04X}") and words[2].endswith(f":{fixture.server.port:04X}")]

    until("the keepalive timer runs", lambda: any(timer.startswith("02:") for timer in timers()))
    assert int(timers()[0][3:], 16) <= 60 * 100


def test_reset_connection(fixture: PostgresFixture) -> None:
    """a load whose idle connection breaks at its first use is repeated on a new one"""
    fixture.sql("CREATE SEQUENCE loads; CREATE VIEW t AS SELECT 'k' AS id,"
                " CASE nextval('loads') WHEN 2 THEN pg_terminate_backend(pg_backend_pid()) || pg_sleep(60)::text"
                " ELSE 'v' END AS body")
    client = fixture.start(read_only="yes")
    assert [client.call("GET", "k") for _ in range(2)] == [b"v", b"v"]
    assert fixture.sql("SELECT last_value FROM loads") == ["3"]


def test_failures_of_keys(fixture: PostgresFixture) -> None:
    """a policy, an index and a view's check fail single keys, and the session goes on"""
    user = fixture.name + "_tenant"
    fixture.sql(f"{STRINGS}; CREATE INDEX ON t (body); CREATE USER {user} PASSWORD '{fixture.server.password}';"
                "CREATE VIEW v AS SELECT * FROM t WHERE body <> 'hidden' WITH CHECK OPTION;"
                f"GRANT ALL ON t TO {user}; ALTER TABLE t ENABLE ROW LEVEL SECURITY;"
                "CREATE POLICY reads ON t FOR SELECT USING (true);"
                "CREATE POLICY adds ON t FOR INSERT WITH CHECK (id <> 'no');"
                "CREATE POLICY changes ON t FOR UPDATE USING (id <> 'theirs'); INSERT INTO t VALUES ('theirs', 'kept')")
    tenant, viewer = fixture.start(address=fixture.server.address(fixture.name, user)), fixture.start(table="v")
    long = "".join(str(hash((number, 1))) for number in range(400))
    for name, client, key, value, cause in [("a", tenant, "no", "v", "42501"), ("a", tenant, "theirs", "v", "42501"),
                                            ("a", tenant, "k", long, "54000"), ("b", viewer, "k", "hidden", "44000")]:
        client.ok(f"FENCE {name}")
        fails(client.batch(["SET", "good", "lost"], ["SET", key, value]), "FAILED", cause)
        client.ok("SET other v")
    assert fixture.sql("SELECT * FROM t ORDER BY id") == ["other|v", "theirs|kept"]
    fixture.sql(f"REVOKE UPDATE ON t FROM {user}")
    fails(tenant.call("SET", "other", "w"), "TRYAGAIN", "permission denied")


def test_bad_row(fixture: PostgresFixture) -> None:
    """a row that cannot be read fails only its own key, in a load and in a page"""
    fixture.sql("CREATE TABLE rows AS SELECT generate_series(0, 9) AS id;"
                "CREATE FUNCTION text_of(id integer) RETURNS text STABLE LANGUAGE plpgsql"
                " AS $$ BEGIN IF id = 7 THEN RAISE 'unlucky'; END IF; RETURN 6 / (id - 2); END $$;"
                "CREATE VIEW t AS SELECT id, text_of(id) AS body FROM rows")
    client = fixture.start(read_only="yes")
    client.ok("FENCE users")
    values = client.call("MGET", *range(10))
    fails(values.pop(7), "FAILED", "unlucky")
    fails(values.pop(2), "ERR", "division by zero")
    assert values == [b"-3", b"-6", b"6", b"3", b"2", b"1", b"1", b"0"]
    fails(client.call("MGET", 7), "FAILED", "unlucky")
    assert client.call("SCAN", 0) == [b"0", [b"%d" % key for key in range(10)]]


def test_locks(fixture: PostgresFixture) -> None:
    """a locked row is for later, and so is a row that another session is inserting"""
    fixture.sql(f"{STRINGS}; INSERT INTO t VALUES ('locked', 'first')")
    client = fixture.start(timeout_ms=600_000)
    client.ok("FENCE users")
    with fixture.holding("UPDATE t SET body = 'held'; INSERT INTO t VALUES ('new', 'held')"):
        for request in (["SET", "locked", "v"], ["DEL", "locked"], ["SET", "new", "v"]):
            fails(client.batch(["SET", "k", "lost"], request), "LATER", "55P03")
        client.ok("SET other v")
    until("the locks are gone", lambda: client.batch(["SET", "locked", "v"], ["SET", "new", "v"]) == [b"OK"] * 2)
    assert fixture.sql("SELECT id FROM t ORDER BY id") == ["locked", "new", "other"]


def test_insert_meanwhile(fixture: PostgresFixture) -> None:
    """a row that another session inserts after the batch has missed it is updated"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, a text, b text); CREATE TABLE gate (x integer)")
    trigger(fixture, "wait", "BEFORE INSERT ON t", "WHILE NEW.a = 'ours' AND NOT EXISTS (SELECT FROM gate) LOOP"
            " PERFORM pg_sleep(0.01); END LOOP")
    client = fixture.start(columns="id, *", timeout_ms=600_000)
    client.send_batch(put(1, "CREATE", a="ours"), put(2, "REPLACE", a="ours"))
    until("the insert waits", lambda: sessions_that(fixture, "wait_event = 'PgSleep'"))
    fixture.sql("INSERT INTO t VALUES (1, 'theirs', 'b'), (2, 'theirs', 'b'); INSERT INTO gate VALUES (1)")
    assert client.read() == [2, 1] and fixture.sql("SELECT * FROM t ORDER BY id") == ["1|ours|b", "2|ours|"]


def test_time_runs_out(fixture: PostgresFixture) -> None:
    """the timeout is that of a whole batch or load, and TIMEOUT changes it"""
    fixture.sql(STRINGS + "; CREATE VIEW v AS SELECT id, current_setting('statement_timeout') AS body FROM t")
    trigger(fixture, "slow", "BEFORE INSERT ON t", "PERFORM pg_sleep(0.05)")
    client = fixture.start()
    client.ok("FENCE users", "TIMEOUT 1500")
    fails(client.batch(*(["SET", key, "v"] for key in range(40))), "LATER", "57014")
    client.ok("TIMEOUT 10000", "SET k v")
    assert fixture.sql("SELECT id FROM t") == ["k"]
    reader = fixture.start(table="v", read_only="yes")
    reader.expect("PING", "PONG")
    reader.ok("TIMEOUT 59999")
    assert 30_000 < int(reader.call("GET", "k").removesuffix(b"ms").replace(b"s", b"000")) < 60_000


def test_retyped(fixture: PostgresFixture) -> None:
    """wider types, and a column that is generated no more"""
    fixture.sql("CREATE TABLE t (id integer PRIMARY KEY, n integer, twice bigint GENERATED ALWAYS AS (2) STORED)")
    writer, loader = fixture.start(columns="id, *"), fixture.client()
    writer.ok("FENCE users")
    assert writer.call(*put(1, n=1)) == 1 and loader.hash(1) == {b"n": b"1"}
    fixture.sql("ALTER TABLE t ALTER id TYPE bigint, ALTER n TYPE text")
    assert writer.call(*put(2**40, n="word")) == 1 and loader.hash(2**40) == {b"n": b"word"}
    fixture.sql("ALTER TABLE t ALTER twice DROP EXPRESSION")
    assert writer.call(*put(1, twice=5)) == 1 and loader.hash(1) == {b"n": b"1", b"twice": b"5"}


def test_key_types(fixture: PostgresFixture) -> None:
    """keys of char(n), citext and an identity column; dates are ISO"""
    fixture.sql("CREATE EXTENSION citext; CREATE TABLE padded (id char(5) PRIMARY KEY, body text);"
                "CREATE TABLE cased (id citext PRIMARY KEY, body text);"
                "CREATE TABLE uuids (id uuid PRIMARY KEY, body text);"
                "CREATE TABLE t (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, body timestamptz);"
                f"ALTER DATABASE {fixture.name} SET DateStyle = 'SQL, DMY';"
                f"ALTER DATABASE {fixture.name} SET timezone = 'Asia/Kolkata'")
    for table, other, cause in (("padded", "Ann ", "a space at its end"), ("cased", "ann", "for another one")):
        client = fixture.start(table=table)
        client.ok("SET Ann 1", "SET Ann 2", "SET Bruno 3")
        fails(client.call("SET", other, "v"), "ERR", cause)
        assert client.call("DEL", other) != 1 and client.call("MGET", "Ann", other, "Bruno") == [b"2", None, b"3"]
        assert client.call("SCAN", 0) == [b"0", [b"Ann", b"Bruno"]] and client.call("DEL", "Ann") == 1
    client = fixture.start()
    client.ok("SET 7 2030-01-01T00:00Z", "SET 7 2030-02-01T00:00Z")
    assert client.call("GET", 7) == b"2030-02-01 05:30:00+05:30"
    fails(fixture.start(table="uuids").call("DEL", "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"), "ERR", "in lower case")
    fixture.check(1, "strip-prefix", table="uuids", key_prefix="u:")


def test_routines(fixture: PostgresFixture) -> None:
    """a function and a procedure as own save, and a trigger that skips needless updates"""
    upsert = "LANGUAGE sql AS 'INSERT INTO t VALUES ($1, upper($2)) ON CONFLICT (id) DO UPDATE SET body = upper($2)'"
    fixture.sql(f"{STRINGS}; CREATE FUNCTION f(text, text) RETURNS void {upsert};"
                f"CREATE PROCEDURE p(text, text) {upsert};"
                "CREATE TRIGGER z BEFORE UPDATE ON t FOR EACH ROW "
                "EXECUTE FUNCTION suppress_redundant_updates_trigger()")
    for key, save in (("f", "SELECT f($1, $2)"), ("p", "CALL p($1, $2)"), ("t", "")):
        fixture.start(save=save).ok(f"SET {key} v", f"SET {key} v")
    assert fixture.sql("SELECT * FROM t ORDER BY id") == ["f|V", "p|V", "t|v"]


def test_unknown_parameter(fixture: PostgresFixture) -> None:
    """the error names an unknown parameter of the address, unless it may be a part of the password"""
    fixture.check(1, "the parameter 'pgbouncer' in the address; remove it",
                  address=f"postgresql://{HOST}/a?pgbouncer=true")
    fixture.check(1, "the parameter 'database'", address=f"host={HOST} database=app password=x")
    assert "secret" not in fixture.check(1, "after the password", address=f"host={HOST} password=my secret=word")
