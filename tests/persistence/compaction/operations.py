"""What operators do while a compaction runs: log snapshots, turning the log off and on, another directory."""
import pathlib
import re

from tests.harness import within
from tests.harness.fixtures.log import LogFixture, files_in
from tests.harness.marks import long, smoke
from tests.harness.preload import Disk
from tests.harness.requests import Request, lines
from tests.harness.twins import Twins, assert_holds, contents, ripe_twins, start_from

PATIENCE_SECONDS = 0.2  # a request that takes longer waits for the compaction


def amid_compaction(twins: Twins, disk: Disk, requests: list[Request]) -> None:
    """The requests come while a compaction hangs. They may wait for it, and must all reply OK."""
    client = twins.fixture.connect(twins.node)
    with twins.amid_compaction(disk):
        client.send_requests(requests)
        within(PATIENCE_SECONDS, client.has_input)
    for request in requests:
        assert (reply := client.read()) == b"OK", f"{request}: {reply!r}"


@smoke
def test_snapshots(fixture: LogFixture) -> None:
    """a log snapshot from any moment of a compaction has the keys of that moment, also when the log has moved on"""
    disk = fixture.watched_disk()
    twins = ripe_twins(fixture)
    amid_compaction(twins, disk, lines("BACKUP 0"))
    wanted = [contents(twins.twin)]
    for number in range(1, 8):
        twins.age()
        twins.node.begin_compaction()
        twins.write(number - 1)
        twins.client.ok(f"BACKUP {number}")
        wanted.append(contents(twins.twin))
    twins.node.compact()
    spare, suffixes = fixture.spare(), set()
    for number, keys in enumerate(wanted):
        folder = pathlib.Path(twins.node.folder, "backups", str(number))
        suffixes |= {path.suffix for path in folder.iterdir()}
        assert (report := spare.tool("--check-log", folder)).returncode == 0, report.stdout
        assert_holds(start_from(spare, files_in(folder)), keys, f"from snapshot {number}")
        spare.compact_generations()
        spare.verify()
    assert ".kept" in suffixes


def test_off_and_on(fixture: LogFixture) -> None:
    """no place, mark or kept file counts any more when appendonly was off meanwhile"""
    disk = fixture.watched_disk()
    twins = ripe_twins(fixture)
    node = twins.node
    amid_compaction(twins, disk, lines("CONFIG SET appendonly no"))
    node.await_compacted()
    twins.check_copy(fixture.spare(), files_in(node.data_log))
    twins.fill()
    twins.send(lines("SWAPDB 0 1; SELECT 2; FLUSHDB"))
    twins.client.ok("CONFIG SET appendonly yes")
    twins.write(10)
    node.await_compacted()
    assert not node.generations().kept, "kept files of the log before are left"
    twins.ripen()
    twins.go_on()
    amid_compaction(twins, disk, lines("CONFIG SET appendonly no; CONFIG SET appendonly yes"))
    twins.ripen()
    twins.go_on()


@long
def test_turned_on_late(fixture: LogFixture) -> None:
    """keys that were made without a log get their places when it is turned on"""
    twins = Twins(fixture, fixture.logged("--appendonly", "no"))
    twins.fill()
    twins.write(200)
    twins.client.ok("CONFIG SET appendonly yes")
    twins.node.flags += ["--appendonly", "yes"]
    twins.ripen()
    twins.check()
    twins.go_on()


def test_other_directory(fixture: LogFixture) -> None:
    """after CONFIG SET dir, the old log keeps the keys until then, and the new one needs nothing of it"""
    disk = fixture.watched_disk()
    twins = ripe_twins(fixture, "--enable-protected-configs", "yes")
    node, old_log = twins.node, twins.node.data_log
    (other := pathlib.Path(fixture.folder, "other")).mkdir()
    amid_compaction(twins, disk, [("CONFIG", "SET", "dir", other)])
    node.folder = str(other)
    node.await_compacted()
    twins.check_copy(fixture.spare(), left := files_in(old_log))
    twins.ripen()
    assert files_in(old_log) == left
    twins.go_on()


@smoke
def test_tools(fixture: LogFixture) -> None:
    """--check-log counts the older files, --dump-log shows every file, and DEBUG LOADAOF reads them"""
    twins = ripe_twins(fixture)
    node = twins.node
    twins.client.ok("DEBUG LOADAOF")
    twins.check("after DEBUG LOADAOF")
    twins.ripen()
    twins.restart(node.terminate)
    files, report = node.generations(), node.tool("--check-log", node.folder)
    older = re.search(r"(\d+) older files with [1-9]", report.stdout)
    assert report.returncode == 0 and older and int(older[1]) == len(files.kept + files.older), report.stdout
    dumps = {path: node.tool("--dump-log", path) for path in [*files.kept[:2], *files.older[:2], *files.stream]}
    for path, dump in dumps.items():
        assert dump.returncode == 0 and dump.stdout.startswith("kept file") == (path in files.kept), dump.stdout
    shown = "".join(dumps[path].stdout for path in files.stream)
    assert all(f" in {path.name}," in shown for path in files.kept + files.older), "marks name each of these files"


def test_file_size_is_checked(fixture: LogFixture) -> None:
    """DEBUG LOG-FILE-SIZE refuses what is no size, or too small"""
    client = fixture.connect(fixture.logged())
    for size in ("1023", "0", "-1", "many", "9" * 30):
        client.expect(f"DEBUG LOG-FILE-SIZE {size}", "ERR *")
    client.ok("DEBUG LOG-FILE-SIZE 1024")
