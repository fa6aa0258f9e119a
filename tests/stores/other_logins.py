"""Maps that reach one database by different addresses or logins have writers of their own."""
from __future__ import annotations

import os

from tests.harness import until
from tests.harness.fixtures.databases import BAD, AnyTable, MysqlTable, RemoteTable, SqliteTable
from tests.harness.fixtures.maps import Maps
from tests.harness.fixtures.stores import MAP, THROUGH, StoreFixture, StoreNode, follow, with_each
from tests.harness.marks import long
from tests.harness.requests import lines, run
from tests.harness.resp import is_error

from .delete_order import check_moved, create, folders_of
from .order import with_each_sql

COULD_DESTROY = "the delete could destroy an earlier write of map 'm:*'"


def with_other_login(table: AnyTable, maps: Maps) -> Maps:
    """The folders get another path of the file, or a password file of their own."""
    path = table.path if isinstance(table, SqliteTable) else str(table.server.password_file)
    os.symlink(path, path + "2")
    return maps | {"f:*": maps["f:*"].replace(path, path + "2")}


@with_each_sql
def test_delete_of_other_writer(fixture: StoreFixture, table: AnyTable) -> None:
    """a delete waits for the write-behinds of a map that logs in differently"""
    node, client = fixture.serve_maps(with_other_login(table, create(table, folders=THROUGH)))
    node.delay_writes("m:0")
    run(client, lines("HSET m:1 folder 0; DEL f:1"))
    check_moved(table)


@with_each("sqlite")
def test_write_after_other_delete(fixture: StoreFixture, table: AnyTable) -> None:
    """a document that is put into a new folder waits for the delete of the old one, which another writer has"""
    node, client = fixture.serve_maps(with_other_login(table, create(table)))
    node.delay_writes("m:0")
    node.tune("write-delay 1ms")
    client.ok("MAP.SET f:* write-delay 300ms")
    run(client, lines("DEL f:2; HSET m:3 folder 2 body new"))
    until("the folder is deleted", lambda: not folders_of(node)["outbox-keys"])
    node.await_store(set_aside=1)  # In SQL the insert fails too, and no cascade takes an acknowledged row.


def await_folders_aside(node: StoreNode, count: int) -> None:
    until(f"only {count} dead letters of folders are left",
          lambda: (store := folders_of(node))["set-aside"] == store["outbox-keys"] == count)


@with_each_sql
def test_dead_letter_of_other_writer(fixture: StoreFixture, table: AnyTable) -> None:
    """the refused write of another login stops only the delete that would destroy its row"""
    node, client = fixture.serve_maps(with_other_login(table, create(table)), "--hide-user-data-from-log", "no")
    run(client, lines(f"HSET m:1 folder 0 body {BAD}; DEL f:1; DEL f:2"))
    node.await_store(set_aside=1)
    await_folders_aside(node, 1)
    assert COULD_DESTROY in node.log() and table.sql("SELECT id FROM docs") == ["1"]
    run(client, lines("HSET m:1 body kept; MAP.STORE f:* RETRY"))
    check_moved(table)


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_outdated_write_of_other_writer(fixture: StoreFixture, table: AnyTable) -> None:
    """after a promotion, neither a new delete nor a retried one destroys the row of another login's outdated write"""
    master, client = fixture.serve_maps(with_other_login(table, create(table)))
    node = follow(fixture, master)
    run(client, lines("MAP.SET m:* write-delay 1h; MAP.SET f:* write-delay 1h"))
    assert run(client, lines("HSET m:1 folder 0; HSET m:2 folder 0; DEL f:1; WAIT 1 0"))[-1] == 1
    master.kill()
    node.order("REPLICAOF", "NO", "ONE")
    await_folders_aside(node, 1)
    client = fixture.connect(node)
    run(client, lines("MAP.STORE f:* RETRY; DEL f:2; HSET m:2 body newer"))
    await_folders_aside(node, 2)
    run(client, lines("MAP.STORE m:* RETRY; MAP.STORE f:* RETRY"))
    await_folders_aside(node, 0)
    assert table.sql("SELECT folder, body FROM docs ORDER BY id") == ["0|kept", "0|newer"]
    assert table.sql("SELECT id FROM folders") == ["0"]


@long.on("mysql")
@with_each("postgres", "mysql")
def test_login_cannot_check_dead_letter(fixture: StoreFixture, table: RemoteTable) -> None:
    """a login that cannot read the row of a dead letter deletes nothing above it, until it gets the grant"""
    maps = create(table, folders=THROUGH)
    is_mysql = isinstance(table, MysqlTable)
    password = table.server.password_file.read_text(encoding="utf-8").strip()
    table.server.sql(f"CREATE USER clerk {'IDENTIFIED BY' if is_mysql else 'PASSWORD'} '{password}';"
                     "GRANT SELECT, INSERT, UPDATE, DELETE ON folders TO clerk")
    maps["f:*"] = maps["f:*"].replace("admin@", "clerk@").replace("user=postgres", "user=clerk")
    node, client = fixture.serve_maps(maps)
    run(client, lines(f"HSET m:1 folder 0 body {BAD}"))
    node.await_store(set_aside=1)
    client.expect("DEL f:1", "STORE the delete could destroy*needs SELECT*")
    client.ok("SET f:3 three")
    table.server.sql("GRANT SELECT ON docs TO clerk")
    until("another folder can be deleted", lambda: not is_error(client.call("DEL", "f:2")))
    client.expect("DEL f:1", "STORE the delete could destroy*set aside;*")
    assert table.sql("SELECT id FROM docs") == ["1"]


def check_correction_outlives_kill(fixture: StoreFixture, table: AnyTable, maps: Maps) -> None:
    node, client = fixture.serve_maps(maps, "--appendonly", "yes", "--appendfsync", "always")
    run(client, lines(f"HSET m:1 folder 0 body {BAD}; DEL f:1"))
    node.await_store(set_aside=1)
    await_folders_aside(node, 1)
    with table.slow():
        run(client, lines("HSET m:1 body kept; MAP.STORE f:* RETRY"))
        node.kill()
    node.restart(node.kill)
    node.await_sent()
    assert table.sql("SELECT folder, body FROM docs WHERE id = 1") == ["0|kept"]


@with_each("sqlite")
def test_correction_outlives_kill(fixture: StoreFixture, table: AnyTable) -> None:
    """a corrected dead letter is sent after the retried delete, which spares its row also after a restart"""
    check_correction_outlives_kill(fixture, table, create(table))


@with_each("sqlite")
def test_correction_of_other_writer_outlives_kill(fixture: StoreFixture, table: AnyTable) -> None:
    """the same with two logins"""
    check_correction_outlives_kill(fixture, table, with_other_login(table, create(table)))


@with_each("postgres")
def test_delete_beside_locked_login(fixture: StoreFixture, table: RemoteTable) -> None:
    """a delete spares the row of a pending write whose login does not work since the restart"""
    maps = create(table, folders=THROUGH)
    table.sql(f"CREATE USER clerk PASSWORD '{table.server.password}'; GRANT ALL ON docs TO clerk")
    maps[MAP] = maps[MAP].replace("user=postgres", "user=clerk")
    node, client = fixture.serve_maps(maps, "--appendonly", "yes", "--appendfsync", "always")
    node.delay_writes("m:0")
    run(client, lines("HSET m:1 folder 0"))
    table.sql("ALTER USER clerk NOLOGIN")
    client = node.restart(node.kill)
    client.expect("DEL f:1", "STORE the delete could destroy*")
    run(client, lines("DEL f:2"))
    assert table.sql("SELECT id FROM docs") == ["1"]
