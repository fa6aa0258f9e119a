"""Cold values in dumps and in the log: saves, compactions, starts, and what a faulty tier does to each."""
import json
import pathlib
import random

from tests.harness import until
from tests.harness.compactions import generations_in
from tests.harness.marks import long, smoke
from tests.harness.resp import as_text, encode, is_error
from tests.harness.values import check_values, digest, send, write

from .disk import Fault
from .fixture import MAXMEMORY, TIER_BYTES, TierFixture, TierNode, value_of, values

LOGGED = ["--appendonly", "yes", "--auto-aof-rewrite-percentage", 0]
LONG_BYTES = 10_000
SHOW_KEYS = ["--hide-user-data-from-log", "no"]
DAMAGED = "the value of victim in database 0 is damaged"


def persistence(node: TierNode, name: str) -> str:
    return node.info("persistence")[name]


def await_field(node: TierNode, name: str, value: object) -> None:
    until(f"{name} is {value}", lambda: persistence(node, name) == str(value), pause=0.01)


def await_bgsave(node: TierNode) -> str:
    await_field(node, "rdb_bgsave_in_progress", 0)
    return persistence(node, "rdb_last_bgsave_status")


def bgsave(node: TierNode) -> str:
    send(node, [("BGSAVE",)])
    return await_bgsave(node)


def compact(node: TierNode, *words: str) -> None:
    before = int(persistence(node, "aof_rewrites"))
    send(node, [words])
    await_field(node, "aof_rewrites", before + 1)


def restart(node: TierNode) -> None:
    node.stop()
    node.start()


def check_loaded(node: TierNode, expected: dict[str, bytes]) -> None:
    """The start has kept the limit, and has lost nothing."""
    assert int(node.info("memory")["used_memory_peak"]) < 1.5 * MAXMEMORY and "tier is full" not in node.log()
    assert node.ask("DBSIZE") == len(expected)
    check_values(node, expected)


def overwrite(node: TierNode, expected: dict[str, bytes], count: int, version: int) -> None:
    keys = random.Random(version).sample(sorted(expected), count)
    changed = {key: value_of(key, version, len(expected[key])) for key in keys}
    write(node, changed)
    expected.update(changed)


def with_victim(node: TierNode) -> dict[str, bytes]:
    """Writes a few cold values. One has the key `victim`."""
    written = values(20) | {"victim": value_of("victim")}
    write(node, written)
    node.make_cold(*written)
    return written


def test_bgsave_of_ten_times_the_memory(fixture: TierFixture) -> None:
    """The dump has the values of its moment, and the writers that replace them read nothing."""
    node = fixture.server("--rdb-key-save-delay", 1_000_000)
    expected = node.fill(10, size=LONG_BYTES)
    send(node, [("BGSAVE",)])
    overwrite(node, dict(expected), 2000, 1)
    send(node, [*(("DEL", key) for key in list(expected)[::7]), ("SWAPDB", 0, 1), ("FLUSHALL",)])
    node.order("CONFIG", "SET", "rdb-key-save-delay", 0)
    assert await_bgsave(node) == "ok"
    assert node.figure("reads") > 0.8 * len(expected) and node.figure("reads_in_place") == 0
    restart(node)
    check_loaded(node, expected)
    node.order("DEBUG", "RELOAD")  # the tier has no room for two copies
    assert node.figure("reads_in_place") < 100
    check_loaded(node, expected)


@long
def test_log_of_ten_times_the_memory(fixture: TierFixture) -> None:
    """The threads of a start write more than the tier holds, and meet at renames of cold values."""
    node = fixture.server(*LOGGED)
    large = values(20, "large:", size=20_000)
    write(node, large)
    expected = node.fill(10, size=LONG_BYTES)
    for version, key in enumerate(large, 1):
        overwrite(node, expected, 170, version)
        node.order("RENAME", key, f"renamed:{key}")
        expected[f"renamed:{key}"] = large[key]
    appended = {key: expected[key] + b"!" for key in list(expected)[:500]}
    send(node, (("APPEND", key, "!") for key in appended))
    expected.update(appended)
    restart(node)
    assert node.figure("written_bytes") > TIER_BYTES and node.figure("reads_in_place") < 100
    assert int(persistence(node, "aof_base_size")) > 9 * MAXMEMORY
    check_loaded(node, expected)

    send(node, [("CONFIG", "RESETSTAT"), ("BGREWRITEAOF",)])
    overwrite(node, expected, 1000, 99)
    await_field(node, "aof_rewrites", 1)
    assert node.figure("reads_in_place") < node.figure("reads") / 10
    restart(node)
    check_loaded(node, expected)


@long
def test_start_with_one_busy_thread(fixture: TierFixture) -> None:
    """All keys have one slot. The thread that has nothing to apply does not hold up the tier's collector."""
    node = fixture.server(*LOGGED, "--tier-size", TIER_BYTES // 2)
    expected = node.fill(4, "{tag}", size=LONG_BYTES)
    for version in range(1, 6):
        overwrite(node, expected, 500, version)
    restart(node)
    assert node.figure("copied_bytes") > 0
    check_loaded(node, expected)


def test_compaction_reads_only_what_it_copies(fixture: TierFixture) -> None:
    node = fixture.server(*LOGGED)
    node.order("DEBUG", "LOG-FILE-SIZE", 1 << 20)
    expected = node.fill(2)
    with node.reading(0):
        compact(node, "DEBUG", "LOG-COMPACT")
    overwrite(node, expected, 1500, 1)
    compact(node, "DEBUG", "LOG-COMPACT")
    assert generations_in(pathlib.Path(node.folder, "log")).kept
    assert 0 < node.figure("reads") < len(expected) / 2 and node.figure("reads_in_place") == 0
    node.order("DEBUG", "LOG-VERIFY")
    restart(node)
    check_loaded(node, expected)


@smoke
def test_files_keep_each_cold_type(fixture: TierFixture) -> None:
    """Strings, hashes and documents, with TTLs and in two databases, go through each way to save and to load."""
    node = fixture.server(*LOGGED, "--tier-debug", "always")
    for db in 0, 3:
        send(node, [("SET", "text", value_of("text", db), "EX", 1000), ("HSET", "hash", "a", db, "b", "c"),
                    ("JSON.SET", "document", "$", json.dumps({"a": [db, "b"]})), ("EXPIRE", "hash", 1000)], db)
    expected = digest(node)
    for words in ("DEBUG", "LOG-COMPACT"), ("BGREWRITEAOF",):
        compact(node, *words)
        node.order("DEBUG", "LOG-VERIFY")
        node.order("DEBUG", "LOADAOF")
        assert node.figure("cold_keys") == 6 and digest(node) == expected
    node.order("DEBUG", "RELOAD")
    restart(node)
    assert node.figure("cold_keys") == 6 and digest(node) == expected
    node.order("CONFIG", "SET", "save", "3600 1")
    pathlib.Path(node.folder, "dump.rdb").unlink()
    node.flags += ["--appendonly", "no"]
    restart(node)
    assert node.figure("cold_keys") == 6 and digest(node) == expected


def test_parts_merge_into_a_cold_hash(fixture: TierFixture) -> None:
    """Under other options, the first part of a large hash makes a packed one."""
    node = fixture.server(*LOGGED)
    send(node, (("HSET", "hash", field, value) for field, value in values(400, size=1000).items()))
    compact(node, "BGREWRITEAOF")
    expected = digest(node)
    node.flags += ["--tier-debug", "always", "--hash-max-listpack-value", "1000"]
    restart(node)
    assert node.figure("reads_in_place") > 0 and digest(node) == expected


def with_aof(fixture: TierFixture, requests: list[tuple[object, ...]]) -> TierNode:
    """A server that has stopped. Its next start imports these requests."""
    node = fixture.server(faulty=True)
    node.kill()
    pathlib.Path(node.folder, "appendonly.aof").write_bytes(b"".join(map(encode, requests)))
    node.flags += map(str, LOGGED)
    return node


def check_failed_start(node: TierNode, reason: str) -> None:
    """The start fails while reads do. The next one begins when they work again."""
    with node.disk.having(Fault.READS_FAIL):
        node.start()
        assert node.await_exit() == 1 and reason in node.log(), node.log()
    node.start()


@long
def test_import_demotes(fixture: TierFixture) -> None:
    """A fault fails the import, whether a command meets it or the first compaction does."""
    for suffix, reason in (b"!", "APPEND replied -TIER"), (b"", "does not hold all keys yet"):
        expected = values(1000, size=LONG_BYTES)
        appends = [("APPEND", key, suffix) for key in expected if suffix]
        node = with_aof(fixture, [*(("SET", key, value) for key, value in expected.items()), *appends])
        check_failed_start(node, reason)
        check_loaded(node, {key: value + suffix for key, value in expected.items()})


def test_fault_fails_a_start(fixture: TierFixture) -> None:
    """Neither log-corrupt nor the eviction policy lets it lose the change."""
    for change in ("APPEND", "victim", "!"), ("RENAME", "victim", "other"):
        # A second thread could fill the write buffers first, and the victim would stay in memory.
        node = fixture.server(*LOGGED, "--threads", 1, "--log-corrupt", "skip", "--maxmemory-policy", "allkeys-lru",
                              "--tier-debug", "always", faulty=True)
        write(node, {"victim": value_of("victim", size=20_000)})
        node.fill(2, prefix="{victim}", size=LONG_BYTES)  # a start keeps the log's order only within a shard
        send(node, [change])
        expected = node.ask("MGET", "victim", "other")
        node.stop()
        check_failed_start(node, "check the disk of tier-dir")
        assert node.ask("MGET", "victim", "other") == expected


def test_damage_fails_a_save(fixture: TierFixture) -> None:
    node = fixture.server(*SHOW_KEYS)
    expected = with_victim(node)
    node.order("SAVE")
    node.damage(expected["victim"])
    assert bgsave(node) == "err" and DAMAGED in node.log()
    assert DAMAGED in as_text(node.ask("SAVE")) and DAMAGED in as_text(node.ask("DEBUG", "RELOAD"))
    assert is_error(node.ask("SHUTDOWN", "SAVE"))
    restart(node)
    check_values(node, expected)


def test_damage_stops_a_compaction(fixture: TierFixture) -> None:
    """The log keeps the last good copy. The compaction goes on when the key is set."""
    node = fixture.server(*LOGGED, *SHOW_KEYS)
    expected = with_victim(node)

    def break_compaction() -> None:
        node.make_cold("victim")
        node.damage(expected["victim"])
        send(node, [("BGREWRITEAOF",)])
        await_field(node, "aof_last_bgrewrite_status", "err")

    break_compaction()
    restart(node)
    assert DAMAGED in node.log()
    check_values(node, expected)
    break_compaction()
    node.order("SET", "victim", "mended")
    await_field(node, "aof_rewrites", 1)
    assert persistence(node, "aof_last_bgrewrite_status") == "ok"
    node.order("DEBUG", "LOG-VERIFY")
    restart(node)
    check_values(node, expected | {"victim": b"mended"})


def test_saves_and_compactions_evict_damage(fixture: TierFixture) -> None:
    """The log and a replica hear of the eviction."""
    node = fixture.server(*LOGGED, "--maxmemory-policy", "allkeys-lru")
    replica = fixture.replica(node, tier=False)
    await_bgsave(node)
    for version, words in enumerate([("SAVE",), ("BGSAVE",), ("BGREWRITEAOF",), ("SHUTDOWN", "SAVE")]):
        write(node, {"victim": value_of("victim", version), "sound": value_of("sound")})
        node.make_cold("victim", "sound")
        until("the replica has the key", lambda: replica.ask("EXISTS", "victim"))
        node.damage(value_of("victim", version))
        with node.connect() as client:
            client.send_requests([words])
            if words[0] == "SHUTDOWN":
                node.await_clean_exit()
                node.start()
            else:
                assert not is_error(client.read())
        until("the key is evicted", lambda: node.ask("KEYS", "*") == replica.ask("KEYS", "*") == [b"sound"])
        await_field(node, "aof_rewrite_in_progress", 0)
        assert await_bgsave(node) == persistence(node, "aof_last_bgrewrite_status") == "ok"


def test_timeout_loses_no_saved_key(fixture: TierFixture) -> None:
    node = fixture.server(*LOGGED, "--maxmemory-policy", "allkeys-lru", faulty=True)
    expected = with_victim(node)
    node.order("DEBUG", "TIER", "TIMEOUT", 50)
    with node.disk.having(Fault.READS_HANG):
        assert bgsave(node) == "err" and "the disk of the tier does not answer" in node.log()
        send(node, [("BGREWRITEAOF",)])
        await_field(node, "aof_last_bgrewrite_status", "err")
        node.order("DEBUG", "TIER", "TIMEOUT", 5000)
    await_field(node, "aof_rewrites", 1)
    assert bgsave(node) == "ok"
    restart(node)
    check_values(node, expected)
