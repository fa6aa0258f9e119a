"""A whole group is restored from its archive onto new servers."""
import os

from tests.harness import archive, until
from tests.harness.failover_group import PATIENT_MS, Group


def test_restored_from_archive(group: Group) -> None:
    """one restored server founds a new group, which goes on with the archive; another archive-url is reported"""
    url = os.path.join(group.folder, "archive")
    old = group.form(3, ["--archive-url", url, "--archive-interval", "100ms"], timeout_ms=PATIENT_MS)
    archive.await_archived(group.master())
    group.order("SET", "key", "value")
    group.order("FLUSHALL")
    parent = archive.await_archived(group.master())
    for member in old:
        member.kill()
    (flush,) = archive.list_archive(group.binary, url).flushes
    new = group.prepare(3, own_flags={2: ["--archive-url", url + "2"]})
    archive.restore(group.binary, url, new[1].folder, "--until", flush.point)
    for member in new:
        member.start()
    assert group.await_whole() is new[1]
    until("all members have the key", lambda: all(member.ask("GET", "key") == b"value" for member in new))
    until("the difference shows", lambda: "differs=archive-url" in new[1].text("INFO", "failover"))
    history = archive.await_archived(new[1])
    assert (history, parent) in [(span.history, span.parent) for span in archive.list_archive(group.binary, url).spans]
