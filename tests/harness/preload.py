"""Controls the libraries of tests/support/preload, which break the disk of a server or shift its clock."""
from __future__ import annotations

import contextlib
import mmap
import os
import pathlib
import struct
from collections.abc import Callable, Iterator

from . import build

# These are the values of DumpFault in tests/support/disk_fault.h.
DUMP_HANGS, DUMP_SLOW = 100, 101
# These are the values of DiskFault in tests/support/disk_fault.h.
DISK_WORKS, DISK_FULL, WRITES_FAIL, SYNCS_FAIL, DISK_HANGS, NO_TMPFILE = 0, 1, 2, 3, 4, 6
KEPT_FULL, KEPT_WRITE_FAILS, KEPT_SYNC_FAILS, KEPT_HANGS, KEPT_NOT_MADE = range(7, 12)
DISK_SMALL, SYNCS_HANG = 12, 13
TIER_READS_HANG, TIER_WRITES_HANG = 3, 5  # as in tests/support/preload/tier_faults.cc


class FaultSwitch:
    """The number in a file by which a preloaded library is steered."""

    def __init__(self, library: str, variable: str, path: str) -> None:
        self.path = path
        self.environment = build.preloading(library) | {variable: path}
        with open(path, "wb") as file:
            file.write(bytes(8))

    def set(self, number: int) -> None:
        with open(self.path, "r+b") as file:
            file.write(struct.pack("q", number))

    @contextlib.contextmanager
    def at(self, number: int) -> Iterator[None]:
        self.set(number)
        try:
            yield
        finally:
            self.set(0)


def disk_switch(path: str) -> FaultSwitch:
    return FaultSwitch("libdisk_faults.so", "COBNUT_DISK_FAULT", path)


def tier_switch(path: str) -> FaultSwitch:
    return FaultSwitch("libtier_faults.so", "COBNUT_TIER_FAULT", path)


def clock_switch(path: str) -> FaultSwitch:
    return FaultSwitch("libclock_shift.so", "COBNUT_CLOCK_SHIFT", path)


def set_passed_seconds(clock: FaultSwitch, seconds: int) -> None:
    """For the server, so much time has really passed. With `clock.set`, it sees its clock jump."""
    with open(clock.path, "r+b") as file:
        file.seek(8)
        file.write(struct.pack("q", seconds))


class Disk:
    """The faults of tests/support/preload/disk_faults.cc, and its DiskWatch."""

    FREE, NEXT_STOPS, STANDS = range(3)
    WATCH = struct.Struct("qq4080s")

    def __init__(self, switch: FaultSwitch) -> None:
        self.switch = switch
        path = pathlib.Path(switch.path).with_name("COBNUT_DISK_WATCH")
        path.write_bytes(bytes(self.WATCH.size))
        switch.environment[path.name] = str(path)
        with path.open("r+b") as file:
            self.watch = mmap.mmap(file.fileno(), self.WATCH.size)

    @contextlib.contextmanager
    def failing(self, fault: int) -> Iterator[Callable[[], bool]]:
        """Yields a function that tells whether the fault has hit a kept file or a dump, or SYNCS_HANG a sync."""
        before = self.WATCH.unpack(self.watch)[1]
        with self.switch.at(fault):
            yield lambda: self.WATCH.unpack(self.watch)[1] > before

    def set_state(self, state: int) -> None:
        self.watch[0] = state

    def standing_call(self) -> tuple[str, str] | None:
        """Its name, and that of its file."""
        if self.watch[0] != self.STANDS:
            return None
        name, _, path = self.WATCH.unpack(self.watch)[2].partition(b"\0")[0].decode().partition(" ")
        return name, os.path.basename(path)
