"""Servers that archive to one directory, the points that they have passed, and restores to them."""
from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import subprocess
import time
from collections.abc import Iterator
from typing import NamedTuple

from tests.harness import Server, archive, until
from tests.harness.archive import Listing, Restored, await_archived, time_text
from tests.harness.failover_group import PATIENT_MS, Group
from tests.harness.fixtures.log import LOGGED, LogFixture, LogNode
from tests.harness.fixtures.maps import NO_MAPS, Maps
from tests.harness.loads.all_types import Load
from tests.harness.twins import Contents, contents, differences

INTERVAL = "100ms"  # with this, a master leaves a sign of life every 3 seconds
QUIET_SECONDS = 0.5  # for this long, a scenario watches for something that must not happen


class Point(NamedTuple):
    time_ms: int
    contents: Contents


def state_of(server: Server) -> Contents:
    return contents(server) | {"indexes": sorted(server.ask("FT._LIST"))}


def assert_same(found: Contents, wanted: Contents, what: object) -> None:
    assert found == wanted, f"other data after {what}:{differences(found, wanted)}"


class ArchiveFixture(LogFixture):
    def __init__(self, binary: str, folder: str, old_binary: str, samples: int) -> None:
        super().__init__(binary, folder, old_binary, samples)
        self.volume, self.mount = pathlib.Path(folder, "volume"), pathlib.Path(folder, "mount")
        self.volume.mkdir()
        self.mount.symlink_to(self.volume)
        self.url = self.mount / "archive"
        self.archive_flags = ["--archive-url", str(self.url), "--archive-interval", INTERVAL]
        self.target = self.spare()  # restores go into its directory
        self.load = Load(1)
        self.load.has_modules = True
        self.shift_seconds = 0  # of the servers' clocks

    # -- servers

    def archiving(self, *flags: object, maps: Maps = NO_MAPS) -> LogNode:
        """It returns when the server's first point can be restored."""
        node = self.logged(*self.archive_flags, *flags, maps=maps)
        await_archived(node)
        return node

    def group(self, *flags: object) -> Group:
        """Its master changes only when the scenario causes that."""
        group = Group(self.binary, self.folder)
        group.servers, group.endings = self.servers, self.endings
        group.share_no_settings()
        group.form(3, [*LOGGED, *self.archive_flags, "--cluster-manual-failover-timeout", PATIENT_MS,
                       "--shutdown-timeout", 0, *flags], timeout_ms=PATIENT_MS)
        await_archived(group.master())
        return group

    def write(self, server: Server, steps: int = 20) -> None:
        with server.connect() as client:
            client.call_all([request for _ in range(steps) for request in self.load.step()])
            client.ok(f"SET written {self.load.text()}")

    def now_ms(self) -> int:
        return time.time_ns() // 1_000_000 + 1000 * self.shift_seconds

    def tick(self) -> int:
        """Returns a time after all earlier writes, and before all later ones."""
        time_ms = self.now_ms() + 1
        until("the clock has advanced", lambda: self.now_ms() > time_ms)
        return time_ms

    def point(self, server: Server) -> Point:
        return Point(self.tick(), state_of(server))

    def archived_point(self, server: Server) -> Point:
        """A point between two changes that the archive has. So it stays restorable, whatever the server does next."""
        await_archived(server)
        self.write(server)
        point = self.point(server)
        self.write(server, 1)
        await_archived(server)
        return point

    # -- the archive

    def objects(self) -> dict[str, int]:
        """The size of each file, by its name in the archive."""
        sizes = {}
        for folder, _, names in os.walk(self.url):
            for path in (pathlib.Path(folder, name) for name in names):
                with contextlib.suppress(FileNotFoundError):
                    sizes[str(path.relative_to(self.url))] = path.stat().st_size
        return sizes

    def pieces(self) -> set[str]:
        return {name for name in self.objects() if name.startswith("data/")}

    def remount(self, place: pathlib.Path) -> None:
        (link := self.mount.with_name("link")).symlink_to(place)
        link.replace(self.mount)

    @contextlib.contextmanager
    def away(self) -> Iterator[None]:
        """The path of the archive leads through a plain file, which even root cannot enter."""
        (file := self.mount.with_name("file")).touch()
        self.remount(file)
        yield
        self.remount(self.volume)

    def listing(self) -> Listing:
        listing = archive.list_archive(self.binary, self.url)
        assert not listing.problems, listing
        return listing

    # -- restores

    def clear_target(self) -> None:
        self.target.kill()
        shutil.rmtree(self.target.folder, ignore_errors=True)

    def try_restore(self, *flags: object, zone: str = "UTC") -> subprocess.CompletedProcess[str]:
        """The program of `target` restores. After a success it runs with the data. A failure must leave none."""
        self.clear_target()
        run = archive.try_restore(self.target.program, self.url, self.target.folder, *flags, environment={"TZ": zone})
        if run.returncode == 0:
            self.target.restart(self.target.kill).close()
        else:
            assert not self.target.data_log.exists() and "restored" not in run.stdout, run
        return run

    def check(self, wanted: Contents, *flags: object, zone: str = "UTC") -> Restored:
        restored = archive.restored_by(run := self.try_restore(*flags, zone=zone))
        assert_same(state_of(self.target), wanted, run)
        return restored

    def check_points(self, *points: Point) -> None:
        """The contents are the judge, so it does not wait for an idle master's next sign."""
        at_once = ["--inexact"] if self.target.program == os.path.abspath(self.binary) else []
        for point in points:
            restored = self.check(point.contents, "--until", time_text(point.time_ms), *at_once)
            assert restored.time_ms <= point.time_ms, (restored, point.time_ms)

    def check_newest(self, server: Server) -> None:
        history = await_archived(server)
        assert self.check(state_of(server)).history == history

    def check_unless_in_gap(self, point: Point) -> bool:
        """The list must say whether the point can be restored. Returns that."""
        if any(first < point.time_ms < last for first, last in self.listing().gaps):
            self.refusal("--until", time_text(point.time_ms))
            return False
        self.check_points(point)
        return True

    def refusal(self, *flags: object) -> str:
        run = self.try_restore(*flags)
        assert run.returncode != 0 and run.stderr, run
        return run.stderr

    def describe(self) -> str:
        run = archive.run_tool(self.binary, "--list-archive", self.url)
        return f"{super().describe()}\n--- the archive\n{run.stdout}{run.stderr}"
