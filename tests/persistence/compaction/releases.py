"""Logs of earlier releases, and an earlier release that meets our logs."""
import pathlib
from unittest import SkipTest

from tests.harness import ROOT, until
from tests.harness.fixtures.log import LogFixture, LogNode, files_in
from tests.harness.loads.all_types import OF_ANY_KIND
from tests.harness.marks import long, smoke
from tests.harness.runner import Counts
from tests.harness.server import READY
from tests.harness.twins import Twins, assert_holds, contents, start_from

KEPT_LOGS = pathlib.Path(ROOT, "tests", "data", "logs")
KEYS_OF_KEPT_LOGS = 22  # in database 0; tests/persistence/kept_logs_test.cc checks their values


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
def test_rollback(fixture: LogFixture) -> str:
    """--old-binary loads each of our logs to the same keys, or refuses it by its format and changes no file"""
    old = old_release(fixture)
    outcomes = Counts()

    def try_log(twins: Twins, what: str) -> None:
        twins.node.await_compacted()
        old.replace_log(files := files_in(twins.node.data_log))
        told = len(old.log())
        old.start()
        until("the old release has started or given up", lambda: not old.is_running() or READY in old.log()[told:])
        if old.is_running():
            assert_holds(old, contents(twins.twin), f"from a log {what}")
            outcomes[f"loaded logs {what}"] += 1
        else:
            assert "start the newer version" in old.log()[told:], f"a log {what} is refused, but not by its format"
            assert files_in(old.data_log) == files
            outcomes[f"refused logs {what}"] += 1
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
    assert outcomes["loaded logs without a compaction"] == 3, "a log that needs no later format must stay in the first"
    return str(outcomes)
