"""The judge's scenarios, their options, and the tables that follow their runs."""
from __future__ import annotations

import argparse
import functools
import statistics
from collections.abc import Sequence
from unittest import SkipTest

from tests.harness import Case, Runner, programs
from tests.harness.failover_group import Group
from tests.harness.marks import Scenario, entry, long
from tests.harness.runner import Counts, positive

from . import false_alarms, sidekiq, table
from .control import Control
from .faults import FAULTS
from .machines import Machines
from .rounds import Plan, Round, Verdict, plan_of


@entry("--judge-rounds 4 --seed 0 --jobs 4", seconds=25, is_sanitized=False)
def judge(group: Machines, plan: Plan) -> Verdict:
    """one member fails for good: clients write through every ready member, and find every acknowledged write"""
    return Round(group, plan).judge()


@long
def fault_table(group: Machines, plan: Plan | None = None) -> table.Measurement:
    """measures the seconds without service and the lost writes for each fault of a master, beside Valkey"""
    if not plan:
        raise SkipTest("it needs --control")
    return table.measure(group, plan)


@long
def no_false_alarm(group: Group, minutes: int) -> Counts:
    """heavy load, large values, long commands and saves on a busy machine cause no failover and no error"""
    return false_alarms.endure(group, minutes)


SCENARIOS: list[Scenario] = [judge, fault_table, no_false_alarm, *sidekiq.SCENARIOS]


def add_options(runner: Runner) -> None:
    add = runner.add_argument
    add("--judge-rounds", type=positive, default=2 * len(FAULTS), metavar="N", help="of judge; default: %(default)s")
    add("--faults", nargs="+", choices=list(FAULTS), default=list(FAULTS), metavar="FAULT",
        help=f"judge and fault_table leave out the rounds with other faults: {', '.join(FAULTS)}")
    add("--control", metavar="PATH", help="a valkey-server 9, for fault_table, sidekiq_backlog and sidekiq_kills")
    add("--table-rounds", type=positive, default=3, metavar="N", help="for each cell of fault_table; default: 3")
    add("--minutes", type=positive, default=2, metavar="N", help="of no_false_alarm; default: 2")


def cases_of(case: Case, options: argparse.Namespace) -> list[Case]:
    def played(plan: Plan, kind: type[Machines], binary: str, label: str = "") -> Case:
        return Case(f"{case.title} {label}{plan}", case.scenario, functools.partial(kind, binary), [plan])

    if case.scenario is no_false_alarm:
        return [case._replace(arguments=[options.minutes])]
    if case.scenario is judge:
        plans = map(plan_of, range(options.seed, options.seed + options.judge_rounds))
        return [played(plan, Machines, options.binary) for plan in plans if plan.fault in options.faults]
    sides = [(Machines, options.binary)]
    if options.control and case.scenario in (fault_table, *sidekiq.COMPARED):
        sides.append((Control, programs.program_of(options.control)))
    if case.scenario in sidekiq.SCENARIOS:
        return [case._replace(title=f"{case.title} of {programs.version(binary)}",
                              make_fixture=functools.partial(kind, binary)) for kind, binary in sides]
    if not options.control:
        return [case]
    return [played(Plan(seed, fault, lag=lag), kind, binary, f"of {programs.version(binary)} ")
            for seed in range(options.seed, options.seed + options.table_rounds)
            for fault, lag in table.ROWS if fault in options.faults for kind, binary in sides]


def print_verdicts(plans: Sequence[Plan], verdicts: Sequence[Verdict]) -> None:
    def spread(seconds: Sequence[float]) -> str:
        return f"{statistics.median(seconds):.1f} ({max(seconds):.1f})" if seconds else ""

    print("| fault | victim | passed | seconds without service: median (longest) | until all ready members serve | "
          "failovers | second faults |\n|---|---|--:|--:|--:|--:|--:|")
    for fault in FAULTS:
        for hits_master in True, False:
            own = [plan for plan in plans if (plan.fault, plan.hits_master) == (fault, hits_master)]
            passed = [verdict for verdict in verdicts if verdict.plan in own]
            if own:
                print("", fault, "master" if hits_master else "replica", f"{len(passed)} of {len(own)}",
                      spread([each.idle_seconds for each in passed]), spread([each.ready_seconds for each in passed]),
                      sum(each.has_failed_over for each in passed), sum(each.has_lost_two for each in passed), "",
                      sep=" | ")
    if failed := sorted({plan.seed for plan in plans} - {verdict.plan.seed for verdict in verdicts}):
        print("the seeds that have not passed:", *failed)


def summarize(cases: Sequence[Case], results: Sequence[object]) -> None:
    if verdicts := [result for result in results if isinstance(result, Verdict)]:
        print_verdicts([plan for case in cases if case.scenario is judge
                        for plan in case.arguments if isinstance(plan, Plan)], verdicts)
    if measurements := [result for result in results if isinstance(result, table.Measurement)]:
        table.print_table(measurements)
