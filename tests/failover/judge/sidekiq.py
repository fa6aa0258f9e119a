"""Debian's Sidekiq works on a backlog with ten threads, while one master after another is cut off or killed."""
from __future__ import annotations

import collections
import json
import os
import pathlib
import shutil
import subprocess
from collections.abc import Callable
from typing import NamedTuple

from tests.harness import until
from tests.harness.backups import network
from tests.harness.client import TIMEOUT_SECONDS
from tests.harness.failover_group import BRISK_MS, Member
from tests.harness.marks import Scenario, long, needs
from tests.harness.needs import Need

from ..random_faults.hosts import DROPPED, MUTED
from .control import Control
from .machines import Machines

SIDEKIQ = Need("Debian's ruby-sidekiq", lambda: shutil.which("sidekiq"), in_ci=False)
PROGRAM = pathlib.Path(__file__).parent.parent / "programs" / "sidekiq_backlog.rb"
FAULTS = 20
BACKLOG = 100_000  # the workers take at most 100 jobs a second
THREADS = 10
JOBS_BETWEEN_FAULTS = 50


class Outcome(NamedTuple):
    acknowledged: int
    ran: int
    lost_pops: int  # jobs of the backlog, which all members had before the first fault
    lost_pushes: int  # jobs that were added later, and that no worker has reached
    repeated: int

    @property
    def lost(self) -> int:
        return self.lost_pops + self.lost_pushes


class Sidekiq:
    def __init__(self, group: Machines, *flags: str) -> None:
        self.group = group
        members = group.prepare(flags=[*flags], timeout_ms=BRISK_MS)
        group.launch()
        group.await_safety()
        self.added, self.done = pathlib.Path(group.folder, "producer.out"), pathlib.Path(group.folder, "done")
        self.done.touch()
        self.environment = {**os.environ, "PASSWORD": group.password, "BACKLOG": str(BACKLOG),
                            "DONE_FILE": str(self.done),
                            "SENTINELS": ",".join(f"{member.host}:{member.sentinel_port}" for member in members)}
        self.producer = self.start("producer", "ruby", str(PROGRAM))
        until("the backlog is there", lambda: len(numbers_in(self.added)) >= BACKLOG, pause=0.5)
        self.worker = self.start("worker", "sidekiq", "--require", str(PROGRAM), "--concurrency", str(THREADS))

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

    def cut_off(self, master: Member, number: int) -> None:
        """In two of three partitions the master's data still reach the replicas, and only their answers are lost.

        A partition ends when the others have elected a new master.
        """
        others = [member for member in self.group.members if member is not master]
        answers = network.ways([member.name for member in others], [master.name])
        cut, fate = [(answers, DROPPED), (answers, MUTED), (network.both(answers), DROPPED)][number % 3]
        self.group.note(f"partition {number}: {master.name} is cut off, and packets are {fate}")
        with self.group.filtering(cut, fate):
            self.group.master(others)

    def kill(self, master: Member, number: int) -> None:
        """It starts again when the others have elected a new master."""
        self.group.note(f"kill {number}: {master.name}")
        self.group.kill(master)
        self.group.master()
        self.group.start(master)

    def run(self, strike: Callable[[Member, int], None]) -> Outcome:
        """An acknowledged job is lost if it has not run, and is not in the queue at the end."""
        for number in range(FAULTS):
            master = self.group.await_safety()
            self.await_jobs()
            strike(master, number)
        self.group.await_safety()
        self.await_jobs()
        for process in self.producer, self.worker:
            process.terminate()
            process.wait(TIMEOUT_SECONDS)
        queued = [json.loads(job)["args"][0] for job in self.group.ask("LRANGE", "queue:default", 0, -1)]
        assert min(queued) < BACKLOG, "the backlog has run out"
        added, runs = set(numbers_in(self.added)), collections.Counter(numbers_in(self.done))
        lost = added - runs.keys() - set(queued)
        lost_pops = sum(number < BACKLOG for number in lost)
        return Outcome(len(added), len(runs), lost_pops, len(lost) - lost_pops, runs.total() - len(runs))


def numbers_in(path: pathlib.Path) -> list[int]:
    """It leaves out a last line that is not complete."""
    return [int(line) for line in path.read_text().split("\n")[:-1]]


@long
@needs(SIDEKIQ)
def sidekiq_backlog(group: Machines) -> Outcome:
    """partitions repeat Sidekiq's jobs instead of losing them"""
    sidekiq = Sidekiq(group)
    outcome = sidekiq.run(sidekiq.cut_off)
    # A reply is still dropped if the lease ends in the very turn of its pop.
    assert isinstance(group, Control) or outcome.lost <= FAULTS // 10, outcome
    return outcome


@long
@needs(SIDEKIQ)
def sidekiq_kills(group: Machines) -> Outcome:
    """a killed master loses only the jobs whose replies are on the way"""
    sidekiq = Sidekiq(group)
    outcome = sidekiq.run(sidekiq.kill)
    assert isinstance(group, Control) or (outcome.lost_pops <= FAULTS * THREADS and not outcome.lost_pushes), outcome
    return outcome


@long
@needs(SIDEKIQ)
def check_finds_lost_job(group: Machines) -> Outcome:
    """the check finds the jobs that the same partitions lose while pops wait for the replicas"""
    sidekiq = Sidekiq(group, "--pops-wait-for-backups", "yes")
    outcome = sidekiq.run(sidekiq.cut_off)
    assert outcome.lost > FAULTS // 10, outcome
    return outcome


COMPARED: list[Scenario] = [sidekiq_backlog, sidekiq_kills]  # With --control, these also run with Valkey.
SCENARIOS: list[Scenario] = [*COMPARED, check_finds_lost_job]
