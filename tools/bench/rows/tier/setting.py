"""The sizes of the work."""
import subprocess
from collections.abc import Sequence
from typing import NamedTuple

from ...compare.run import Run

MIB = 1 << 20
VALUE_BYTES = 2000
PIPELINE = 16


class Work(NamedTuple):
    keys: int
    memory_mib: int
    segment_kib: int = 16 << 10
    segments: int = 128

    @property
    def file_mib(self) -> int:
        return self.segment_kib * self.segments >> 10


class Setting(NamedTuple):
    run: Run
    is_quick: bool
    floor: str  # the program of `--tier-floor`, or none
    full_work: Work = Work(keys=600_000, memory_mib=120)

    @property
    def work(self) -> Work:
        return Work(keys=12_000, memory_mib=12) if self.is_quick else self.full_work

    @property
    def rounds(self) -> int:
        return 1 if self.is_quick else self.run.rounds

    def call(self, client: str, arguments: Sequence[object], core: int | None = None) -> list[float]:
        """The numbers that tier_load.cc or tier_disk.cc prints."""
        words = [*pinned(core), self.run.client(client), *map(str, arguments)]
        done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(words)}: {done.stderr!r}")
        return [float(word) for word in done.stdout.split()]


def pinned(core: int | None) -> list[str]:
    return [] if core is None else ["taskset", "-c", str(core)]
