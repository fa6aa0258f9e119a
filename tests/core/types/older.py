"""Cobnut before 0.3.0 lacks both types. It must never lack such a key silently."""
import contextlib
import fnmatch

from tests.harness import Client, until
from tests.harness.fixtures.log import files_in
from tests.harness.fixtures.maps import NO_MAPS
from tests.harness.fixtures.modules import REFUSAL, ModuleFixture, assert_follows, following, write_samples
from tests.harness.fixtures.stores import map_of
from tests.harness.marks import long
from tests.harness.requests import script

from .restarts import log_with_kept_keys, payload

CREATIONS = ["JSON.SET k $ 1", "JSON.MSET k $ 1 other $ 2", "JSON.MERGE k $ {}", "BF.ADD k a", "BF.MADD k a b",
             "BF.INSERT k ITEMS a", "BF.RESERVE k 0.1 10"]


def rest_of(link: Client) -> bytes:
    """All that arrives until the master closes the link."""
    data = b""
    with contextlib.suppress(ConnectionError):
        while more := link.file.read1():
            data += more
    return data


def test_refusals(fixture: ModuleFixture) -> None:
    """while an older replica is connected, no command, transaction, script or RESTORE makes a document or filter"""
    master, client = fixture.node()
    link = fixture.older_replica(master)
    for line in CREATIONS:
        script(client, f"""
            {line} -> {REFUSAL}
            EVAL return(redis.call(unpack(ARGV))) 0 {line} -> {REFUSAL}
            MULTI -> OK
            SET plain 1 -> QUEUED
            {line} -> {REFUSAL}
            EXEC -> EXECABORT*""")
    client.expect("RESTORE k 0", REFUSAL, dumped := payload(fixture))
    client.ok("MULTI")
    client.expect("RESTORE k 0", REFUSAL, dumped)
    client.expect("EXEC", "EXECABORT*")
    script(client, "DBSIZE -> 0 \n JSON.GET k -> None \n SET plain 1 -> OK")
    until("the replica gets the other writes", lambda: link.file.readline() == b"plain\r\n", pause=0)
    link.close()
    until("the key can be made", lambda: client.text(CREATIONS[0]) == "OK")
    assert fnmatch.fnmatch(fixture.psync(master, "cobnut")[1], "-" + REFUSAL)
    assert fixture.psync(master, "cobnut", "cobnut-modules")[1].split()[3:] == ["redis"]
    assert len(fixture.psync(master, "eof")[1].split()) == 3, "Redis and Valkey may have the modules"


def test_replica_before_exec(fixture: ModuleFixture) -> None:
    """a transaction is refused as a whole if an older replica connects before its EXEC"""
    master, client = fixture.node()
    script(client, "MULTI -> OK \n SET plain 1 -> QUEUED \n JSON.SET k $ 1 -> QUEUED")
    fixture.older_replica(master)
    script(client, "EXEC -> EXECABORT* \n DBSIZE -> 0")


def test_refused_loads(fixture: ModuleFixture) -> None:
    """while an older replica is connected, a read gets its document from the store, but does not keep it"""
    store = fixture.database("own")
    store.put({"a": "[1]"})
    master, client = fixture.node(maps=map_of(store.fields(), "value-type json"))
    link = fixture.older_replica(master)
    script(client, f"""
        JSON.GET m:a -> [1]
        JSON.ARRPOP m:a -> {REFUSAL}
        MAP.LOAD m:* -> OK""")
    master.await_store(filling=0)
    script(client, f"DBSIZE -> 0 \n JSON.SET k $ 1 -> {REFUSAL}")
    link.close()
    until("the row stays", lambda: client.text("JSON.GET m:a") == "[1]" and master.in_memory())
    assert fnmatch.fnmatch(fixture.psync(master, "cobnut")[1], "-" + REFUSAL)


def test_older_in_chain(fixture: ModuleFixture) -> None:
    """a replica drops its older replica before the first document or filter, and refuses it also after a restart"""
    master, client = fixture.node()
    middle = fixture.logged(*following(master.port))
    middle.await_synced(master)
    link = fixture.older_replica(middle)
    write_samples(client, "unseen:")
    client.ok("SET unseen:after 1")
    assert b"unseen:" not in rest_of(link)
    for _ in range(2):
        assert_follows(middle, master)
        assert fnmatch.fnmatch(fixture.psync(middle, "cobnut")[1], "-" + REFUSAL)
        middle.restart(middle.terminate).close()


@long
def test_old_release_as_replica(fixture: ModuleFixture) -> None:
    """--old-binary keeps documents and filters off its master; behind a new replica it loses its link, and logs why"""
    program = fixture.old_release()
    master, client = fixture.node()
    old = fixture.replica(master, NO_MAPS, program=program)
    for line in CREATIONS:
        client.expect(line, REFUSAL)
    middle = fixture.replica(master, NO_MAPS)
    old.order("REPLICAOF", *following(middle.port)[1:])
    old.await_synced(master)
    until("the key can be made", lambda: client.text(CREATIONS[0]) == "OK")
    client.ok("SET after 1")
    old.await_log("a replica lacks JSON and Bloom filters")
    assert old.link_status() == "down" and old.ask("GET", "after") is None
    assert_follows(middle, master)


@long
def test_old_release_starts(fixture: ModuleFixture) -> None:
    """--old-binary refuses each log and dump.rdb with a document or filter, and loads a log without one"""
    old = fixture.spare()
    old.program = fixture.old_release()
    plain, fresh, compacted = (fixture.logged() for _ in range(3))
    plain.order("SET", "plain", 1)
    for node in (fresh, compacted):
        write_samples(fixture.connect(node))
    compacted.restart(compacted.kill).close()
    compacted.compact()
    for node in (fresh, compacted, log_with_kept_keys(fixture)):
        old.replace_log(files := files_in(node.data_log))
        told = len(old.log())
        old.start()
        assert old.await_exit() == 1 and "start the newer version" in old.log()[told:]
        assert files_in(old.data_log) == files
    old.replace_log(files_in(plain.data_log))
    old.restart(old.kill).expect("GET plain", "1")
    saved, client = fixture.node()
    write_samples(client)
    client.ok("SAVE")
    saved.kill()
    saved.program = old.program
    saved.start()
    assert saved.await_exit() == 1 and "a value of the module type" in saved.log()
    saved.kill()
