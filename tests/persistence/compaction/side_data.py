"""What lasts beside the keys. The kind here is that of note_server.cc, of which the server's sources know nothing."""
import os
import shutil
from typing import cast

from tests.harness import HOST, Server, build, until
from tests.harness.compactions import DEBUG
from tests.harness.fixtures.databases import OwnStore
from tests.harness.fixtures.log import LOGGED, LogFixture, LogNode
from tests.harness.fixtures.maps import DURABLE, NO_MAPS
from tests.harness.fixtures.stores import BEHIND, MAP, map_of
from tests.harness.marks import checked
from tests.harness.programs import redis_server
from tests.harness.requests import lines, run


def with_notes(fixture: LogFixture, *flags: object) -> LogNode:
    return cast(LogNode, fixture.server(NO_MAPS, *flags, program=build.path_of("note_server")))


def notes(node: LogNode) -> dict[bytes, bytes]:
    words = node.ask("NOTE.ALL")
    return dict(zip(words[::2], words[1::2]))


def write_notes(node: LogNode) -> dict[bytes, bytes]:
    with node.connect() as client:
        run(client, [*lines("NOTE.SET a old; NOTE.SET b 2; NOTE.SET gone 3; NOTE.SET a 1"), ("NOTE.SET", "gone", "")])
    return {b"a": b"1", b"b": b"2"}


@checked
def test_new_kind_in_log(fixture: LogFixture) -> None:
    """a new kind of side data outlasts a kill, FLUSHALL, and compactions of both kinds"""
    node = with_notes(fixture, *LOGGED)
    written = write_notes(node)
    node.order("FLUSHALL")
    for step in (lambda: None, node.compact, node.compact_generations, node.compact_generations):
        step()
        node.restart(node.kill).close()
        assert notes(node) == written
    assert not (node.data_log / "1.log").exists()


@checked
def test_new_kind_in_dump(fixture: LogFixture) -> None:
    """a new kind of side data is in the files of BGSAVE and SAVE, which can begin a log and the usual server reads"""
    node = with_notes(fixture, *DEBUG, "--save", "")
    written = write_notes(node)
    assert node.ask("BGSAVE") == b"Background saving started"
    until("the file is written", lambda: node.info("persistence")["rdb_bgsave_in_progress"] == "0")
    node.order("NOTE.SET", "late", 1)
    node.order("DEBUG", "RELOAD", "NOSAVE")
    assert notes(node) == written
    node.order("NOTE.SET", "c", 3)
    node.order("SAVE")
    usual = fixture.unlogged()
    shutil.move(shutil.copy(os.path.join(node.folder, "dump.rdb"), fixture.folder), usual.folder)
    usual.restart(usual.kill).close()
    node.flags += DURABLE
    for _ in range(2):
        node.restart(node.kill).close()
        assert notes(node) == written | {b"c": b"3"}


@checked
def test_new_kind_at_replicas(fixture: LogFixture) -> None:
    """a full sync replaces a new kind of side data, its changes follow, and Redis as a replica sees none of them"""
    master, replica = with_notes(fixture, "--save", ""), with_notes(fixture, *LOGGED)
    written = write_notes(master)
    replica.order("NOTE.SET", "own", 1)
    replica.order("REPLICAOF", HOST, master.port)
    redis = fixture.add(Server(redis_server(), ["--replicaof", HOST, master.port, "--save", ""],
                               name="redis", parent=fixture.folder))
    redis.await_link()
    replica.await_synced(master)
    assert notes(replica) == written
    with master.connect() as client:
        run(client, lines("MULTI; NOTE.SET c 3; SET key 1; EXEC"))
    replica.await_synced(master)
    until("Redis has the transaction", lambda: redis.ask("GET", "key") == b"1")
    replica.await_compacted()
    replica.order("REPLICAOF", "NO", "ONE")
    replica.order("SET", "durable", 1)
    replica.restart(replica.kill).close()
    assert notes(replica) == written | {b"c": b"3"}


def test_log_begins_beside_outbox(fixture: LogFixture) -> None:
    """a first log has the entries of dump.rdb, also if there is no key"""
    store = OwnStore(fixture.folder, fixture.endings)
    for line, rows in (("DEL m:1", {}), ("SET m:1 new; MAP.EVICT m:1", {"1": "new"})):
        store.put({"1": "old"})
        node = cast(LogNode, fixture.server(map_of(store.fields(), BEHIND), *DEBUG, "--save", ""))
        with store.away(), node.connect() as client:
            run(client, lines(f"{line}; SAVE"))
            node.flags += DURABLE
            for _ in range(2):
                node.restart(node.kill).close()
                assert node.store()["outbox-keys"] == 1, line
        node.ask("MAP.STORE", MAP, "RETRY")
        node.await_sent()
        assert store.rows() == rows
        node.kill()
