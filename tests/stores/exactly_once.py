"""A batch whose answer is lost, with the connection or with the master, is stored exactly once."""
from __future__ import annotations

import os
import subprocess

from tests.harness import Server, until
from tests.harness.failover_group import Group
from tests.harness.fixtures.databases import AnyTable, MysqlTable, PostgresTable, RemoteTable
from tests.harness.fixtures.stores import BEHIND, THROUGH, StoreFixture, follow, with_each
from tests.harness.marks import long, unsanitized
from tests.harness.preload import SYNCS_HANG, Disk, disk_switch
from tests.harness.requests import lines, run

from .order import with_each_sql
from .shop import Shop, flags_of, order, print_sql, run_script

TAKE_ONE = "HINCRBY p:1 stock -1"  # The line's trigger makes the same change.
TAKE_BACK = "HINCRBY p:1 stock 1"  # Together with the trigger, it leaves the old value.


def hand_over(group: Group, *words: object) -> Server:
    old = group.await_whole()
    group.order_failover(old, *words)
    until("another member leads", lambda: group.agreed_master() not in (None, old))
    return group.await_whole()


def lose_commits(fixture: StoreFixture, table: RemoteTable, mode: str, more: str) -> Shop:
    shop = Shop(fixture, table, mode)
    node = shop.serve()
    for number, action in enumerate(("lose answer", "lose request"), 1):
        with shop.at_commits(action) as hit:
            run(fixture.connect(node), order(number, more))
            shop.await_sent(node)
        assert hit
    assert node.ask("HGET", "o:1", "total") == b"10", "a key that is settled by the table is loaded again"
    return shop


@long.on("mysql")
@with_each("postgres", "mysql")
def test_lost_commit_behind(fixture: StoreFixture, table: RemoteTable) -> None:
    """the answer to a COMMIT is lost, or the COMMIT itself: each trigger runs once, and each increment counts once"""
    lose_commits(fixture, table, BEHIND, TAKE_BACK).expect_orders(2, stock=1000)


@long.on("postgres")
@with_each("postgres", "mysql")
def test_lost_commit_through(fixture: StoreFixture, table: RemoteTable) -> None:
    """the same under write-through, whose client learns the true outcome"""
    lose_commits(fixture, table, THROUGH, "").expect_orders(2, stock=998)


@long.on("mysql")
@with_each("postgres", "mysql")
def test_kill_after_commit(fixture: StoreFixture, table: RemoteTable) -> None:
    """the server dies before the answer to its COMMIT, and again before it has reached the database"""
    shop = Shop(fixture, table)
    node = shop.serve()
    with shop.at_commits("hold answer") as hit:
        run(fixture.connect(node), order(1, TAKE_BACK))
        until("the batch is committed", lambda: hit)
        run(fixture.connect(node), order(2, TAKE_ONE))
        node.kill()
    with shop.relay.refusing():
        node.start()
        until("the maps are taken over", lambda: node.ask("DEL", "l:0") == 0)
        node.kill()
    node.start()
    shop.await_sent(node)
    shop.expect_orders(2, stock=998)


@with_each("sqlite")
def test_unsent_after_kill(fixture: StoreFixture, table: AnyTable) -> None:
    """even without cobnut_writers, a restart knows that an increment was never sent"""
    shop = Shop(fixture, table, has_table=False)
    node = shop.serve()
    for number, more in enumerate((TAKE_ONE, "HINCRBY p:1 stock -5"), 1):
        shop.await_health(node)
        shop.delay(node, "1h")
        run(fixture.connect(node), order(number, more))
        node.kill()
        node.start()
        shop.await_sent(node)
    shop.expect_orders(2, stock=992)


@with_each("sqlite")
def test_unsent_after_handover(fixture: StoreFixture, table: AnyTable) -> None:
    """so does a successor, after a FAILOVER in a group and after the master's stop"""
    shop = Shop(fixture, table, has_table=False)
    group = shop.form_group()
    for number in (1, 2):
        master = group.await_whole()
        shop.await_health(master)
        shop.delay(master, "1h")
        run(master.connect(), order(number, TAKE_ONE))
        if number == 1:
            hand_over(group)
        else:
            master.restart()
        shop.await_sent(group.await_whole())
    shop.expect_orders(2, stock=996)


@long.on("mysql")
@with_each("postgres", "mysql")
def test_handover_during_batch(fixture: StoreFixture, table: RemoteTable) -> None:
    """the answer to a batch does not come before a FAILOVER ends, in a group and with a plain replica"""
    shop = Shop(fixture, table)
    group = shop.form_group()
    with shop.at_commits("hold answer") as hit:
        run(group.master().connect(), order(1, TAKE_BACK))
        until("the batch is committed", lambda: hit)
        shop.await_sent(hand_over(group))
    for member in group.members:
        member.kill()

    shop.maps = {name: fields + " store-writer pair" for name, fields in shop.maps.items()}
    master = shop.serve()
    replica = follow(fixture, master)
    with shop.at_commits("hold answer") as hit:
        run(fixture.connect(master), order(2, TAKE_BACK))
        until("the batch is committed", lambda: hit)
        master.order("FAILOVER")
        until("the replica leads", lambda: replica.info("replication")["role"] == "master")
        shop.await_sent(replica)
    shop.expect_orders(2, stock=1000)


@long
@with_each("postgres")
def test_new_writer_name(fixture: StoreFixture, table: PostgresTable) -> None:
    """a restart with another store-writer asks the rows of the old name, and the way back raises no alarm"""
    shop = Shop(fixture, table)
    node = shop.serve()
    for number, writer in enumerate(("second", '""'), 1):
        with shop.at_commits("hold answer") as hit:
            run(fixture.connect(node), order(number, TAKE_BACK))
            until("the batch is committed", lambda: hit)
            node.kill()
        node.maps = {name: f"{fields} store-writer {writer}" for name, fields in shop.maps.items()}
        node.start()
        shop.await_health(node)
    shop.expect_orders(2, stock=1000)
    assert not any(store["lost-commits"] for store in shop.stores(node))


@with_each("postgres")
def test_plain_promotion(fixture: StoreFixture, table: PostgresTable) -> None:
    """after REPLICAOF NO ONE a committed batch is no dead letter, and a new value replaces one"""
    shop = Shop(fixture, table)
    master = shop.serve()
    replica = follow(fixture, master)
    with shop.at_commits("hold answer") as hit:
        run(fixture.connect(master), order(1))
        until("the batch is committed", lambda: hit)
        assert run(fixture.connect(master), lines("HSET p:2 price 21; WAIT 1 0"))[-1] == 1
        master.kill()
    replica.order("REPLICAOF", "NO", "ONE")
    until("the order has left the outbox", lambda: not shop.stores(replica)[1]["outbox-keys"])
    replica.ask("HSET", "p:2", "price", 22)
    until("the new value is stored", lambda: table.sql("SELECT price FROM p WHERE id = 2") == ["22"])
    replica.ask("MAP.STORE", "l:*", "RETRY")  # The line may not have been part of the batch.
    shop.await_sent(replica)
    shop.expect_orders(1, stock=999)


@unsanitized  # It preloads a library.
@with_each("sqlite")
def test_record_is_synced(fixture: StoreFixture, table: AnyTable) -> None:
    """no batch is sent before the disk has the record of its attempt, even with appendfsync no"""
    disk = Disk(disk_switch(os.path.join(fixture.folder, "fault")))
    fixture.environment |= disk.switch.environment
    shop = Shop(fixture, table)
    node = shop.serve("--appendfsync", "no")
    with disk.failing(SYNCS_HANG) as has_hit:
        run(fixture.connect(node), order(1))
        until("the AOF is being synced", has_hit)
        assert table.sql("SELECT id FROM o") == []
    shop.await_sent(node)
    shop.expect_orders(1, stock=999)


@with_each("sqlite")
def test_other_ids(fixture: StoreFixture, table: AnyTable) -> None:
    """an unexpected id dead-letters the inherited writes, and an older one also tells of lost commits"""
    shop = Shop(fixture, table)
    node = shop.serve()
    for price, attempt, lost_commits in ((11, "stranger-900", 0), (12, "restored-1", 1)):
        shop.await_health(node)
        shop.delay(node, "1h")
        node.ask("HSET", "p:2", "price", price)
        node.kill()
        table.sql(f"UPDATE cobnut_writers SET attempt = '{attempt}' WHERE name LIKE 'p:%' AND session = 0")
        node.start()
        until("the write is dead-lettered", lambda: shop.stores(node)[0]["set-aside"] == 1)
        assert shop.stores(node)[0]["lost-commits"] == lost_commits
        assert table.sql("SELECT price FROM p WHERE id = 2") != [str(price)]
        node.ask("MAP.STORE", "p:*", "RETRY")
        shop.await_sent(node)
        assert table.sql("SELECT price FROM p WHERE id = 2") == [str(price)]
    node.await_log("the database of map 'p:*' has lost commits")


def break_and_mend(shop: Shop, node: Server, number: int, damage: str, cause: str) -> None:
    """The order after the damage is stored, and the one after the SQL of the warning uses the table again."""
    def warning() -> str:
        return shop.stores(node)[1]["writers-table-error"] or ""

    run_script(shop.table, damage)
    run(node.connect(), order(number, TAKE_ONE))
    shop.await_sent(node)
    assert cause in warning() and warning() in node.log(), warning()
    run_script(shop.table, warning().partition("Run: ")[2])
    until("the warnings end", lambda: not any(store["writers-table-error"] for store in shop.stores(node)))
    before = shop.table.sql("SELECT * FROM cobnut_writers")
    run(node.connect(), order(number + 1, TAKE_ONE))
    shop.await_sent(node)
    assert shop.table.sql("SELECT * FROM cobnut_writers") != before


def serve_as_other_user(shop: Shop, table: RemoteTable) -> str:
    """Returns the account."""
    password = table.server.password_file.read_text(encoding="utf-8").strip()
    if isinstance(table, MysqlTable):
        table.server.sql(f"CREATE USER shop IDENTIFIED BY '{password}';" + "".join(
            f"GRANT SELECT, INSERT, UPDATE, DELETE ON {name} TO shop;" for name in "pol"))
        shop.maps = {name: fields.replace("admin@", "shop@") for name, fields in shop.maps.items()}
    else:
        table.sql(f"CREATE USER shop PASSWORD '{password}'; GRANT ALL ON p, o, l, audit TO shop")
        shop.maps = {name: fields.replace("user=postgres", "user=shop") for name, fields in shop.maps.items()}
    return "shop"


@long.on("mysql", "postgres")
@with_each("sqlite", "postgres", "mysql")
def test_unusable_table(fixture: StoreFixture, table: AnyTable) -> None:
    """cobnut_writers is dropped, gets other columns or loses a grant: no write is lost, and the warning mends it"""
    shop = Shop(fixture, table, has_table=False)
    damages = [("DROP TABLE cobnut_writers", "is missing"),
               ("ALTER TABLE cobnut_writers RENAME COLUMN attempt TO other", "has other columns"),
               ("DROP TABLE cobnut_writers; CREATE TABLE cobnut_writers"
                " (name text, session integer, owner text, attempt text, more integer NOT NULL)", "")]
    if isinstance(table, (PostgresTable, MysqlTable)):
        damages.append((f"REVOKE UPDATE ON cobnut_writers FROM {serve_as_other_user(shop, table)}", "lacks a grant"))
    shop.create_writers_table()
    node = shop.serve()
    for number, (damage, cause) in enumerate(damages):
        if isinstance(table, PostgresTable) and not cause:
            damage += "; GRANT ALL ON cobnut_writers TO shop"
        break_and_mend(shop, node, 2 * number + 1, damage, cause or "refuses its rows")
    shop.expect_orders(2 * len(damages), stock=1000 - 4 * len(damages))


@with_each("postgres")
def test_doubt_without_table(fixture: StoreFixture, table: PostgresTable) -> None:
    """without cobnut_writers the start and the log warn, and a lost answer names its keys"""
    shop = Shop(fixture, table, has_table=False)
    node = shop.serve("--hide-user-data-from-log", "no")
    node.await_log("the table cobnut_writers is missing")
    with shop.at_commits("lose answer"):
        run(fixture.connect(node), order(1))
        node.await_log("whether these keys were stored, so it sends them again: 'o:1'")
    shop.await_sent(node)
    assert table.sql("SELECT id FROM l") == ["1"]


@with_each("postgres")
def test_beside_publication(fixture: StoreFixture, table: PostgresTable) -> None:
    """followed maps use cobnut_writers beside a publication of all tables, and its changes reset none of them"""
    table.sql("CREATE PUBLICATION cobnut FOR ALL TABLES")
    shop = Shop(fixture, table, f"{BEHIND} follow yes")
    node = shop.serve()
    for name in shop.maps:
        node.order("MAP.SYNC", name)  # A stream that takes over 5 s to begin brings a reset of its own.
    resets = [store["resets"] for store in shop.stores(node)]
    with shop.at_commits("lose answer"):
        run(fixture.connect(node), order(1, TAKE_BACK))
        shop.await_sent(node)
    shop.expect_orders(1, stock=1000)
    node.order("MAP.SYNC", "o:*")
    assert [store["resets"] for store in shop.stores(node)] == resets


@unsanitized
@with_each_sql
def test_print_sql(fixture: StoreFixture, table: AnyTable) -> None:
    """--print-sql prints only SQL, and none once that has run; --check-config warns until then, and passes"""
    def check() -> str:
        done = subprocess.run([fixture.binary, "--check-config", *flags_of(shop.maps)], cwd=fixture.folder,
                              capture_output=True, encoding="utf-8", check=True)
        assert done.stdout.endswith("the configuration is good\n")
        return done.stdout

    shop = Shop(fixture, table, has_table=False)
    assert check().count("the table cobnut_writers is missing") == 1
    first = print_sql(fixture, shop.maps)
    assert (first.returncode, first.stderr, first.stdout.count("CREATE TABLE")) == (0, "", 1), first
    run_script(table, first.stdout)
    second = print_sql(fixture, shop.maps)
    assert (second.returncode, second.stdout, second.stderr) == (0, "", "") and "cobnut_writers" not in check()
    wrong = print_sql(fixture, {"p:*": shop.maps["p:*"].replace("table p", "table none")})
    assert isinstance(table, MysqlTable) or wrong.returncode == 1 and wrong.stderr.startswith("-- cobnut: "), wrong
