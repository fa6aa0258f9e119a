"""Estimates of huge keys that have more than elements: the groups of streams, and the TTLs of fields."""
import random
from collections.abc import Callable

from tests.harness import Server
from tests.harness.marks import long

from .estimates import expect_import, fill, rows_of, save
from .fixture import REDIS_7, REDIS_8, SwitchingFixture

Filler = Callable[[Server], None]


def add_entries(source: Server, count: int, size: int = 8, per_ms: int = 3, first: int = 0) -> None:
    source.ask("EVAL", """
        for i = ARGV[4] + 1, ARGV[4] + ARGV[1] do
            local id = string.format('%d-%d', 1700000000000 + i / ARGV[3], i % ARGV[3])
            redis.call('xadd', 'jobs', id, 'text', string.rep('x', ARGV[2]) .. i)
        end""", 0, count, size, per_ms, first)


def deliver(source: Server, group: object, consumers: int, reads: int, count: int) -> None:
    """The consumers of a new group take turns, and acknowledge nothing."""
    source.order("XGROUP", "CREATE", "jobs", group, 0, "MKSTREAM")
    fill(source, (("XREADGROUP", "GROUP", group, f"worker-{read % consumers}", "COUNT", count, "STREAMS", "jobs", ">")
                  for read in range(reads)))


def add_idle_consumers(source: Server, count: int) -> None:
    chance = random.Random(1)
    source.order("XGROUP", "CREATE", "jobs", "idle", "$", "MKSTREAM")
    fill(source, (("XGROUP", "CREATECONSUMER", "jobs", "idle", f"pod-{chance.getrandbits(200):x}")
                  for _ in range(count)))


def backlog(source: Server) -> None:
    add_entries(source, 100_000)
    for group in "abc":
        deliver(source, group, 1, 10, 10_000)


def crowd(source: Server) -> None:
    add_entries(source, 60_000)
    deliver(source, "crowd", 20_000, 60_000, 1)


def empty_with_consumers(source: Server) -> None:
    add_idle_consumers(source, 40_000)


def many_groups(source: Server) -> None:
    add_entries(source, 2000)
    for group in range(300):
        deliver(source, group, 1 + group % 7, 1 + group % 40, 50)


def longer_than_is_read(source: Server) -> None:
    add_entries(source, 300_000, per_ms=1)
    deliver(source, "turns", 500, 30_000, 10)


def trimmed(source: Server) -> None:
    backlog(source)
    source.ask("XTRIM", "jobs", "MAXLEN", 10)
    add_idle_consumers(source, 5000)


def growing_entries(source: Server) -> None:
    add_entries(source, 5000)
    add_entries(source, 25_000, size=200, first=5000)
    for group in "ab":
        deliver(source, group, 4, 30, 1000)


def expect_estimate(fixture: SwitchingFixture, kind: str, name: str, filler: Filler) -> None:
    source = fixture.source(kind)
    filler(source)
    report = fixture.check(source, "--rate", 1_000_000)
    assert "cmdstat_dump" not in source.info("commandstats")
    expect_import(fixture, save(source), {f"{name} in {kind}": rows_of(report)["(total)"]["cobnut"]})
    assert not report.findings("Keys", "not checked"), report.output
    source.stop()


def expect_streams(fixture: SwitchingFixture, *fillers: Filler) -> None:
    for kind in fixture.kinds():
        for filler in fillers:
            expect_estimate(fixture, kind, filler.__name__, filler)


def test_estimate_of_pending_entries(fixture: SwitchingFixture) -> None:
    """the estimate includes pending entries, and does not take them for large entries"""
    expect_streams(fixture, backlog, growing_entries)


@long
def test_estimate_of_consumers(fixture: SwitchingFixture) -> None:
    """the estimate includes consumers, with few entries each or with none"""
    expect_streams(fixture, crowd, empty_with_consumers)


@long
def test_estimate_of_other_groups(fixture: SwitchingFixture) -> None:
    """the estimate holds if only some groups or entries are read, and if the pending entries are trimmed"""
    expect_streams(fixture, many_groups, longer_than_is_read, trimmed)


def test_groups_that_are_not_read(fixture: SwitchingFixture) -> None:
    """a refused command is named, and the check does not ask for a list of over 100,000 consumers"""
    source = fixture.source()
    growing_entries(source)
    for command in ("XINFO CONSUMERS", "XPENDING", "XREVRANGE"):
        source.order("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@all", "-" + command.replace(" ", "|"))
        report = fixture.check(f"redis://reader:pw@{source.address}", "--rate", 1_000_000)
        report.expect("Keys", "not checked", f"refuses {command}")
    source.order("FLUSHALL")
    add_idle_consumers(source, 100_001)
    source.order("CONFIG", "RESETSTAT")
    fixture.check(source).expect("Keys", "not checked", "jobs is a rough guess")
    assert "cmdstat_xinfo|consumers" not in source.info("commandstats")


def hash_with_ttls(every: int) -> Filler:
    def filler(source: Server) -> None:
        fill(source, (("HSET", "hash", f"field:{i}", i) for i in range(100_000)))
        fill(source, (("HEXPIRE", "hash", 10_000 + i, "FIELDS", 1, f"field:{i}") for i in range(0, 100_000, every)))
    return filler


def test_estimate_of_field_ttls(fixture: SwitchingFixture) -> None:
    """the estimate of a huge hash includes the TTLs of all of its fields, of some, or of a single one"""
    fixture.program(REDIS_8)
    for kind in set(fixture.kinds()) - {REDIS_7}:
        for every in (1, 3, 100_000):
            expect_estimate(fixture, kind, f"a TTL on one field in {every}", hash_with_ttls(every))
