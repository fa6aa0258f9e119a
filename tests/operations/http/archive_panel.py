"""The archive in the console."""
import pathlib
import shlex
import subprocess

from tests.harness import WAIT_SECONDS, until
from tests.harness.archive import await_archived
from tests.harness.fixtures.http import HttpFixture
from tests.harness.marks import long

from .health import await_line, line_of
from .page import Page


def archive_flags(fixture: HttpFixture) -> list[str]:
    """The URL needs quotes in a shell."""
    url = pathlib.Path(fixture.folder, "the shop's <b>archive")
    return ["--appendonly", "yes", "--archive-url", str(url), "--archive-interval", "100ms"]


def archive_of_another(fixture: HttpFixture) -> None:
    """the first line of a second server with the same archive-url says that it archives nothing"""
    await_archived(fixture.server(*archive_flags(fixture)))
    staging = fixture.server(*archive_flags(fixture))
    await_line(lambda: line_of(staging), "warning: This server archives nothing*ARCHIVE AS SUCCESSOR*")


@long
def browser_archive(fixture: HttpFixture) -> None:
    """the panel shows spans, a gap and a flush, and its command undoes the flush"""
    server = fixture.server(*archive_flags(fixture))
    await_archived(server)
    for word in ("no", "yes"):
        server.order("SET", word, 1)
        server.order("CONFIG", "SET", "appendonly", word)
    await_archived(server)
    server.order("FLUSHALL")
    with Page(fixture) as page:
        page.visit(server, "disk")
        until("the flush is shown", lambda: page.rows(".archive"))
        (_, databases, command), = page.rows(".archive")
        kinds = page.tab.evaluate("[...document.querySelectorAll('.time-line span')].map((each) => each.className)")
        assert databases == "all" and kinds == ["span", "span", "gap", "flush"], kinds
        page.look("archive")
        page.check(server)
    _, *words, last = shlex.split(command)
    assert last == "--dry-run"
    subprocess.run([fixture.binary, *words], check=True, timeout=WAIT_SECONDS, capture_output=True)
    assert server.ask("MGET", "no", "yes") == [b"1", b"1"]
