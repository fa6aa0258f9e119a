"""Stops a server before each system call that changes its log, and notes what a kill or a power cut would leave."""
from __future__ import annotations

import contextlib
import os
import pathlib
import threading
import time
from collections.abc import Callable
from typing import NamedTuple

from tests.harness.fixtures.log import Files
from tests.harness.preload import Disk

POLL_SECONDS = 0.0002


class Moment(NamedTuple):
    call: str  # that comes next, as in "sync 3.kept"
    steps: range  # a start may find so many steps of the client: from those acknowledged to those sent
    written: Files  # what a kill leaves
    synced: Files  # a power cut may leave the same files without the bytes that were not synced
    settled: Files  # or it also undoes all that has happened to the directory since its last sync


class Recorder:
    """It records inside of a `with` block, at whose beginning all files must be on disk."""

    def __init__(self, disk: Disk, log: pathlib.Path, steps: Callable[[], range]) -> None:
        self.disk, self.log, self.steps = disk, log, steps
        self.moments: list[Moment] = []
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._open_files = contextlib.ExitStack()
        self._synced: dict[int, bytes] = {}  # by inode, which a file keeps when it is renamed
        self._settled = self._inodes()
        self._synced = {inode: (log / name).read_bytes() for name, inode in self._settled.items()}

    def __enter__(self) -> Recorder:
        self.disk.set_state(Disk.NEXT_STOPS)
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()
        self._open_files.close()

    def _inodes(self) -> dict[str, int]:
        """Each file stays open, so that no later one gets its inode."""
        inodes = {entry.name: entry.inode() for entry in os.scandir(self.log) if entry.name not in ("lock", "used")}
        for name, inode in inodes.items():
            if inode not in self._synced:
                self._open_files.enter_context((self.log / name).open("rb"))
                self._synced[inode] = b""
        return inodes

    def _run(self) -> None:
        try:
            while not self._stopped.is_set():
                if call := self.disk.standing_call():
                    self._note(*call)
                    self.disk.set_state(Disk.NEXT_STOPS)
                time.sleep(POLL_SECONDS)
        finally:
            self.disk.set_state(Disk.FREE)

    def _note(self, call: str, target: str) -> None:
        inodes = self._inodes()
        written = {name: (self.log / name).read_bytes() for name in inodes}
        synced, settled = ({name: self._synced[inode] for name, inode in each.items()}
                           for each in (inodes, self._settled))
        self.moments.append(Moment(f"{call} {target}", self.steps(), written, synced, settled))
        if call == "sync" and target == self.log.name:
            self._settled = inodes
        elif call == "sync" and target in inodes:
            self._synced[inodes[target]] = written[target]
