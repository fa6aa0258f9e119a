"""Runs the tier rows. Each has a place of its own in the manual, so it can be measured and written alone."""
import time
from collections.abc import Callable
from pathlib import Path

from tests.harness import ROOT

from .. import pages, report
from . import cost_rows, disk_rows
from .setting import Result, Setting

PAGE = "docs/BENCHMARKS_TIER.md"
ROWS: dict[str, Callable[[Setting], Result]] = {
    "tier_get": cost_rows.gets,
    "tier_set": cost_rows.sets,
    "tier_memory": cost_rows.memory,
    "tier_rates": disk_rows.rates,
    "tier_overwrites": disk_rows.overwrites,
}


def run(wanted: Callable[[str], bool], setting: Setting, writes_docs: bool, command_of: Callable[[str], str]) -> None:
    for row in filter(wanted, ROWS):
        began = time.monotonic()
        table, targets = ROWS[row](setting)
        shown, verdicts = pages.markdown(table, ()), pages.targets([table._replace(figures=targets)])
        print(f"\n{row} took {time.monotonic() - began:.0f} s\n\n{shown}\n\n{verdicts}", flush=True)
        if writes_docs:
            pages.write_row(Path(ROOT, PAGE), row, [shown], report.machine(), command_of(row))
            print(f"\nwrote {PAGE}")
