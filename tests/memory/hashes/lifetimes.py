"""When layouts come and go, and what they cost."""
import random
from collections.abc import Sequence

from tests.harness import Server, layouts, until
from tests.harness.marks import sanitized, smoke
from tests.harness.values import fields_of, send, used_memory

from .fixture import (SMALL_BYTES, HashFixture, Rows, await_idle, await_layouts, await_no_layout, await_small,
                      check_rows, rows_of, sizes, write_rows)
from .model import flat, paired


def write_small(server: Server, table: str) -> Rows:
    write_rows(server, rows := rows_of(table))
    await_small(server, rows)
    return rows


def make_cold(server: Server, rows: Rows) -> None:
    def are_cold() -> bool:
        # A plain read may share its shard, and then demotes nothing.
        send(server, (words for key in rows for words in (["MULTI"], ["EXISTS", key], ["EXEC"])))
        return int(server.info("tier")["tier_cold_keys"]) == len(rows)

    server.order("DEBUG", "TIER", "ALWAYS")
    until("all rows are cold", are_cold)
    server.order("DEBUG", "TIER", "NO")


def reuse_free_layouts(server: Server) -> None:
    """If a layout was freed too early, another table takes its number now."""
    for table in "second", "third":
        send(server, [("DEL", *write_small(server, table))])


@smoke
def test_learning(fixture: HashFixture) -> None:
    """rows become small, also those from before their layout, which goes with the last of them"""
    server = fixture.server()
    write_rows(server, early := rows_of("user", 5))
    assert layouts.count(server) == 0 and min(sizes(server, early)) > 3 * SMALL_BYTES
    write_rows(server, late := {key: pairs for key, pairs in rows_of("user").items() if key not in early})
    await_small(server, early | late)
    check_rows(server, early | late)
    send(server, [("DEL", *late)])
    reuse_free_layouts(server)
    await_layouts(server, 1)
    check_rows(server, early)
    send(server, [("DEL", *early)])
    await_no_layout(server)


def test_any_order(fixture: HashFixture) -> None:
    """rows become small and keep their order, if they lack columns and get the others one by one in random order"""
    server, dice = fixture.server(), random.Random(fixture.seed)
    rows = {key: flat(dice.sample(paired(pairs), dice.randint(9, 12))) for key, pairs in rows_of("user", 2000).items()}
    send(server, (("HSET", key, *pair) for key, pairs in rows.items() for pair in paired(pairs)))
    await_small(server, rows)
    check_rows(server, rows)


def test_own_names(fixture: HashFixture) -> None:
    """names that do not repeat make no layout"""
    server = fixture.server()
    send(server, (("HSET", cart, "owner", cart, f"a{cart}", 1, f"b{cart}", 2, f"c{cart}", 3) for cart in range(5000)))
    assert layouts.count(server) == 0


def test_used_memory(fixture: HashFixture) -> None:
    """layouts count in used_memory"""
    server = fixture.server()
    layouts.force(server)
    before = used_memory(server)
    rows = {key: pairs for table in range(500) for key, pairs in rows_of(f"t{table}", 1, columns=100).items()}
    name_bytes = sum(len(name) for pairs in rows.values() for name in pairs[::2])
    write_rows(server, rows)
    assert sum(sizes(server, rows)) < name_bytes / 5 and layouts.memory_bytes(server) > name_bytes
    until("only the asking client is left", lambda: server.info("clients")["connected_clients"] == "1")
    until("used_memory has the layouts", lambda: used_memory(server) - before > name_bytes)
    server.order("FLUSHALL")
    until("the memory is free", lambda: used_memory(server) - before < name_bytes / 2)


def test_last_key(fixture: HashFixture) -> None:
    """a layout goes with its last key, in whichever way that ends"""
    server = fixture.server()
    layouts.force(server)
    await_no_layout(server)
    for ending in ("UNLINK k", "SET k text", "PEXPIRE k 1", "HDEL k a b", "HPEXPIRE k 1 FIELDS 2 a b", "FLUSHDB",
                   "FLUSHALL ASYNC", "RENAME text k", "COPY text k REPLACE", "HSET k a " + "x" * 5000):
        send(server, [("DEL", "k"), ("SET", "text", 1), ("HSET", "k", "a", 1, "b", 2)])
        assert layouts.count(server) == 1
        send(server, [ending.split()])
        until(f"the layout is gone after {ending[:30]}", lambda: layouts.count(server) == 0)


def test_cold_keys(fixture: HashFixture) -> None:
    """cold rows keep their layout, and release it without being read"""
    server = fixture.server(*fixture.tier_flags())
    make_cold(server, rows := write_small(server, "user"))
    reuse_free_layouts(server)
    await_layouts(server, 1)
    check_rows(server, rows)
    make_cold(server, rows)
    reads = server.info("tier")["tier_reads"]
    send(server, [("DEL", *rows)])
    await_no_layout(server)
    assert server.info("tier")["tier_reads"] == reads


def test_small_rows_go_cold(fixture: HashFixture) -> None:
    """a full server moves rows to the tier, although their layout has made them shorter than 128 bytes"""
    server = fixture.server(*fixture.tier_flags(), "--maxmemory", "2mb", "--maxmemory-policy", "noeviction")
    rows = {key: [*pairs, b"text", b"x" * 64, b"more", b"y" * 40] for key, pairs in rows_of("t", 20_000, 2).items()}
    write_rows(server, rows)
    assert int(server.info("tier")["tier_cold_keys"]) > len(rows) / 4
    check_rows(server, dict(list(rows.items())[::100]))


def test_which_go_cold(fixture: HashFixture) -> None:
    """a hash with a long value goes to the tier, but not while a field has a TTL"""
    server = fixture.server(*fixture.tier_flags(), "--tier-debug", "always")
    layouts.force(server)
    for line, is_cold in ((f"HSET k id 1 body {'x' * 3000}", True), ("HEXPIRE k 9999 FIELDS 1 id", False),
                          ("HPERSIST k FIELDS 1 id", True), (f"HSET k more {'x' * 3000}", False)):
        send(server, [line.split()])
        assert bool(fields_of(server, "MAP.ENTRY", "k").get("cold")) == is_cold, line[:30]
        assert server.ask("OBJECT", "ENCODING", "k") == b"hashtable"


def remove_during_save(server: Server, rows: Rows, removal: Sequence[str]) -> None:
    send(server, [("CONFIG", "SET", "rdb-key-save-delay", 100_000), ("BGSAVE",), removal])
    reuse_free_layouts(server)
    assert server.info("persistence")["rdb_bgsave_in_progress"] == "1"
    server.order("CONFIG", "SET", "rdb-key-save-delay", 0)
    await_idle(server)
    await_no_layout(server)
    server.order("DEBUG", "RELOAD", "NOSAVE")
    await_small(server, rows)
    check_rows(server, rows)


def test_flush_during_save(fixture: HashFixture) -> None:
    """BGSAVE keeps the layout of flushed rows until it has written them"""
    server = fixture.server()
    remove_during_save(server, write_small(server, "user"), ["FLUSHDB", "ASYNC"])


@sanitized
def test_cold_keys_during_save(fixture: HashFixture) -> None:
    """BGSAVE keeps the layout of cold rows that were deleted or flushed"""
    server = fixture.server(*fixture.tier_flags())
    rows = write_small(server, "user")
    for removal in ["DEL", *rows], ["FLUSHDB", "ASYNC"]:
        make_cold(server, rows)
        remove_during_save(server, rows, removal)


def test_repacking_is_no_change(fixture: HashFixture) -> None:
    """an older row gets its layout unnoticed by WATCH, tracking, notifications, its TTL and its idle time"""
    server, key = fixture.server("--notify-keyspace-events", "KA"), "early"
    watcher, listener = fixture.connect(server), fixture.connect(server)
    write_rows(server, early := {key: rows_of("user", 1)["user:0"]})
    server.order("RESTORE", key, 33 * 10 ** 12, server.ask("DUMP", key), "REPLACE", "ABSTTL", "IDLETIME", 5000)
    watcher.ok("CLIENT NO-TOUCH ON", f"CLIENT TRACKING ON REDIRECT {listener.call('CLIENT', 'ID')}", f"WATCH {key}")
    assert watcher.call("HGETALL", key) == early[key] and min(sizes(server, early)) > SMALL_BYTES
    listener.call_all([("SUBSCRIBE", "__redis__:invalidate"), ("SUBSCRIBE", f"__keyspace@0__:{key}")])
    write_rows(server, rows_of("user"))
    await_small(server, early)
    assert server.ask("OBJECT", "IDLETIME", key) > 4000
    assert watcher.call_all([("MULTI",), ("PEXPIRETIME", key), ("EXEC",)])[-1] == [33 * 10 ** 12]
    assert listener.call("PING") == [b"pong", b""]
    server.ask("DEL", key)
    assert listener.read()[0] == listener.read()[0] == b"message"


def test_changing_layouts(fixture: HashFixture) -> None:
    """a full cache whose tables keep changing holds only the layouts of its keys, and goes on learning"""
    server = fixture.server("--maxmemory", limit := 3 << 20, "--maxmemory-policy", "volatile-ttl")
    for table in range(tables := 60 * fixture.laps):
        rows = rows_of(f"t{table}", 400, columns=3)
        send(server, (request for key, pairs in rows.items()
                      for request in (("HSET", key, *pairs, "text", "x" * 600), ("EXPIRE", key, 1000 * (table + 1)))))
    living = len({key.partition(b":")[0] for key in server.ask("KEYS", "*")})
    assert living < tables / 2
    until(f"{living} tables have no more layouts than that", lambda: 0 < layouts.count(server) <= living)
    assert layouts.memory_bytes(server) < 2000 * living and used_memory(server) < 1.1 * limit
