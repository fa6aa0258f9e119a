"""Rows that come from a file or from another server are equal, and as small as the originals."""
from tests.harness import HOST, Server, programs
from tests.harness.migrations import moves
from tests.harness.slots import SLOTS, tag_of
from tests.harness.values import await_sync, send

from .fixture import HashFixture, Rows, await_idle, await_no_layout, await_small, check_rows, rows_of, sizes, write_rows


class Table:
    """Writes rows to a server, of which some lack a column."""

    def __init__(self, server: Server, name: str) -> None:
        self.rows: Rows = rows_of(name, 1500)
        for pairs in list(self.rows.values())[::10]:
            del pairs[4:6]
        write_rows(server, self.rows)
        await_small(server, self.rows)
        self.bytes_max = max(sizes(server, self.rows))

    def check(self, server: Server) -> None:
        check_rows(server, self.rows)
        await_small(server, self.rows, self.bytes_max)


def test_dump(fixture: HashFixture) -> None:
    """two tables come back from a dump"""
    server = fixture.server()
    tables = [Table(server, "user"), Table(server, "order")]
    server.order("SAVE")
    server.terminate()
    server.start()
    for table in tables:
        table.check(server)


def test_full_server(fixture: HashFixture) -> None:
    """a start evicts nothing if the data fit with layouts, even if each table is too small to get one otherwise"""
    server = fixture.server("--shards", 8, "--rdbcompression", "no")  # The loops get turns during a long file.
    rows = {key: pairs for table in range(200) for key, pairs in rows_of(f"table{table}", 60).items()}
    write_rows(server, rows)
    server.order("SAVE")
    unshared = int(server.info("memory")["used_memory"])
    server.terminate()
    server.flags += ["--maxmemory", str(unshared - 200 * len(rows)), "--maxmemory-policy", "allkeys-lru"]
    server.start()
    server.order("SET", "new", "key")
    check_rows(server, rows)


def test_aof_size_after_start(fixture: HashFixture) -> None:
    """a start does not take the field names in the AOF for garbage that a compaction could free"""
    server = fixture.server("--appendonly", "yes")
    pairs = [word for column in range(30) for word in (f"a_long_name_of_the_counter_{column}", 1)]
    send(server, (("HSET", f"row:{row}", *pairs) for row in range(3000)))
    server.terminate()
    server.start()
    info = server.info("persistence")
    assert int(info["aof_base_size"]) > 0.7 * int(info["aof_current_size"]), info


def test_aof(fixture: HashFixture) -> None:
    """tables come back from the AOF after kill -9, before and after a compaction"""
    server, tables = fixture.server("--appendonly", "yes", "--appendfsync", "always"), []
    for name in "user", "order":
        server.order("DEBUG", "LOG-FILE-SIZE", 100_000)
        tables.append(Table(server, name))
        server.kill()
        server.start()
        for table in tables:
            table.check(server)
        send(server, [("DEBUG", "LOG-VERIFY"), ("DEBUG", "LOG-COMPACT")])
        await_idle(server)
        send(server, [("DEBUG", "LOG-VERIFY")])


def check_chain(fixture: HashFixture, program: str) -> None:
    """The rows go to a replica that runs this program, and from there to Cobnut."""
    master = fixture.server()
    synced = Table(master, "user")
    middle = fixture.other_server(program, "--replicaof", HOST, master.port)
    middle.await_link()
    last = fixture.server("--replicaof", HOST, middle.port)
    last.await_link()
    streamed = Table(master, "order")
    await_sync(master, last)
    for table in synced, streamed:
        check_rows(middle, table.rows)
        table.check(last)
    master.order("FLUSHALL")
    await_no_layout(last)


def test_replicas(fixture: HashFixture) -> None:
    """replicas get rows by a full sync and by the stream"""
    check_chain(fixture, fixture.binary)


def test_redis_replica(fixture: HashFixture) -> None:
    """the same through redis-server"""
    check_chain(fixture, programs.program_of("redis"))


def test_valkey_replica(fixture: HashFixture) -> None:
    """the same through valkey-server"""
    check_chain(fixture, programs.program_of("valkey"))


def test_slot_migration(fixture: HashFixture) -> None:
    """rows move with their slot, and by MIGRATE, to a node that has the layout of another table"""
    fixture.flags += ["--shards", "4"]  # With more, a shard that has all keys rests for seconds between its walks.
    source, target = fixture.form_groups([range(0, SLOTS // 2), range(SLOTS // 2, SLOTS)], [])
    staying, with_slot = Table(target, tag_of(SLOTS - 1)), Table(source, tag_of(moves.SLOTS[0]))
    by_key = Table(source, tag_of(slot := moves.SLOTS.stop))
    moves.move(fixture, source, target)
    target.order("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
    source.order("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
    source.order("MIGRATE", HOST, target.port, "", 0, 60_000, "KEYS", *by_key.rows)
    for node in target, source:
        node.order("CLUSTER", "SETSLOT", slot, "NODE", target.id)
    for table in staying, with_slot, by_key:
        table.check(target)
    await_no_layout(source)
