"""The command line that all suites share, and the loop that runs their scenarios and reports on them."""
from __future__ import annotations

import argparse
import collections
import contextlib
import functools
import multiprocessing.connection
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import time
import traceback
import types
from collections.abc import Callable, Generator, Iterable, Sequence
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from typing import Any, NamedTuple
from unittest import SkipTest

from . import build
from .fixture import Fixture
from .marks import Scenario, long, marks_of, needs_of
from .needs import Missing
from .programs import ROOT, belong_to_parent_only
from .suites import Suite

PASSED, FAILED, SKIPPED, LACKS_NEED = "passed", "failed", "skipped", "lacks a need"


class Case(NamedTuple):
    """One run of a scenario."""

    title: str
    scenario: Scenario
    make_fixture: Callable[[str], Fixture]  # gets a new directory
    arguments: Sequence[object] = ()  # for the scenario, after the fixture


class Outcome(NamedTuple):
    status: str
    note: object = None


class Counts(collections.Counter[str]):
    """If scenarios return these, the runner also prints their sum."""

    def __str__(self) -> str:
        return ", ".join(f"{count} {what}" for what, count in sorted(self.items()))


def named(scenarios: Iterable[Scenario]) -> dict[str, Scenario]:
    return {scenario.__name__: scenario for scenario in scenarios}


def tests_in(*modules: types.ModuleType | type) -> dict[str, Scenario]:
    """The functions of modules or of a fixture's class whose names begin with `test_`, by the rest of their names."""
    return {name.removeprefix("test_"): test
            for module in modules for name, test in vars(module).items() if name.startswith("test_")}


def summary_of(scenario: Scenario) -> str:
    return (scenario.__doc__ or "").partition("\n")[0]


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be above 0")
    return int(text)


def perform(case: Case, keeps_folder: bool) -> Outcome:
    """Runs the scenario, and prints how it went. The directory of a failure stays."""
    folder = tempfile.mkdtemp(prefix=f"cobnut-{case.title.split()[0]}-")
    started = time.monotonic()
    fixture = None
    with contextlib.ExitStack() as endings:
        try:
            for need in needs_of(case.scenario):
                need.require()
            fixture = case.make_fixture(folder)
            endings.push(fixture.endings)
            outcome = Outcome(PASSED, case.scenario(fixture, *case.arguments))
            fixture.finish()
            print(f"ok {case.title}, {time.monotonic() - started:.0f} s{f': {outcome.note}' if outcome.note else ''}")
        except SkipTest as why:
            outcome = Outcome(LACKS_NEED if isinstance(why, Missing) else SKIPPED)
            sys.stdout.write(f"skipped {case.title}: {why}\n")  # one write, since tools/run_tests looks for the line
        except (Exception, SystemExit):  # a bug in the test must leave its logs too
            report = f"FAILED {case.title}\n{traceback.format_exc()}{fixture.describe() if fixture else ''}\n"
            print(f"{report}The logs and this report are in {folder}")
            pathlib.Path(folder, "report").write_text(report, encoding="utf-8")
            return Outcome(FAILED)
        finally:
            sys.stdout.flush()
    if keeps_folder:
        print(f"The files of {case.title} are in {folder}", flush=True)
    else:
        shutil.rmtree(folder, ignore_errors=True)  # a child of a killed server may still write there
    return outcome


def perform_in_child(case: Case, keeps_folder: bool, parent: Connection) -> None:
    belong_to_parent_only()  # its relay must get as much of the processors as each of its servers
    parent.send(perform(case, keeps_folder))


def outcomes_of(cases: Sequence[Case], jobs: int, keeps_folders: bool) -> Generator[Outcome, None, None]:
    """Each case gets a forked process, so it leaves no threads, descriptors or servers to the next."""
    fork = multiprocessing.get_context("fork")
    waiting = collections.deque(cases)
    running: dict[Any, tuple[Case, BaseProcess]] = {}  # by the pipes on which their outcomes arrive
    try:
        while waiting or running:
            while waiting and len(running) < jobs:
                case, (pipe, childs_end) = waiting.popleft(), fork.Pipe(duplex=False)
                with childs_end:
                    running[pipe] = case, fork.Process(target=perform_in_child, args=(case, keeps_folders, childs_end))
                    running[pipe][1].start()
            for ready in multiprocessing.connection.wait(running):
                yield receive_outcome(ready, *running.pop(ready))
    finally:
        for _, child in running.values():
            child.kill()
            assert child.pid
            with contextlib.suppress(ProcessLookupError):
                os.killpg(child.pid, signal.SIGKILL)  # what it has started misses Ctrl-C too


def receive_outcome(pipe: Any, case: Case, child: BaseProcess) -> Outcome:
    with pipe, contextlib.suppress(EOFError):
        outcome = pipe.recv()
        child.join()
        return outcome
    child.join()
    print(f"FAILED {case.title}: its process ended with status {child.exitcode}", flush=True)
    return Outcome(FAILED)


def with_seeds(cases: list[Case], scenario: Scenario, seeds: range) -> list[Case]:
    """The case of this scenario is repeated, and gets each seed as its argument."""
    def rounds(case: Case) -> list[Case]:
        return [case._replace(title=f"{case.title} --seed {seed}", arguments=[seed]) for seed in seeds]

    return [each for case in cases for each in (rounds(case) if case.scenario is scenario else [case])]


class Runner(argparse.ArgumentParser):
    """A suite adds its own options, calls `parse()`, and hands its cases to `run()`."""

    def __init__(self, suite: Suite) -> None:
        self.scenarios = suite.scenarios
        self.outcomes: list[Outcome] = []
        self.total = Counts()
        width = max(map(len, self.scenarios), default=0) + 2
        listed = "".join(f"\n  {name:<{width}}{summary_of(scenario)}".rstrip()
                         for name, scenario in self.scenarios.items())
        super().__init__(prog=sys.argv[0], description=suite.description, epilog="scenarios:" + listed,
                         formatter_class=argparse.RawDescriptionHelpFormatter)
        self.add_argument("scenarios", nargs="*", metavar="SCENARIO", help="some of those below")
        self.add_argument("--except", dest="excepted", nargs="+", action="extend", default=[], metavar="SCENARIO",
                          help="leaves these scenarios out")
        self.add_argument("--binary", default=os.path.join(ROOT, "build", "cobnut"), help="default: build/cobnut")
        self.add_argument("--jobs", type=positive, default=suite.jobs, help="scenarios at once; default: %(default)s")
        self.add_argument("--keep", action="store_true", help="also keep the files of scenarios that pass")
        self.add_argument("--libraries", metavar="FOLDER", help="has the libraries that tests preload; default: build")
        # This option and the variable name the same directory by one of its files.
        self.add_argument("--disk-faults", default=os.environ.get("COBNUT_DISK_LIBRARY"), help=argparse.SUPPRESS)

    def add_old_binary(self, what: str) -> None:
        """`options.old_binary` is then a path or empty."""
        for names, text in ((["--old-binary"], what), (["--old", "--released"], argparse.SUPPRESS)):
            self.add_argument(*names, dest="old_binary", metavar="PATH", help=text,
                              type=lambda path: path and os.path.abspath(path), default="")

    def parse(self, takes_test_binary: bool = True) -> argparse.Namespace:
        """`make asan-integration` and its like name their server in COBNUT_TEST_BINARY, which overrides --binary."""
        self.options = options = self.parse_intermixed_args()
        names = [*options.scenarios, *options.excepted]
        if unknown := [name for name in names if name not in self.scenarios]:
            self.error(f"there is no scenario {', '.join(unknown)}; --help lists them")
        if takes_test_binary:
            options.binary = os.environ.get("COBNUT_TEST_BINARY") or options.binary
        options.binary = os.path.abspath(options.binary)
        if options.libraries:
            build.directory = pathlib.Path(options.libraries).absolute()
        elif options.disk_faults:
            build.directory = pathlib.Path(options.disk_faults).absolute().parent
        return options

    def leave_out_long(self) -> None:
        """The long scenarios then run only if the command line names them."""
        if not self.options.scenarios:
            self.options.excepted += [name for name, scenario in self.scenarios.items() if long in marks_of(scenario)]

    def chosen(self) -> dict[str, Scenario]:
        """The scenarios that the command line names, or else all, without those after --except."""
        return {name: self.scenarios[name] for name in self.options.scenarios or self.scenarios
                if name not in self.options.excepted}

    def cases(self, make_fixture: Callable[[str, str], Fixture] = Fixture) -> list[Case]:
        """One for each chosen scenario. `make_fixture` gets the binary and the directory."""
        return [Case(name, scenario, functools.partial(make_fixture, self.options.binary))
                for name, scenario in self.chosen().items()]

    def run(self, cases: Sequence[Case], stops_at_failure: bool = False,
            summarize: Callable[[list[object]], None] = lambda _: None) -> int:
        """Ends with the line `N passed, N failed`, and returns the exit status.

        A run that tests nothing fails, unless a need is missing. `summarize` gets what the scenarios have returned.
        """
        with contextlib.closing(outcomes_of(cases, self.options.jobs, self.options.keep)) as outcomes:
            for outcome in outcomes:
                self.outcomes.append(outcome)
                self.total.update(outcome.note if isinstance(outcome.note, Counts) else ())
                if stops_at_failure and outcome.status == FAILED:
                    break
        summarize([outcome.note for outcome in self.outcomes])
        if self.total:
            print(f"in all: {self.total}")
        counts = collections.Counter(outcome.status for outcome in self.outcomes)
        is_empty = counts.keys() <= {SKIPPED}
        if is_empty:
            print("FAILED: nothing was tested, because every scenario was skipped or left out")
        print(f"{counts[PASSED]} passed, {counts[FAILED]} failed", flush=True)
        return 1 if is_empty or counts[FAILED] else 0
