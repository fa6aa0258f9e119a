"""Measures what a fault of the master costs, with Cobnut or with Valkey. The same clients write to both."""
from __future__ import annotations

import collections
import contextlib
import statistics
import time
from collections.abc import Sequence
from typing import NamedTuple

from tests.harness import programs, within
from tests.harness.backups.history import now

from ..random_faults.clients import SENTINEL
from . import lags
from .faults import FAULTS
from .machines import Machines
from .rounds import Plan, Round
from .writers import caller_at

WATCH_SECONDS, LAG_SECONDS, READ_SECONDS = 30, 2.5, 3
# Each row has a fault, and what comes before it.
ROWS = [(name, lags.NONE) for name, fault in FAULTS.items() if fault.has_control]
ROWS.insert(2, ("power", lags.LAG))


class Measurement(NamedTuple):
    server: str
    plan: Plan
    idle_seconds: float | None  # None: there is no service at the end
    lost: int | None  # None: no master can be read at the end

    def __str__(self) -> str:
        return f"seconds without service: {seconds_text([self])}, lost writes: {lost_text([self])}"


def measure(group: Machines, plan: Plan) -> Measurement:
    played = Round(group, plan)
    if plan.lag == lags.LAG:
        for replica in played.replicas:
            played.lags.hold_back(played.master, replica)
        time.sleep(LAG_SECONDS)
    began, writers = played.strike(), played.writers
    time.sleep(WATCH_SECONDS)
    ended, found = now(), []

    def is_read() -> bool:
        found.append(writers.lost_at(caller))
        return found[-1] is not None

    writers.stopped.set()
    with contextlib.closing(caller_at(group, played.healthy, SENTINEL, READ_SECONDS)) as caller:
        within(READ_SECONDS, is_read)
    lost = found[-1] or set()
    serves = any(at > ended - READ_SECONDS and number not in lost for at, number in writers.visits)
    return Measurement(programs.version(group.binary), plan,
                       writers.longest_gap(began, ended, lost) if serves else None,
                       None if found[-1] is None else len(lost))


def seconds_text(runs: Sequence[Measurement]) -> str:
    """The median, and in parentheses the longest. A run without service at its end counts as endless."""
    def text(seconds: float) -> str:
        return f"over {WATCH_SECONDS}" if seconds == float("inf") else f"{seconds:.1f}"

    times = [float("inf") if run.idle_seconds is None else run.idle_seconds for run in runs]
    median, longest = text(statistics.median(times)), text(max(times))
    return median if median == longest else f"{median} ({longest})"


def lost_text(runs: Sequence[Measurement]) -> str:
    counts = [run.lost for run in runs if run.lost is not None]
    return f"{sum(counts):,}" if counts else "unknown"


def print_table(measurements: Sequence[Measurement]) -> None:
    cells = collections.defaultdict(list)
    for run in measurements:
        cells[run.plan.fault, run.plan.lag, run.server].append(run)
    servers = sorted({run.server for run in measurements}, key=str.lower)
    print("| the master |", *(f"{server}: seconds without service | lost writes |" for server in servers))
    print("|---|" + "--:|--:|" * len(servers))
    for fault, lag in ROWS:
        if any(sides := [cells[fault, lag, server] for server in servers]):
            print(f"| {FAULTS[fault].summary}{f' after {LAG_SECONDS} s of lag' * (lag == lags.LAG)} |",
                  *(f"{seconds_text(runs)} | {lost_text(runs)} |" if runs else "| |" for runs in sides))
