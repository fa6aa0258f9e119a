"""Which replies wait while the disk or the backup is held. The keys that a request really touches decide.

All keys have one hash tag, so they share a shard, and a slot in a cluster.
"""
import contextlib

from tests.harness import within
from tests.harness.fixtures.held_replies import KEYS, QUIET_SECONDS, Probe, backup_probe, requests_of, with_keys
from tests.harness.fixtures.maps import DURABLE, MapFixture
from tests.harness.marks import long
from tests.harness.preload import DISK_HANGS, SYNCS_HANG
from tests.harness.requests import lines, run
from tests.harness.resp import as_text

from .ways import block


def disk_probe(fixture: MapFixture, weak: str, fault: int = DISK_HANGS) -> Probe:
    disk = fixture.disk()
    return Probe(fixture, fixture.server({"weak:*": weak, "safe:*": "ttl 1h"}, *DURABLE), lambda: disk.at(fault))


def test_wait_for_disk(fixture: MapFixture) -> None:
    """while the disk hangs, only requests that keep to a map with appendfsync no are answered"""
    disk_probe(fixture, "appendfsync no").check_all()


def test_wait_for_sync(fixture: MapFixture) -> None:
    """while syncs hang, only requests that keep to a map with appendfsync everysec are answered"""
    disk_probe(fixture, "appendfsync everysec", SYNCS_HANG).check_all()


@long
def test_wait_without_persistence(fixture: MapFixture) -> None:
    """while the disk hangs, only requests that keep to a map without persistence are answered"""
    disk_probe(fixture, "persistence no").check_all()


def test_wait_for_backup(fixture: MapFixture) -> None:
    """while the backup is paused, only requests that keep to a map with backup-count 0 are answered"""
    backup_probe(fixture, "backup-count 0").check_all()


@long
def test_waits_are_independent(fixture: MapFixture) -> None:
    """backup-count 0 still waits for the disk, and appendfsync no for the backup"""
    disk = fixture.disk()
    backup = backup_probe(fixture, "appendfsync no")
    backup.check_waiting(["INCR @weak"])
    backup.node.order("MAP.SET", "weak:*", "appendfsync", "server", "backup-count", 0)
    Probe(fixture, backup.node, lambda: disk.at(DISK_HANGS)).check_waiting(["INCR @weak"])


@long
def test_wait_of_walks(fixture: MapFixture) -> None:
    """MAP.FCALL and MAP.CLEAR on a weaker map do not wait for the disk"""
    probe = disk_probe(fixture, "appendfsync no")
    run(probe.client, requests_of(KEYS))
    with probe.hold():
        probe.check_answered(["MAP.FCALL add MATCH @weak", "MAP.CLEAR weak:*"])


@long
def test_wait_of_patterns(fixture: MapFixture) -> None:
    """SORT of a weaker key waits for the keys that its patterns read"""
    probe = disk_probe(fixture, "appendfsync no")
    probe.check_waiting(["SORT @weakList BY nosort GET @safe*"], "MULTI; SET @safea new; EXEC")


@long
def test_wait_of_blocked_clients(fixture: MapFixture) -> None:
    """a blocked client's reply waits if the command that it finally runs touches a stronger map"""
    probe = disk_probe(fixture, "appendfsync no")
    for line, waits in (("BLPOP @weakList 0", False), ("BLMOVE @weakList @weakOther LEFT LEFT 0", False),
                        ("BLMOVE @weakList @safeList LEFT LEFT 0", True)):
        with block(probe.node, with_keys(line)) as blocked:
            with probe.hold():
                pusher = probe.send("RPUSH @weakList job")
                assert within(QUIET_SECONDS if waits else 20, blocked.has_input) != waits, line
            with pusher:
                assert pusher.read() == 1 and as_text(blocked.read()).endswith(("job", "job]")), line


@long
def test_wait_in_pipeline(fixture: MapFixture) -> None:
    """a request on a weaker map does not release the replies around it"""
    probe = disk_probe(fixture, "appendfsync no")
    for text in ("SET @safe 1; INCR @weak", "INCR @weak; SET @safe 1; INCR @weak"):
        requests = requests_of(text)
        with probe.node.client() as client:
            with probe.hold():
                client.send_requests(requests)
                client.socket.settimeout(QUIET_SECONDS)
                early = b""
                with contextlib.suppress(TimeoutError):
                    while more := client.socket.recv(100):
                        early += more
                assert b"OK" not in early, (text, early)
            probe.client.ok(with_keys("SET @safe 2"))


@long
def test_wait_follows_definition(fixture: MapFixture) -> None:
    """replies wait again as soon as MAP.SET or MAP.DEL has made the keys as durable as the server"""
    probe = disk_probe(fixture, "appendfsync no")
    for line in ("MAP.SET weak:* appendfsync server", "MAP.SET weak:{* ttl 1h", "MAP.DEL weak:*"):
        run(probe.client, lines("MAP.DEL weak:{*; MAP.SET weak:* appendfsync no"))
        probe.node.await_sorted()
        run(probe.client, requests_of(KEYS))
        with probe.hold():
            probe.check_answered(["INCR @weak"])
        run(probe.client, lines(line))
        probe.node.await_sorted()
        probe.check_waiting(["INCR @weak"])
