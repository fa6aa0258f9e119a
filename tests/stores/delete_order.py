"""A delete overtakes no earlier write that it could destroy. The map m:* has documents, and f:* their folders."""
from __future__ import annotations

import os
from typing import Any

from tests.harness import Client, until
from tests.harness.fixtures.databases import BAD, AnyTable, SqliteTable
from tests.harness.fixtures.maps import DURABLE, Maps
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, StoreNode, follow, map_of, with_each
from tests.harness.marks import long
from tests.harness.requests import fields_of, lines, run

CASCADE = ", FOREIGN KEY (folder) REFERENCES folders (id) ON DELETE CASCADE"


def create(table: AnyTable, link: str = CASCADE, folders: str = BEHIND) -> Maps:
    """Document 1 is in folder 1, and 2 in 2."""
    table.sql("CREATE TABLE folders (id integer PRIMARY KEY, name text UNIQUE);"
              f"CREATE TABLE docs (id integer PRIMARY KEY, folder integer, body text CHECK (body <> '{BAD}'){link});"
              "INSERT INTO folders VALUES (0, 'zero'), (1, 'one'), (2, 'two');"
              "INSERT INTO docs VALUES (1, 1, 'kept'), (2, 2, 'kept')")
    of_folders = map_of(table.fields("folders", "id,name"), folders)[MAP]
    return map_of(table.fields("docs", "id,*"), BEHIND) | {"f:*": of_folders}


def folders_of(node: StoreNode) -> dict[str, Any]:
    return fields_of(node.ask("MAP.STORE", "f:*"))


def check_held(table: AnyTable, client: Client, marker: int = 9) -> None:
    """A later write arrives, and folder 1 is still there."""
    client.ok(f"SET f:{marker} name{marker}")
    until("the later write arrives", lambda: table.sql(f"SELECT 1 FROM folders WHERE id = {marker}"))
    assert table.sql("SELECT name FROM folders WHERE id = 1") == ["one"]


def check_moved(table: AnyTable) -> None:
    until("the folder is deleted", lambda: not table.sql("SELECT 1 FROM folders WHERE id = 1"))
    assert table.sql("SELECT folder, body FROM docs WHERE id = 1") == ["0|kept"]


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_delete_waits(fixture: StoreFixture, table: AnyTable) -> None:
    """a document is moved and its folder deleted, which ends the move's write-delay; a later write needs the delete"""
    node, client = fixture.serve_maps(create(table))
    node.delay_writes("m:0")
    run(client, lines("HSET m:1 folder 0; DEL f:1; HSET m:1 body kept; SET f:3 one"))
    check_moved(table)
    until("the name is given again", lambda: table.sql("SELECT name FROM folders WHERE id = 3") == ["one"])
    assert folders_of(node)["rows-refused"] == 0


@with_each("sqlite")
def test_through_delete_waits(fixture: StoreFixture, table: SqliteTable) -> None:
    """a write-through delete hurries a write-behind, also by a new trigger, or is refused"""
    node, client = fixture.serve_maps(create(table, "", THROUGH))
    node.delay_writes("m:0")
    run(client, lines("HSET m:1 folder 0; DEL f:7"))
    assert node.store()["outbox-keys"] == 1
    table.connection.execute("CREATE TRIGGER gone AFTER DELETE ON folders"
                             " BEGIN DELETE FROM docs WHERE folder = OLD.id; END")
    node.await_log("deletes of map 'f:*' wait for earlier writes")
    run(client, lines("DEL f:1"))
    check_moved(table)
    run(client, lines(f"HSET m:2 folder 0 body {BAD}"))
    client.expect("DEL f:2", "STORE the delete could destroy an earlier write*")
    client.expect("GET f:2", "two")


@with_each("sqlite")
def test_map_without_table(fixture: StoreFixture, table: AnyTable) -> None:
    """the pending write of a map whose table does not exist holds up no write of another map"""
    wrong = map_of(table.fields("missing", "id,name"), BEHIND)[MAP]
    _, client = fixture.serve_maps(create(table, folders=THROUGH) | {"w:*": wrong})
    client.ok("SET w:1 waits", "SET f:3 three")
    client.expect("MAP.STORE w:* DROP w:1", "1")


@with_each("sqlite")
def test_two_addresses(fixture: StoreFixture, table: SqliteTable) -> None:
    """the log warns of related maps that name their database in two ways"""
    maps = create(table)
    os.symlink(table.path, table.path + "2")
    node, _ = fixture.serve_maps(maps | {"f:*": maps["f:*"].replace(table.path, table.path + "2")})
    node.await_log("the writes of map 'f:*' keep no order with those of 'm:*'")


@with_each("sqlite")
def test_delete_is_set_aside(fixture: StoreFixture, table: AnyTable) -> None:
    """a delete is set aside with the write before it; RETRY does not send it first, also after a correction"""
    node, client = fixture.serve_maps(create(table))
    run(client, lines(f"HSET m:1 folder 0 body {BAD}; DEL f:1"))
    until("the delete is set aside", lambda: folders_of(node)["set-aside"] == 1)
    client.expect("MAP.STORE f:* RETRY", "1")
    until("it is set aside again", lambda: folders_of(node)["set-aside"] == 1)
    node.tune("write-delay 1h")
    run(client, lines("HSET m:1 body kept; MAP.STORE f:* RETRY"))
    check_moved(table)


@with_each("sqlite")
def test_delete_after_missing_row(fixture: StoreFixture, table: AnyTable) -> None:
    """a write to a document that a cascade has taken is set aside, and holds up no later delete, also after a start"""
    node, client = fixture.serve_maps(create(table, folders=THROUGH), *DURABLE)
    run(client, lines("EXISTS m:1; DEL f:1; HSET m:1 body late; DEL f:2"))
    run(node.restart(node.terminate), lines("DEL f:0"))
    assert not table.sql("SELECT id FROM folders") and node.store()["set-aside"] == 1


@with_each("sqlite")
def test_delete_after_recovery(fixture: StoreFixture, table: AnyTable) -> None:
    """after a start and a promotion, a write that is set aside still holds back the delete of its folder"""
    node, client = fixture.serve_maps(create(table), *DURABLE)
    run(client, lines(f"HSET m:1 folder 0 body {BAD}; DEL f:1"))
    node.compact()
    node.restart(node.kill)
    until("the delete is set aside", lambda: folders_of(node)["set-aside"] == 1)
    replica = follow(fixture, node)
    replica.await_synced(node)
    client = fixture.connect(replica)
    client.ok("REPLICAOF NO ONE")
    check_held(table, client)
    client.expect("HGET m:1 folder", "1")
    client.expect("MAP.STORE f:* RETRY", "1")
    until("it is set aside again", lambda: folders_of(replica)["set-aside"] == 1)
    run(client, lines("HSET m:1 folder 0; MAP.STORE f:* RETRY"))
    check_moved(table)


@with_each("sqlite")
def test_delete_after_replaced_write(fixture: StoreFixture, table: AnyTable) -> None:
    """a document is moved and then deleted, so its folder's delete must not take the note that leaves it in between"""
    maps = create(table)
    table.sql("CREATE TABLE notes (id integer PRIMARY KEY, doc integer REFERENCES docs ON DELETE CASCADE, body text);"
              "INSERT INTO notes VALUES (1, 1, 'kept')")
    node, client = fixture.serve_maps(maps | {"d:*": maps[MAP]} | map_of(table.fields("notes", "id,*"), BEHIND))
    node.delay_writes("m:0")
    run(client, lines("MULTI; HSET d:1 folder 0; DEL f:1; HSET m:1 doc 2; DEL d:1; EXEC"))
    until("the document is deleted", lambda: not table.sql("SELECT 1 FROM docs WHERE id = 1"))
    assert table.sql("SELECT doc, body FROM notes") == ["2|kept"]


@with_each("sqlite")
def test_cascade_in_cluster(fixture: StoreFixture, table: AnyTable) -> None:
    """a node warns of a cascade into a map that writes behind"""
    for name, fields in create(table).items():
        fixture.flags += ["--map", f"{name} {fields}"]
    (node,) = fixture.cluster([{}])
    node.await_log("deletes of map 'f:*' wait for earlier writes of 'm:*', but only on their own node")
    assert "deletes of map 'm:*'" not in node.log()
