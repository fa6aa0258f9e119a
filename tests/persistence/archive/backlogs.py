"""A master ends before it has sent everything, and its successor sends the rest."""
from __future__ import annotations

import shutil

from tests.harness import HOST, Server, archive, until
from tests.harness.archive import archive_info, await_archive, await_archived, restored_by, time_text
from tests.harness.fixtures.log import LogNode
from tests.harness.marks import long, sanitized
from tests.harness.requests import fill
from tests.harness.runner import Counts
from tests.harness.values import await_sync

from .fixture import ArchiveFixture, Point, state_of
from .outages import await_no_links, compacted_points
from .random_times import Timeline


def check_no_gap(fixture: ArchiveFixture, master: Server, *points: Point) -> None:
    await_archived(master)
    assert not fixture.listing().gaps and archive_info(master)["gaps"] == "0"
    fixture.check_points(*points)
    fixture.check_newest(master)


@sanitized
def test_kills_during_outage(fixture: ArchiveFixture) -> None:
    """the links outlive two starts, so each point and a flush can be restored, although compactions have passed"""
    node = fixture.archiving()
    fixture.archived_point(node)
    node.compact_generations()  # The parent's stream has the end of a compaction that its base lacks.
    await_archived(node)
    with fixture.away():
        points = compacted_points(fixture, node)
        before_flush = state_of(node)
        node.order("FLUSHALL")
        node.restart(node.kill).close()
        points += compacted_points(fixture, node)
        node.restart(node.kill).close()
    check_no_gap(fixture, node, *points)
    flush, = fixture.listing().flushes
    fixture.check(before_flush, "--until", flush.point)
    await_no_links(node)
    assert archive.run_tool(fixture.binary, "--verify-archive", fixture.url).returncode == 0


@long
def test_stop_during_outage(fixture: ArchiveFixture) -> None:
    """the same after a graceful stop, which gives up on the archive"""
    node = fixture.archiving()
    with fixture.away():
        points = compacted_points(fixture, node)
        node.restart(node.terminate).close()
        node.compact()
    check_no_gap(fixture, node, *points)


def random_outages(fixture: ArchiveFixture, seed: int) -> Counts:
    """outages, kills and compactions in random order leave no gap, also if a kill meets the sending of a backlog"""
    node, timeline, points = fixture.archiving(), Timeline(fixture, seed), []
    timeline.fill(node)
    for _ in range(fixture.samples):
        with fixture.away():
            for _ in range(timeline.dice.randint(1, 2)):
                points.append(timeline.burst(node))
                node.restart(node.kill).close()
        objects, more = len(fixture.objects()), timeline.dice.choice([0, 3, 10])
        until("the archive has grown",
              lambda: len(fixture.objects()) >= objects + more or archive_info(node)["state"] == "ok")
        node.restart(node.kill).close()
    check_no_gap(fixture, node, *points)
    return Counts({"restores": len(points)})


def test_failover_during_outage(fixture: ArchiveFixture) -> None:
    """a promoted replica sends from its own AOF what the dead master has not sent"""
    group = fixture.group()
    master, replicas = group.await_whole(), group.replicas()
    for replica in replicas:
        until("the replica's AOF has all keys", lambda: replica.ask("WAITAOF", 1, 0, 1) != [0, 0]
              and replica.info("persistence")["aof_rewrite_in_progress"] == "0"
              and replica.info("persistence")["aof_rewrite_scheduled"] == "0")
    fixture.archived_point(master)
    with fixture.away():
        fixture.write(master)
        for replica in replicas:
            await_sync(master, replica)
        point = fixture.point(master)
        master.order("FLUSHALL")
        group.kill_master().restart()
        successor = group.await_whole()
    check_no_gap(fixture, successor, point)
    flush, = fixture.listing().flushes
    fixture.check(point.contents, "--until", flush.point)


def test_gap_without_links(fixture: ArchiveFixture) -> None:
    """without the links a gap is left, which is counted, and whose times are refused with the nearest points"""
    node = fixture.archiving()
    before = fixture.archived_point(node)
    with fixture.away():
        missed = compacted_points(fixture, node)[0]
        node.kill()
    shutil.rmtree(node.data_log / "archive")
    node.restart(node.kill).close()
    fixture.check_newest(node)
    assert archive_info(node)["gaps"] == "1" and "there is a gap" in node.log()
    (first_ms, last_ms), = fixture.listing().gaps
    error = fixture.refusal("--until", time_text(missed.time_ms))
    assert first_ms < missed.time_ms < last_ms and time_text(first_ms) in error and time_text(last_ms) in error, error
    fixture.check_points(before)
    restored_by(fixture.try_restore("--until", time_text(first_ms)))
    fixture.check(state_of(node), "--until", time_text(last_ms))


def test_backlog_that_lacks_keys(fixture: ArchiveFixture) -> None:
    """no backlog is sent across a time in which the AOF had only some keys of a map"""
    node = fixture.archiving(maps={"x:*": "persistence no"})
    fill(fixture.connect(node), "x:", 200)
    fixture.archived_point(node)
    with fixture.away():
        node.order("SET", "unsent", 1)
        await_archive(node, state="failing")
        node.order("MAP.SET", "x:*", "persistence", "yes")
        node.await_compacted()
        refilled = fixture.point(node)
        node.order("SET", "unsent", 2)
        node.restart(node.kill, maps={"x:*": "persistence yes"}).close()
    fixture.check_newest(node)
    assert not fixture.check_unless_in_gap(refilled)


def test_links_without_archive(fixture: ArchiveFixture) -> None:
    """a server that starts as a replica, or without archive-url, deletes the links"""
    of_empty_master = ["--replicaof", HOST, str(fixture.logged().port), "--replica-refuses-empty-master", "no"]
    for flags in (of_empty_master, ["--archive-url", ""]):
        node = fixture.archiving("--archive-url", fixture.mount / flags[0])
        with fixture.away():
            compacted_points(fixture, node)
            node.kill()
        assert any(node.data_log.glob("archive/[0-9]*"))
        node.flags += flags
        node.start()
        until("no hard link is left", lambda: not any(node.data_log.glob("archive/[0-9]*")))
