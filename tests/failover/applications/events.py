"""Takes the libraries through one event after another, and measures how long each cannot write.

Each event has new programs, whose list of Sentinels begins with the member that the event hits.
"""
from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from tests.harness import within
from tests.harness.failover_group import Member

from .application import Application
from .deployments import Deployment
from .programs import Program

TIMEOUT_MS = 3000  # the default node timeout of a group
START_SECONDS = 180
RECOVERY_SECONDS = 75  # several libraries have a timer of a minute
SHORT_SECONDS = 11  # the wait for a library that need not recover
SETTLE_SECONDS = 3 * TIMEOUT_MS / 1000  # after this time, a member knows that it is cut off
POLL_SECONDS = 0.2


@contextlib.contextmanager
def killed(group: Deployment, member: Member) -> Iterator[None]:
    group.kill(member)
    yield
    group.start(member)


@contextlib.contextmanager
def handed_over(group: Deployment, member: Member) -> Iterator[None]:
    group.hand_over(member)
    yield


@contextlib.contextmanager
def frozen(group: Deployment, member: Member) -> Iterator[None]:
    for process in group.processes_of(member):
        process.pause()
    yield
    for process in group.processes_of(member):
        process.resume()


def cut_off(group: Deployment, member: Member) -> contextlib.AbstractContextManager[None]:
    """Clients still reach the member."""
    assert group.hub
    return group.hub.filtering(f"{side} {member.host} -j DROP" for side in ("-s", "-d"))


class Event(NamedTuple):
    lasts: Callable[[Deployment, Member], contextlib.AbstractContextManager[None]]
    hits_master: bool = True


EVENTS = {"kill": Event(killed), "planned": Event(handed_over), "frozen-master": Event(frozen),
          "frozen-replica": Event(frozen, hits_master=False), "cut-master": Event(cut_off),
          "cut-replica": Event(cut_off, hits_master=False)}


class Outage(NamedTuple):
    seconds: float  # the longest time without a write that the group has kept
    is_over: bool  # whether the library wrote again while the event lasted
    failed: int
    lost: int

    def __str__(self) -> str:
        return (f"{self.seconds:.1f}" if self.is_over else "stuck") + (f" ({self.lost} lost)" if self.lost else "")


class Round:
    """One event, with the programs that run through it."""

    def __init__(self, group: Deployment, name: str, programs: dict[str, Program]) -> None:
        self.group, self.name, self.event, self.programs = group, name, EVENTS[name], programs
        master = group.await_whole()
        self.victim = master if self.event.hits_master else group.replicas()[0]
        self.others = [member for member in group.members if member is not self.victim]
        self.columns: dict[str, dict[str, Application]] = {}
        self.since: dict[Application, float] = {}  # the time from which its pauses count
        self.stuck: list[Application] = []  # those that have not written again while the event lasted
        self.faults: list[str] = []
        # A library without a timeout waits until a frozen member resumes, also under Sentinel.
        self.must_recover = group.is_judged and self.event.lasts is not frozen
        self.patience_seconds = RECOVERY_SECONDS if self.must_recover else SHORT_SECONDS

    def start(self, column: str, library: str) -> Application:
        program = self.programs[library]
        variables = {**self.group.sentinel_route([self.victim, *self.others]), "RETRIES": "",
                     "PAUSE_MS": str(program.pause_ms)}
        application = Application(f"{library}.{column}", program, self.group.folder, variables)
        self.group.endings.callback(application.close)
        self.columns.setdefault(column, {})[library] = application
        self.since[application] = time.monotonic()
        return application

    def await_writes(self, applications: list[Application], master: Member, seconds: float) -> list[Application]:
        """Returns those whose lists at this master do not grow in time. The first write may have begun earlier."""
        def have_grown() -> bool:
            with contextlib.suppress(ConnectionError), master.open() as client:
                for application in list(pending):
                    length = client.call("LLEN", application.key)
                    if isinstance(length, int) and length >= first.setdefault(application, length) + 2:
                        pending.remove(application)
            return all(application.writer.poll() is not None for application in pending)

        first: dict[Application, int] = {}
        pending = list(applications)
        within(seconds, have_grown, POLL_SECONDS)
        return pending

    def start_programs(self) -> list[Application]:
        for library in self.programs:
            application = self.start(self.name, library)
            stuck = self.await_writes([application], self.group.master(), START_SECONDS)
            application.supervise()
            assert not stuck, f"{application.key} does not begin to write"
        return list(self.since)

    def connect_anew(self, master: Member) -> None:
        """The programs start one by one, because they would slow each other down.

        A JVM can need longer than SHORT_SECONDS to start, so the patience begins with a program's first outcome.
        """
        for library in self.programs:
            application = self.start(f"{self.name}-anew", library)
            within(RECOVERY_SECONDS - self.patience_seconds, application.has_outcome, POLL_SECONDS)
            self.stuck += self.await_writes([application], master, self.patience_seconds)
            application.stop_writer()

    def outage_of(self, application: Application, ended: float) -> Outage:
        kept = {int(number) for number in self.group.ask("LRANGE", application.key, 0, -1)}
        since = self.since[application]
        times = [since, *(at for number, at in application.acknowledged.items() if number in kept and at > since)]
        seconds = max((later - earlier for earlier, later in zip(times, times[1:]) if earlier < ended), default=0)
        return Outage(seconds, application not in self.stuck, len(application.failed),
                      len(application.acknowledged.keys() - kept))

    def run(self) -> dict[str, dict[str, Outage]]:
        """Returns the outages by column and by library. A cut has a second column, for programs that start in it."""
        running = self.start_programs()
        assert (self.group.await_safety() is self.victim) == self.event.hits_master, "the master has changed too early"
        began = time.monotonic()
        self.since = dict.fromkeys(running, began)
        with self.event.lasts(self.group, self.victim):
            master = self.group.master(self.others)
            time.sleep(max(0.0, began + SETTLE_SECONDS - time.monotonic()))
            self.stuck += self.await_writes(running, master, self.patience_seconds)
            if self.event.lasts is cut_off:
                self.connect_anew(master)
            ended = time.monotonic()
        self.faults += [f"{application.key} is stuck" for application in self.stuck if self.must_recover]
        master, seconds = self.group.await_whole(), RECOVERY_SECONDS if self.group.is_judged else SHORT_SECONDS
        self.faults += [f"{application.key} does not write after the event"
                        for application in self.await_writes(running, master, seconds)]
        for application in running:
            application.stop_writer()
        return {title: {library: self.outage_of(application, ended) for library, application in column.items()}
                for title, column in self.columns.items()}


def print_table(title: str, table: dict[str, dict[str, Outage]], text_of: Callable[[Outage], str]) -> None:
    print(f"{title:<24}", *(f"{column:>17}" for column in table))
    for library in next(iter(table.values()), {}):
        print(f"{library:<24}", *(f"{text_of(outages[library]):>17}" for outages in table.values()))
    print()


def run_events(group: Deployment, names: list[str], programs: dict[str, Program]) -> None:
    group.use_namespaces()
    group.deploy(TIMEOUT_MS)
    table: dict[str, dict[str, Outage]] = {}
    faults: list[str] = []
    try:
        for name in names:
            one = Round(group, name, programs)
            table |= one.run()
            faults += one.faults
    finally:
        print_table("seconds without a write", table, str)
        print_table("failed writes", table, lambda outage: str(outage.failed))
    faults += [f"{library}.{column} lost {outage.lost} writes" for column, outages in table.items()
               for library, outage in outages.items() if outage.lost and group.is_judged]
    assert not (faults and group.is_judged), ", ".join(faults)
    for fault in faults:
        print(fault)
