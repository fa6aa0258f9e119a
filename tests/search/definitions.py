"""Definitions: aliases, FT.ALTER, databases, and their ways through files and between servers."""
from tests.harness import HOST, resp, until
from tests.harness.fixtures.http import answers, request
from tests.harness.fixtures.maps import NO_MAPS
from tests.harness.fixtures.modules import ScriptedMaster
from tests.harness.marks import smoke
from tests.harness.requests import lines, run, script

from .fixture import CREATE, SearchFixture, await_indexed, fill, found, hold_backfill, index_info, total


@smoke
def test_aliases(fixture: SearchFixture) -> None:
    """an alias moves between indexes, reaches the log and replicas, and ends with its index"""
    master = fixture.logged()
    replica, client = fixture.replica(master, NO_MAPS), fixture.connect(master)
    run(client, lines(f"{CREATE}; FT.CREATE k PREFIX 1 e: SCHEMA n NUMERIC; HSET d:1 n 1; HSET e:1 n 1"))
    script(client, f"""
        {CREATE} -> Index already exists
        FT.ALIASADD live i -> OK
        FT.ALIASADD live k -> *Alias already exists*
        FT.SEARCH live * NOCONTENT -> [1 d:1]
        FT.ALIASUPDATE live k -> OK
        FT.ALIASADD old i -> OK
        FT.DROPINDEX i -> OK
        FT.DROPINDEX i -> Unknown Index name""")
    replica.await_synced(master)
    assert resp.is_error(replica.ask("FT.DROPINDEX", "k"), "READONLY")
    for reader in (fixture.connect(replica), None):
        script(reader or master.restart(master.kill), """
            FT.SEARCH live * NOCONTENT -> [1 e:1]
            FT.SEARCH old * -> old: no such index
            FT.INFO i -> Unknown index name
            FT._LIST -> [k]""")


@smoke
def test_alter(fixture: SearchFixture) -> None:
    """the old fields are served while the new ones are indexed, and the change lasts"""
    node = fixture.logged()
    keys = fill(client := fixture.connect(node), 500)
    client.ok("FT.CREATE i PREFIX 1 d: SCHEMA tag TAG", "FT.ALIASADD live i")
    await_indexed(client)
    hold_backfill(client, "FT.ALTER i SCHEMA ADD n AS rank NUMERIC")
    client.call("DEL", "d:0")
    assert total(client, "@tag:{even}") == 249
    client.ok("CONFIG SET maxmemory 0")
    assert found(client, "@rank:[0 inf]") == found(node.restart(node.kill), "@rank:[0 inf]", "live") == keys[1:]


def test_alter_without_scan(fixture: SearchFixture) -> None:
    """with SKIPINITIALSCAN, only later writes index the new fields, also if they overtake the backfill"""
    node = fixture.logged()
    keys = fill(client := fixture.connect(node), 500)
    run(client, lines("HSET d:0 n many; FT.CREATE i PREFIX 1 d: SCHEMA tag TAG"))
    await_indexed(client)
    run(client, lines("MULTI; FT.ALTER i SKIPINITIALSCAN SCHEMA ADD n NUMERIC; HSET d:1 n 1; DEL d:499; "
                      "CONFIG SET maxmemory 1; EXEC"))
    assert index_info(client)["num_docs"] == 499
    client.ok("CONFIG SET maxmemory 0")
    run(client, lines("HSET d:2 n 2; HSET d:499 n 3"))
    assert found(client, "@n:[0 inf]") == ["d:1", "d:2", "d:499"] and found(client) == keys
    assert found(node.restart(node.kill), "@n:[0 inf]") == keys[1:]


def test_alter_without_any_scan(fixture: SearchFixture) -> None:
    """the keys that FT.CREATE has skipped stay out after FT.ALTER SKIPINITIALSCAN, and DD spares them"""
    client = fixture.connect(fixture.logged())
    fill(client, 50)
    run(client, lines("FT.CREATE i SKIPINITIALSCAN SCHEMA tag TAG; HSET d:1 tag a; "
                      "FT.ALTER i SKIPINITIALSCAN SCHEMA ADD n NUMERIC; HSET d:2 tag a"))
    assert found(client, "@n:[0 inf]") == ["d:2"] and found(client) == ["d:1", "d:2"]
    client.ok("FT._ALTERIFNX i SKIPINITIALSCAN SCHEMA ADD n NUMERIC", "FT.DROPINDEX i DD")
    assert client.call("DBSIZE") == 48


@smoke
def test_databases(fixture: SearchFixture) -> None:
    """only database 0 has indexes; a start keeps the index that was made after a flush, and MAP.CLEAR keeps it too"""
    node = fixture.logged(maps={"d:*": ""})
    client = fixture.connect(node)
    client.ok("FT.CREATE gone SCHEMA n NUMERIC", "FLUSHALL", CREATE, "SELECT 1")
    assert resp.is_error(client.call(*"FT.CREATE other SCHEMA n NUMERIC".split()))
    fill(client, 5)
    client.ok("SELECT 0")
    keys = fill(client, 3)
    client = node.restart(node.kill)
    assert client.call("FT._LIST") == [b"i"] and found(client) == keys
    run(client, [("MAP.CLEAR", "d:*")])
    assert found(client) == []


def test_redis_as_master(fixture: SearchFixture) -> None:
    """a replica takes FT._CREATEIFNX and its kin from a scripted Redis, and warns of what it refuses"""
    master = ScriptedMaster(fixture, "redis")
    master.send(lines("""
        FT._CREATEIFNX i PREFIX 1 d: SCHEMA tag TAG; FT._CREATEIFNX i SCHEMA other TAG; HSET d:1 tag a n 1;
        FT._ALTERIFNX i SCHEMA ADD n NUMERIC; FT._ALTERIFNX i SCHEMA ADD n NUMERIC; FT._ALIASADDIFNX live i;
        FT._ALIASADDIFNX live i; FT._ALIASDELIFX none; FT._CREATEIFNX gone SCHEMA n NUMERIC; FT._DROPINDEXIFX gone;
        FT._DROPINDEXIFX gone; FT._CREATEIFNX shapes SCHEMA area GEOSHAPE; SET done 1"""))
    replica = master.replica
    until("the replica has it all", lambda: replica.ask("GET", "done"))
    replica.await_log("'shapes'")
    assert found(fixture.connect(replica), "@n:[1 1]", "live") == ["d:1"]
    script(replica.restart(replica.terminate), "FT._LIST -> [i] \n FT.SEARCH live * NOCONTENT -> [1 d:1]")


def test_operators(fixture: SearchFixture) -> None:
    """INFO search, FT.INFO and the metrics count documents and failures; after a start, readiness awaits the index"""
    port = fixture.free_port()
    node, client = fixture.node("--http-bind", HOST, "--http-port", port)
    fill(client, 1000)
    run(client, lines(f"{CREATE}; HSET d:bad n many; SAVE"))
    client = node.restart(node.terminate)
    until("the server is ready", lambda: answers(port, "/health/ready?strict"))
    info = index_info(client)
    assert [int(info[name]) for name in ("indexing", "num_docs", "hash_indexing_failures")] == [0, 1000, 1], info
    assert "d:bad" in resp.as_text(info["Index Errors"])
    client.expect("INFO search", "*name=i,documents=1000,*failures=1,*")
    assert b"search_documents 1000" in request(port, "/metrics").body
