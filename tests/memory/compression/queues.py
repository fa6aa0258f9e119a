"""Lists and streams whose inner blocks are compressed."""
from collections.abc import Iterator

from tests.harness import HOST, Fixture, Server, until
from tests.harness.compression import figure, job
from tests.harness.marks import sanitized, smoke
from tests.harness.migrations import moves
from tests.harness.resp import is_error
from tests.harness.slots import tag_of
from tests.harness.values import await_sync, digest, fields_of, send, used_memory

from .features import compressing_cluster, is_idle
from .fixture import ON, start

JOBS = 4000
LIST, STREAM = tag_of(5) + "list", tag_of(5) + "stream"
LIMIT = 4 << 20  # bytes


def additions(count: int, first: int = 0) -> Iterator[tuple[object, ...]]:
    """Job n has the index n in the list, and the id n-1 in the stream."""
    for number in range(first, first + count):
        yield "RPUSH", LIST, job(number)
        yield "XADD", STREAM, f"{number}-1", "job", job(number)


def is_packed(server: Server, key: str) -> bool:
    return "compressed_blocks:" in str(server.ask("DEBUG", "OBJECT", key))


def await_packed(server: Server, *wanted: str) -> None:
    until(f"just {wanted} have compressed blocks, and no walk runs",
          lambda: all(is_packed(server, key) == (key in wanted) for key in (LIST, STREAM))
          and figure(server, "compression_walks") == 0)


@smoke
@sanitized
def test_queues_reply_alike(fixture: Fixture) -> None:
    """commands that read or edit inner blocks reply as without compression, and DUMP has the same bytes"""
    servers = [start(fixture, *ON), start(fixture)]
    requests = [*additions(JOBS), *(each.split() for each in (
        f"LRANGE {LIST} 5 3000", f"LINDEX {LIST} 777", f"LSET {LIST} 900 new", f"LPOS {LIST} new RANK -1",
        f"LINSERT {LIST} BEFORE new {'x' * 5000}", f"LREM {LIST} 0 new", f"SORT {LIST} ALPHA STORE sorted",
        f"LMOVE {LIST} sorted LEFT RIGHT", f"RPOP {LIST} 100", f"LTRIM {LIST} 50 -50", f"COPY {LIST} copy",
        f"XRANGE {STREAM} 100 + COUNT 50", f"XREVRANGE {STREAM} 2000 - COUNT 12", f"XDEL {STREAM} 105-1 2000-1",
        f"XGROUP CREATE {STREAM} g 95", f"XREADGROUP GROUP g a COUNT 40 STREAMS {STREAM} >", f"XDEL {STREAM} 110-1",
        f"XREADGROUP GROUP g a STREAMS {STREAM} 0", f"XAUTOCLAIM {STREAM} g b 0 0", f"XCLAIM {STREAM} g a 0 120-1",
        f"XGROUP DESTROY {STREAM} g", f"XTRIM {STREAM} MINID ~ 30", f"XINFO STREAM {STREAM} FULL COUNT 200",
        f"XREAD COUNT 30 STREAMS {STREAM} 500", f"DUMP {STREAM}", f"DUMP {LIST}", "DEBUG DIGEST")),
        ("EVAL", "return {redis.call('LINDEX', KEYS[1], 500), redis.call('RPOP', KEYS[1], 50)}", 1, LIST)]
    for request, ours, plain in zip(requests, *(send(server, requests) for server in servers)):
        assert ours == plain, request
    for key in (LIST, STREAM, "sorted", "copy"):
        assert servers[0].ask("MEMORY", "USAGE", key) < servers[1].ask("MEMORY", "USAGE", key) / 3, key


def test_single_reads(fixture: Fixture) -> None:
    """consumers on several threads read one entry at a time, and each block is decompressed about once"""
    server = start(fixture, *ON, "--threads", 8)
    send(server, additions(JOBS))
    starts, clients = range(0, JOBS, JOBS // 4), [fixture.endings.enter_context(server.connect()) for _ in range(8)]
    send(server, (("XGROUP", "CREATE", STREAM, first, first) for first in starts))
    for step in range(JOBS // 4):
        numbers = [first + step for first in starts]
        replies = clients[step % len(clients)].call_all([request for number in numbers for request in (
            ("XREADGROUP", "GROUP", number - step, "consumer", "COUNT", 1, "STREAMS", STREAM, ">"),
            ("XRANGE", STREAM, number, "+", "COUNT", 1), ("LINDEX", LIST, number), ("XDEL", STREAM, f"{number}-1"))])
        assert replies[2::4] == [job(number) for number in numbers]
        assert [reply[0][1][0][1][1] for reply in replies[::4]] == replies[2::4]
    assert 0 < figure(server, "block_decompressions") < JOBS / 3  # 16,000 requests, and about 650 blocks


def test_queues_follow_options(fixture: Fixture) -> None:
    """existing queues follow CONFIG SET and MAP.SET, and a map's size follows them"""
    server = start(fixture)
    send(server, additions(JOBS))
    plain_bytes, before = server.ask("MEMORY", "USAGE", LIST), digest(server)
    server.order("CONFIG", "SET", "list-compress-depth", 2)
    await_packed(server, LIST)
    assert server.ask("MEMORY", "USAGE", LIST) < plain_bytes / 3
    server.order("CONFIG", "SET", "list-compress-depth", 0)
    await_packed(server)
    server.order("MAP.SET", tag_of(5) + "*", "compression", "yes")
    await_packed(server, LIST, STREAM)
    assert fields_of(server, "MAP.STATS", tag_of(5) + "*")["bytes"] < plain_bytes * 2 / 3
    server.order("RENAME", LIST, "outside")
    until("the list follows its new key", lambda: not is_packed(server, "outside"))
    server.order("RENAME", "outside", LIST)
    await_packed(server, LIST, STREAM)
    assert digest(server) == before
    server.order("FLUSHALL", "ASYNC")
    until("no block, copy or context is left",
          lambda: not figure(server, "compressed_blocks") and not figure(server, "compression_overhead_bytes"))


def fill_up(server: Server) -> int:
    """Adds jobs until a server with LIMIT refuses them. Returns how many both queues have at least."""
    count = 0
    with server.connect() as client:
        while not any(is_error(reply, "OOM") for reply in client.call_all(list(additions(100, count)))):
            count += 100
    assert 2 * count * len(job(0)) > 2.5 * LIMIT, count
    return count


def test_full_server_drains(fixture: Fixture) -> None:
    """a full server deletes in every block without growing, also with compression off, and then drains"""
    server = start(fixture, *ON, "--maxmemory", LIMIT)
    server.order("XGROUP", "CREATE", STREAM, "group", 0, "MKSTREAM")
    count = fill_up(server)
    for offset, switch in enumerate(("yes", "no")):
        server.order("CONFIG", "SET", "compression", switch, "maxmemory", LIMIT // 2)
        before = sum(server.ask("MEMORY", "USAGE", key) for key in (LIST, STREAM))
        assert set(send(server, (("XDEL", STREAM, f"{number}-1") for number in range(offset, count, 5)))) == {1}
        assert set(send(server, (("LREM", LIST, 1, job(number)) for number in range(offset + 9, 2000, 15)))) == {1}
        send(server, [("RPOP", LIST, 25), ("LPOP", LIST), ("LTRIM", LIST, 0, -30)])
        assert sum(server.ask("MEMORY", "USAGE", key) for key in (LIST, STREAM)) < before + (32 << 10)
        assert is_error(server.ask("RPUSH", LIST, "more"), "OOM")
    server.order("CONFIG", "SET", "compression", "yes")
    send(server, [("XREADGROUP", "GROUP", "group", "consumer", "COUNT", 100, "STREAMS", STREAM, ">"),
                  ("XACK", STREAM, "group", "52-1"), ("XACKDEL", STREAM, "group", "IDS", 1, "53-1"),
                  ("XTRIM", STREAM, "MAXLEN", 100), *[("LPOP", LIST)] * (count - 500)])
    until("it takes jobs again", lambda: not is_error(server.ask("RPUSH", LIST, "more")))


def test_copy_of_backlog(fixture: Fixture) -> None:
    """COPY takes a queue whose plain record for the AOF exceeds maxmemory, if the process can spare that memory"""
    server = start(fixture, *ON, "--appendonly", "yes")
    send(server, additions(5 * JOBS))
    server.order("CONFIG", "SET", "maxmemory", 3 * JOBS * len(job(0)) + used_memory(server) // 4)
    for key in (LIST, STREAM):
        # The record of the copy before counts as used memory until it is written.
        until("COPY is admitted", lambda: server.ask("COPY", key, "copy", "REPLACE") == 1)
        assert server.ask("DUMP", "copy") == server.ask("DUMP", key)


def test_full_queues_come_back(fixture: Fixture) -> None:
    """queues that fit only compressed fit again after a restart from either file, and on a replica"""
    master = start(fixture, *ON, "--maxmemory", LIMIT, "--appendonly", "yes")
    master.order("DEBUG", "LOG-FILE-SIZE", 500_000)
    fill_up(master)
    before, limit = digest(master), LIMIT * 6 // 5

    def check(server: Server) -> None:
        assert digest(server) == before and used_memory(server) < limit, used_memory(server)

    for request in ("PING", "BGREWRITEAOF", "SAVE"):
        master.ask(request)
        until("the AOF is compacted", lambda: is_idle(master, "aof_rewrite_in_progress", "aof_rewrite_scheduled"))
        master.terminate()
        master.flags += ["--appendonly", "no"] if request == "SAVE" else []
        master.start()
        check(master)
    replica = start(fixture, *ON, "--maxmemory", LIMIT, "--replicaof", HOST, master.port)
    await_sync(master, replica)
    check(replica)


@sanitized
def test_queues_change_during_save(fixture: Fixture) -> None:
    """BGSAVE writes the queues as they were, while clients edit, trim and expand their blocks"""
    server = start(fixture, *ON, "--rdb-key-save-delay", 100_000)
    send(server, [*additions(JOBS), *(("SET", number, "x") for number in range(1000))])
    before = digest(server)
    send(server, [("BGSAVE",), ("LSET", LIST, 1000, "new"), ("XDEL", STREAM, "2000-1"), *additions(100, JOBS),
                  ("LTRIM", LIST, 500, -500), ("XTRIM", STREAM, "MAXLEN", 3000),
                  ("CONFIG", "SET", "compression", "no")])
    assert not is_idle(server, "rdb_bgsave_in_progress")
    server.order("CONFIG", "SET", "rdb-key-save-delay", 0)
    until("the file is written", lambda: is_idle(server, "rdb_bgsave_in_progress"))
    await_packed(server)
    server.order("DEBUG", "RELOAD", "NOSAVE")
    assert digest(server) == before


def test_queues_migrate(fixture: Fixture) -> None:
    """queues arrive compressed with their slot"""
    cluster = compressing_cluster(fixture)
    source, target = cluster.form_groups([range(0, 8000), range(8000, 16384)], [])
    send(source, additions(JOBS))
    before = digest(source)
    moves.move(cluster, source, target)
    await_packed(target, LIST, STREAM)
    assert digest(target) == before
    until("the source has freed its blocks", lambda: figure(source, "compressed_blocks") == 0)
