"""What pruning deletes, on a clock that the scenarios advance."""
import os
import shutil

from tests.harness import Server, until
from tests.harness.archive import await_archived, list_archive, restored_by, time_text
from tests.harness.marks import long
from tests.harness.preload import set_passed_seconds

from .fixture import ArchiveFixture, state_of

HOUR_SECONDS, DAY_SECONDS = 3600, 86_400
VALUE_BYTES = 100_000


class Calendar:
    """It begins in the past, so that no restore is asked for a future time."""

    def __init__(self, fixture: ArchiveFixture) -> None:
        self.fixture, self.clock = fixture, fixture.clock()
        self.passed_seconds = 0
        self.jump(-100 * DAY_SECONDS)

    def advance(self, seconds: int) -> None:
        """So much time passes."""
        self.fixture.shift_seconds += seconds
        self.passed_seconds += seconds
        set_passed_seconds(self.clock, self.passed_seconds)

    def jump(self, seconds: int) -> None:
        """The clock is set, and no time passes."""
        self.fixture.shift_seconds += seconds
        self.clock.set(self.fixture.shift_seconds - self.passed_seconds)

    def await_pruning(self, node: Server) -> None:
        """Two hours pass, so a pass is due. Its last step deletes the pieces that belong to no history."""
        history = await_archived(node)
        nobody = history[:-1] + ("1" if history.endswith("0") else "0")
        (garbage := self.fixture.url / "data" / nobody / "stream-000000001.zst").parent.mkdir()
        garbage.write_bytes(b"garbage")
        self.advance(2 * HOUR_SECONDS)
        until("a pass has deleted the garbage", lambda: not garbage.parent.exists())


def oldest_point_ms(fixture: ArchiveFixture) -> int:
    return list_archive(fixture.binary, fixture.url).spans[0].first_ms


def pass_days(fixture: ArchiveFixture, days: int, kept_days: int, steps_of_day: int) -> str:
    """Each step replaces a value that cannot be compressed. Another value never changes."""
    calendar, points = Calendar(fixture), []
    node = fixture.archiving("--archive-keep", f"{kept_days}d")
    node.order("SET", "cold", os.urandom(VALUE_BYTES))
    for step in range(days * steps_of_day):
        calendar.advance(DAY_SECONDS // steps_of_day)
        node.order("SET", "hot", os.urandom(VALUE_BYTES))
        node.compact_generations()
        points.append(fixture.archived_point(node))
        if step % 5 == 3:
            node.restart(node.kill if step % 2 else node.terminate).close()
            await_archived(node)
    calendar.advance(2 * HOUR_SECONDS)

    # The oldest base is up to a day older than archive-keep, and uses files of the steps before it.
    limit = ((kept_days + 2) * steps_of_day + 4) * VALUE_BYTES * 2
    oldest_ms = fixture.now_ms() - (kept_days + 2) * DAY_SECONDS * 1000
    until("old points are pruned", lambda: oldest_point_ms(fixture) > oldest_ms)
    until(f"the archive is below {limit} bytes", lambda: sum(fixture.objects().values()) < limit)
    node.terminate()
    node.kill()
    first_ms = fixture.listing().spans[0].first_ms
    restored_by(fixture.try_restore("--until", time_text(first_ms)))
    assert first_ms <= fixture.now_ms() - kept_days * DAY_SECONDS * 1000
    fixture.check_points(*(point for point in points if point.time_ms >= first_ms))
    fixture.refusal("--until", time_text(points[0].time_ms))
    return f"{len(fixture.objects())} objects with {sum(fixture.objects().values())} bytes"


def test_days(fixture: ArchiveFixture) -> str:
    """after two weeks with restarts the archive is bounded, and its oldest listed point restores"""
    return pass_days(fixture, days=14, kept_days=1, steps_of_day=1)


@long
def test_weeks(fixture: ArchiveFixture) -> str:
    """the same after a month, of which a week is kept"""
    return pass_days(fixture, days=30, kept_days=7, steps_of_day=3)


def test_shorter_keep(fixture: ArchiveFixture) -> None:
    """a shorter archive-keep deletes nothing at once, by CONFIG SET or by a restart, but ARCHIVE PRUNE does"""
    calendar = Calendar(fixture)
    node = fixture.archiving()
    point = fixture.archived_point(node)
    for _ in range(2):
        node.order("CONFIG", "SET", "archive-keep", "7d")
        node.order("CONFIG", "SET", "archive-keep", "1m")
        node.await_log("the shorter archive-keep takes effect in 1d")
        node.flags += ["--archive-keep", "1m"]
        node.restart(node.terminate).close()
        await_archived(node)
        calendar.advance(HOUR_SECONDS)
        fixture.archived_point(node)
        fixture.check_points(point)
    node.order("ARCHIVE", "PRUNE")
    until("the point is pruned", lambda: oldest_point_ms(fixture) > point.time_ms)
    node.await_log("have expired, and are deleted")
    fixture.check_newest(node)


def test_clock_jumps_ahead(fixture: ArchiveFixture) -> None:
    """a jump of a month deletes no point, even after a restart, until archive-keep has really passed"""
    calendar = Calendar(fixture)
    node = fixture.archiving()
    first_ms = oldest_point_ms(fixture)
    node.restart(node.terminate).close()
    await_archived(node)
    calendar.jump(30 * DAY_SECONDS)
    for _ in range(2):  # The first pass may have begun before the jump.
        calendar.await_pruning(node)
    fixture.archived_point(node)
    assert oldest_point_ms(fixture) == first_ms
    assert node.log().count("the clock has jumped from") == 1
    node.restart(node.terminate).close()
    calendar.await_pruning(node)
    assert oldest_point_ms(fixture) == first_ms
    calendar.advance(7 * DAY_SECONDS)
    until("the point is pruned", lambda: oldest_point_ms(fixture) > first_ms)
    until("the jump is forgotten", lambda: not (fixture.url / "jumps").exists())


def test_starts_ahead(fixture: ArchiveFixture) -> None:
    """a start with a clock that is a month ahead deletes no point, nor does the next one, but ARCHIVE PRUNE does"""
    def stop_for_a_month() -> None:
        node.terminate()
        calendar.jump(30 * DAY_SECONDS)

    calendar = Calendar(fixture)
    node = fixture.archiving()
    first_ms = oldest_point_ms(fixture)
    node.restart(node.terminate).close()
    await_archived(node)
    for stop in (stop_for_a_month, node.terminate):
        node.restart(stop).close()
        calendar.await_pruning(node)
        assert oldest_point_ms(fixture) == first_ms
    assert "no master has archived from" in node.log()
    node.order("ARCHIVE", "PRUNE")
    until("the point is pruned", lambda: oldest_point_ms(fixture) > first_ms)


def test_what_stays(fixture: ArchiveFixture) -> None:
    """a server that starts empty succeeds none, and prunes neither the old newest point nor foreign files"""
    def is_pruned() -> bool:
        calendar.advance(8 * DAY_SECONDS)
        fixture.write(node, 1)
        node.compact()
        await_archived(node)
        return not first_objects & fixture.objects().keys()

    calendar = Calendar(fixture)
    node = fixture.archiving()
    fixture.write(node)
    wanted, old = state_of(node), await_archived(node)
    node.kill()
    shutil.rmtree(node.data_log)
    node.restart(node.kill).close()
    new = await_archived(node)
    first_objects = {name for name in fixture.objects() if new in name}
    piece = "stream-000000001.zst"
    foreign = {"notes.txt", "histories/notes.txt", f"histories/{new}.1.bak", "bases/1.2.3", f"data/mine/{piece}",
               f"data/{new}/notes.txt", f"data/{new}/{piece}.bak", f"copy/data/{new}/{piece}"}
    for path in (fixture.url / name for name in foreign):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(b"not the archive's")
    node.restart(node.terminate).close()
    until("the first history of the new server is pruned", is_pruned)
    node.terminate()
    node.kill()
    assert first_objects and foreign <= fixture.objects().keys()
    assert old not in [span.parent for span in fixture.listing().spans]
    fixture.check(wanted, "--history", old)


@long
def test_clock_was_ahead(fixture: ArchiveFixture) -> None:
    """after the clock was a month ahead for a moment, later times have their own data"""
    calendar = Calendar(fixture)
    node = fixture.archiving()
    for days in (30, -30):
        calendar.jump(days * DAY_SECONDS)
        fixture.archived_point(node)
    calendar.advance(DAY_SECONDS)
    fixture.check_points(fixture.archived_point(node))
