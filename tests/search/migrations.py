"""Keys that arrive without their index: the warnings, and a library that creates the index itself."""
import json
import os
import pathlib
import struct

from tests.harness import HOST, Client, programs, redisearch, resp, until
from tests.harness.fixtures.http import request
from tests.harness.fixtures.modules import ScriptedMaster
from tests.harness.requests import fields_of, lines, run, script
from tests.harness.server import Server

from .fixture import SearchFixture, found, hold_backfill

WARNING = "search indexes of Redis or Valkey were not imported"
ODD_INDEX = b"odd \x1b[31m'name"
NUTS = "FT.CREATE nuts PREFIX 1 nut: SCHEMA name TEXT"
# LangChain.js sends this for its RedisVectorStore.
TEXTS = ("FT.CREATE texts ON HASH PREFIX 1 doc:texts: SCHEMA content_vector VECTOR HNSW 6 TYPE FLOAT32 DIM 2 "
         "DISTANCE_METRIC COSINE content TEXT metadata TEXT")


def missing(server: Server) -> int:
    return int(server.info("search")["search_missing_indexes"])


def start_from(fixture: SearchFixture, files: dict[str, bytes], *flags: object) -> Server:
    server = fixture.adopt(Server(fixture.binary, ["--threads", 2, "--min-free-disk", 0, *flags],
                                  name=fixture.next_name(), parent=fixture.folder))
    for name, content in files.items():
        pathlib.Path(server.folder, name).write_bytes(content)
    server.start()
    server.connect().close()
    return server


def test_start_with_foreign_indexes(fixture: SearchFixture) -> None:
    """a dump and an imported AOF warn with names and aliases, at each start, until the indexes exist or are dropped"""
    for name in ("dump.rdb", "appendonly.aof"):
        port = fixture.free_port()
        server = start_from(fixture, {name: redisearch.DUMP.read_bytes()}, "--appendonly", "yes", "--http-port", port)
        server.await_log("'nuts' with the alias 'shop'; 'odd \\x1b[31m'name'")
        until("the console names an index",
              lambda: "'nuts'" in str(json.loads(request(port, "/console/now.json").body)["verdict"]))
        assert b"search_missing_indexes 2" in request(port, "/metrics").body
        server.order(*NUTS.split())
        assert found(fixture.connect(server), index="nuts") == ["nut:1"]
        server.terminate()
        os.truncate(server.log_path, 0)
        server.start()
        server.await_log(f"{WARNING}, although their keys were: 'odd")
        assert missing(server) == 1 and resp.is_error(server.ask("FT.DROPINDEX", ODD_INDEX, "DD"))
        server.order("FT.DROPINDEX", ODD_INDEX)
        assert missing(server) == 0 and server.ask("JSON.GET", "doc", "$.n") == b"[2]"


def test_foreign_indexes_without_names(fixture: SearchFixture) -> None:
    """with an unknown layout the indexes are counted, and each new one takes the place of one"""
    dump = redisearch.DUMP.read_bytes().replace(b"HASH\0", b"NEXT\0")[:-8] + bytes(8)  # without a checksum
    server = start_from(fixture, {"dump.rdb": dump})
    server.await_log("'unnamed-1'; 'unnamed-2'")
    run(fixture.connect(server), lines(f"{NUTS}; FT.ALIASADD shop nuts"))
    assert missing(server) == 1
    server.order("FLUSHALL")
    assert missing(server) == 0


def test_replica_with_foreign_indexes(fixture: SearchFixture) -> None:
    """a full sync and a refused FT.CREATE warn, the master's drops count, and a replica's replica knows all"""
    master = ScriptedMaster(fixture, "redis", redisearch.DUMP.read_bytes())
    replica = master.replica
    replica.await_log("'nuts' with the alias 'shop'")
    second = start_from(fixture, {}, "--replicaof", HOST, replica.port)
    second.await_log(WARNING)
    master.send([*lines("FT._CREATEIFNX shapes SCHEMA area GEOSHAPE; FT._CREATEIFNX fine SCHEMA n NUMERIC"),
                 ("FT._DROPINDEXIFX", ODD_INDEX, "DD"), ("SET", "done", 1)])
    replica.await_log("'shop'; 'shapes'")
    for server in (replica, second):
        until(f"{server.name} has it all", lambda: server.ask("GET", "done"))
        assert missing(server) == 2
    script(fixture.connect(replica), f"REPLICAOF NO ONE FORCE -> OK \n {NUTS} -> OK")
    until("the second replica has the index", lambda: missing(second) == 1)


def add_documents(client: Client, texts: list[str]) -> None:
    """Sends the commands of addDocuments. The pipeline leaves a new index no time for its backfill."""
    create = [TEXTS.split()] if resp.is_error(client.call("FT.INFO", "texts")) else []
    count = int(fields_of(run(client, [*create, ("FT.INFO", "texts")])[-1])["num_docs"])
    client.ok("CONFIG SET maxmemory 0")
    store(client, texts, count)


def store(client: Client, texts: list[str], first: int) -> None:
    run(client, [("HSET", f"doc:texts:{first + number}", "content", text, "metadata", "{}",
                  "content_vector", struct.pack("<2f", 1, number)) for number, text in enumerate(texts)])


def test_library_after_migration(fixture: SearchFixture) -> None:
    """a library that numbers keys from num_docs overwrites none, whether it or the operator has created the index"""
    texts = [f"text{number}" for number in range(3020)]
    old = fixture.add(Server(programs.redis_server(), ["--save", "", "--repl-diskless-sync-delay", 0], name="old",
                             parent=fixture.folder))
    store(fixture.connect(old), texts[:3000], 0)
    for creates_itself in (True, False):
        server = start_from(fixture, {}, "--replicaof", HOST, old.port, "--save", "3600 1")
        until("the keys have arrived", lambda: server.info("replication")["master_link_status"] == "up")
        server.order("REPLICAOF", "NO", "ONE")
        client = fixture.connect(server)
        if not creates_itself:
            hold_backfill(client, TEXTS)
        add_documents(client, texts[3000:3010])
        server.terminate()
        server.flags = ["--threads", "2", "--maxmemory", "1"]
        server.start()
        add_documents(client := fixture.connect(server), texts[3010:])
        stored = run(client, [("HGET", key, "content") for key in found(client, index="texts")])
        assert sorted(map(bytes.decode, stored)) == sorted(texts)
