"""What the check says if the keys would not fit into the source's maxmemory."""
import contextlib
import os
import random
import re
from collections.abc import Iterator

from tests.harness import Server
from tests.harness.cluster import Cluster

from .estimates import expect_import, fill, rows_of, save
from .fixture import REDIS_7, SwitchingFixture


@contextlib.contextmanager
def compressing_for_now(source: Server) -> Iterator[None]:
    """Lists keep the depth that they were created with, so these stay compressed only in the source."""
    source.order("CONFIG", "SET", "list-compress-depth", 1)
    yield
    source.order("CONFIG", "SET", "list-compress-depth", 0)


def fill_compressed_queue(source: Server, name: str) -> None:
    """The queue takes 12 MB in Cobnut, and less than a tenth of that in the source."""
    with compressing_for_now(source):
        fill(source, (("RPUSH", name, *(f"{batch}:{i}".ljust(1000, "x") for i in range(100))) for batch in range(120)))


def test_limit_too_low(fixture: SwitchingFixture) -> None:
    """keys that outgrow maxmemory are an obstacle, and fit into the limit that it names"""
    for kind in fixture.kinds():
        source = fixture.source(kind, ["--maxmemory", "8mb"])
        fill_compressed_queue(source, "queue")
        for policy, harm in (("noeviction", "fail"), ("volatile-lru", "fail"), ("allkeys-lru", "evict")):
            source.order("CONFIG", "SET", "maxmemory-policy", policy)
            report = fixture.check(source)
            obstacle = report.expect("Keys", "obstacle", "maxmemory is 8.0 MB", harm)
            assert report.status == 1
        limit = re.findall(r"at least (\d+mb)", obstacle)[0]
        source.order("CONFIG", "SET", "maxmemory", limit)
        assert fixture.check(source).status == 0
        with fixture.running(["--maxmemory", limit]) as trial:
            trial.order("RESTORE", "queue", 0, source.ask("DUMP", "queue"))
            trial.order("SET", "more", 1)


def test_limit_of_full_cache(fixture: SwitchingFixture) -> None:
    """a full cache gets a note if its keys take a little more here, and an obstacle if they take much more"""
    chance = random.Random(1)
    source = fixture.source(REDIS_7, ["--maxmemory-policy", "allkeys-lru"])
    fill(source, (("SET", f"page:{i}", chance.randbytes(4000)) for i in range(3000)))
    for name, elements, finding in (("short", 3000, "note"), ("long", 12_000, "obstacle")):
        source.order("CONFIG", "SET", "maxmemory", 0)
        with compressing_for_now(source):
            fill(source, (("RPUSH", name, "x" * 1000) for _ in range(elements)))
        source.order("CONFIG", "SET", "maxmemory", int(source.info("memory")["used_memory"]) + 500_000)
        report = fixture.check(source)
        report.expect("Keys", finding, "Set maxmemory to at least")
        assert report.status == (finding == "obstacle")


def test_limit_of_each_master(fixture: SwitchingFixture) -> None:
    """in a cluster, each master's keys are compared with its own limit"""
    cluster = Cluster([fixture.program(REDIS_7)], os.path.join(fixture.folder, "cluster"))
    fixture.endings.push(cluster.endings)
    masters = cluster.form()
    for master, tag in zip(masters, "bca"):  # slots 3300, 7365 and 15495
        master.order("CONFIG", "SET", "maxmemory", "20mb")
        fill_compressed_queue(master, f"queue:{{{tag}}}")
    report = fixture.check(masters[0])
    assert report.status == 0 and rows_of(report)["(total)"]["cobnut"] > 30 << 20, report.output
    fill_compressed_queue(masters[2], "queue:{a}")
    obstacles = fixture.check(masters[0]).findings("Keys", "obstacle")
    assert len(obstacles) == 1 and masters[2].address in obstacles[0], obstacles


def test_limit_changes_stripes(fixture: SwitchingFixture) -> None:
    """the estimate has the lock stripes of a server with the source's maxmemory"""
    chance = random.Random(1)
    source = fixture.source()
    for db in range(16):
        fill(source, [("SELECT", db), *(("SET", f"k:{i}", chance.randbytes(1000)) for i in range(500))])
    for limit in ("20mb", "100mb"):
        source.order("CONFIG", "SET", "maxmemory", limit)
        estimate = rows_of(fixture.check(source, "--rate", 1_000_000))["(total)"]["cobnut"]
        expect_import(fixture, save(source), {limit: estimate}, ["--maxmemory", limit])
