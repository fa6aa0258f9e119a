"""Starts from what a kill or a power cut leaves at each moment of a compaction."""
import itertools
import random
from collections.abc import Sequence
from typing import NamedTuple

from tests.harness.fixtures.log import Files, LogFixture
from tests.harness.marks import long
from tests.harness.twins import ROUNDS_MAX, Contents, Twins, assert_holds, contents, differences, ripe_twins, start_from

from .recorder import Moment, Recorder

STEPS_MAX = 6  # of the client, while the compaction runs


class Crash(NamedTuple):
    what: str
    files: Files
    steps: range


class Recording:
    """A compaction that writes kept files and deletes files, beside a client that writes."""

    def __init__(self, fixture: LogFixture, seed: int) -> None:
        self.fixture, self.dice = fixture, random.Random(seed)
        disk = fixture.watched_disk()
        twins = ripe_twins(fixture, seed=seed)
        for _ in range(ROUNDS_MAX):
            twins.age()
            self.states = [contents(twins.twin)]  # after each number of steps
            self.sent = self.acknowledged = 0
            with Recorder(disk, twins.node.data_log, lambda: range(self.acknowledged, self.sent + 1)) as recorder:
                self.compact(twins)
            self.moments: list[Moment] = recorder.moments
            calls = [moment.call for moment in self.moments]
            if any(call.endswith(".kept") for call in calls if call.startswith("sync")) and "unlink" in str(calls):
                return
        raise AssertionError(f"none of {ROUNDS_MAX} compactions has synced a kept file and deleted a file: {calls}")

    def compact(self, twins: Twins) -> None:
        twins.node.begin_compaction()
        for _ in range(STEPS_MAX):
            self.step(twins)
        twins.node.await_compacted()
        self.step(twins)

    def step(self, twins: Twins) -> None:
        self.sent += 1
        twins.write(1)
        self.acknowledged += 1
        self.states.append(contents(twins.twin))

    def check(self, crashes: Sequence[Crash]) -> str:
        """Each start has a state that has been, and keeps it through a compaction and another kill."""
        spare = self.fixture.spare()
        chosen = self.dice.sample(crashes, min(len(crashes), self.fixture.samples))
        for crash in chosen:
            try:
                found = contents(start_from(spare, crash.files))
                self.check_state(found, crash.steps)
                spare.verify()
                spare.compact_generations()
                spare.restart(spare.kill).close()
                assert_holds(spare, found, "after a further compaction")
            except AssertionError as error:
                evidence = self.fixture.spare()
                evidence.replace_log(crash.files)
                error.add_note(f"after {crash.what}; {evidence.data_log} has that log")
                raise
        return f"{len(chosen)} of {len(crashes)} logs, from {len(self.moments)} system calls"

    def check_state(self, found: Contents, steps: range) -> None:
        assert any(found == self.states[count] for count in steps), (
            f"these are not the keys after any of {list(steps)} steps:{differences(found, self.states[steps[0]])}")


def distinct(crashes: Sequence[Crash]) -> list[Crash]:
    """Of equal logs the last one stays, since most is acknowledged by then."""
    return list({frozenset(crash.files.items()): crash for crash in crashes}.values())


@long
def kills(fixture: LogFixture, seed: int) -> str:
    """the process ends before each system call of a compaction"""
    recording = Recording(fixture, seed)
    return recording.check(distinct([Crash(f"a kill before call {number}, {moment.call}", moment.written, moment.steps)
                                     for number, moment in enumerate(recording.moments)]))


def power_cuts(fixture: LogFixture, seed: int) -> str:
    """the power fails before each system call of a compaction, and all that was not synced is lost"""
    recording = Recording(fixture, seed)
    return recording.check(distinct([Crash(f"a power cut before call {number}, {moment.call}", files, moment.steps)
                                     for number, moment in enumerate(recording.moments)
                                     for files in (moment.synced, moment.settled)]))


def torn_writes(fixture: LogFixture, seed: int) -> str:
    """the writes from a compaction's last sync of a kept file on, its marks and its end among them, stop at any byte"""
    recording = Recording(fixture, seed)
    first = max(number for number, moment in enumerate(recording.moments)
                if moment.call.startswith("sync") and moment.call.endswith(".kept"))
    crashes = []
    for before, after in itertools.pairwise(recording.moments[first:]):
        call, name = before.call.split()
        if call == "pwrite" and name.endswith(".log"):
            crashes += [Crash(f"a cut of {name} at byte {size}", before.written | {name: after.written[name][:size]},
                              before.steps) for size in range(len(before.written[name]), len(after.written[name]))]
    return recording.check(crashes)
