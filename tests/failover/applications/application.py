"""One running program, with the outcomes of its writes."""
from __future__ import annotations

import collections
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import threading
import time
from typing import NamedTuple

from tests.harness.programs import belong_to_parent_only, spawn
from tests.harness.server import excerpt_of, read_log

from .programs import FOLDER, Program, environment_of


class Result(NamedTuple):
    acknowledged: int
    failed: int
    failed_but_applied: int
    lost: int
    twice: int
    longest_pause_seconds: float
    worker_exits: int


class Application:
    """A writer, and for a job queue also a worker. `key` names its list or queue, and its files."""

    def __init__(self, key: str, program: Program, folder: str, variables: dict[str, str]) -> None:
        self.key, self.program = key, program
        self.stem = os.path.join(folder, key)
        self.done_file = pathlib.Path(f"{self.stem}.done")
        self.environment = {**environment_of(program.language), **variables, "KEY": key,
                            "DONE_FILE": str(self.done_file)}
        self.acknowledged: dict[int, float] = {}  # the time of each acknowledgement, by the write's number
        self.failed: dict[int, str] = {}
        self.violations: list[str] = []  # the invariants that the program has found broken
        self.is_writing = True
        self.worker_exits = 0
        self.worker: subprocess.Popen[bytes] | None = None
        self.done_file.touch()
        with open(f"{self.stem}.log", "ab") as log:
            self.writer = subprocess.Popen(program.writer, cwd=FOLDER, env=self.environment, stdin=subprocess.DEVNULL,
                                           stdout=subprocess.PIPE, stderr=log, text=True,
                                           preexec_fn=belong_to_parent_only)
        self.reader = threading.Thread(target=self.read_outcomes, daemon=True)
        self.reader.start()
        self.start_worker()

    def read_outcomes(self) -> None:
        assert self.writer.stdout
        with open(f"{self.stem}.writes", "w", buffering=1, encoding="utf-8") as file:
            for line in self.writer.stdout:
                file.write(f"{time.time():.3f} {line}")
                if found := re.match(r"ok (\d+)$", line):
                    self.acknowledged[int(found[1])] = time.monotonic()
                elif found := re.match(r"failed (\d+) (.*)", line):
                    self.failed[int(found[1])] = found[2]
                elif found := re.match(r"violated (.*)", line):
                    self.violations.append(found[1])

    def start_worker(self) -> None:
        if words := [word.format(key=self.key) for word in self.program.worker]:
            self.worker = spawn(words, f"{self.stem}.worker.log", str(FOLDER), self.environment)

    def supervise(self) -> None:
        """Fails if the writer has ended. A worker that has ended is counted, and started again as systemd would."""
        has_ended = self.is_writing and self.writer.poll() is not None
        assert not has_ended, f"{self.key} has ended\n{excerpt_of(read_log(f'{self.stem}.log'))}"
        if self.worker and self.worker.poll() is not None:
            self.worker_exits += 1
            self.start_worker()

    def has_outcome(self) -> bool:
        """Whether a write has been acknowledged or has failed, or the writer has ended."""
        return bool(self.acknowledged or self.failed) or self.writer.poll() is not None

    def jobs_done(self) -> list[int]:
        return [int(line) for line in self.done_file.read_text(encoding="ascii").split()]

    def progress(self) -> list[int]:
        """The acknowledged writes, and for a job queue also the jobs that have run."""
        return [len(self.acknowledged), *([len(self.jobs_done())] if self.worker else [])]

    def stop_writer(self) -> None:
        self.is_writing = False
        self.writer.kill()
        self.writer.wait()
        self.reader.join()

    def close(self) -> None:
        self.stop_writer()
        if self.worker and self.worker.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.worker.pid, signal.SIGKILL)
            self.worker.wait()

    def result(self, applied: list[int]) -> Result:
        """`applied` has the numbers in its list, or those of the jobs that have run."""
        counts = collections.Counter(applied)
        times = list(self.acknowledged.values())
        return Result(len(self.acknowledged), len(self.failed), len(self.failed.keys() & counts.keys()),
                      len(self.acknowledged.keys() - counts.keys()), sum(count > 1 for count in counts.values()),
                      round(max(later - earlier for earlier, later in zip(times, times[1:])), 1), self.worker_exits)

    def errors(self) -> collections.Counter[str]:
        """The beginnings of its error messages, without numbers such as ports."""
        return collections.Counter(re.sub(r"\d+", "N", error)[:100] for error in self.failed.values())
