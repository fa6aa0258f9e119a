"""Values that the source holds, and that Cobnut or the source itself could not read after a move."""
import os
import struct

from tests.harness import Server

from .fixture import REDIS_7, REDIS_8, VALKEY_9, SwitchingFixture


def packed_key(kind: int, name: bytes, *texts: bytes) -> bytes:
    """A key of an RDB file whose value is a listpack of short texts."""
    entries = b"".join(bytes([0x80 | len(text)]) + text + bytes([1 + len(text)]) for text in texts)
    pack = struct.pack("<IH", len(entries) + 7, len(texts)) + entries + b"\xff"
    return bytes([kind, len(name)]) + name + bytes([len(pack)]) + pack


def test_undecodable_values(fixture: SwitchingFixture) -> None:
    """a value that Redis has loaded without checking it is an obstacle, beside a sound one with the same prefix"""
    hash_type, zset_type = 16, 17
    keys = [packed_key(hash_type, b"user:twice", b"f", b"v", b"f", b"w"), packed_key(hash_type, b"user:ok", b"f", b"v"),
            packed_key(zset_type, b"rank", b"m", b"no score")]
    source = Server(fixture.program(REDIS_7), ["--save", ""], name="source", parent=fixture.folder)
    with open(os.path.join(source.folder, "dump.rdb"), "wb") as file:
        file.write(b"REDIS0010" + b"".join(keys) + b"\xff" + bytes(8))
    assert fixture.add(source).ask("DBSIZE") == 3
    report = fixture.check(source, "--full-scan")
    assert "user:ok" not in report.expect("Keys", "obstacle", "cannot decode", "user:twice", "rank")
    assert report.status == 1


def test_reader_of_source(fixture: SwitchingFixture) -> None:
    """the printed configuration has the rdb-reader that a rollback needs"""
    wanted = {REDIS_7: [], REDIS_8: ["rdb-reader redis-8.8"], VALKEY_9: ["rdb-reader valkey-9.1"]}
    for kind in fixture.kinds():
        source = fixture.source(kind)
        source.ask("XADD", "events", "*", "body", b"t" * 16_378)
        run = fixture.run_check(source, "--print-config")
        assert [line for line in run.stdout.splitlines() if "rdb-reader" in line] == wanted[kind], run
        assert not fixture.check(source, "--full-scan").findings("Keys", "obstacle")
