"""Logs of earlier releases, and an earlier release that meets our logs."""
import pathlib
import struct
from unittest import SkipTest

from tests.harness import ROOT
from tests.harness.fixtures.log import LogFixture, LogNode, files_in
from tests.harness.loads.all_types import OF_ANY_KIND
from tests.harness.marks import long, smoke
from tests.harness.twins import Twins, assert_holds, contents, start_from

KEPT_LOGS = pathlib.Path(ROOT, "tests", "data", "logs")
KEYS_OF_KEPT_LOGS = 22  # in database 0; tests/persistence/kept_logs_test.cc checks their values
NEWEST_FORMAT = struct.pack("<HH", 8, 8)  # of the writer and of the oldest reader, in a file's header


@smoke
def test_kept_logs(fixture: LogFixture) -> None:
    """the log of each format in tests/data/logs opens whole, and goes on through compactions and restarts"""
    folders = sorted(path for path in KEPT_LOGS.iterdir() if path.is_dir())
    assert len(folders) >= 2
    for folder in folders:
        node = start_from(fixture.spare(), files_in(folder))
        assert node.ask("DBSIZE") == KEYS_OF_KEPT_LOGS
        node.verify()
        twin = start_from(fixture.spare(), files_in(folder))
        twin.order("CONFIG", "SET", "appendonly", "no")
        twins = Twins(fixture, node, twin=twin)
        for _ in range(2):
            node.compact_generations()
            twins.restart(node.kill)
        own = {name: file for name, file in files_in(node.data_log).items() if not (folder / name).exists()}
        assert {file[8:12] for name, file in own.items() if name.endswith((".log", ".kept"))} == {NEWEST_FORMAT}
        twins.fill()
        twins.ripen()
        twins.go_on()


def old_release(fixture: LogFixture) -> LogNode:
    if not fixture.old_binary:
        raise SkipTest("it needs --old-binary")
    old = fixture.spare()
    old.program = fixture.old_binary
    return old


@long
def test_upgrade(fixture: LogFixture) -> None:
    """a log that --old-binary has written and compacted goes on"""
    node = old_release(fixture)
    node.start()
    twins = Twins(fixture, node)
    twins.fill()
    node.compact()
    twins.write(500)
    node.program = fixture.binary
    twins.restart(node.kill)
    twins.ripen()
    twins.go_on()


@long
def test_rollback(fixture: LogFixture) -> None:
    """--old-binary loads each of our logs to the same keys"""
    old = old_release(fixture)

    def try_log(twins: Twins, what: str) -> None:
        twins.node.await_compacted()
        assert_holds(start_from(old, files_in(twins.node.data_log)), contents(twins.twin), f"from a log {what}")
        old.kill()

    for seed in range(3):
        twins = Twins(fixture, fixture.logged(), seed)
        with_moves, twins.load.of_any_kind = twins.load.of_any_kind, OF_ANY_KIND
        twins.fill()
        twins.age()
        try_log(twins, "without a compaction")
        for _ in range(2):
            twins.ripen()
            try_log(twins, "with marks")
            twins.restart(twins.node.kill)
        twins.node.set_file_bytes(64 << 10)
        for _ in range(6):
            twins.send(twins.load.large_value())
            twins.age()
            twins.node.begin_compaction()
            twins.write(20)
            try_log(twins, "with large values")
        twins.load.of_any_kind = with_moves
        twins.write(300)
        try_log(twins, "with RENAME and MOVE")
        twins.node.terminate()
        twins.node.kill()
