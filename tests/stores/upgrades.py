"""Outboxes that pass between this server and --old-binary."""
from typing import cast
from unittest import SkipTest

from tests.harness import until
from tests.harness.cluster import QUICK_FAILOVER
from tests.harness.fixtures.databases import BAD, AnyTable, PostgresTable, RemoteTable
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, THROUGH, StoreFixture, StoreNode, with_each
from tests.harness.marks import long
from tests.harness.migrations.one_slot import TAG
from tests.harness.mysql import in_mysql
from tests.harness.programs import version
from tests.harness.requests import run, script
from tests.harness.resp import is_error
from tests.harness.stores import facts

from .chain import Chain, new_rows
from .order import with_each_sql

SCHEMA = f"""
CREATE TABLE folders (id text PRIMARY KEY, name text);
CREATE TABLE notes (id text PRIMARY KEY, folder text, edits integer, body text,
                    FOREIGN KEY (folder) REFERENCES folders (id) ON DELETE CASCADE);
CREATE TABLE marked (id text PRIMARY KEY, body text, gone integer);
CREATE TABLE stock (id text PRIMARY KEY, amount integer CHECK (amount >= 0));
INSERT INTO folders VALUES ('{TAG}0', 'first');
INSERT INTO notes VALUES ('{TAG}', '{TAG}0', 0, 'first');
INSERT INTO marked VALUES ('{TAG}0', 'own', 0);
"""
OWN_SQL = ('load "SELECT id, body FROM marked WHERE id = ANY($1) AND gone = 0" '
           'save "INSERT INTO marked VALUES ($1, $2, 0) ON CONFLICT (id) DO UPDATE SET body = excluded.body, gone = 0" '
           'delete "UPDATE marked SET gone = 1 WHERE id = $1"')
WITH_RELATED_TABLES = ("0.5.0", "0.6.0")  # the first releases that order the writes of related tables
DELAYED = ["folders", "notes", "marked"]


class Application:
    """In each turn one node takes its writes, and another node or version sends them."""

    def __init__(self, fixture: StoreFixture, table: RemoteTable) -> None:
        self.fixture, self.table, self.turn = fixture, table, 0
        table.sql(SCHEMA)
        own_sql = OWN_SQL if isinstance(table, PostgresTable) else in_mysql(OWN_SQL).replace("ANY($1)", "$1")
        for name, fields in (("folders", f"id,name {BEHIND}"), ("notes", f"id,* {BEHIND}"),
                             ("marked", f"id,body {BEHIND} {own_sql}"), ("stock", f"id,amount {THROUGH}")):
            fixture.flags += ["--map", f"{name}:* {table.fields(name, fields)} strip-prefix yes store-timeout 15s"]

    def await_sent(self, node: StoreNode) -> None:
        for name in DELAYED:
            node.order("MAP.SET", f"{name}:*", "write-delay", "1ms")
        for name in DELAYED:
            until(f"{node.name} takes writes", lambda: not is_error(node.ask("DEL", f"{name}:{TAG}none")))
            until(f"{node.name} has sent {name}", lambda: not facts(node, f"{name}:*")["outbox-keys"])

    def fill_outbox(self, node: StoreNode) -> None:
        self.await_sent(node)
        self.turn += 1
        old, new = f"{TAG}{self.turn - 1}", f"{TAG}{self.turn}"
        self.table.sql(f"INSERT INTO folders VALUES ('{new}', 'empty')")
        for name in DELAYED:
            node.order("MAP.SET", f"{name}:*", "write-delay", "1h")
        script(self.fixture.connect(node), f"""
            INCR stock:{TAG} -> {self.turn}
            SET folders:{new} current -> OK
            HINCRBY notes:{TAG} edits 1 -> {self.turn}
            HSET notes:{TAG} folder {new} -> 0
            SET marked:{new} own -> OK
            GETDEL marked:{old} -> own
            GETDEL folders:{old} -> *""")
        assert all(facts(node, f"{name}:*")["outbox-keys"] for name in DELAYED)
        self.table.sql(f"UPDATE notes SET body = 'turn {self.turn}'")

    def check_rows(self, node: StoreNode) -> None:
        self.await_sent(node)
        turn = self.turn
        rows = self.table.sql(
            "SELECT folder, name, edits, body FROM notes JOIN folders ON folders.id = folder;"
            "SELECT id FROM marked WHERE gone = 0; SELECT sum(gone) FROM marked; SELECT amount FROM stock;"
            f"SELECT count(*) FROM folders WHERE id = '{TAG}{turn - 1}'")
        assert rows == [f"{TAG}{turn}|current|{turn}|turn {turn}", f"{TAG}{turn}", str(turn), str(turn),
                        "0"], (turn, version(node.program), rows)


def released(fixture: StoreFixture, *versions: str) -> str:
    if any(each in version(fixture.old_release()) for each in versions):
        return fixture.old_binary
    raise SkipTest(f"it needs version {' or '.join(versions)} as --old-binary")


def hand_over(fixture: StoreFixture, master: StoreNode, backup: StoreNode, is_killed: bool) -> None:
    if is_killed:
        fixture.kill(master)
        until(f"{backup.name} has taken over", backup.is_master)
        fixture.revive(master)
    else:
        fixture.fail_over(backup)
    await_backup(fixture, backup)


def await_backup(fixture: StoreFixture, master: StoreNode) -> None:
    fixture.settle()
    wanted = {"cluster_backups_missing": "0", "cluster_roster_settled": "1"}
    until(f"{master.name} has its backup", lambda: wanted.items() <= master.info("cluster").items())


@long
@with_each("postgres", "mysql")
def test_half_upgraded(fixture: StoreFixture, table: RemoteTable) -> None:
    """an outbox passes between --old-binary and this server in both directions, by handovers, kills and the log"""
    application = Application(fixture, table)
    fixture.programs = [fixture.old_release(), fixture.binary]
    fixture.flags += ["--backup-count", "1", *QUICK_FAILOVER, *DURABLE]
    master, _, _, backup = cast(list[StoreNode], fixture.form(replicas=1))
    for is_killed in (False, False, True, True):
        await_backup(fixture, master)
        application.fill_outbox(master)
        hand_over(fixture, master, backup, is_killed)
        master, backup = backup, master
        application.check_rows(master)

    application.fill_outbox(master)
    for node in (backup, master):
        fixture.kill(node)
    master.program = fixture.binary
    for node in (master, backup):
        fixture.revive(node)
    fixture.settle()
    application.check_rows(master if master.is_master() else backup)


def fill_related(chain: Chain) -> None:
    """A dead letter, new rows in three tables, counters, and deletes that must wait for a move."""
    chain.await_health()
    chain.reset()
    chain.write(f"HSET a:2 v {BAD}")
    chain.await_sent(set_aside=1)
    chain.hold()
    chain.write(";".join(["HINCRBY c:1 n 1", "HINCRBY b:2 n 1", *new_rows(10)[:3], "HSET c:1 p 2", "DEL a:1",
                          "DEL c:2", "HINCRBY b:2 n 2"]))
    assert chain.total("outbox-keys") == 8


def check_related(chain: Chain) -> None:
    """It corrects the dead letter."""
    chain.release()
    chain.await_sent(set_aside=1)
    chain.expect("SELECT id, v FROM a", "2|old", "10|new")
    chain.expect("SELECT id, p, n FROM b", "2|2|13", "3|2|10", "10|10|")
    chain.expect("SELECT id, p, n FROM c", "1|2|11", "10|10|")
    chain.write("HSET a:2 v good")
    chain.await_sent()
    chain.expect("SELECT v FROM a", "good", "new")


def serve_released(chain: Chain, *flags: object) -> StoreNode:
    program = released(chain.fixture, *WITH_RELATED_TABLES)
    chain.use(cast(StoreNode, chain.fixture.server(chain.maps(), "--save", "", *flags, program=program)))
    return chain.node


def upgrade(chain: Chain) -> None:
    chain.node.kill()
    chain.node.program = chain.fixture.binary
    chain.node.start()
    chain.use(chain.node)


@with_each_sql
def test_released_log(fixture: StoreFixture, table: AnyTable) -> None:
    """the outboxes of related tables in a log of a release are sent whole, also after its compaction"""
    chain = Chain(fixture, table)
    for compacts in (False, True):
        node = serve_released(chain, *DURABLE)
        fill_related(chain)
        if compacts:
            node.compact()
        upgrade(chain)
        check_related(chain)
        node.terminate()
        node.kill()


@with_each_sql
def test_released_dump(fixture: StoreFixture, table: AnyTable) -> None:
    """the outboxes of related tables in a dump.rdb of a release are set aside, and sent whole after RETRY"""
    chain = Chain(fixture, table)
    serve_released(chain)
    fill_related(chain)
    chain.client.ok("SAVE")
    upgrade(chain)
    chain.await_sent(set_aside=8)
    chain.hold()
    # A delete that is retried before the move which it must follow is set aside again.
    for _ in range(2):
        run(chain.client, [("MAP.STORE", chain.name(name), "RETRY") for name in "abc"])
        chain.release()
        until("all writes were tried", lambda: chain.total("outbox-keys") == chain.total("set-aside"))
    check_related(chain)
