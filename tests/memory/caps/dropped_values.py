"""Large values are built and dropped faster than background work frees them, or where it does not run."""
from __future__ import annotations

import pathlib
from collections.abc import Callable, Mapping, Sequence

from tests.harness import HOST, Client, Fixture, Server, programs, resp, until
from tests.harness.capped import MB

ROUNDS, MEMBERS, TEXT = 30, 4000, "x" * 1000  # a value has 4 MB
GROWTH_MAX = 32 * MB  # a quarter of all that is dropped
# The server also keeps up to 32 MB of the mappings of long strings for reuse. With one value that is built and one that
# waits, that makes 40 MB.
STRING_GROWTH_MAX = 50 * MB
# jemalloc keeps freed pages for ten seconds. How many of them it reuses varies by tens of MB between runs.
NO_DIRTY_PAGES = {"MALLOC_CONF": "dirty_decay_ms:0"}
FLAGS = ["--save", "", "--enable-debug-command", "yes", "--repl-diskless-sync-delay", 0]
SCRIPT = "for i = 1, ARGV[1] do redis.call('COPY', 'zset', 'copy' .. i) redis.call('DEL', 'copy' .. i) end"

Requests = Sequence[Sequence[object]]


def rounds(*requests: str) -> Requests:
    """Repeats the requests, with the number of the round in place of #."""
    return [request.replace("#", str(number)).split() for number in range(ROUNDS) for request in requests]


def create(fixture: Fixture, *flags: object, peer: str = "", environment: Mapping[str, str] | None = None) -> Server:
    program, threads = (programs.program_of(peer), []) if peer else (fixture.binary, ["--threads", 2])
    return Server(program, [*threads, *FLAGS, *flags], name=fixture.next_name(), parent=fixture.folder,
                  environment=environment)


def run(client: Client, requests: Requests) -> None:
    assert not any(map(resp.is_error, client.call_all(requests)))


def with_sources(fixture: Fixture, *flags: object, peer: str = "",
                 environment: Mapping[str, str] | None = None) -> Server:
    server = fixture.add(create(fixture, *flags, peer=peer, environment=environment))
    members = [f"{number}{TEXT}" for number in range(MEMBERS)]
    run(fixture.connect(server), [["ZADD", "zset", *(word for member in members for word in (1, member))],
                                  ["RPUSH", "list", *members], ["SET", "string", TEXT * MEMBERS]])
    return server


def check_growth(server: Server, what: object, work: Callable[[], object], most: int = GROWTH_MAX) -> None:
    pathlib.Path(f"/proc/{server.pid}/clear_refs").write_text("5", encoding="ascii")  # resets VmHWM
    before = server.memory_bytes("VmRSS")
    work()
    growth = server.memory_bytes("VmHWM") - before
    assert growth <= most, f"{what}: {growth // MB} MB more were resident"


def check_requests(fixture: Fixture, server: Server, *pipelines: Requests, most: int = GROWTH_MAX) -> None:
    client = fixture.connect(server)
    for requests in pipelines:
        check_growth(server, requests[:3], lambda: run(client, requests), most)


def test_dropped_in_pipeline(fixture: Fixture) -> None:
    """results that are deleted or replaced, under maxmemory"""
    server = with_sources(fixture, "--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru")
    check_requests(fixture, server, rounds("ZUNIONSTORE result 2 zset none", "DEL result"),
                   rounds("COPY list copy REPLACE"))


def test_dropped_in_many_shards(fixture: Fixture) -> None:
    """results under many names are deleted or flushed in a transaction or script, within the memory limit"""
    server = with_sources(fixture, environment=NO_DIRTY_PAGES)
    check_requests(fixture, server, [["MULTI"], *rounds("COPY string copy#", "UNLINK copy#"), ["EXEC"]],
                   most=STRING_GROWTH_MAX)
    check_requests(fixture, server, [["EVAL", SCRIPT, 0, ROUNDS]],
                   [["MULTI"], *rounds("COPY list copy# DB 1", "SELECT 1", "FLUSHDB", "SELECT 0"), ["EXEC"]])


def test_dropped_by_master(fixture: Fixture) -> None:
    """a replica applies a transaction of Redis, which sends the commands and not their results"""
    master = with_sources(fixture, peer="redis")
    replica = fixture.add(create(fixture, "--replicaof", HOST, master.port))
    replica.await_link()
    client = fixture.connect(master)
    requests = [["MULTI"], *rounds("COPY list copy#", "DEL copy#"), ["EXEC"], ["WAIT", 1, 0]]
    check_growth(replica, "the replica", lambda: run(client, requests))


def test_drop_alone_frees_nothing(fixture: Fixture) -> None:
    """a client that only deletes leaves all freeing to the background"""
    client = fixture.connect(with_sources(fixture))
    until("nothing waits to be freed", lambda: "lazyfree_pending_objects:0" in client.text("INFO memory"))
    replies = client.call_all([["MULTI"], ["DEL", "zset"], ["DEL", "list"], ["INFO", "memory"], ["EXEC"]])
    assert b"lazyfree_pending_objects:2" in replies[-1][-1]


def test_resync_and_reload(fixture: Fixture) -> None:
    """neither the check of a snapshot nor DEBUG RELOAD needs room for a second copy of the keys"""
    def resync() -> None:
        replica.order("REPLICAOF", HOST, master.port)
        replica.await_link()

    master = with_sources(fixture)
    run(fixture.connect(master), [["COPY", "list", f"copy{number}"] for number in range(ROUNDS // 2)])
    check_growth(master, "DEBUG RELOAD", lambda: master.order("DEBUG", "RELOAD"))
    replica = fixture.add(create(fixture, "--replicaof", HOST, master.port))
    replica.await_link()
    run(fixture.connect(replica), [["REPLICAOF", "NO", "ONE"], ["SET", "own", 1]])
    check_growth(replica, "a resync", resync)
    assert master.info("stats")["sync_full"] == "2" and replica.ask("DBSIZE") == master.ask("DBSIZE")


def test_import(fixture: Fixture) -> None:
    """an AOF of Redis deletes, replaces and flushes its collections"""
    def peak_after(requests: Requests) -> int:
        server = create(fixture, "--appendonly", "yes")
        pathlib.Path(server.folder, "appendonly.aof").write_bytes(b"".join(map(resp.encode, [fill, *requests])))
        assert fixture.add(server).ask("LLEN", "list") == MEMBERS
        return server.memory_bytes("VmHWM")

    fill = ["RPUSH", "list", *[TEXT] * MEMBERS]
    usual = peak_after([])
    for requests in (rounds("COPY list copy#", "DEL copy#"), rounds("COPY list copy", "RENAME copy list"),
                     rounds("COPY list copy DB 1", "SELECT 1", "FLUSHDB", "SELECT 0")):
        growth = peak_after(requests) - usual
        assert growth <= GROWTH_MAX, f"{requests[:3]}: {growth // MB} MB more were resident"


def test_value_allocates_while_freed(fixture: Fixture) -> None:
    """a stream reorders its idempotent producers while it is freed, and that must not free it again"""
    client = fixture.connect(fixture.add(create(fixture, "--shards", 1)))
    for producers, drop in ((1, "DEL stream"), (40, "SET stream text"), (3, "FLUSHDB")):
        adds = [f"XADD stream IDMP {number % producers} {number} * field {TEXT}" for number in range(100)]
        run(client, [line.split() for line in ["MULTI", *["DEL stream", *adds, drop] * 5, "EXEC"]])
        assert client.call("PING") == b"PONG"
