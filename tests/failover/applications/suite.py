"""Client libraries and job queues through the failovers of a group: `make applications`.

All chosen programs write at once, each through sentinel-port and through master-port. One that has a setting for
retries runs with and without it. After each change of the master, all must write again while the old master is down.
A scenario prints a table. It fails if an acknowledged write or job is lost, if a rolling restart applies a
library's write twice, or if a lock or a limiter breaks its promise.
libraries_events uses only sentinel-port and the default settings, and gives each member a network namespace.
The scenarios sessions_* print no table. They check whether Spring Session still gets events after a kill.
The first run installs the programs' packages into build/compat/applications.
"""
from __future__ import annotations

import argparse
import functools
import itertools
import pathlib
import time
from collections.abc import Callable
from unittest import SkipTest

from tests.harness import Case, Runner, Suite, toolchains, until, within
from tests.harness.failover_group import Member
from tests.harness.marks import long
from tests.harness.runner import named, positive

from .application import Application, Result
from .deployments import Control, Deployment
from .events import EVENTS, run_events
from .programs import LIBRARIES, LOCKS, QUEUES, SESSIONS, SOURCES, Program

KILL_TIMEOUT_MS = 1500
RESTART_TIMEOUT_MS = 15_000  # a busy machine must not add an unplanned failover
RECOVERY_SECONDS = 180
# RQ and Celery run an interrupted job again only after some timeouts of their own.
DRAIN_SECONDS = 240
POLL_SECONDS = 0.2


class Trial:
    """The servers, and the applications that use them."""

    def __init__(self, group: Deployment, options: argparse.Namespace, programs: dict[str, Program],
                 timeout_ms: int) -> None:
        if programs.keys().isdisjoint(options.programs):
            raise SkipTest("--programs names none of its programs")
        self.group, self.options = group, options
        self.applications: list[Application] = []
        group.deploy(timeout_ms)
        routes = {route: group.open_route(route) for route in group.routes if route in options.routes}
        for (name, program), route, setting in itertools.product(programs.items(), routes, options.settings):
            if name in options.programs and (setting == "defaults" or program.has_retry_setting):
                variables = {**routes[route], "RETRIES": "yes" if setting == "retries" else "",
                             "PAUSE_MS": str(options.pause_ms or program.pause_ms)}
                application = Application(f"{name}.{route}.{setting}", program, group.folder, variables)
                group.endings.callback(application.close)
                self.applications.append(application)
                self.await_progress([application])  # programs that start at once would starve the servers

    def await_all(self, applications: list[Application], holds: Callable[[Application], bool],
                  seconds: float) -> list[str]:
        """Returns the keys of those for which the condition does not come true in time."""
        def pending() -> list[str]:
            for application in self.applications:
                application.supervise()
            return [application.key for application in applications if not holds(application)]

        within(seconds, lambda: not pending(), POLL_SECONDS)
        return pending()

    def await_progress(self, applications: list[Application]) -> None:
        """Each count must rise by two, because the first write may have begun earlier."""
        def has_progressed(application: Application) -> bool:
            return all(now >= then + 2 for now, then in zip(application.progress(), before[application]))

        before = {application: application.progress() for application in applications}
        stuck = self.await_all(applications, has_progressed, RECOVERY_SECONDS)
        assert not stuck, f"no progress for {RECOVERY_SECONDS} s: {', '.join(stuck)}"

    def replace(self, member: Member, end: Callable[[Member], None]) -> None:
        """Ends the member, and starts it again when all applications have done without it."""
        end(member)
        self.group.master()
        self.await_progress(self.applications)
        self.group.start(member)
        self.group.await_whole()
        time.sleep(self.options.interval)

    def kill_masters(self) -> None:
        for _ in range(self.options.kills):
            self.replace(self.group.await_whole(), self.group.kill)

    def restart_members(self) -> None:
        """The master comes last, so each rolling restart has one handover."""
        for _ in range(self.options.restarts):
            for member in [*self.group.replicas(), self.group.master()]:
                self.replace(member, self.group.stop)

    def applied_by(self, application: Application) -> list[int]:
        if application.worker:
            return application.jobs_done()
        return [int(number) for number in self.group.ask("LRANGE", application.key, 0, -1)]

    def finish(self) -> dict[str, Result]:
        """Stops the writers, lets the workers run the remaining jobs, and prints the table."""
        for application in self.applications:
            application.stop_writer()
        self.await_all([application for application in self.applications if application.worker],
                       lambda queue: queue.acknowledged.keys() <= set(queue.jobs_done()), DRAIN_SECONDS)
        results = {application.key: application.result(self.applied_by(application))
                   for application in self.applications}
        for key, row in [("", Result._fields), *results.items()]:
            print(f"{key:<34}", *(f"{value:>{len(field)}}" for field, value in zip(Result._fields, row)), sep="  ")
        for application in self.applications:
            for error, count in application.errors().most_common():
                print(f"{application.key}: {count} times {error}")
        return results


def check(results: dict[str, Result], *counts: str) -> None:
    """These counts must be 0 for all applications."""
    found = [f"{key}: {getattr(result, count)} {count}"
             for key, result in results.items() for count in counts if getattr(result, count)]
    assert not found, ", ".join(found)


@long
def libraries_kills(group: Deployment, options: argparse.Namespace) -> None:
    """client libraries find each new master after a kill"""
    trial = Trial(group, options, LIBRARIES, KILL_TIMEOUT_MS)
    trial.kill_masters()
    check(trial.finish(), "lost")  # a library that repeats an unanswered write may apply it twice


@long
def libraries_restarts(group: Deployment, options: argparse.Namespace) -> None:
    """counts the commands of client libraries that fail in rolling restarts"""
    trial = Trial(group, options, LIBRARIES, RESTART_TIMEOUT_MS)
    trial.restart_members()
    check(trial.finish(), "lost", "twice", "failed_but_applied")


@long
def libraries_events(group: Deployment, options: argparse.Namespace) -> None:
    """prints how long each library cannot write after a kill, a planned change, a frozen member and a cut"""
    programs = {name: program for name, program in LIBRARIES.items() if name in options.programs}
    if not programs or "sentinel" not in options.routes:
        raise SkipTest("it needs a library and the route `sentinel`")
    run_events(group, options.events, programs)


@long
def locks_kills(group: Deployment, options: argparse.Namespace) -> None:
    """Redisson's locks have one holder, and its limiters grant no more than their rate, though masters are killed"""
    trial = Trial(group, options, LOCKS, KILL_TIMEOUT_MS)
    trial.kill_masters()
    results = trial.finish()
    violations = [f"{application.key}: {text}" for application in trial.applications for text in application.violations]
    assert not violations, "\n".join(violations)
    check(results, "lost")


@long
def queues_kills(group: Deployment, options: argparse.Namespace) -> None:
    """job queues run each acknowledged job, though masters are killed"""
    trial = Trial(group, options, QUEUES, KILL_TIMEOUT_MS)
    trial.kill_masters()
    check(trial.finish(), "lost")


@long
def queues_restarts(group: Deployment, options: argparse.Namespace) -> None:
    """job queues run each acknowledged job in rolling restarts"""
    trial = Trial(group, options, QUEUES, RESTART_TIMEOUT_MS)
    trial.restart_members()
    check(trial.finish(), "lost")  # a job runs again if its worker could not report the end


def await_expiry_events(trial: Trial) -> None:
    """Each application must get the event of a session that it has not begun to create yet."""
    newest = {application: max(application.acknowledged) for application in trial.applications}
    deaf = trial.await_all(trial.applications, lambda one: max(one.jobs_done(), default=0) > newest[one] + 1,
                           RECOVERY_SECONDS)
    assert not deaf, f"no SessionExpiredEvent for {RECOVERY_SECONDS} s: {', '.join(deaf)}"


def sessions_after_kill(group: Deployment, options: argparse.Namespace, *flags: str) -> tuple[Trial, bytes]:
    """Starts Spring Session, and kills the master. Also returns the notify-keyspace-events that Spring has set."""
    if options.control:
        raise SkipTest("only Cobnut has keep-settings")
    secret = pathlib.Path(group.folder, "secret")
    secret.write_text("the secret of this group\n", encoding="ascii")
    group.flags += ["--cluster-secret-file", secret, *flags]
    trial = Trial(group, options, SESSIONS, KILL_TIMEOUT_MS)
    await_expiry_events(trial)
    _, events = group.ask("CONFIG", "GET", "notify-keyspace-events")
    group.kill_master()
    trial.await_progress(trial.applications)
    until("each application listens at the new master", lambda: len(trial.applications) == group.ask(
        "PUBSUB", "NUMSUB", "__keyevent@0__:expired")[1])
    return trial, events


@long
def sessions_kept(group: Deployment, options: argparse.Namespace) -> None:
    """Spring Session's CONFIG SET reaches the next master, so it still hears of expired sessions"""
    trial, events = sessions_after_kill(group, options)
    assert group.ask("CONFIG", "GET", "notify-keyspace-events")[1] == events
    await_expiry_events(trial)


@long
def sessions_not_kept(group: Deployment, options: argparse.Namespace) -> None:
    """with keep-settings no, sessions expire without an event until somebody repeats that CONFIG SET"""
    trial, events = sessions_after_kill(group, options, "--keep-settings", "no")
    before = {application: set(application.acknowledged) for application in trial.applications}
    trial.await_progress(trial.applications)
    unheard = {application: set(application.acknowledged) - before[application] for application in before}
    timers = group.ask("KEYS", "*:sessions:expires:*")
    until("these sessions have expired", lambda: not timers or group.ask("EXISTS", *timers) == 0)
    group.order("CONFIG", "SET", "notify-keyspace-events", events)
    await_expiry_events(trial)  # An event of the earlier sessions would have come before these.
    for application, numbers in unheard.items():
        assert numbers.isdisjoint(application.jobs_done()), f"{application.key} has got events of {numbers}"


SUITE = Suite(__doc__, named([libraries_kills, libraries_restarts, libraries_events, locks_kills, queues_kills,
                              queues_restarts, sessions_kept, sessions_not_kept]), packages="applications")


def main() -> int:
    programs = LIBRARIES | LOCKS | QUEUES | SESSIONS
    runner = Runner(SUITE)
    for option, choices in (("--programs", list(programs)), ("--routes", Deployment.routes),
                            ("--settings", ["defaults", "retries"]), ("--events", list(EVENTS))):
        runner.add_argument(option, nargs="+", choices=choices, default=choices, help="default: all")
    for option, default, what in (("--kills", 10, "killed masters"), ("--restarts", 5, "rolling restarts"),
                                  ("--interval", 6, "seconds for which the group is whole between two faults")):
        runner.add_argument(option, type=positive, default=default, metavar="N", help=f"{what}; default: {default}")
    runner.add_argument("--pause-ms", type=positive, metavar="N", help="between two writes; default: see programs.py")
    runner.add_argument("--control", metavar="PATH",
                        help="runs this valkey-server 9 with its Sentinels, in place of Cobnut")
    options = runner.parse()
    for language in sorted({programs[name].language for name in options.programs}):
        toolchains.install(language, SOURCES)
    make_fixture = functools.partial(Control if options.control else Deployment, options.control or options.binary)
    return runner.run([Case(name, scenario, make_fixture, [options]) for name, scenario in runner.chosen().items()])
