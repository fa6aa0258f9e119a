"""Debian's Sidekiq works on a backlog with ten threads, while partitions cut off one master after another."""
from __future__ import annotations

import collections
import json
import os
import pathlib
import subprocess
from typing import NamedTuple

from tests.harness import until
from tests.harness.backups import network
from tests.harness.client import TIMEOUT_SECONDS

from .hosts import DROPPED, MUTED, Hosts

PROGRAM = pathlib.Path(__file__).parent.parent / "programs" / "sidekiq_backlog.rb"
PARTITIONS = 20
BACKLOG = 50_000  # the workers take at most 100 jobs a second
JOBS_BETWEEN_FAULTS = 50


class Outcome(NamedTuple):
    acknowledged: int
    ran: int
    lost: int
    repeated: int


class Sidekiq:
    def __init__(self, group: Hosts, pops_wait: str) -> None:
        self.group = group
        members = group.form(flags=["--pops-wait-for-backups", pops_wait])
        self.added, self.done = pathlib.Path(group.folder, "producer.out"), pathlib.Path(group.folder, "done")
        self.done.touch()
        self.environment = {**os.environ, "PASSWORD": group.password, "BACKLOG": str(BACKLOG),
                            "DONE_FILE": str(self.done),
                            "SENTINELS": ",".join(f"{member.host}:{member.sentinel_port}" for member in members)}
        self.producer = self.start("producer", "ruby", str(PROGRAM))
        until("the backlog is there", lambda: len(numbers_in(self.added)) >= BACKLOG, pause=0.5)
        self.worker = self.start("worker", "sidekiq", "--require", str(PROGRAM), "--concurrency", "10")

    def start(self, name: str, *words: str) -> subprocess.Popen[bytes]:
        path = pathlib.Path(self.group.folder, name)
        with path.with_suffix(".out").open("wb") as output, path.with_suffix(".err").open("wb") as errors:
            process = subprocess.Popen(words, env=self.environment, stdout=output, stderr=errors)
        self.group.endings.callback(process.wait)
        self.group.endings.callback(process.kill)
        return process

    def await_jobs(self) -> None:
        wanted = len(numbers_in(self.done)) + JOBS_BETWEEN_FAULTS
        until("Sidekiq runs jobs", lambda: len(numbers_in(self.done)) >= wanted, pause=0.2)

    def cut_off_master(self, number: int) -> None:
        """In two of three partitions the master's data still reach the replicas, and only their answers are lost.

        A partition ends when the others have elected a new master.
        """
        master = self.group.await_safety()
        self.await_jobs()
        others = [member for member in self.group.members if member is not master]
        answers = network.ways([member.name for member in others], [master.name])
        cut, fate = [(answers, DROPPED), (answers, MUTED), (network.both(answers), DROPPED)][number % 3]
        self.group.note(f"partition {number}: {master.name} is cut off, and packets are {fate}")
        with self.group.filtering(cut, fate):
            self.group.master(others)

    def run(self) -> Outcome:
        """An acknowledged job is lost if it has not run, and is not in the queue at the end."""
        for number in range(PARTITIONS):
            self.cut_off_master(number)
        self.group.await_safety()
        self.await_jobs()
        for process in self.producer, self.worker:
            process.terminate()
            process.wait(TIMEOUT_SECONDS)
        queued = [json.loads(job)["args"][0] for job in self.group.ask("LRANGE", "queue:default", 0, -1)]
        assert min(queued) < BACKLOG, "the backlog has run out"
        added, runs = set(numbers_in(self.added)), collections.Counter(numbers_in(self.done))
        return Outcome(len(added), len(runs), len(added - runs.keys() - set(queued)), runs.total() - len(runs))


def numbers_in(path: pathlib.Path) -> list[int]:
    """It leaves out a last line that is not complete."""
    return [int(line) for line in path.read_text().split("\n")[:-1]]
