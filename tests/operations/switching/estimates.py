"""The check's estimate of memory, against what Cobnut uses after it has loaded the same data."""
import os
import random
import shutil
import subprocess
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from tests.harness import WAIT_SECONDS, Server, within
from tests.harness.compression import job
from tests.harness.marks import long
from tests.harness.needs import python_with

from .fixture import REDIS_7, Report, SwitchingFixture

TOLERANCE = 0.15
Rows = dict[str, dict[str, Any]]  # by their prefix


def fill(server: Server, commands: Iterable[Sequence[object]]) -> None:
    requests = list(commands)
    with server.connect() as client:
        for at in range(0, len(requests), 200):
            errors = [reply for reply in client.call_all(requests[at:at + 200]) if isinstance(reply, str)]
            assert not errors, errors[0]


def rows_of(report: Report) -> Rows:
    return {row["prefix"]: row for row in report.table("Keys", "memory")}


def save(source: Server) -> str:
    source.order("SAVE")
    return os.path.join(source.folder, "dump.rdb")


def expect_import(fixture: SwitchingFixture, dump: str, estimates: Mapping[str, int],
                  flags: Sequence[object] = ()) -> None:
    """Loads the dump with the default number of threads, as the check assumes. Hashes shrink in the background."""
    server = Server(fixture.binary, ["--save", "", *flags], name=fixture.next_name(), parent=fixture.folder)
    shutil.copy(dump, os.path.join(server.folder, "dump.rdb"))
    fixture.add(server)

    def errors() -> dict[str, float]:
        used = int(server.info("memory")["used_memory"])
        return {name: round(estimate / used - 1, 3) for name, estimate in estimates.items()}

    assert within(WAIT_SECONDS, lambda: all(abs(error) <= TOLERANCE for error in errors().values())), errors()
    print(f"errors of the estimates: {errors()}")
    server.stop()


def expect_estimates(fixture: SwitchingFixture, source: Server, reports: Mapping[str, Report]) -> Rows:
    """Returns the rows of the first report."""
    dump = save(source)
    rows = {name: rows_of(report) for name, report in {**reports, "dump": fixture.check(dump)}.items()}
    first = next(iter(rows.values()))
    expect_import(fixture, dump, {name: each["(total)"]["cobnut"] for name, each in rows.items()})
    patterns = [prefix.rstrip("*") + "*" for prefix in first if not prefix.startswith("(")]
    maps = [word for pattern in patterns for word in ("--map", f"{pattern} compression yes")]
    expect_import(fixture, dump, {name: each["(total)"]["compressed"] for name, each in rows.items()}, maps)
    return first


def sample_and_scan(fixture: SwitchingFixture, source: Server, sample: int) -> dict[str, Report]:
    return {"scan": fixture.check(source, "--full-scan", "--rate", 1_000_000),
            "sample": fixture.check(source, "--sample", sample, "--rate", 1_000_000)}


def test_estimate_of_libraries(fixture: SwitchingFixture) -> None:
    """the estimate holds for the data of django-redis, RQ and redis-py, with and without compression"""
    python = python_with("django", "django_redis", "rq", "redis")
    for kind in fixture.kinds():
        source = fixture.source(kind)
        subprocess.run([python, os.path.join(os.path.dirname(__file__), "fill_by_libraries.py"), str(source.port)],
                       check=True, timeout=10 * WAIT_SECONDS)
        rows = expect_estimates(fixture, source, sample_and_scan(fixture, source, 10_000))
        assert {":1:page.*", ":1:session.*", "rq:job:*", "user:*"} <= set(rows), list(rows)
        assert rows["user:*"]["keys"] == 12_000 and rows["user:*"]["cobnut"] < rows["user:*"]["source"], rows
        assert rows[":1:page.*"]["compressed"] < 0.5 * rows[":1:page.*"]["cobnut"]


@long
def test_estimate_of_tiny_keys(fixture: SwitchingFixture) -> None:
    """the estimate holds where tables and TTLs take much of the memory"""
    source = fixture.source()
    with source.connect() as client:
        for db, keys in ((0, 250_000), (5, 50_000)):
            client.call("SELECT", db)
            client.call("EVAL", "for i = 1, ARGV[1] do redis.call('set', 'n:' .. i, i, 'ex', 1000 + i) end", 0, keys)
    rows = expect_estimates(fixture, source, sample_and_scan(fixture, source, 2000))
    assert abs(rows["n:*"]["keys"] - 300_000) < 6000


@long
def test_estimate_of_small_sorted_sets(fixture: SwitchingFixture) -> None:
    """the estimate holds for windows of times, which take less memory if each score repeats its member"""
    source, now_ms = fixture.source(), 1_798_000_000_000
    for prefix, lead in (("same", 0), ("other", 1)):
        pairs = [word for time in range(now_ms, now_ms + 50) for word in (time + lead, time)]
        fill(source, (("ZADD", f"{prefix}:{number}", *pairs) for number in range(8000)))
    rows = expect_estimates(fixture, source, sample_and_scan(fixture, source, 4000))
    assert rows["same:*"]["cobnut"] < 0.8 * rows["other:*"]["cobnut"], rows


def huge_keys() -> Iterator[Sequence[object]]:
    chance = random.Random(1)
    yield "SET", "blob", chance.randbytes(3 << 20)
    for batch in range(600):
        members = [f"member:{batch}:{number}" for number in range(100)]
        yield "RPUSH", "list", *(f"{member} {chance.getrandbits(160):x}" for member in members)
        yield "SADD", "set", *members
        yield "HSET", "hash", *(word for member in members for word in (member, chance.getrandbits(100)))
        yield "ZADD", "zset", *(word for member in members for word in (chance.random(), member))
        for member in members[:40]:
            yield "XADD", "stream", "*", "member", member, "text", f"{chance.getrandbits(320):x}"


def test_estimate_of_huge_keys(fixture: SwitchingFixture) -> None:
    """a huge key of each type is estimated from some of its elements, and never dumped"""
    for kind in fixture.kinds():
        source = fixture.source(kind)
        fill(source, huge_keys())
        sent = int(source.info("stats")["total_net_output_bytes"])
        report = fixture.check(source)
        assert "cmdstat_dump" not in source.info("commandstats")
        assert int(source.info("stats")["total_net_output_bytes"]) - sent < 2 << 20
        rows = expect_estimates(fixture, source, {"scan": report})
        assert set(rows) == {"blob", "list", "set", "hash", "zset", "stream", "(total)"}


@long
def test_estimate_of_compressed_queues(fixture: SwitchingFixture) -> None:
    """the estimate follows the source's list-compress-depth, and its other column compresses streams too"""
    source = fixture.source(flags=["--list-compress-depth", 1])
    fill(source, (request for number in range(60_000) for request in (
        ("RPUSH", "queue:list", job(number)), ("XADD", "queue:stream", "*", "job", job(number)))))
    total = rows_of(fixture.check(source, "--rate", 1_000_000))["(total)"]
    expect_import(fixture, save(source), {"lists": total["cobnut"]}, ["--list-compress-depth", 1])
    of_file = rows_of(fixture.check(save(source)))["(total)"]
    expect_import(fixture, save(source), {"both": total["compressed"], "dump": of_file["compressed"]},
                  ["--compression", "yes"])


def uneven_keys() -> Iterator[Sequence[object]]:
    chance = random.Random(1)
    for i in range(6000):
        growing, outlying = 30 if i < 600 else 1000, 200_000 if i % 300 == 77 else 100
        yield "RPUSH", "growing", chance.randbytes(growing)
        yield "RPUSH", "shrinking", chance.randbytes(5000 if i < 600 else 100)
        yield "RPUSH", "outliers", chance.randbytes(outlying)
        yield "HSET", "hash", i, chance.randbytes(outlying)
        yield "XADD", "stream", "*", "text", chance.randbytes(growing)


def test_estimate_of_uneven_keys(fixture: SwitchingFixture) -> None:
    """the estimate of a huge key holds if its head is unlike the rest, or if it has rare large elements"""
    for kind in fixture.kinds():
        source = fixture.source(kind)
        fill(source, uneven_keys())
        for name in ("growing", "shrinking", "outliers", "hash", "stream"):
            alone = fixture.source(kind)
            alone.order("RESTORE", name, 0, source.ask("DUMP", name))
            report = fixture.check(alone, "--rate", 1_000_000)
            assert not report.findings("Keys", "not checked"), report.output
            expect_import(fixture, save(alone), {name: rows_of(report)["(total)"]["cobnut"]})
            alone.stop()


def test_estimate_admits_doubt(fixture: SwitchingFixture) -> None:
    """a key that is too uneven for the part that the check may read is not checked"""
    source = fixture.source()
    source.ask("EVAL", "for i = 1, 300000 do redis.call('rpush', 'queue', i) end", 0)
    assert not fixture.check(source).findings("Keys", "not checked")
    source.order("LSET", "queue", 123_456, "x" * (8 << 20))
    fixture.check(source, "--rate", 1_000_000).expect("Keys", "not checked", "queue is a rough guess")


def test_estimate_with_refusals(fixture: SwitchingFixture) -> None:
    """without DUMP, MEMORY USAGE or SCAN the check says so, and its fallback still holds"""
    chance = random.Random(1)
    source = fixture.source(REDIS_7)
    fill(source, (("SET", f"text:{i}", chance.randbytes(chance.randrange(1000))) for i in range(3000)))
    fill(source, (("HSET", f"row:{i}", "name", i, "text", "x" * chance.randrange(60)) for i in range(3000)))
    fill(source, (("RPUSH", f"list:{i}", *range(chance.randrange(1, 500))) for i in range(300)))
    estimates = {}
    for command in ("DUMP", "MEMORY USAGE", "SCAN"):
        source.order("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@all", "-" + command.replace(" ", "|"))
        report = fixture.check(f"redis://reader:pw@{source.address}", "--full-scan", "--rate", 1_000_000)
        report.expect("Keys", "not checked", f"refuses {command}")
        total = rows_of(report)["(total)"]
        assert ("source" in total) == (command != "MEMORY USAGE")
        assert bool(report.findings("Keys", "fine")) == (command != "SCAN")
        estimates[command] = total["cobnut"]
    expect_import(fixture, save(source), estimates)


@long
def test_estimate_of_large_values(fixture: SwitchingFixture) -> None:
    """the estimate holds if only a small part of the values fits into the check's memory"""
    chance = random.Random(1)
    words = [f"{chance.getrandbits(32):x}" for _ in range(2000)]
    source = fixture.source()
    fill(source, (("SET", f"report:{i}", " ".join(chance.choices(words, k=int(2 ** chance.uniform(4, 15)))))
                  for i in range(5000)))
    expect_estimates(fixture, source, sample_and_scan(fixture, source, 2000))
