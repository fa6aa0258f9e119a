"""Damaged and missing objects, and restores that cannot succeed."""
from __future__ import annotations

import contextlib
import os
import pathlib
import random
from collections.abc import Iterator

from tests.harness import archive, programs, until
from tests.harness.archive import await_archived, time_text
from tests.harness.fixtures.log import LOGGED, LogNode
from tests.harness.fixtures.maps import NO_MAPS
from tests.harness.marks import sanitized
from tests.harness.preload import DISK_FULL, SYNCS_FAIL, SYNCS_HANG
from tests.harness.runner import Counts

from .fixture import ArchiveFixture, assert_same, state_of

DAMAGES_FOR_SAMPLE = 3
COLD_BYTES = 200_000


def damages(objects: dict[str, bytes], dice: random.Random) -> Iterator[tuple[str, str, bytes | None]]:
    """The name of an object, what happens to it, and its content after that."""
    for name, content in objects.items():
        at = dice.randrange(len(content))
        yield name, "missing", None
        yield name, "empty", b""
        yield name, f"truncated at {at}", content[:at]
        yield name, f"damaged at {at}", content[:at] + bytes([content[at] ^ 1]) + content[at + 1:]
        other = dice.choice([each for each in objects if each != name and each.split("/")[0] == name.split("/")[0]])
        yield name, f"replaced by {other}", objects[other]


@sanitized
def test_each_object(fixture: ArchiveFixture) -> Counts:
    """a missing, truncated, damaged or swapped object gives an error that names it, or else the right data"""
    node, dice, counts = fixture.logged(), random.Random(1), Counts()
    fixture.write(node, 50)
    node.flags += fixture.archive_flags
    for _ in range(2):
        node.restart(node.terminate).close()
        fixture.archived_point(node)
        node.compact_generations()
        point = fixture.archived_point(node)
    newest = state_of(node)
    node.terminate()
    node.kill()
    objects = {name: (fixture.url / name).read_bytes() for name in sorted(fixture.objects())}
    cases = list(damages(objects, dice))
    for name, what, content in dice.sample(cases, min(len(cases), DAMAGES_FOR_SAMPLE * fixture.samples)):
        (path := fixture.url / name).unlink()
        if content is not None:
            path.write_bytes(content)
        wanted, flags = dice.choice([(newest, ""), (point.contents, f"--until {time_text(point.time_ms)}")])
        run = fixture.try_restore(*flags.split())
        if run.returncode == 0:
            assert_same(state_of(fixture.target), wanted, f"{name} was {what}: {run}")
        else:
            assert name in run.stderr, f"{name} was {what}: {run}"
            assert content is not None or archive.list_archive(fixture.binary, fixture.url).problems, name
        verified = archive.run_tool(fixture.binary, "--verify-archive", fixture.url)
        is_decodable = what.startswith("damaged") and name.endswith(".zst") and run.returncode == 0
        assert content is None or is_decodable or (verified.returncode == 1 and name in verified.stdout), verified
        counts["damages named" if run.returncode else "damages without effect"] += 1
        path.write_bytes(objects[name])
    assert "all are sound" in archive.run_tool(fixture.binary, "--verify-archive", fixture.url).stdout
    fixture.check(newest)
    return counts


def test_damaged_piece_is_sent_again(fixture: ArchiveFixture) -> None:
    """the server finds an emptied or altered piece of a value that never changes, and later points restore"""
    node = fixture.archiving("--archive-keep", "4s")
    node.order("SET", "cold", os.urandom(COLD_BYTES))
    for damage in (lambda content: b"", lambda content: content[:-100] + bytes([content[-100] ^ 1]) + content[-99:]):
        history = await_archived(node)
        for name, size in fixture.objects().items():
            if size > COLD_BYTES:
                with contextlib.suppress(FileNotFoundError):
                    (fixture.url / name).write_bytes(damage((fixture.url / name).read_bytes()))
        until("a new history has begun", lambda: await_archived(node) != history)
    node.order("CONFIG", "SET", "archive-keep", "7d")
    wanted = state_of(node)
    node.terminate()
    node.kill()
    fixture.check(wanted)


def test_earlier_base(fixture: ArchiveFixture) -> None:
    """without its newest base, a point is restored from the base before"""
    node = fixture.archiving()
    node.order("SET", "large", os.urandom(2 << 20))
    until("there is a second base", lambda: archive.archive_info(node)["bases"] == "2")
    wanted = state_of(node)
    node.terminate()
    node.kill()
    newest = max((fixture.url / "bases").iterdir())
    for content in (b"cobnut", None):
        newest.unlink()
        if content is not None:
            newest.write_bytes(content)
        run = fixture.try_restore()
        assert run.returncode == 0 and newest.name in run.stderr, run
        assert_same(state_of(fixture.target), wanted, run)


def test_no_backup_exists(fixture: ArchiveFixture) -> None:
    """an empty archive, a replica that alone has archive-url, and a start without the archived data are reported"""
    fixture.url.mkdir()
    for flag in ("--list-archive", "--verify-archive"):
        run = archive.run_tool(fixture.binary, flag, fixture.url)
        assert run.returncode == 1 and "nothing to restore" in run.stderr, run
    replica = fixture.replica(fixture.unlogged(), NO_MAPS, *LOGGED, *fixture.archive_flags)
    replica.await_log("give the master this archive-url")
    assert "only a master" in archive.archive_info(replica)["error"]
    node = fixture.archiving()
    node.terminate()
    node.kill()
    fixture.archiving().await_log("the archive holds other data")


def test_interrupted(fixture: ArchiveFixture) -> None:
    """a killed restore leaves nothing that starts, and can be repeated"""
    node, target = fixture.archiving(), fixture.target
    fixture.archived_point(node)
    disk = fixture.watched_disk()
    with disk.failing(SYNCS_HANG) as is_hit:
        process = programs.spawn([fixture.binary, "--restore", str(fixture.url), "--dir", target.folder],
                                 os.path.join(fixture.folder, "restore.log"), fixture.folder,
                                 os.environ | disk.switch.environment)
        until("the restore syncs a file", is_hit)
        process.kill()
        process.wait()
    target.start()
    assert target.await_exit() == 1 and "log.restoring" in target.log()
    archive.restore(fixture.binary, fixture.url, target.folder)
    assert (target.data_log / "snapshot").is_dir(), "the log lacks the mark of a backup"
    target.restart(target.kill).close()
    assert_same(state_of(target), state_of(node), "the second restore")


def test_restore_resumes(fixture: ArchiveFixture) -> None:
    """a repeated restore fetches no file again that a failed one has completed, unless it is foreign or damaged"""
    def fail_midway(node: LogNode) -> list[pathlib.Path]:
        fixture.write(node, 50)
        node.compact_generations()
        fixture.write(node, 50)
        node.flags += ["--archive-url", str(url := fixture.mount / node.name)]
        node.restart(node.terminate).close()
        await_archived(node)
        pieces = sorted(url.glob("data/*/base-*"), key=lambda path: (len(path.name), path.name))
        pieces[-2].rename(hidden := fixture.volume / "hidden")
        assert archive.try_restore(fixture.binary, url, target.folder).returncode == 1
        hidden.rename(pieces[-2])
        return pieces

    target, other, node = fixture.target, fixture.logged(), fixture.logged()
    fail_midway(other)
    for piece in fail_midway(node)[:-3]:
        piece.unlink()
    run = archive.try_restore(fixture.binary, fixture.mount / node.name, target.folder)
    assert run.returncode == 0 and "resuming" in run.stderr, run
    target.restart(target.kill).close()
    assert_same(state_of(target), state_of(node), run)

    fixture.clear_target()
    fail_midway(other := fixture.logged())
    kept = min(pathlib.Path(target.folder, "log.restoring").glob("[0-9]*"), key=lambda path: path.stat().st_mtime_ns)
    content = kept.read_bytes()
    kept.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
    run = archive.try_restore(fixture.binary, fixture.mount / other.name, target.folder)
    target.restart(target.kill).close()
    assert_same(state_of(target), state_of(other), run)


def test_failing_disk_of_restore(fixture: ArchiveFixture) -> None:
    """a restore that cannot write or sync fails, and leaves no log"""
    fixture.archived_point(fixture.archiving())
    disk = fixture.disk()
    for fault in (DISK_FULL, SYNCS_FAIL):
        with disk.at(fault):
            run = archive.try_restore(fixture.binary, fixture.url, fixture.target.folder, environment=disk.environment)
        assert run.returncode == 1 and not fixture.target.data_log.exists(), run


def test_directory_with_data(fixture: ArchiveFixture) -> None:
    """a restore needs an archive, and changes no directory that has data"""
    fixture.refusal()
    assert not fixture.url.exists()
    fixture.archiving()
    for name in ("log/1.log", "dump.rdb", "appendonly.aof", "appendonlydir/appendonly.aof.manifest"):
        fixture.clear_target()
        (path := pathlib.Path(fixture.target.folder, name)).parent.mkdir(parents=True)
        path.write_bytes(b"data")
        run, top = archive.try_restore(fixture.binary, fixture.url, fixture.target.folder), name.split("/")[0]
        assert run.returncode == 1 and top in run.stderr, run
        assert os.listdir(fixture.target.folder) == [top] and path.read_bytes() == b"data"
