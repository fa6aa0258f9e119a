"""Measures examples on all servers side by side."""
import contextlib
import math
import os
import statistics
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from ...clients import load
from ...compare.run import Run
from ...report.figures import NONE
from .example import Example
from .session import Session, Subject

RUN_NS, QUICK_RUN_NS = 15_000_000, 2_000_000
# A pipeline gets shorter if it would take more than this on any server.
PIPELINE_US_MAX, PIPELINE_BYTES_MAX = 5000, 512 << 10
CLOSE = 0.9  # From this share of its limit on, a row gets three times the rounds.


class Measured(NamedTuple):
    example: Example
    pipeline: int
    cpu_us: list[float]  # for each server; NONE if it lacks the command

    @property
    def ratio(self) -> float:
        return self.cpu_us[0] / min(us for us in self.cpu_us[1:] if not math.isnan(us))


@contextlib.contextmanager
def on_server_core() -> Iterator[None]:
    """Moves this process to the servers' core, where it does not preempt them.

    The CPU clock of a process that runs on another core lags by up to a scheduler tick. A pipeline is shorter.
    """
    cores, policy, priority = os.sched_getaffinity(0), os.sched_getscheduler(0), os.sched_getparam(0)
    os.sched_setaffinity(0, {load.SERVER_CORE})
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    try:
        yield
    finally:
        os.sched_setscheduler(0, policy, priority)
        os.sched_setaffinity(0, cores)


def longest_pipeline(session: Session) -> int:
    session.set_pipeline(1)
    by_bytes = PIPELINE_BYTES_MAX // session.warm_up()
    session.set_pipeline(max(1, min(session.example.data.pipeline_max, by_bytes, 4)))
    return max(1, min(session.example.data.pipeline_max, by_bytes, int(PIPELINE_US_MAX / session.cpu_us(0))))


def measure_one(subjects: Sequence[Subject], example: Example, rounds: int, run_ns: int) -> Measured | None:
    """None if no peer has the command."""
    commands = example.commands(subjects[0].commands)
    able = [subject for subject in subjects if subject is subjects[0] or commands <= subject.commands]
    if len(able) == 1:
        return None
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(Session(subject, example)) for subject in able]
        pipeline = min(map(longest_pipeline, sessions))
        for session in sessions:
            session.set_pipeline(pipeline)
            session.warm_up()
        runs: dict[Subject, list[float]] = {subject: [] for subject in subjects}

        def add_rounds(count: int) -> Measured:
            for subject, more in zip(able, load.side_by_side(sessions, count, lambda each: each.cpu_us(run_ns))):
                runs[subject] += more
            return Measured(example, pipeline, [statistics.median(us) if us else NONE for us in runs.values()])

        measured = add_rounds(rounds)
        limit = example.limits.must if example.limits else 1
        if measured.ratio >= CLOSE * limit:
            measured = add_rounds(2 * rounds)
    return measured


def measure(run: Run, examples: Sequence[Example], is_quick: bool) -> Iterator[Measured]:
    for options in dict.fromkeys(example.data.options for example in examples):
        with contextlib.ExitStack() as stack:
            servers = [stack.enter_context(kind.server(core=load.SERVER_CORE, options=options)) for kind in run.kinds]
            subjects = [Subject(server, options) for server in servers]
            stack.enter_context(on_server_core())
            for example in (each for each in examples if each.data.options == options):
                if measured := measure_one(subjects, example, run.rounds, QUICK_RUN_NS if is_quick else RUN_NS):
                    yield measured
