"""An archive that an earlier release and this server share."""
from unittest import SkipTest

from tests.harness.archive import await_archived, list_archive
from tests.harness.fixtures.log import LogNode
from tests.harness.marks import long

from .fixture import ArchiveFixture, Point, state_of


def points_around_compaction(fixture: ArchiveFixture, node: LogNode) -> list[Point]:
    before = fixture.archived_point(node)
    node.compact_generations()
    return [before, fixture.archived_point(node)]


@long
def test_upgrade(fixture: ArchiveFixture) -> None:
    """this server continues the archive of --old-binary, and each of the two lists and restores all of it"""
    if not fixture.old_binary:
        raise SkipTest("it needs --old-binary")
    node = fixture.spare()
    node.program = fixture.old_binary
    node.flags = [*node.flags, *fixture.archive_flags]
    node.restart(node.kill).close()
    points = points_around_compaction(fixture, node)
    old_history = await_archived(node)

    node.program = fixture.binary
    node.restart(node.terminate).close()
    points += points_around_compaction(fixture, node)
    before_flush = state_of(node)
    node.order("FLUSHALL")
    fixture.write(node)
    new_history, newest = await_archived(node), state_of(node)
    node.terminate()
    node.kill()

    listing = fixture.listing()
    lineage = [(span.parent, span.history) for span in listing.spans]
    assert lineage == [("none", old_history), (old_history, new_history)], listing
    for program in (fixture.binary, fixture.old_binary):
        assert list_archive(program, fixture.url).text == listing.text
        fixture.target.program = program
        fixture.check_points(*points)
        fixture.check(before_flush, "--until", listing.flushes[-1].point)
        assert fixture.check(newest).history == new_history
