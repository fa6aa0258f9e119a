"""PostgreSQL's stream meets invisible commits, failovers, and peers that leave or stall."""
import signal

from tests.harness import WAIT_SECONDS, until
from tests.harness.pgbouncer import PgBouncer
from tests.harness.ports import HOST
from tests.harness.postgres import Postgres

from .fixture import fails, flags_of
from .follow_tables import PLAIN, PUBLISH, UPDATE, expect
from .mirror_rows import MIRROR
from .streams import SqlSession, Stream, StreamFixture


def set_standbys(fixture: StreamFixture, names: str) -> None:
    """The checkpointer tells the sessions whether to wait. It reads its settings between two checkpoints."""
    fixture.sql(f"SET synchronous_commit = local; ALTER SYSTEM SET synchronous_standby_names = '{names}';"
                "SELECT pg_reload_conf()")
    until("the setting holds", lambda: fixture.server.sql("SHOW synchronous_standby_names") == [names])
    fixture.sql("CHECKPOINT; CHECKPOINT")


def commit_unseen(fixture: StreamFixture, statement: str = UPDATE) -> None:
    """The commit is in the WAL, and waits for a standby that does not exist."""
    fixture.session().send(statement)
    fixture.await_session("wait_event = 'SyncRep'")


def begin_write(session: SqlSession) -> str:
    return session.run("BEGIN; SELECT pg_current_xact_id()")[0]


def await_slot_behind(fixture: StreamFixture, xid: str) -> None:
    fixture.await_session(f"pid IN (SELECT pid FROM pg_locks WHERE NOT granted AND transactionid = '{xid}')")


def test_invisible_commit(fixture: StreamFixture) -> None:
    """P1: a key is pushed only when loads see its commit, and holds up no other"""
    fixture.create(PLAIN + PUBLISH)
    stream = fixture.follow(address=f"{fixture.settings['address']} application_name=nobody")
    set_standbys(fixture, "nobody")
    commit_unseen(fixture)
    assert stream.sync() == []
    expect(fixture, stream, "INSERT INTO t VALUES (2)", b"2")
    assert fixture.client().call("GET", 1) == b"old"
    set_standbys(fixture, "")
    assert stream.read() == [b"invalidate", [b"1"]] and fixture.client().call("GET", 1) == b"new"

    set_standbys(fixture, "nobody")
    commit_unseen(fixture, "ALTER PUBLICATION cobnut DROP TABLE t")
    stream.ends("altered")


def test_commit_before_slot(fixture: StreamFixture) -> None:
    """P2: a new slot waits twice for running transactions, and misses one that commits meanwhile"""
    fixture.create(PLAIN + PUBLISH)
    client, first, second = fixture.start(), fixture.session(), fixture.session()
    set_standbys(fixture, "nobody")
    xid = begin_write(first)
    stream = Stream(fixture)
    await_slot_behind(fixture, xid)
    xid = begin_write(second)
    first.run("ROLLBACK")
    await_slot_behind(fixture, xid)
    commit_unseen(fixture)
    second.run("ROLLBACK")
    fixture.await_session("query = 'SELECT pg_current_snapshot()'")
    assert client.call("GET", 1) == b"old" and not stream.has_input()
    set_standbys(fixture, "")
    assert stream.accepted().sync() == [] and client.call("GET", 1) == b"new"


def test_any_standby(fixture: StreamFixture) -> None:
    """P6: the stream never releases a commit that waits for a standby"""
    fixture.create(PLAIN + PUBLISH)
    stream = fixture.follow()
    assert stream.sync() == stream.sync() == []
    set_standbys(fixture, "*")
    commit_unseen(fixture)
    stream.ends("synchronous standby")
    Stream(fixture).ends("synchronous standby", pings=False)
    fixture.check(1, "synchronous standby")
    fixture.await_no_slot()
    assert fixture.sql("SELECT body FROM t") == ["old"]


def test_failover(fixture: StreamFixture) -> None:
    """P5: loads and the stream do not stay on different servers"""
    def lead_to(server: Postgres) -> None:
        lines = ["[app]", *server.address(fixture.name, "cache").split(), ""]
        fixture.path("services").write_text("\n".join(lines), encoding="utf-8")

    fixture.create(PLAIN + PUBLISH)
    other = fixture.endings.enter_context(Postgres(standby_of=fixture.server))
    fixture.check(1, "is a standby", address=other.address(fixture.name))
    fails(fixture.start(address=other.address(fixture.name)).call("GET", 1), "TRYAGAIN", "is a standby")
    Stream(fixture).ends("is a standby", pings=False)
    both = f" host={HOST},{HOST} port={other.port},{fixture.server.port}"
    fixture.follow(address=other.address(fixture.name) + both).close()

    lead_to(fixture.server)
    early = fixture.launch("env", "PGSERVICEFILE=services", fixture.program, fixture.kind,
                           *flags_of(fixture.settings | {"address": "service=app"}))
    stream = Stream(fixture).accepted()
    assert early.call("GET", 1) == b"old"
    other.sql("SELECT pg_promote();" + UPDATE, fixture.name)
    lead_to(other)
    assert fixture.client().call("GET", 1) == b"new"
    stream.ends("does not have the stream's slot")
    Stream(fixture).accepted()
    assert early.call("GET", 1) == b"new"


def test_pooler_moves(fixture: StreamFixture) -> None:
    """if a pooler leads open connections to a standby, a polled stream ends, and loads and scans of followers fail"""
    fixture.create(PLAIN + "CREATE MATERIALIZED VIEW m AS TABLE t")
    standby = fixture.endings.enter_context(Postgres(standby_of=fixture.server))
    pooler = fixture.endings.enter_context(PgBouncer(fixture.server, "transaction", users=("postgres", "cache")))
    fixture.settings["address"] = pooler.address(fixture.name, "cache")
    follower, unfollowed = fixture.start(), fixture.start(follow="no")
    stream, scanner = fixture.follow(table="m", **MIRROR), fixture.client()
    assert stream.sync() == [] and follower.call("GET", 1) == unfollowed.call("GET", 1) == b"old"
    assert scanner.call("SCAN", 0)[1] == [b"1"]

    pooler.lead_to(standby)
    until("the pooler has moved", lambda: pooler.sql("SELECT pg_is_in_recovery()", fixture.name) == ["t"])
    stream.ends("is a standby")
    fails(follower.call("GET", 1), "TRYAGAIN", "is a standby")
    fails(scanner.call("SCAN", 0), "TRYAGAIN", "is a standby")
    assert unfollowed.call("GET", 1) == b"old"

    pooler.lead_to(fixture.server)
    until("loads are back", lambda: follower.call("GET", 1) == b"old")


def test_endings(fixture: StreamFixture) -> None:
    """no slot outlives its client, its start or its program, and PostgreSQL can shut down"""
    fixture.create(PLAIN + PUBLISH)
    fixture.follow().close()
    fixture.await_no_slot()

    writer = fixture.session()
    xid = begin_write(writer)
    with Stream(fixture):
        await_slot_behind(fixture, xid)
    fixture.await_no_slot()
    until("the start gives up", lambda: "open transaction" in Stream(fixture, timeout_ms=1000).read())
    fixture.await_no_slot()
    writer.run("ROLLBACK")

    for session in ("walsender", "client backend"):
        stream = Stream(fixture).accepted()
        fixture.sql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'cache'"
                    f" AND backend_type = '{session}'")
        stream.ends("database", pings=False)
        fixture.await_no_slot()
    Stream(fixture).accepted()
    fixture.processes.pop().kill()
    fixture.await_no_slot()

    with PgBouncer(fixture.server, "session", "ignore_startup_parameters = replication") as pooler:
        fixture.check(1, "replication", address=pooler.address(fixture.name))

    stream = fixture.follow()
    assert fixture.server.process
    fixture.server.process.send_signal(signal.SIGINT)
    stream.ends("database", pings=False)
    assert fixture.server.process.wait(WAIT_SECONDS) == 0


def test_stalls(fixture: StreamFixture) -> None:
    """the slots of a silent client, of one that reads nothing, and of a frozen program end"""
    fixture.create("CREATE TABLE t (id text PRIMARY KEY, body text);" + PUBLISH)
    fixture.follow(timeout_ms=10_000)
    fixture.processes[0].send_signal(signal.SIGSTOP)
    fixture.follow(timeout_ms=10_000)
    fixture.sql("INSERT INTO t SELECT repeat('k', 1000) || generate_series(1, 2000)")
    Stream(fixture).accepted().ends("no PING", pings=False)
    fixture.await_no_slot()
