"""What --until can name, and what one server sends when."""
import datetime
import os

from tests.harness import within
from tests.harness.archive import EPOCH, MILLISECOND, archive_info, await_archived, restored_by, time_text
from tests.harness.marks import long, smoke
from tests.harness.requests import lines, run

from .fixture import QUIET_SECONDS, ArchiveFixture, state_of

BERLIN = "CET-1CEST,M3.5.0,M10.5.0/3"  # this form of TZ needs no database of zones


@smoke
def test_before_flush(fixture: ArchiveFixture) -> None:
    """the list has each flush, and its point has all that was written before"""
    node, wanted = fixture.archiving(), []
    for command in ("FLUSHALL", "SELECT 3; FLUSHDB ASYNC"):
        fixture.write(node)
        run(fixture.connect(node), lines("SELECT 3; SET FLUSHALL FLUSHDB"))
        wanted.append(state_of(node))
        run(fixture.connect(node), lines(f"{command}; SET later 1"))
        node.compact()
    node.restart(node.terminate).close()
    fixture.check_newest(node)
    flushes = fixture.listing().flushes
    assert [flush.databases for flush in flushes] == ["all databases", "database 3"]
    for flush, state in zip(flushes, wanted):
        fixture.check(state, "--until", flush.point)


def test_flush_among_other_commands(fixture: ArchiveFixture) -> None:
    """the point has the earlier writes of a pipeline, and nothing of the flush's transaction or script"""
    node = fixture.archiving()
    run(fixture.connect(node), [
        *lines("SET a 1; INCR a; FLUSHALL; SET a 3; FLUSHDB; SET a 4; MULTI; INCR a; FLUSHALL; SET a 6; EXEC"),
        ("EVAL", "redis.call('INCR', 'a') redis.call('FLUSHALL')", 0)])
    await_archived(node)
    found = []
    for flush in fixture.listing().flushes:
        restored_by(fixture.try_restore("--until", flush.point))
        found.append(fixture.target.ask("GET", "a"))
    assert found == [b"2", b"3", b"4", b"6"], found


def test_forms_of_until(fixture: ArchiveFixture) -> None:
    """a time is local unless it has a zone, and a wrong one is refused"""
    def set_clock(unix_ms: int) -> None:
        fixture.shift_seconds += (unix_ms - fixture.now_ms()) // 1000
        clock.set(fixture.shift_seconds)

    noon_ms = (datetime.datetime(2024, 7, 1, 12, tzinfo=datetime.timezone.utc) - EPOCH) // MILLISECOND
    clock, minutes_ago = fixture.clock(), (fixture.now_ms() - noon_ms) // 60_000
    set_clock(noon_ms - 2_700_000)
    node = fixture.archiving()
    for minutes in (-20, 20):
        wanted = state_of(node)
        set_clock(noon_ms + minutes * 60_000)
        node.order("SET", "minutes", minutes)
    await_archived(node)
    for text in ("2024-07-01 14:00", "2024-07-01T14:00:00", "2024-07-01 12:00:00.000Z", "2024-07-01 12:00 UTC",
                 "2024-07-01T17:30:00+05:30", "2024-07-01 04:00-08:00", f"{minutes_ago}m ago"):
        fixture.check(wanted, "--until", text, zone=BERLIN)
    fixture.check(state_of(node), "--until", "2024-07-01 14:00", "--inexact", zone="UTC")
    for text in ("", "noon", "2024-09-31 12:00", "2024-07-01 25:00", "2024-07-01 12:00 PST", "10m", "-5m ago",
                 "before-flush-00000000"):
        assert text in fixture.refusal("--until", text)
    assert time_text(fixture.listing().spans[0].first_ms) in fixture.refusal("--until", "2024-07-01 10:00Z")


def test_idle(fixture: ArchiveFixture) -> None:
    """an idle server sends no piece, and its idle time can be restored, also after a kill and a restart"""
    node = fixture.archiving()
    node.set_file_bytes(8 << 20)
    fixture.archived_point(node)
    pieces = fixture.pieces()
    assert not within(QUIET_SECONDS, lambda: fixture.pieces() - pieces)
    idle = fixture.point(node)
    fixture.check_points(idle)
    node.restart(node.kill).close()
    fixture.check_points(fixture.archived_point(node), idle)


def test_exact(fixture: ArchiveFixture) -> None:
    """a restore waits for an idle master's next sign, and fails for a time that the archive does not reach"""
    node = fixture.archiving()
    fixture.archived_point(node)
    idle = fixture.point(node)
    assert fixture.check(idle.contents, "--until", idle.time_ms).time_ms == idle.time_ms
    future = time_text(fixture.tick() + 7_200_000)
    assert "future" in fixture.refusal("--until", future)
    with fixture.away():
        fixture.write(node)
        missed = fixture.tick()
        node.kill()
    assert "s earlier" in fixture.refusal("--until", missed) and "--inexact" in fixture.refusal("--until", "now")
    nearest = fixture.try_restore("--until", missed, "--inexact")
    assert restored_by(nearest).time_ms < missed and "s earlier" in nearest.stderr, nearest


def test_restart_sends_no_file_again(fixture: ArchiveFixture) -> None:
    """the base of a new history uses the objects of its parent"""
    node = fixture.archiving()
    for number in range(10):
        node.order("SET", number, os.urandom(50_000))
    histories = [await_archived(node)]
    for end in (node.terminate, node.kill):
        node.restart(end).close()
        histories.append(await_archived(node))
        assert int(archive_info(node)["sent_bytes"]) < 50_000, archive_info(node)
    assert [(span.parent, span.history) for span in fixture.listing().spans] == [*zip(["none", *histories], histories)]
    fixture.check_newest(node)


def test_stop_sends_the_rest(fixture: ArchiveFixture) -> None:
    """a graceful stop does not wait for archive-interval"""
    node = fixture.archiving("--appendfsync", "no")
    node.order("CONFIG", "SET", "archive-interval", "1h")
    fixture.write(node)
    wanted = state_of(node)
    node.terminate()
    node.kill()
    fixture.check(wanted)


@long
def test_clock_goes_back(fixture: ArchiveFixture) -> None:
    """the newest point is the last one written, also if the clock was set back before a restart"""
    clock = fixture.clock()
    node = fixture.archiving()
    for hours in (1, 2):
        fixture.archived_point(node)
        clock.set(-3600 * hours)
        fixture.write(node)
        fixture.check_newest(node)
        node.restart(node.terminate).close()
    fixture.write(node)
    fixture.check_newest(node)
