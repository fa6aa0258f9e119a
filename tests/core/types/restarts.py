"""The data log, dump.rdb, replicas with other options, and the configuration."""
import pathlib

from tests.harness import until
from tests.harness.fixtures.log import LOGGED, LogNode
from tests.harness.fixtures.modules import (OTHER_OPTIONS, ModuleFixture, assert_follows, assert_same, contents,
                                            following, write_samples)
from tests.harness.marks import smoke
from tests.harness.requests import fields_of, fill, run, script

ROUNDS_MAX = 40  # of compaction, for what must happen after a few


@smoke
def test_other_options(fixture: ModuleFixture) -> None:
    """the log brings back the same under other bf- and json- options, also after compactions of both kinds"""
    node = fixture.logged()
    node.set_file_bytes(32 << 10)
    write_samples(fixture.connect(node))
    usual = node.flags
    for number, compact in enumerate([node.verify, node.compact_generations, node.compact] * 2):
        fixture.write(node)
        compact()
        fixture.write(node)
        run(fixture.connect(node), [("BF.MADD", f"by-options{number}", *range(150)),
                                    ("BF.RESERVE", f"reserved{number}", 0.01, 5)])
        before = contents(node)
        node.flags = usual if number % 2 else usual + OTHER_OPTIONS
        node.restart(node.kill).close()
        assert_same(contents(node), before, f"after {compact.__name__}")


@smoke
def test_bgsave(fixture: ModuleFixture) -> None:
    """BGSAVE holds the keys of its moment, and so does a log that begins from that file"""
    node, client = fixture.node("--rdb-key-save-delay", 10_000)
    write_samples(client)
    fixture.write(node)
    before = contents(node)
    client.expect("BGSAVE", "Background saving started")
    fixture.write(node)
    until("the save has ended", lambda: node.figure("rdb_bgsave_in_progress") == 0)
    node.kill()
    node.flags += OTHER_OPTIONS
    node.start()
    assert_same(contents(node), before)
    node.order("CONFIG", "SET", "min-free-disk", 0, "appendonly", "yes")
    node.await_compacted()
    node.flags += [*LOGGED, "--min-free-disk", "0"]
    pathlib.Path(node.folder, "dump.rdb").unlink()
    node.restart(node.terminate).close()
    assert_same(contents(node), before)


@smoke
def test_replica(fixture: ModuleFixture) -> None:
    """a replica with other options and lower limits gets the same, and so does its log"""
    master, client = fixture.node()
    write_samples(client)
    replica = fixture.logged(*following(master.port), *OTHER_OPTIONS, "--proto-max-bulk-len", "1mb")
    assert_follows(replica, master)
    fixture.write(master)
    run(client, [("BF.RESERVE", "wide", 0.001, 1_000_000), ("BF.MADD", "by-options", *range(150))])
    cursor = 0
    while (chunk := client.call("BF.SCANDUMP", "redis", cursor))[0]:
        client.expect("BF.LOADCHUNK copy", "OK", *chunk)
        cursor = chunk[0]
    assert_follows(replica, master)
    before = contents(master)
    assert before[b"copy"] == before[b"redis"]
    master.kill()
    replica.restart(replica.terminate).close()
    assert_same(contents(replica), before)


def bury(node: LogNode, name: bytes) -> None:
    """Compacts until only kept files hold the keys with that name, then restarts and compacts once more."""
    def is_buried() -> bool:
        return {path.suffix for path in node.data_log.iterdir() if name in path.read_bytes()} == {".kept"}

    for _ in range(ROUNDS_MAX):
        with node.connect() as client:
            for _ in range(5):
                fill(client, "hot", 10, "x" * 100)
        node.compact_generations()
        if is_buried():
            break
    node.restart(node.kill).close()
    node.compact_generations()
    assert is_buried()


def test_kept_keys(fixture: ModuleFixture) -> None:
    """a start finds documents and filters that lie only in kept files"""
    node = fixture.logged()
    run(fixture.connect(node), [("JSON.SET", "buried:json", "$", "[1]"), ("BF.ADD", "buried:bloom", 1)])
    bury(node, b"buried:")
    script(node.restart(node.kill), "JSON.GET buried:json -> [1] \n BF.EXISTS buried:bloom 1 -> 1")


def test_loadmodule(fixture: ModuleFixture) -> None:
    """the lines that load these modules have no effect, another module is refused, and clients find both"""
    file = pathlib.Path(fixture.folder, "redis.conf")
    file.write_text("".join(f"loadmodule modules/{name}\n" for name in (
        "rejson.so", "redisbloom.so ERROR_RATE 0.1", "libjson.so", "libvalkey_bloom.so")), encoding="ascii")
    node = fixture.server({}, *LOGGED, "--loadmodule", "rejson.so", file=str(file))
    assert node.log().count("JSON, Bloom filters and search are built in") == 5
    listed = node.ask("MODULE", "LIST")
    assert [(each["name"], each["ver"]) for each in map(fields_of, listed)] == [
        ("ReJSON", 80800), ("bf", 80800), ("search", 80800)]
    assert fields_of(node.ask("HELLO"))["modules"] == listed
    script(fixture.connect(node), "INFO modules -> *name=ReJSON,ver=80800*name=bf,ver=80800* \n CONFIG REWRITE -> OK")
    node.restart(node.terminate).ok("JSON.SET k $ 1")
    file.write_text("loadmodule rejson/redisgears.so\n", encoding="ascii")
    refused = fixture.spare().tool("--check-config", file)
    assert refused.returncode == 1 and "loadmodule" in refused.stdout, refused
