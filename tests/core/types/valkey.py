"""Valkey passes on JSON commands as its clients wrote them, and some mean something else than they do to Redis."""
from __future__ import annotations

import json
import pathlib
import shutil
from typing import NamedTuple

from tests.harness import HOST, Server, modules, resp, until
from tests.harness.fixtures.maps import DURABLE, NO_MAPS, MapNode
from tests.harness.fixtures.modules import (LARGE, Contents, ModuleFixture, ScriptedMaster, assert_follows, assert_same,
                                            following)
from tests.harness.marks import long
from tests.harness.requests import Request, run


class Difference(NamedTuple):
    before: str
    request: str  # without its key
    valkey: str
    redis: str | None  # None: the key goes


DIFFERENCES = [
    Difference('{"a":1}', "JSON.DEL $.a", "{}", None),
    Difference('["text",true,1]', "JSON.CLEAR $[*]", '["",false,0]', '["text",true,0]'),
    Difference("[9223372036854775807]", "JSON.NUMMULTBY $[0] 4", "[3.6893488147419103e19]", "[9223372036854775807]"),
    Difference("[1,2,3,4]", "JSON.ARRTRIM $ -2 2", "[1,2,3]", "[3]"),
    Difference('{"a":{},"b":{}}', "JSON.SET $.*.new 1", '{"a":{"new":1},"b":{"new":1}}', '{"a":{},"b":{}}'),
    Difference("[]", "JSON.ARRINSERT $ -1 9", "[9]", "[]"),
    Difference('{"a":{"x":1,"b":{"x":1}}}', "JSON.SET $.a[?(@.x==1)] 7", '{"a":7}', '{"a":{"x":1,"b":7}}'),
    Difference('[1,2,"2"]', "JSON.DEL $[?(@!=1)]", '[1,"2"]', "[1]"),
    Difference("[1,2]", "JSON.CLEAR $[::-1]", "[1,2]", "[0,0]"),
]


def differing_requests(prefix: str) -> list[Request]:
    requests: list[Request] = []
    for number, row in enumerate(DIFFERENCES):
        command, *rest = row.request.split()
        requests += [("JSON.SET", f"{prefix}{number}", "$", row.before), (command, f"{prefix}{number}", *rest)]
    return requests


def meaning(text: str | bytes | None) -> str | None:
    """Valkey keeps the spelling of numbers, and does not keep the order of members."""
    def number(digits: str) -> float:
        return float(digits) + 0.0  # Valkey's arithmetic yields no -0

    return None if text is None else json.dumps(json.loads(text, parse_int=number, parse_float=number), sort_keys=True)


def assert_outcomes(server: Server, prefix: str, make: str) -> None:
    for number, row in enumerate(DIFFERENCES):
        found = server.ask("JSON.GET", f"{prefix}{number}")
        assert meaning(found) == meaning(getattr(row, make)), f"{server.name} has {found!r}, unlike {make}: {row}"


def documents(server: Server) -> Contents:
    with server.connect() as client:
        return {key: meaning(client.call("JSON.GET", key)) for key in client.call("KEYS", "json*")}


def check_chain(fixture: ModuleFixture, make: str) -> None:
    master = ScriptedMaster(fixture, make)
    middle = master.replica
    last, late = (fixture.logged(*following(middle.port)) for _ in range(2))
    for node in (last, late):
        node.await_link()
    late.order("REPLICAOF", HOST, fixture.free_port())
    master.send([*differing_requests("theirs"), ("SET", "done", 1)])
    until("the chain has it all", lambda: last.ask("GET", "done"))
    for node in (middle, last):
        assert_outcomes(node, "theirs", make)
    middle.order("REPLICAOF", "NO", "ONE", *["FORCE"] * (make == "redis"))  # Some of these commands are doubtful.
    fixture.connect(middle).call_all(differing_requests("ours"))
    late.order("REPLICAOF", HOST, middle.port)  # it finds the commands of both masters in the backlog
    for node in (last, late):
        node.await_synced(middle)
    assert middle.info("stats")["sync_full"] == "2"
    if make == "valkey":
        fixture.write(middle)
        assert_follows(last, middle)
    for node in (middle, last, late):
        node.restart(node.terminate).close()
        assert_outcomes(node, "theirs", make)
        assert_outcomes(node, "ours", "redis")
        node.kill()


def test_chain_of_valkey(fixture: ModuleFixture) -> None:
    """replicas of a scripted Valkey get its outcomes: in a chain, after a promotion, and from their logs"""
    check_chain(fixture, "valkey")


def test_chain_of_redis(fixture: ModuleFixture) -> None:
    """replicas of a scripted Redis get its outcomes: in a chain, after a promotion, and from their logs"""
    check_chain(fixture, "redis")


def test_import_of_aof(fixture: ModuleFixture) -> None:
    """the preamble of an AOF tells whose commands follow"""
    for make in ("valkey", "redis"):
        node, name = fixture.spare(), f"{make}-ver".encode()
        preamble = b"REDIS0011\xfa%c%s\x058.0.1\xff" % (len(name), name) + bytes(8)
        requests = differing_requests("k")
        # Redis would not have written the requests that it refuses.
        refused = [requests[2 * at + 1] for at, row in enumerate(DIFFERENCES) if getattr(row, make) == row.before]
        pathlib.Path(node.folder, "appendonly.aof").write_bytes(
            preamble + b"".join(resp.encode(words) for words in requests if words not in refused))
        for _ in range(2):
            node.restart(node.kill).close()
            assert_outcomes(node, "k", make)
            node.await_compacted()


# -- with a real valkey-json

def json_write(fixture: ModuleFixture) -> list[str]:
    """If JSON.SET replaces one member and adds others, valkey-json gives these the old value. NX avoids that bug."""
    words = modules.write(fixture.chance, "json", *fixture.chance.choices(modules.KEYS["json"], k=2))
    return [*words, "NX"] if "$.items[*].extra" in words else words


def check_random_writes(fixture: ModuleFixture, master: MapNode, replica: MapNode) -> None:
    """The first write after which the two differ is named."""
    client, reader = fixture.connect(master), fixture.connect(replica)
    client.expect("JSON.SET json0 $", "OK", LARGE)
    replica.order("REPLICAOF", HOST, master.port)
    replica.await_synced(master)
    for _ in range(10 * fixture.options.writes):
        words = json_write(fixture)
        *_, wanted = client.call_all([words, ("WAIT", 1, 0), ("JSON.GET", key := words[1].encode())])
        if (found := reader.call("JSON.GET", key)) != wanted:
            assert_same({key: meaning(found)}, {key: meaning(wanted)}, f"after {[word[:80] for word in words]}")
    assert_same(documents(replica), documents(master))
    assert "CRITICAL" not in replica.log()


@long
def test_valkey_as_master(fixture: ModuleFixture) -> None:
    """random writes at valkey-json reach Cobnut and its log"""
    master, replica = fixture.valkey(), fixture.logged("--appendfsync", "no")
    replica.set_file_bytes(1 << 20)
    check_random_writes(fixture, master, replica)
    replica.restart(replica.terminate).close()
    assert_same(documents(replica), documents(master))


@long
def test_valkey_as_replica(fixture: ModuleFixture) -> None:
    """random writes at Cobnut reach valkey-json, also those that would mean something else there"""
    replica, (master, client) = fixture.valkey(), fixture.node()
    check_random_writes(fixture, master, replica)
    client.call_all(differing_requests("k"))
    for name in ("a/b", "a~1b", "a.b", "a b", "a'b", "*", "]", "0", "", "größe"):
        key = f"json:{name}"
        run(client, [("JSON.SET", key, "$", '{"a":[1]}'), ("JSON.SET", key, f'$["{name}"]', 1),
                     ("JSON.NUMINCRBY", key, "$.*", 1)])
    replica.await_synced(master)
    assert_same(documents(replica), documents(master))
    assert_outcomes(replica, "k", "redis")


@long
def test_valkey_differs(fixture: ModuleFixture) -> None:
    """valkey-json does what the scripted Valkey is said to do, and a chain and an import of its AOF agree"""
    master = fixture.valkey(*DURABLE[:4])
    middle = fixture.replica(master, NO_MAPS)
    last, importer = fixture.unlogged(*following(middle.port)), fixture.spare()
    last.await_synced(master)
    run(fixture.connect(master), differing_requests("k"))
    fixture.connect(master).call_all([json_write(fixture) for _ in range(100)])
    last.await_synced(master)
    shutil.copytree(f"{master.folder}/appendonlydir", f"{importer.folder}/appendonlydir")
    importer.start()
    for node in (master, middle, last, importer):
        assert_outcomes(node, "k", "valkey")
        assert_same(documents(node), documents(master))


@long
def test_valkey_files(fixture: ModuleFixture) -> None:
    """DUMP payloads and RDB files go both ways"""
    theirs, ours = fixture.valkey(), fixture.unlogged()
    for source, target in ((theirs, ours), (ours, theirs)):
        client = fixture.connect(source)
        run(client, [("JSON.SET", f"json:{number}", "$", text)
                     for number, text in enumerate([LARGE, *map(modules.text_of, modules.VALUES)])])
        for _ in range(fixture.options.writes):
            client.call(*json_write(fixture))
        for key in (wanted := documents(source)):
            target.order("RESTORE", key, 0, client.call("DUMP", key), "REPLACE")
        assert_same(documents(target), wanted, "after RESTORE")
        client.ok("SAVE")
        target.kill()
        shutil.copy(f"{source.folder}/dump.rdb", target.folder)
        target.start()
        assert_same(documents(target), wanted, "from dump.rdb")
