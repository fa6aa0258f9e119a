"""The archives of tests/data/archives."""
import os
import pathlib
import shutil

from tests.harness import ROOT
from tests.harness.archive import await_archived, restored_by, time_text
from tests.harness.marks import long
from tests.harness.requests import lines, run, script

from .fixture import ArchiveFixture

KEPT = pathlib.Path(ROOT, "tests", "data", "archives")


def check_archive(fixture: ArchiveFixture) -> None:
    listing = fixture.listing()
    (first, second), (flush,) = listing.spans, listing.flushes
    assert (second.parent, flush.databases) == (first.history, "database 3"), listing
    for flags, count, flushed in ((f"--until {time_text(first.first_ms)}", 1, 1), (f"--until {flush.point}", 2, 1),
                                  (f"--history {first.history}", 3, 0), ("", 4, 0)):
        restored_by(fixture.try_restore(*flags.split()))
        script(fixture.connect(fixture.target), f"""
            GET count -> {count}
            HGET row name -> Ada
            SELECT 3 -> OK
            EXISTS flushed -> {flushed}""")


def test_kept_archives(fixture: ArchiveFixture) -> None:
    """an archive of each format is listed and restored"""
    folders = sorted(KEPT.glob("[0-9]*"))
    assert folders
    for fixture.url in folders:
        check_archive(fixture)


@long
def test_keep_archive(fixture: ArchiveFixture) -> None:
    """makes such an archive, and copies it to the new directory that COBNUT_KEEP_ARCHIVE names"""
    node = fixture.logged()
    run(fixture.connect(node), lines("SET count 1; HSET row name Ada; SELECT 3; SET flushed 1"))
    node.flags += fixture.archive_flags
    for writes in ("INCR count; SELECT 3; FLUSHDB; SELECT 0; INCR count", "INCR count"):
        with node.restart(node.terminate) as client:
            await_archived(node)
            fixture.tick()
            run(client, lines(writes))
    node.terminate()
    node.kill()
    check_archive(fixture)
    if folder := os.environ.get("COBNUT_KEEP_ARCHIVE"):
        shutil.copytree(fixture.url, folder)
