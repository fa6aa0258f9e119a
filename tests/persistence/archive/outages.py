"""The archive fails, and the server goes on."""
import contextlib
import os
import signal

from tests.harness import until
from tests.harness.archive import archive_info, await_archive, await_archived
from tests.harness.fixtures.log import LogNode
from tests.harness.marks import long
from tests.harness.preload import DISK_SMALL

from .fixture import ArchiveFixture, Point


def compacted_points(fixture: ArchiveFixture, node: LogNode) -> list[Point]:
    """The log has lost the files of these points."""
    points = []
    for compact in (node.compact_generations, node.compact):
        fixture.write(node)
        points.append(fixture.point(node))
        fixture.write(node)
        compact()
    return points


def await_no_links(node: LogNode) -> None:
    await_archive(node, held_bytes="0")
    until("no hard link is left", lambda: not any(node.data_log.glob("archive/[0-9]*")))


def send_signal(pids: list[int], number: int) -> None:
    assert pids
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def test_away(fixture: ArchiveFixture) -> None:
    """hard links keep the files that compactions delete, so an outage leaves no gap"""
    node = fixture.archiving()
    with fixture.away():
        points = compacted_points(fixture, node)
        info = await_archive(node, state="failing")
        assert info["error"] and int(info["errors"]) and int(info["age_seconds"]), info
        until("INFO counts the files that wait", lambda: int(archive_info(node)["held_bytes"]))
    await_archived(node)
    await_no_links(node)
    fixture.check_points(*points)
    assert len(fixture.listing().spans) == 1


def test_away_beyond_the_reserve(fixture: ArchiveFixture) -> None:
    """at the reserve of the disk the archive gives up a span, and no write is refused"""
    def has_given_up() -> bool:
        node.order("SET", "large", bytes(1 << 20))
        node.compact()
        return archive_info(node)["gaps"] != "0"

    disk = fixture.disk()
    node = fixture.archiving("--min-free-disk", "6mb")
    before = fixture.archived_point(node)
    with fixture.away(), disk.at(DISK_SMALL):
        missed = compacted_points(fixture, node)[-1]
        until("the archive has given up", has_given_up)
    fixture.check_points(before, fixture.archived_point(node))
    assert not fixture.check_unless_in_gap(missed)
    await_no_links(node)


@long
def test_away_at_start_and_stop(fixture: ArchiveFixture) -> None:
    """a server starts, serves and stops without its archive"""
    with fixture.away():
        node = fixture.logged(*fixture.archive_flags)
        fixture.write(node)
        node.restart(node.terminate).close()
        await_archive(node, state="failing")
    fixture.check_newest(node)


def test_child_stops_and_dies(fixture: ArchiveFixture) -> None:
    """writes and compactions do not wait for the child process, and a new one sends what is left"""
    node = fixture.archiving()
    send_signal(children := node.children(), signal.SIGSTOP)
    try:
        points = compacted_points(fixture, node)
    finally:
        send_signal(children, signal.SIGKILL)
    await_archived(node)
    fixture.check_points(*points)


@long
def test_stop_with_stopped_child(fixture: ArchiveFixture) -> None:
    """a graceful stop gives up on a child that hangs"""
    node = fixture.archiving()
    send_signal(children := node.children(), signal.SIGSTOP)
    fixture.write(node)
    node.restart(node.terminate).close()
    until("the children have ended", lambda: not any(os.path.exists(f"/proc/{pid}/exe") for pid in children))
    fixture.check_newest(node)


def test_unmounted(fixture: ArchiveFixture) -> None:
    """an empty mount point is not taken for the archive"""
    node = fixture.archiving()
    fixture.archived_point(node)
    (empty := fixture.volume.with_name("empty")).mkdir()
    fixture.remount(empty)
    fixture.write(node)
    until("a transfer was tried", lambda: any(empty.iterdir()) or "cannot write" in archive_info(node)["error"])
    assert not any(empty.iterdir()), "the server has written below the mount point"
    fixture.remount(fixture.volume)
    fixture.write(node)
    fixture.check_newest(node)


def test_emptied(fixture: ArchiveFixture) -> None:
    """even an idle server notices that its objects are gone, and sends everything again"""
    node = fixture.archiving("--archive-keep", "8s")  # it looks once a second
    fixture.write(node)
    history = await_archived(node)
    (empty := fixture.volume.with_name("empty")).joinpath(fixture.url.name).mkdir(parents=True)
    fixture.remount(empty)
    until("a new history has begun", lambda: await_archived(node) != history)
    node.order("CONFIG", "SET", "archive-keep", "7d")
    fixture.check_newest(node)
