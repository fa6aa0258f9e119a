"""Starts, imports and full syncs that meet keys of unsupported types."""
import os
import re
import shutil
from collections.abc import Sequence

from tests.harness import HOST, ROOT, Server, until
from tests.harness.resp import Error, encode

from .fixture import REDIS_8, SwitchingFixture

DUMP = os.path.join(ROOT, "tests/data/unsupported/redis-8.8.rdb")
SKIP = ["--skip-unsupported-keys", "yes"]
SHOW_KEYS = ["--hide-user-data-from-log", "no"]
ALL_TYPES = "array (3), vectorset (2)"


def start_on(fixture: SwitchingFixture, name: str, content: bytes, flags: Sequence[object] = ()) -> Server:
    """Cobnut, with a file of this name in its directory."""
    server = Server(fixture.binary, ["--threads", 2, *flags], name=fixture.next_name(), parent=fixture.folder)
    with open(os.path.join(server.folder, name), "wb") as file:
        file.write(content)
    return fixture.add(server)


def dump_bytes() -> bytes:
    with open(DUMP, "rb") as file:
        return file.read()


def without_checksum(dump: bytes) -> bytes:
    return dump[:-8] + bytes(8)


def skipped(server: Server) -> tuple[int, int]:
    info = server.info("persistence")
    return int(info["cobnut_unsupported_keys_skipped"]), int(info["cobnut_unsupported_commands_skipped"])


def test_start_names_all_types(fixture: SwitchingFixture) -> None:
    """a start from a dump or an AOF names all unsupported types, their keys and the option"""
    for name, has_aof in (("dump.rdb", "no"), ("appendonly.aof", "yes")):
        server = start_on(fixture, name, dump_bytes(), ["--appendonly", has_aof, *SHOW_KEYS])
        assert server.await_exit() == 1
        for part in (ALL_TYPES, "skip-unsupported-keys", '"vectors:a" in database 0', r'\x1b[2J\n" in database 3'):
            assert part in server.log(), server.log()
        assert "\x1b" not in server.log()


def test_start_hides_names(fixture: SwitchingFixture) -> None:
    """by default the examples are left out, and the log says how to get them"""
    server = start_on(fixture, "dump.rdb", dump_bytes())
    assert server.await_exit() == 1
    assert ALL_TYPES in server.log() and "vectors:a" not in server.log()
    assert "hide-user-data-from-log no" in server.log()


def test_start_skips(fixture: SwitchingFixture) -> None:
    """skip-unsupported-keys loads all other keys, and counts the rest"""
    server = start_on(fixture, "dump.rdb", dump_bytes(), SKIP)
    with server.connect() as client:
        assert sorted(client.call("KEYS", "*")) == [b"hash", b"text"]
        assert client.call_all([("TTL", "hash"), ("TTL", "text"), ("FCALL", "one", 0)]) == [-1, -1, 1]
        assert client.call_all([("SELECT", 3), ("KEYS", "*"), ("TTL", "list")]) == [b"OK", [b"list"], -1]
    assert skipped(server) == (5, 0)
    assert f"skip-unsupported-keys has left out keys: {ALL_TYPES}" in server.log()


def test_unknown_layout(fixture: SwitchingFixture) -> None:
    """a value whose end cannot be found stops the start even with the option"""
    dump = without_checksum(dump_bytes()).replace(b"\x1c\x0aarray:ring", b"\x28\x0aarray:ring")
    server = start_on(fixture, "dump.rdb", dump, SKIP + SHOW_KEYS)
    assert server.await_exit() == 1
    assert '"array:ring" of database 0 holds a value of RDB type 40' in server.log(), server.log()


def test_aof_commands(fixture: SwitchingFixture) -> None:
    """an import skips the commands of unsupported types, and no other unknown command"""
    commands = ["VADD vectors:c VALUES 1 1 e", "TS.ADD series 1 1", "RENAME vectors:a text", "SET later kept"]
    aof = b"".join(encode(command.split()) for command in commands)
    logs = ["--appendonly", "yes"]
    refusing = start_on(fixture, "appendonly.aof", aof, logs)
    assert refusing.await_exit() == 1 and "skip-unsupported-keys" in refusing.log()

    server = start_on(fixture, "appendonly.aof", dump_bytes() + aof, logs + SKIP)
    assert sorted(server.ask("KEYS", "*")) == [b"hash", b"later"]
    assert skipped(server) == (5, 3)

    unknown = start_on(fixture, "appendonly.aof", encode(("SETNEW", "text", "x")), logs + SKIP)
    assert unknown.await_exit() == 1 and "SETNEW" in unknown.log()


def master_with_unsupported_keys(fixture: SwitchingFixture) -> Server:
    master = fixture.source(REDIS_8, ["--repl-diskless-sync-delay", 0, "--enable-debug-command", "yes"])
    shutil.copy(DUMP, os.path.join(master.folder, "dump.rdb"))
    master.order("DEBUG", "RELOAD", "NOSAVE")
    return master


def test_replica_backs_off(fixture: SwitchingFixture) -> None:
    """a refused full sync names all types, is repeated ever less often, and succeeds once the option is set"""
    master = master_with_unsupported_keys(fixture)
    with fixture.running() as replica:
        replica.order("SET", "old", "kept")
        replica.order("REPLICAOF", HOST, master.port)
        replica.await_log("the next full sync begins in 16 s")
        assert re.findall(r"full sync begins in (\d+) s", replica.log())[:3] == ["1", "4", "16"]
        assert ALL_TYPES in replica.log() and replica.ask("GET", "old") == b"kept"
        replica.order("CONFIG", "SET", "skip-unsupported-keys", "yes")
        replica.await_link()
        assert sorted(replica.ask("KEYS", "*")) == [b"hash", b"text"] and skipped(replica) == (5, 0)


def test_replica_skips_commands(fixture: SwitchingFixture) -> None:
    """a replica has exactly the supported keys of its master, whatever happens to the others"""
    master = master_with_unsupported_keys(fixture)
    with fixture.running([*SKIP, "--replicaof", HOST, master.port, "--appendonly", "yes",
                          "--propagation-error-behavior", "panic"]) as replica, master.connect() as client:
        replica.await_link()
        replies = client.call_all([
            ("MSET", "renamed", 1, "copied", 1, "restored", 1, "source", 1),
            ("VADD", "vectors:a", "VALUES", 2, 5, 5, "three"), ("ARSET", "array:new", 0, "x"),
            ("MULTI",), ("VREM", "vectors:a", "one"), ("SET", "in-transaction", 1), ("EXEC",),
            ("COPY", "array:ring", "copied", "REPLACE"), ("COPY", "array:ring", "list", "DB", 3, "REPLACE"),
            ("RESTORE", "restored", 0, client.call("DUMP", "array:ring"), "REPLACE"),
            ("RENAME", "vectors:b", "renamed"), ("EXPIRE", "array:ring", 1000), ("SET", "array:kinds", "a string now"),
            ("COPY", "source", "target"), ("RENAME", "source", "moved"), ("SET", "last", 1)])
        assert not any(isinstance(reply, Error) for reply in replies), replies
        until("the replica has the last key", lambda: replica.ask("EXISTS", "last"))
        supported = {key for key in client.call("KEYS", "*") if client.call("TYPE", key) in (b"string", b"hash")}
        assert set(replica.ask("KEYS", "*")) == supported
        assert "db3" not in replica.info("keyspace"), replica.info("keyspace")
        assert skipped(replica) == (5, 7)
        assert replica.info("replication")["cobnut_master_commands_failed"] == "0"
        assert master.info("stats")["sync_full"] == "1"
        replica.await_log("skip-unsupported-keys has left out the master's command VADD")
